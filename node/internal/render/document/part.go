package document

import "slices"

// Range is some pages, counted from 1.
type Range struct{ First, Last int }

// Has reports whether a page is among them.
func (r Range) Has(page int) bool { return r.First <= page && page <= r.Last }

// Part asks for some pages of a document, without its attachments. It applies only to a document of exactly so many Pages; any other file
// is read whole.
type Part struct {
	Pages  int
	Own    Range
	Closed []Range // their scans are read, but they give no text
}

func (p Part) closes(page int) bool {
	return slices.ContainsFunc(p.Closed, func(r Range) bool { return r.Has(page) })
}
