package fournature

import "slices"

// KeptOutFile is a file with the content of one that the centre has purged, or that an officer has refused or confirmed as classified.
type KeptOutFile struct {
	Record int
	Path   string
	Member string // of the container at Path; empty if it is that file
	Purged string // number of the purged record; empty if it was confirmed
	Date   string // of that decision

	Refused bool // with its submission, and not as classified
}

// The codes of the questions about a [KeptOutFile].
const (
	codePurged    = "secrecy_purged"
	codeConfirmed = "secrecy_confirmed"
)

// KeptOut reports a question about a [KeptOutFile].
func (f Finding) KeptOut() bool { return slices.Contains([]string{codePurged, codeConfirmed}, f.Code) }

// codeRefused is a warning of item 1-8. As a secrecy question it could end in the deletion of the files.
const codeRefused = "content_refused"

func (in *inspection) noteKeptOut(i *ItemResult) {
	for _, f := range in.p.KeptOut {
		if f.Purged != "" {
			f.note(i, codePurged, Open)
		} else if !f.Refused {
			f.note(i, codeConfirmed, Open)
		}
	}
}

func (in *inspection) noteRefused() {
	for _, f := range in.p.KeptOut {
		if f.Refused {
			f.note(in.described.looked("1-8"), codeRefused, Warn)
		}
	}
}

func (f KeptOutFile) note(i *ItemResult, code string, result Result) {
	params := map[string]string{"date": f.Date}
	if f.Purged != "" {
		params["number"] = f.Purged
	}
	if f.Member != "" {
		params["member"] = f.Member
	}
	i.find(code, result, f.Record, f.Path, params)
}
