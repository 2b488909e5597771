package approval

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"time"

	"dengbei/node/config"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/trust/keyring"
	"dengbei/registry/intake"
	"dengbei/registry/tlog"
)

// Policy is an authority's standing decision: submissions inside its scope whose inspection ended well are
// accepted without an officer looking at each. It is signed by the authority's key; what is outside its scope waits for
// an officer.
type Policy struct {
	Name       string `json:"name"`
	Authority  string `json:"authority"`  // code of the deciding authority
	Registrant string `json:"registrant"` // a registrant's ID, or "*" for all of the authority
	// Results are the inspection results that are accepted: PASS, MANUAL or WARN. WARN takes MANUAL too, for a report that warns may have open items.
	Results []string `json:"results"`
	// ExceptBatch is the batch name with which a registrant asks for an officer's look. Empty = none.
	ExceptBatch string `json:"except_batch,omitempty"`
	// ValidUntil is when the policy ends.
	ValidUntil time.Time `json:"valid_until"`
	// VKey and Signature are the authority's, over the other fields.
	VKey      string `json:"vkey"`
	Signature string `json:"signature"`
}

func (a Policy) statement() ([]byte, error) {
	a.Signature = ""
	b, err := json.Marshal(a)
	if err != nil {
		return nil, fmt.Errorf("auto-approval policy: %w", err)
	}
	return append([]byte("dengbei/auto-approval/v1\n"), b...), nil
}

// Covers reports whether the policy decides about a submission with this inspection result. What would end a registered record is
// left to an officer: a stolen credential must not be enough for it. So are an annual report and converted files: what they say is for people to judge.
func (a Policy) Covers(s *intake.Submission, result string, now time.Time) bool {
	left := slices.ContainsFunc(s.Records, func(r intake.Record) bool { return r.Amends != "" || r.Converts != "" || r.Report != 0 })
	taken := slices.Contains(a.Results, result) || result == "MANUAL" && slices.Contains(a.Results, "WARN")
	return !left && s.Authority == a.Authority && now.Before(a.ValidUntil) &&
		(a.Registrant == "*" || a.Registrant == s.Registrant) &&
		taken && (a.ExceptBatch == "" || a.ExceptBatch != s.Batch)
}

// Path is the file with the policy in force.
func Path(cfg config.Config) string { return datadir.Policy.Path(cfg) }

// Put signs a policy and puts it in force.
func Put(cfg config.Config, by *keyring.SigningKeys, a Policy) error {
	a.VKey = by.VKey
	text, err := a.statement()
	if err != nil {
		return err
	}
	if a.Signature, err = by.Authority.Sign(text); err != nil {
		return fmt.Errorf("auto-approval policy: %w", err)
	}
	b, err := json.MarshalIndent(a, "", "  ")
	if err != nil {
		return fmt.Errorf("auto-approval policy: %w", err)
	}
	return datadir.WriteFile(Path(cfg), append(b, '\n'))
}

// Renew signs the policy in force again if one of the keys before has signed it.
func Renew(cfg config.Config, before []*keyring.SigningKeys, now *keyring.SigningKeys) error {
	for _, old := range before {
		if a, err := Load(cfg, old.VKey); err == nil && a != nil {
			return Put(cfg, now, *a)
		}
	}
	return nil
}

// Load reads the policy in force, nil if there is none. One that none of the authority's keys
// has signed is an error: it decides nothing.
func Load(cfg config.Config, keys ...string) (*Policy, error) {
	b, err := os.ReadFile(Path(cfg))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("auto-approval policy: %w", err)
	}
	var a Policy
	d := json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields()
	if err := d.Decode(&a); err != nil {
		return nil, fmt.Errorf("auto-approval policy %s: %w", Path(cfg), err)
	}
	text, err := a.statement()
	if err != nil {
		return nil, err
	}
	if !slices.Contains(keys, a.VKey) {
		return nil, fmt.Errorf("auto-approval policy %q is signed with another key than this authority's: sign it again", a.Name)
	}
	if err := tlog.VerifyStatement(a.VKey, text, a.Signature); err != nil {
		return nil, fmt.Errorf("auto-approval policy %q: %w", a.Name, err)
	}
	return &a, nil
}
