package widget

// Mood colours a text or a section.
type Mood string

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
	Secret     string // shown once, to be copied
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
