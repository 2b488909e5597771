package recordinfo

import (
	"bytes"
	"path"
	"slices"
	"strconv"
	"strings"

	"dengbei/node/internal/trust/keyring"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// sealedDamaged has the ordinals of the items that two officers have had imported or scanned with a damaged file, between spaces.
const sealedDamaged = "damaged"

// DamagedFiles has the paths of those that were accepted as they are, and of all that they lie in.
type DamagedFiles map[string]bool

// DamagedIn reads them from the report on an imported record, or on new scans. With all, any damaged file counts as accepted.
func DamagedIn(text []byte, all bool) (DamagedFiles, error) {
	if !bytes.Contains(text, []byte("structure_damaged")) { // spares parsing the report
		return nil, nil
	}
	report, err := fournature.ParseReport(text)
	if err != nil {
		return nil, err
	}

	files := DamagedFiles{}
	for n := range report.Items {
		for _, f := range report.Items[n].Findings {
			accepted := f.AcceptedDamage() || all && f.Damaged()
			for name := f.Path; accepted && !files[name]; name = path.Dir(name) { // it may be a member of a container
				files[name] = true
			}
		}
	}
	return files, nil
}

// Concern reports whether one of some files is among them.
func (damaged DamagedFiles) Concern(files []item.File) bool {
	return slices.ContainsFunc(files, func(f item.File) bool { return damaged[f.Path] })
}

// SealDamaged adds such an item to the hidden fields of a new record.
func SealDamaged(hidden keyring.Hidden, ordinal int) {
	hidden.Fields[sealedDamaged] = strings.TrimSpace(hidden.Fields[sealedDamaged] + " " + strconv.Itoa(ordinal))
}

// DamagedItems returns the ordinals of those in a record. Its inspection report names the files.
func DamagedItems(keys *keyring.Keys, rec *registrypb.Record) (ordinals []int, _ error) {
	if rec.GetImport() == nil && rec.GetScanOf() == nil {
		return nil, nil
	}

	hidden, err := keys.OpenRecord(rec)
	for text := range strings.FieldsSeq(hidden.Fields[sealedDamaged]) {
		ordinal, err := strconv.Atoi(text)
		if err != nil {
			return nil, err
		}
		ordinals = append(ordinals, ordinal)
	}
	return ordinals, err
}
