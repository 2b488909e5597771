package console

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"strings"

	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry/inspection/fournature"
)

// Confirmable reports whether the page's form takes an officer's word for an item. Secrecy questions are answered one by one.
func (p submissionPage) Confirmable(i *fournature.ItemResult) bool {
	return p.Waits() && i.Result == fournature.Open && !p.Asks(i.ID)
}

// AnyConfirmable reports whether the form has such an item.
func (p submissionPage) AnyConfirmable() bool {
	return slices.ContainsFunc(append(p.Unsettled(), p.Statable()...), p.Confirmable)
}

// offer returns the statement in force, with a proposed text for each of the checks that it does not cover.
func (c *console) offer(v *visit, uncovered []*fournature.ItemResult) (*nodepb.PutStatementRequest, error) {
	said, err := c.Statements.Show(v.ctx, &nodepb.ShowStatementRequest{})
	offer := &nodepb.PutStatementRequest{Scanner: said.GetScanner(), Process: said.GetProcess()}
	for _, i := range uncovered {
		if i.ID == "4-7" {
			offer.Process = cmp.Or(offer.GetProcess(), v.l.text("statement.process"))
		} else {
			offer.Scanner = cmp.Or(offer.GetScanner(), v.l.text("statement.scanner"))
		}
	}
	return offer, err
}

// confirmations returns those of the form's checks that have grounds: their own, the common ones, or the sentence that was ticked.
// unfounded is a check that is marked as failed without any. One that has failed before stays so, unless it gets grounds of its own.
func confirmations(v *visit) (all []*nodepb.ConfirmRequest, unfounded string) {
	for _, item := range v.r.Form["check"] {
		own := v.value("grounds " + item)
		req := &nodepb.ConfirmRequest{Id: v.part("id"), Item: item, Result: "pass", Reason: cmp.Or(own, v.value("reason"))}
		switch {
		case own == "" && v.value("settled "+item) != "":
			continue
		case v.value("failed "+item) != "":
			if req.Result, req.Reason = "fail", own; own == "" { // the common grounds are those for passing
				return nil, item
			}
		case own == "" && v.value("declare") != "" && slices.Contains(v.r.Form["statable"], item):
			continue
		case req.GetReason() == "" && slices.Contains(v.r.Form["routine"], item):
			req.Reason, req.OnlyRoutine = v.value("seen"), true
		}
		if req.GetReason() != "" {
			all = append(all, req)
		}
	}
	return all, ""
}

// confirm takes an officer's word for the items that no program can judge: for the form's checks, or for one item.
func (c *console) confirm(v *visit) error {
	all, unfounded := confirmations(v)
	if !v.r.Form.Has("check") {
		all = append(all, &nodepb.ConfirmRequest{Id: v.part("id"), Item: v.value("item"), Result: v.value("result"), Reason: v.value("reason")})
	}
	if unfounded == "" && len(all) == 0 && v.value("declare") == "" {
		return c.showSubmission(v, http.StatusConflict, formProblem{"form", v.l.text("confirm.nothing")})
	}
	return c.settle(v, all, unfounded, nil)
}

// decide confirms the checks that have grounds, and takes a decision, with reasons item by item and others.
func (c *console) decide(v *visit) error {
	req := &nodepb.DecideRequest{
		Id: v.part("id"), Verdict: v.value("verdict"), Acknowledgement: v.value("acknowledgement"), RequireAcknowledgement: true,
		SameItems: v.value("same-items") != "",
	}
	for _, name := range slices.Sorted(maps.Keys(v.r.Form)) {
		if item, ok := strings.CutPrefix(name, "item "); ok && v.value(name) != "" {
			req.Reasons = append(req.Reasons, lines(item+": "+v.value(name))...)
		}
	}
	req.Reasons = append(req.Reasons, lines(v.value("reasons"))...)
	all, unfounded := confirmations(v)
	turnsDown := req.GetVerdict() == "return" || req.GetVerdict() == "refuse"
	if turnsDown && len(req.GetReasons()) == 0 && c.may("Submissions/Decide") { // before anything is stored; others are refused by the node
		return c.refuseForm(v, "reasons", invalid("%w", message.New("decision.no_reason")))
	}
	return c.settle(v, all, unfounded, req)
}

// settle stores what the form says: the standing statement, the confirmations, and the decision if there is one.
func (c *console) settle(v *visit, all []*nodepb.ConfirmRequest, unfounded string, decision *nodepb.DecideRequest) error {
	if unfounded != "" {
		return c.showSubmission(v, http.StatusConflict, formProblem{"grounds " + unfounded, v.l.text("confirm.unfounded")})
	}
	if v.value("declare") != "" {
		if _, err := c.Statements.Put(v.ctx, &nodepb.PutStatementRequest{Scanner: v.value("scanner"), Process: v.value("process")}); err != nil {
			return c.refuseForm(v, "declare", err)
		}
	}
	for _, req := range all {
		s, err := c.Submissions.Confirm(v.ctx, req)
		if err != nil {
			return c.refuseForm(v, "form", err)
		}
		if s.GetState() != "inspected" { // what is found to be classified is refused at once
			return c.toSubmission(v, "")
		}
	}
	if decision == nil {
		return c.toSubmission(v, "")
	}
	s, err := c.Submissions.Decide(v.ctx, decision)
	if err == nil && s.GetErasable() && decision.GetVerdict() == "refuse" { // it has no page any more
		v.sending()
		http.Redirect(v.w, v.r, c.path("submissions"), http.StatusSeeOther)
		return nil
	}
	if err == nil {
		return c.toSubmission(v, "")
	}
	if slices.ContainsFunc(messageOf(err).Parts, aboutAcknowledgement) {
		return c.refuseForm(v, "acknowledgement", err)
	}
	return c.refuseForm(v, "form", err)
}

func aboutAcknowledgement(p message.Part) bool {
	return strings.HasSuffix(string(p.Code), ".open_checks") || strings.HasSuffix(string(p.Code), "_acknowledgement")
}

// refuseForm shows the page again with all that was typed, and the error at a field. Who lacks the right gets the error alone.
func (c *console) refuseForm(v *visit, field string, err error) error {
	code, _ := classify(err)
	if code == http.StatusForbidden || c.showSubmission(v, code, formProblem{field, jobConsole{c, v}.Explain(err)}) != nil {
		return err
	}
	return nil
}
