package papercheck

import (
	_ "embed"
	"html/template"
	"io"
	"time"

	"dengbei/node/internal/beijing"
	"dengbei/registry/certificate"
)

//go:embed page.html
var pageHTML string

var pageTemplate = template.Must(template.New("verify").Parse(pageHTML))

// Page is the form, with an answer in its place or a problem above it.
type Page struct {
	*certificate.Texts
	Centre  string // its name
	Number  string // as it was typed
	Answer  *Answer
	Problem string
}

// Now is when the answer was given.
func (Page) Now() string { return time.Now().In(beijing.Zone).Format("2006-01-02 15:04") }

// Render writes the page.
func (p Page) Render(w io.Writer) error { return pageTemplate.Execute(w, p) }
