package fournature

// ContinuedItem is a line that continues a registered item, and of which an officer has to know something.
type ContinuedItem struct {
	Record int
	Path   string // of its first file
	Item   string // ID of the registered item
	Code   string // one of those below
}

// The codes of the findings of item 1-8 about a [ContinuedItem].
const (
	CodeItemDestroyed  = "item_destroyed"   // a question: it would bring destroyed content back
	CodeItemGuessed    = "item_guessed"     // it may be that item, or another
	CodeItemLacksFiles = "item_lacks_files" // it has the code of that item, but not all its files
	CodeItemKeeps      = "item_keeps"       // a label, term, correction or scan stays, although the line says otherwise
	CodeCaseRepeated   = "case_repeated"    // a question: the same case has a record with the same files, which Item names
)

func (in *inspection) noteContinued() {
	for _, c := range in.p.Continued {
		result := Warn
		if c.Code == CodeItemDestroyed || c.Code == CodeCaseRepeated {
			result = Open
		}
		in.described.looked("1-8").find(c.Code, result, c.Record, c.Path, map[string]string{"item": c.Item})
	}
}
