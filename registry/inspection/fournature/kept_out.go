package fournature

import "slices"

// KeptOutFile is a file with the content of one that the centre has blocked or purged, or that an officer has refused or confirmed as classified.
type KeptOutFile struct {
	Record int
	Path   string
	Member string // of the container at Path; empty if it is that file
	Purged string // number of the blocked or purged record; empty if it was confirmed
	Item   string // ID of its item that was named as classified, if that has the file
	Date   string // of that decision

	Blocked bool // the record is not purged yet
	Refused bool // with its submission, and not as classified
}

// The codes of the questions about a [KeptOutFile].
const (
	codeNamed     = "secrecy_named"
	codeBlocked   = "secrecy_blocked"
	codePurged    = "secrecy_purged"
	codeConfirmed = "secrecy_confirmed"
)

// KeptOut reports a question about a [KeptOutFile].
func (f Finding) KeptOut() bool {
	return slices.Contains([]string{codeNamed, codeBlocked, codePurged, codeConfirmed}, f.Code)
}

// Classified says for a question about content that officers have called classified which decision that was, and is empty for any other.
// Only questions with the same decision may be cleared together.
func (f Finding) Classified() string {
	switch f.Code {
	case codeNamed:
		return f.Params["item"]
	case codeConfirmed:
		return f.Params["date"]
	}
	return ""
}

// codeRefused is a warning of item 1-8. As a secrecy question it could end in the deletion of the files.
const codeRefused = "content_refused"

func (in *inspection) noteKeptOut(i *ItemResult) {
	for _, f := range in.p.KeptOut {
		switch {
		case f.Item != "":
			f.note(i, codeNamed, Open)
		case f.Blocked:
			f.note(i, codeBlocked, Open)
		case f.Purged != "":
			f.note(i, codePurged, Open)
		case !f.Refused:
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
	if f.Item != "" {
		params["item"] = f.Item
	}
	if f.Member != "" {
		params["member"] = f.Member
	}
	i.find(code, result, f.Record, f.Path, params)
}
