package routine

import (
	"io"

	"dengbei/node/console/internal/widget"
	"dengbei/node/officer/access"
)

// The parts of a page.
type (
	Form     = widget.Form
	Field    = widget.Field
	Choice   = widget.Choice
	Mood     = widget.Mood
	Progress = widget.Progress
	Fact     = widget.Fact
	Cell     = widget.Cell
	Link     = widget.Link
	File     = widget.File
)

const required, optional = widget.Required, widget.Optional

// Page is what a job shows. All texts are in the reader's language.
type Page struct {
	Menu, Title, Lead, Command string
	Problem                    string // why the form was not accepted
	Actions                    []Link
	Sections                   []*Section
	Form                       *Form // after the sections
	Back                       string

	// In the place of all that:
	Redirect string                // path and query below the console
	File     *File                 // a download
	Paper    func(io.Writer) error // a page for printing; Back stands above it, and the first of Actions, which gives it as a file
}

// The moods, as the style sheet names them.
const (
	good Mood = "good"
	look Mood = "look"
	bad  Mood = "bad"
)

// Section is one box on a page.
type Section struct {
	Heading string
	Mood    Mood
	Text    []string
	Facts   []Fact
	Image   []byte // a page of a file as JPEG, below the table
	Secret  string // shown once, to be copied
	Files   []File // given once, to be saved
	Columns []string
	Rows    [][]Cell
	Folded  bool   // it is for technicians
	Summary string // of a folded section that is not only for them
	Empty   string // in the place of a table without rows
	Actions []Link

	Progress *Progress // makes it follow the node; at most one on a page
}

// text returns a cell with nothing but a text.
func text(s string) Cell { return Cell{Text: s} }

func (s *Section) row(cells ...Cell) { s.Rows = append(s.Rows, cells) }

func (r *Request) form() *Form {
	f := widget.NewForm(widget.Input{Text: r.Text, Post: r.Post, Values: r.Values, Files: r.Files, Problem: &r.page.Problem})
	f.Submit = r.page.Title
	if review := access.Of(access.Full(r.job.Method)).Review; review != nil && review.When == "" {
		f.Submit = r.Text("form.prepare")
	}
	r.page.Form = f
	return f
}

// words returns codes of a family as choices.
func words[T ~string](r *Request, family string, codes ...T) (choices []Choice) {
	for _, code := range codes {
		choices = append(choices, Choice{Value: string(code), Text: r.word(family, string(code))})
	}
	return choices
}
