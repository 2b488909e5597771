package console

import (
	"bytes"
	"cmp"
	"html/template"
	"io"
	"net/url"
	"path"
	"slices"
	"strings"

	"dengbei/node/config"
	"dengbei/node/console/internal/routine"
	"dengbei/registry/certificate"
	"dengbei/registry/papers/page"
)

// paper is a page for printing, with the tools above it that are not printed.
type paper struct {
	page bytes.Buffer

	Back  string           // below the console; empty = the path above the paper's
	Parts []routine.Choice // forms or annexes to choose among
	File  routine.Link     // the same as a file; Href is whole, or relative to the paper
	Local string           // address in its QR code, if the public cannot reach that

	Signed routine.File // in the place of File, if it cannot be made a second time

	Head, Body template.HTML // of the page, around the tools
}

// paper returns where a page for printing is written. It is sent once its handler has succeeded.
func (v *visit) paper() io.Writer { return &v.printed.page }

// paperWith is [visit.paper] for one that has a QR code.
func (v *visit) paperWith(check certificate.Check, render func(io.Writer) error) error {
	if config.LocalURL(check.URL) {
		v.printed.Local = check.URL
	}
	return render(v.paper())
}

// chooseParts returns the parts of a paper that the query asks for, and offers all of them above it.
func chooseParts[P ~string](v *visit, all, usual []P) ([]P, error) {
	chosen, err := page.Choose(all, usual, v.r.Form["part"])
	if err != nil {
		return nil, invalid("%w", err)
	}
	for _, p := range all {
		choice := routine.Choice{Value: string(p), Text: v.l.word("part", string(p)), Chosen: slices.Contains(chosen, p)}
		v.printed.Parts = append(v.printed.Parts, choice)
	}
	return chosen, nil
}

// Parts implements [routine.Console].
func (j jobConsole) Parts(all, usual []string) ([]string, error) { return chooseParts(j.v, all, usual) }

// showPaper sends the paper that a handler has written, if any.
func (c *console) showPaper(v *visit, failed error) error {
	p := &v.printed
	head, body, written := strings.Cut(p.page.String(), "<body>")
	if !written {
		return failed
	}
	p.Back = cmp.Or(p.Back, path.Dir(strings.TrimPrefix((&url.URL{Path: v.r.URL.Path}).EscapedPath(), "/")))
	p.Head, p.Body = template.HTML(head+"<body>"), template.HTML(body)
	return c.show(v, "paper", p, failed)
}
