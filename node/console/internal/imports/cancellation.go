package imports

import (
	"slices"
	"strings"

	"dengbei/node/nodepb"
)

// MayHaveRecords reports whether anything may be registered. Only a plan can say that nothing is.
func (p statusPage) MayHaveRecords() bool {
	registered := func(c *nodepb.ImportProblemCount) bool { return c.GetKind() == "changed" || c.GetKind() == "gone" }
	return p.GetState() == "failed" || p.GetRecords() > 0 || slices.ContainsFunc(p.GetProblems(), registered)
}

// waitingReview returns the call of a method for the import that waits for its second officer, if the address has a mark; else nil.
func (r *Request) waitingReview(method, mark string) (*nodepb.Review, error) {
	if !r.May("Reviews/List") || !r.Values.Has(mark) {
		return nil, nil
	}

	reviews, err := r.Reviews.List(r.Ctx, &nodepb.ListReviewsRequest{})
	for _, x := range reviews.GetReviews() {
		if x.GetMethod() == method && x.GetState() == "waiting" && strings.Contains(x.GetRequest(), r.ID) {
			return x, nil
		}
	}
	return nil, err
}

// asked is in the address of the page that follows the form. Other visits do not ask for the reviews, since the audit log notes each call.
const asked = "cancellation"

func cancel(r *Request) (Reply, error) {
	if r.value("reason") == "" {
		r.fault("reason", r.Text("form.required"))
		return r.status(nil)
	}
	s, err := r.show(r.ID)
	if err != nil {
		return Reply{}, err
	}
	records, err := r.ImportChecks.Records(r.Ctx, &nodepb.ImportRequest{Id: r.ID})
	if err != nil {
		return r.status(err)
	}

	req := &nodepb.CancelImportRequest{Id: r.ID, Name: s.GetSettings().GetName(), Reason: r.value("reason"), Records: records.GetInForce()}
	if r.value("changed") != "" {
		if req.Only, req.Records = records.GetChanged(), uint64(len(records.GetChanged())); req.GetRecords() == 0 {
			r.fault("changed", r.Text("imports.nothing_changed"))
			return r.status(nil)
		}
	}

	_, err = r.ImportChecks.Cancel(r.Ctx, req)
	reply, err := r.then(err)
	if reply.Redirect != "" {
		reply.Redirect += "?" + asked + "=1#cancellation"
	}
	return reply, err
}
