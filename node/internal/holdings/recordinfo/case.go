package recordinfo

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"

	"dengbei/node/identity"
	"dengbei/node/internal/trust/keyring"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// CasePart is what a submission says of the case that its records are from. It is sealed to the centres of the agencies that it names, and to
// those above them. The IDs of cases can be guessed, so not even a digest of one is in the registry: others see that a submission is part
// of some case.
type CasePart struct {
	Case     string   `json:"case"`
	Agencies []string `json:"agencies"`
}

// CasePadding is what the sealed text is filled up to a multiple of: its length tells little about how many take part.
const CasePadding = 1 << 10

// SealCase returns what the registry keeps of a submission's case, nil if there is none.
func SealCase(state *registry.State, sub *intake.Submission) ([]byte, error) {
	if sub.Case == "" {
		return nil, nil
	}
	var codes []string
	for _, agency := range sub.Agencies {
		r, err := state.Registrant(agency)
		if errors.Is(err, registry.ErrNotFound) {
			return nil, &intake.RuleError{Rule: intake.RuleForm, Item: "agencies", What: fmt.Sprintf("%.80q is no registrant of this network", agency),
				Way: "give the ID under which its centre has registered it, such as 330102/minzheng"}
		}
		if err != nil {
			return nil, err
		}
		codes = append(codes, r.GetAuthority())
	}
	recipients, err := keyring.Readers(state, codes...)
	if err != nil {
		return nil, err
	}
	plain, err := json.Marshal(CasePart{sub.Case, sub.Agencies})
	if err != nil {
		return nil, fmt.Errorf("case: %w", err)
	}
	return identity.Seal(append(plain, bytes.Repeat([]byte(" "), CasePadding-len(plain)%CasePadding)...), recipients...)
}

// OpenCase returns what a record says of its case, if this centre may know it.
func OpenCase(k *keyring.Keys, rec *registrypb.Record) (p CasePart, err error) {
	plain, err := k.Unseal(rec.GetSealedCase())
	if err == nil {
		err = json.Unmarshal(plain, &p)
	}
	return p, err
}
