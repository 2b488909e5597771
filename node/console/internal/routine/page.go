package routine

import "io"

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

// Mood colours a text or a section.
type Mood string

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
	Empty   string // in the place of a table without rows
	Actions []Link

	Progress *Progress // makes it follow the node; at most one on a page
}

// Progress is how far something is that goes on in the background.
type Progress struct {
	Stage       string // the page is loaded again when it changes
	Done, Total uint64
	Ended       bool
}

// Fact is a named value.
type Fact struct {
	Name, Value string
	Code        bool // the value is an identifier
}

// Cell is one of a table.
type Cell struct {
	Text, Note string
	Code       string // an address or a digest, after the text
	Href       string
	Mood       Mood
	Links      []Link
}

// Link leads to another page; with Post it submits that page's form at once.
type Link struct {
	Text, Href string
	Post       bool
	Plain      bool // it is not the page's main action, wherever it stands
}

// File is a download or an upload.
type File struct {
	Name    string
	Content []byte
}

// text returns a cell with nothing but a text.
func text(s string) Cell { return Cell{Text: s} }

func (s *Section) row(cells ...Cell) { s.Rows = append(s.Rows, cells) }
