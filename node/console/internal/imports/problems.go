package imports

import (
	"cmp"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"dengbei/node/nodepb"
)

type problemsPage struct {
	Frame
	Import *nodepb.ImportStatus
	Kind   string
	Rows   []*nodepb.ImportProblem
	Next   string

	// Of a question:
	Shown *nodepb.ImportProblem
	View  *nodepb.FilePageReply // nil if it is about no page, or that cannot be drawn
}

// Answerable reports whether the person can answer problems of this kind.
func (p problemsPage) Answerable() bool {
	confirmed := p.Kind == "classified" && strings.TrimSpace(p.All()) != "" // a row with a secrecy level has no key
	damaged := slices.ContainsFunc(p.Rows, (*nodepb.ImportProblem).GetDamaged)
	return (p.Kind == "question" || p.Kind == "after_deletion" || p.Kind == "alike" || confirmed || damaged) && p.r.May("Imports/Answer")
}

// TakesAnswer reports whether a problem of an answerable kind has a check box.
func (problemsPage) TakesAnswer(x *nodepb.ImportProblem) bool {
	return x.GetItem() != "" && (x.GetKind() != "inspection" || x.GetDamaged())
}

// Ticked reports whether an item was ticked in the form that was refused.
func (p problemsPage) Ticked(item string) bool { return slices.Contains(p.r.Values["item"], item) }

// All is the value of the check box for all items of the page.
func (p problemsPage) All() (keys string) {
	for _, x := range p.Rows {
		if p.TakesAnswer(x) {
			keys += x.GetItem() + " "
		}
	}
	return keys
}

// Question returns the address of a page of the file that a question is about; 0 is the question's own page.
func (p problemsPage) Question(x *nodepb.ImportProblem, page uint32) string {
	query := url.Values{"item": {x.GetItem()}, "path": {x.GetPath()}, "page": {strconv.Itoa(int(cmp.Or(page, x.GetPage(), 1)))}}
	return address(p.Import.GetId()) + "/question?" + query.Encode()
}

// PreviousPage and NextPage are 0 if the file has no such page.
func (p problemsPage) PreviousPage() uint32 { return max(p.View.GetPage(), 1) - 1 }
func (p problemsPage) NextPage() uint32 {
	if p.View.GetPage() >= p.View.GetPages() {
		return 0
	}
	return p.View.GetPage() + 1
}

// answer sends the form's answer, if there is one, and reports whether the node has taken it.
func (r *Request) answer() (bool, error) {
	if !r.Post {
		return false, nil
	}
	items := slices.Compact(slices.Sorted(strings.FieldsSeq(strings.Join(r.Values["item"], " "))))
	if len(items) == 0 {
		r.fault("item", r.Text("imports.no_item"))
	}
	if r.value("reason") == "" {
		r.fault("reason", r.Text("form.required"))
	}
	if len(r.faults) > 0 {
		return false, nil
	}

	req := &nodepb.AnswerImportRequest{Id: r.ID, Items: items, Answer: r.value("answer"), Reason: r.value("reason")}
	if req.GetAnswer() == "cleared" {
		keptOut, err := r.ImportChecks.KeptOut(r.Ctx, &nodepb.KeptOutRequest{Id: r.ID, Items: items})
		if err != nil {
			return false, r.blame("item", err)
		}
		req.KeptOut = keptOut.GetKeptOut()
	}

	_, err := r.Imports.Answer(r.Ctx, req)
	return err == nil, r.blame("reason", err)
}

// problems reads one page of them. Without a kind it takes the first that the import has.
func (r *Request) problems(kind, item, after string) (p problemsPage, err error) {
	if p.Import, err = r.show(r.ID); err != nil {
		return p, err
	}
	if p.Kind = kind; kind == "" && len(p.Import.GetProblems()) > 0 {
		p.Kind = p.Import.GetProblems()[0].GetKind()
	}
	found, err := r.Imports.Problems(r.Ctx, &nodepb.ListImportProblemsRequest{Id: r.ID, Kind: p.Kind, Item: item, PageToken: after, WithChanges: true})
	p.Frame, p.Rows, p.Next = r.frame(0), found.GetProblems(), found.GetNextPageToken()
	return p, err
}

func problems(r *Request) (Reply, error) {
	if taken, err := r.answer(); taken || err != nil {
		return Reply{Redirect: address(r.ID) + "/problems?" + url.Values{"kind": {r.value("kind")}}.Encode()}, err
	}
	p, err := r.problems(r.value("kind"), "", r.value("after"))
	if err != nil {
		return Reply{}, err
	}
	return r.page("import-problems", p)
}

// question shows all questions of an item beside the page of one. After an answer it leads to the next item.
func question(r *Request) (Reply, error) {
	taken, err := r.answer()
	if err != nil {
		return Reply{}, err
	}
	item := r.value("item")
	if taken {
		item = ""
	}
	p, err := r.problems("question", item, "")
	switch {
	case err != nil:
		return Reply{}, err
	case len(p.Rows) == 0:
		return Reply{Redirect: address(r.ID)}, nil
	case item == "":
		return Reply{Redirect: p.Question(p.Rows[0], 0)}, nil
	}
	p.Shown = p.Rows[max(0, slices.IndexFunc(p.Rows, func(x *nodepb.ImportProblem) bool { return x.GetPath() == r.raw("path") }))]
	if p.Shown.GetPath() != "" {
		page, _ := strconv.ParseUint(r.value("page"), 10, 31) // else the question's own
		p.View, err = r.Imports.Page(r.Ctx, &nodepb.ImportPageRequest{
			Id: r.ID, Item: item, Path: p.Shown.GetPath(), Page: cmp.Or(uint32(page), p.Shown.GetPage()), Large: r.value("large") != "",
		})
		if err := r.blame("page", err); err != nil {
			return Reply{}, err
		}
	}
	p.Frame = r.frame(0)
	return r.page("import-question", p)
}
