package secrecy

import (
	"strings"

	"dengbei/registry/internal/checkbox"
	"dengbei/registry/internal/clip"
	"dengbei/registry/internal/table"
	"dengbei/registry/text/typed"
)

// Position is where a mark stands. Only what its format can tell is set.
type Position struct {
	Page        int    // or slide, from 1
	Line        int    // of a text, or the row of a sheet, from 1
	Part        string // of a document, where there is no page
	Sheet, Cell string
}

// Parts of a document that lie on no one page.
const (
	inMargin  = "header, footer or watermark"
	inBox     = "note, comment or text box"
	inSubject = "subject of the e-mail"
)

// Mark is a secrecy mark.
type Mark struct {
	Text string // the level with its star and term, and nothing else of the document
	Position
}

// Limits of a [List].
const (
	maxListed     = 50
	maxListedSame = 10 // with one text on one sheet, so that a long column leaves room for others
)

// List holds the marks of one document. The zero value is empty.
type List struct {
	Marks []Mark
	More  int // that are not in Marks
	last  Mark
}

// add lists or counts a mark. One that runs on from page to page is listed once.
func (l *List) add(m Mark) {
	same := 0
	for _, o := range l.Marks {
		if o.Text == m.Text && o.Sheet == m.Sheet {
			same++
		}
	}
	runsOn := m.Text == l.last.Text && l.last.Page > 0 && (m.Page == l.last.Page || m.Page == l.last.Page+1)
	if l.last = m; runsOn || same == maxListedSame || len(l.Marks) == maxListed {
		l.More++
	} else {
		l.Marks = append(l.Marks, m)
	}
}

// Quote returns what a report quotes of a level under a label, which may be "": the mark, and the label if that says more than 密级.
func Quote(label, value string) string {
	const most = 12 // characters
	value = normalise(checkbox.Chosen(typed.Compact(value)))
	mark := markText(value)
	if mark != "" && (label == "" || table.Names(nil).Element(label) == table.Level) {
		return mark
	}
	if mark == "" {
		mark = clip.Fit(value, most)
	}
	return strings.TrimPrefix(clip.Fit(strings.TrimRight(typed.Compact(label), ":"), most)+":"+mark, ":")
}
