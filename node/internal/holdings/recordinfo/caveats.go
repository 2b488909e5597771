package recordinfo

import (
	"encoding/json"

	"dengbei/node/internal/trust/keyring"
	"dengbei/node/nodepb"
	"dengbei/registry/certificate"
)

// sealedCaveats has what the dumps of a record may lack, as JSON.
const sealedCaveats = "caveats"

// SealCaveats adds them to the hidden fields of a new record.
func SealCaveats(hidden keyring.Hidden, all []certificate.Caveat) error {
	if len(all) == 0 {
		return nil
	}
	text, err := json.Marshal(all)
	hidden.Fields[sealedCaveats] = string(text)
	return err
}

// CaveatsOf returns those among the hidden fields of a record.
func CaveatsOf(hidden keyring.Hidden) (all []*nodepb.Caveat, _ error) {
	text, ok := hidden.Fields[sealedCaveats]
	if !ok {
		return nil, nil
	}

	var sealed []certificate.Caveat
	err := json.Unmarshal([]byte(text), &sealed)
	for _, c := range sealed {
		all = append(all, &nodepb.Caveat{Code: c.Code, Names: c.Names, Count: uint32(c.Count)})
	}
	return all, err
}
