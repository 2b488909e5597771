package console

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"strings"

	"dengbei/node/nodepb"
	"dengbei/registry/fournature"
)

// Confirmable reports whether the page's form takes an officer's word for an item. Secrecy questions have a page of their own.
func (p submissionPage) Confirmable(i fournature.ItemResult) bool {
	return p.GetState() == "inspected" && i.Result == fournature.Open && !p.Asks(i.ID)
}

// AnyConfirmable reports whether the form has such an item.
func (p submissionPage) AnyConfirmable() bool {
	return slices.ContainsFunc(p.Unsettled(), p.Confirmable)
}

// confirmations returns those of the form's checks that have grounds, their own or the common ones. unfounded is true if one without
// any is marked as failed. A check that has failed before stays so, unless it gets grounds of its own.
func confirmations(v *visit) (all []*nodepb.ConfirmRequest, unfounded bool) {
	for _, item := range v.r.Form["check"] {
		req := &nodepb.ConfirmRequest{Id: v.part("id"), Item: item, Result: "pass", Reason: cmp.Or(v.value("grounds "+item), v.value("reason"))}
		if v.value("settled "+item) != "" && v.value("grounds "+item) == "" {
			continue
		}
		if v.value("failed "+item) != "" {
			req.Result, req.Reason = "fail", v.value("grounds "+item) // the common grounds are those for passing
			unfounded = unfounded || req.GetReason() == ""
		}
		if req.GetReason() != "" {
			all = append(all, req)
		}
	}
	return all, unfounded
}

// confirm takes an officer's word for the items that no program can judge: for the form's checks, or for one item.
func (c *console) confirm(v *visit) error {
	all, unfounded := confirmations(v)
	if !v.r.Form.Has("check") {
		all = append(all, &nodepb.ConfirmRequest{Id: v.part("id"), Item: v.value("item"), Result: v.value("result"), Reason: v.value("reason")})
	}
	if unfounded || len(all) == 0 {
		return c.showSubmission(v, http.StatusConflict, &failedPage{Key: "confirm.unfounded"})
	}
	_, err := c.confirmAll(v, all)
	return c.afterDecision(v, err)
}

// confirmAll reports whether the submission still waits for a decision. One that is found to be classified is refused at once.
func (c *console) confirmAll(v *visit, all []*nodepb.ConfirmRequest) (waits bool, _ error) {
	for _, req := range all {
		if s, err := c.Submissions.Confirm(v.ctx, req); err != nil || s.GetState() != "inspected" {
			return false, err
		}
	}
	return true, nil
}

// decide confirms the checks that have grounds, and takes a decision, with reasons item by item and others.
func (c *console) decide(v *visit) error {
	all, unfounded := confirmations(v)
	if unfounded {
		return c.showSubmission(v, http.StatusConflict, &failedPage{Key: "confirm.unfounded"})
	}
	if waits, err := c.confirmAll(v, all); !waits {
		return c.afterDecision(v, err)
	}
	var reasons []string
	for _, name := range slices.Sorted(maps.Keys(v.r.Form)) {
		if item, ok := strings.CutPrefix(name, "item "); ok && v.value(name) != "" {
			reasons = append(reasons, lines(item+": "+v.value(name))...)
		}
	}
	_, err := c.Submissions.Decide(v.ctx, &nodepb.DecideRequest{Id: v.part("id"), Verdict: v.value("verdict"), Reasons: append(reasons, lines(v.value("reasons"))...),
		Acknowledgement: v.value("acknowledgement"), RequireAcknowledgement: true})
	return c.afterDecision(v, err)
}

// afterDecision leads back to the submission. A refusal is shown above the form, with all that was typed.
func (c *console) afterDecision(v *visit, err error) error {
	if code, key := classify(err); err != nil && key == "failed.refused" && c.showSubmission(v, code, &failedPage{key, problemOf(err)}) == nil {
		return nil
	}
	return c.then(v, err, "submissions", v.part("id"))
}
