package fournature

import "slices"

// KeptOutFile is a file with the content of one that the centre has purged, or that an officer has confirmed as classified.
type KeptOutFile struct {
	Record int
	Path   string
	Member string // of the container at Path; empty if it is that file
	Purged string // number of the purged record; empty if it was confirmed
	Date   string // of that decision
}

// The codes of the questions about a [KeptOutFile].
const (
	codePurged    = "secrecy_purged"
	codeConfirmed = "secrecy_confirmed"
)

// KeptOut reports a question about a [KeptOutFile].
func (f Finding) KeptOut() bool { return slices.Contains([]string{codePurged, codeConfirmed}, f.Code) }

func (in *inspection) noteKeptOut(i *ItemResult) {
	for _, f := range in.p.KeptOut {
		code, params := codeConfirmed, map[string]string{"date": f.Date}
		if f.Purged != "" {
			code, params["number"] = codePurged, f.Purged
		}
		if f.Member != "" {
			params["member"] = f.Member
		}
		i.find(code, Open, f.Record, f.Path, params)
	}
}
