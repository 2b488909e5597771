package routine

import (
	"slices"
	"strconv"
	"strings"

	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// directions returns the agreement, and its opposite if it is mutual, without the dates of approval.
func (a agreement) directions() []*registrypb.Agreement {
	terms := a.request(false).GetAgreement()
	if a.mutual {
		return []*registrypb.Agreement{terms, registry.Opposite(terms)}
	}
	return []*registrypb.Agreement{terms}
}

// acceptancesInReview returns a function that reports whether an operator's approval of an agreement waits for a second officer.
func (r *Request) acceptancesInReview() func(agreement) bool {
	single, several := r.waitingRequests("Network/PutAgreement"), r.waitingRequests("Network/AcceptAgreements")
	return func(a agreement) bool {
		namesIt := func(request string) bool { return strings.Contains(request, "].id: "+strconv.Quote(a.GetId())+"\n") }
		return slices.Contains(single, a.requestText()) || slices.ContainsFunc(several, namesIt)
	}
}

// acceptable returns the agreements that one review can accept together.
func (r *Request) acceptable(all []agreement, inReview func(agreement) bool) []agreement {
	return slices.DeleteFunc(slices.Clone(all), func(a agreement) bool {
		return !a.waitsFor(r.Me.GetCode()) || a.GetAmends() != "" || inReview(a)
	})
}

func acceptAgreements(r *Request) error {
	all, err := r.agreements()
	if err != nil {
		return err
	}
	waiting := r.acceptable(all, r.acceptancesInReview())
	if len(waiting) == 0 {
		return r.refuse("form.gone")
	}
	candidates, err := r.prospects()
	if err != nil {
		return err
	}

	var ids []string
	var choices []Choice
	for _, a := range waiting {
		partner, direction, _ := a.describe(r)
		c := Choice{Value: a.GetId(), Text: partner, Note: r.list([]string{direction, r.class(a.GetClass()), r.lastDay(a.GetUntilMillis())})}
		if standing := a.prospect(r, candidates); standing.Mood == look {
			c.Warning = standing.Why
		}
		ids, choices = append(ids, a.GetId()), append(choices, c)
	}

	f := r.form()
	chosen := f.Several("agreements", ids, choices)
	if f.Want(len(chosen) > 0, "form.required"); !f.Accepted() {
		return nil
	}

	req := &nodepb.AcceptAgreementsRequest{}
	for _, a := range waiting {
		if slices.Contains(chosen, a.GetId()) {
			req.Agreements = append(req.Agreements, a.directions()...)
		}
	}
	_, err = r.Network.AcceptAgreements(r.Ctx, req)
	return r.done(err)
}
