package ingest

import (
	"bytes"
	"cmp"
	"path"
	"slices"

	"dengbei/registry/certificate"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
)

// Every centre keeps sealed values for good, and a registration is one command. So a caveat names only its first files or tables, and
// none in a submission of many records.
const (
	maxCaveatNames   = 3
	maxNamingRecords = 8
)

// caveatsIn returns, by record, what an inspection report says that dumps may lack. An officer who accepts them does not make them complete.
func caveatsIn(text []byte, records []intake.Record) (map[int][]certificate.Caveat, error) {
	codes := certificate.CaveatCodes()
	if !slices.ContainsFunc(codes, func(code string) bool { return bytes.Contains(text, []byte(code)) }) { // spares parsing a large report
		return nil, nil
	}
	report, err := fournature.ParseReport(text)
	if err != nil {
		return nil, err
	}

	byRecord := map[int][]certificate.Caveat{}
	for n := range report.Items {
		for _, f := range report.Items[n].Findings {
			if !slices.Contains(codes, f.Code) {
				continue
			}

			at := slices.IndexFunc(byRecord[f.Record], func(c certificate.Caveat) bool { return c.Code == f.Code })
			if at < 0 {
				at = len(byRecord[f.Record])
				byRecord[f.Record] = append(byRecord[f.Record], certificate.Caveat{Code: f.Code})
			}
			c := &byRecord[f.Record][at]
			mayName := len(records) <= maxNamingRecords && f.Record >= 0 && !hasCatalogue(&records[f.Record])
			if c.Count++; c.Count <= maxCaveatNames && mayName {
				c.Names = append(c.Names, cmp.Or(f.Params["name"], path.Base(f.Path)))
			}
		}
	}
	return byRecord, nil
}

// hasCatalogue reports a record whose items may be closed to someone who sees the record, so that their files must not be named.
func hasCatalogue(r *intake.Record) bool { return r.Form != "" && r.Form != delivery.FormStream }
