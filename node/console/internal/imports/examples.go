package imports

import (
	"regexp"
	"strings"

	"dengbei/node/nodepb"
)

type examplesPage struct {
	Frame
	Import   *nodepb.ImportStatus
	Examples []example
}

type example struct {
	*nodepb.ImportExample
	Pages []examplePage
}

type examplePage struct {
	Label, Path string
	View        *nodepb.FilePageReply
	Refusal     string // why there is no View
}

// examples shows some waiting items beside their first and last pages.
func examples(r *Request) (Reply, error) {
	found, err := r.ImportChecks.Examples(r.Ctx, &nodepb.ImportRequest{Id: r.ID})
	if err != nil {
		return r.status(err)
	}
	s, err := r.show(r.ID)
	if err != nil {
		return Reply{}, err
	}

	p := examplesPage{Frame: r.frame(0), Import: s}
	for _, x := range found.GetExamples() {
		pages := []examplePage{r.examplePage("imports.first_of_item", x, x.GetFirstPath(), x.GetFirstPage())}
		if x.GetLastPath() != x.GetFirstPath() || x.GetLastPage() != x.GetFirstPage() {
			pages = append(pages, r.examplePage("imports.last_of_item", x, x.GetLastPath(), x.GetLastPage()))
		}
		p.Examples = append(p.Examples, example{x, pages})
	}
	return r.page("import-examples", p)
}

// examplePage draws a page; 0 is the file's last, whose number only the first tells.
func (r *Request) examplePage(label string, x *nodepb.ImportExample, path string, page uint32) examplePage {
	view, err := r.Imports.Page(r.Ctx, &nodepb.ImportPageRequest{Id: r.ID, Item: x.GetItem(), Path: path, Page: page})
	switch {
	case err != nil: // one page does not spoil the others
		return examplePage{Label: label, Path: path, Refusal: strings.ReplaceAll(r.Explain(err), "`", "")}
	case page == 0 && view.GetPages() > 1:
		return r.examplePage(label, x, path, view.GetPages())
	}
	return examplePage{Label: label, Path: path, View: view}
}

var idInRequest = regexp.MustCompile(`(?m)^id: "?([0-9a-f]+)"?$`)

// StartedBy returns the ID of the import that a review would start, or "".
func StartedBy(review *nodepb.Review) string {
	if m := idInRequest.FindStringSubmatch(review.GetRequest()); m != nil && review.GetMethod() == "Imports/Start" {
		return m[1]
	}
	return ""
}
