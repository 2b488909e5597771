package routine

import (
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
)

// showClosures lists the centres of merged divisions, if there are any.
func (r *Request) showClosures() error {
	if r.Me.GetVisitor() {
		return nil
	}
	list, err := r.Closures.List(r.Ctx, &nodepb.ListClosuresRequest{})
	if len(list.GetClosures()) == 0 {
		return err
	}
	s := r.table("closures.heading", "", "field.division_name", "field.successor", "column.state", "people.action")
	for _, x := range list.GetClosures() {
		state, links := Cell{Text: r.Text("closures." + x.GetState()), Note: x.GetWaitsFor()}, []Link(nil)
		if r.Lang != "en" {
			state.Note = message.Translator{}.Note(state.Note)
		}
		switch {
		case x.GetState() == "checked":
			state.Note = r.Text("closures.result", x.GetRecords(), x.GetFaults())
		case x.GetCode() == r.Me.GetCode() && x.GetSuccessor() != "":
			links = r.links("", "divisions/close")
		case x.GetState() == "offered" && x.GetSuccessor() == r.Me.GetCode():
			links = append(r.links("", "escrow/present"), r.links(x.GetCode(), "divisions/take-over")...)
		}
		s.row(text(r.Name(x.GetCode())), text(r.Name(x.GetSuccessor())), state, Cell{Links: links})
	}
	return nil
}

// closureOf shows and returns the closure of a centre, nil if its division was not merged.
func (r *Request) closureOf(code string) (*nodepb.CentreClosure, error) {
	list, err := r.Closures.List(r.Ctx, &nodepb.ListClosuresRequest{})
	x := first(list.GetClosures(), func(x *nodepb.CentreClosure) bool { return x.GetCode() == code })
	if x == nil {
		return nil, r.failOrRefuse(err, "form.gone")
	}
	r.table("", "", "field.division_name", "field.successor", "column.state").
		row(text(r.Name(code)), text(r.Name(x.GetSuccessor())), text(r.Text("closures."+x.GetState())))
	return x, nil
}

func offerClosure(r *Request) error {
	x, err := r.closureOf(r.Me.GetCode())
	if x == nil {
		return err
	}
	if x.GetState() != "offered" {
		r.section("closures.papers").Text = []string{r.Text("closures.redirect", x.GetPapersUrl()), r.Text("closures.same_code")}
	}
	f := r.form()
	req := &nodepb.OfferClosureRequest{Successor: x.GetSuccessor(), Withdraw: f.Hidden("seen", x.GetState()) == "offered"}
	if req.GetWithdraw() {
		f.Submit = r.Text("closures.withdraw")
	}
	if !f.Accepted() {
		return nil
	}
	return r.done(failure(r.Closures.Offer(r.Ctx, req)))
}

func acceptClosure(r *Request) error {
	if x, err := r.closureOf(r.id()); x == nil {
		return err
	}
	r.section("closures.papers").Text = []string{r.Text("closures.redirect_here"), r.Text("closures.same_code")}
	if !r.form().Accepted() {
		return nil
	}
	return r.done(failure(r.Closures.Accept(r.Ctx, &nodepb.AcceptClosureRequest{Code: r.id()})))
}
