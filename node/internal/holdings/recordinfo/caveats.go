package recordinfo

import (
	"encoding/json"

	"dengbei/node/internal/trust/keyring"
	"dengbei/node/nodepb"
	"dengbei/registry/certificate"
	"dengbei/registry/registrypb"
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

// UnnamedCaveats returns those of a record without the names of files and tables, for whoever may know only a part of it. A record
// whose fields these keys do not open has none that could be told.
func UnnamedCaveats(keys *keyring.Keys, rec *registrypb.Record) ([]*nodepb.Caveat, error) {
	hidden, _ := keys.OpenRecord(rec)
	all, err := CaveatsOf(hidden)
	for _, c := range all {
		c.Names = nil
	}
	return all, err
}
