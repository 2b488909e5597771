package papercheck

import (
	_ "embed"
	"html/template"
	"io"
	"strings"
	"time"

	"dengbei/node/internal/host/beijing"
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

// renderAbove writes a paper with the console's tools above it.
func (p Page) renderAbove(w io.Writer, paper string) error {
	var tools strings.Builder
	if err := pageTemplate.ExecuteTemplate(&tools, "tools", p); err != nil {
		return err
	}
	_, _ = io.WriteString(w, strings.Replace(paper, "<body>", "<body>"+tools.String(), 1)) // whoever has gone away needs no answer
	return nil
}
