package imports

import (
	"strings"

	"google.golang.org/protobuf/proto"

	"dengbei/node/nodepb"
	"dengbei/node/status/message"
)

// Changed counts the items that the plan lists as changed.
func (p statusPage) Changed() uint64 {
	for _, c := range p.GetProblems() {
		if c.GetKind() == "changed" {
			return c.GetCount()
		}
	}
	return 0
}

// WhyLeft says what to do about an item that was not taken over.
func (p statusPage) WhyLeft(reason string) string {
	return message.Code("left." + reason).Label(p.r.Lang)
}

// firstChanges returns the changed items that stand above the form of a take-over.
func (r *Request) firstChanges(s *nodepb.ImportStatus) ([]*nodepb.ImportProblem, error) {
	const shownItems = 5
	reloads := s.GetState() != "planned" && s.GetState() != "done" // and would read the item lists each time
	if s.GetChanges() == nil || reloads || !r.May("ImportChanges/TakeOver") {
		return nil, nil
	}
	found, err := r.Imports.Problems(r.Ctx, &nodepb.ListImportProblemsRequest{Id: r.ID, Kind: "changed", PageSize: shownItems, WithChanges: true})
	return found.GetProblems(), r.blame("action", err)
}

// ProblemsOf returns the address of the changed or damaged items that a review is about, or "".
func ProblemsOf(review *nodepb.Review) string {
	switch m := idInRequest.FindStringSubmatch(review.GetRequest()); {
	case m == nil:
	case review.GetMethod() == "ImportChanges/TakeOver":
		return address(m[1]) + "/problems?kind=changed"
	case review.GetMethod() == "Imports/Answer" && strings.Contains(review.GetRequest(), "damage:"):
		return address(m[1]) + "/problems?kind=inspection"
	}
	return ""
}

// askedToTakeOver is like [asked].
const askedToTakeOver = "take-over"

func takeOver(r *Request) (Reply, error) {
	const field = "take_over_reason"
	if r.value(field) == "" {
		r.fault(field, r.Text("form.required"))
		return r.status(nil)
	}
	s, err := r.show(r.ID)
	if err != nil {
		return Reply{}, err
	}

	seen := proto.CloneOf(s.GetChanges())
	if seen != nil { // the node refuses the form of an earlier plan
		seen.Digest = r.value("changes")
	}
	withEarlier := r.value("with_earlier") != ""
	_, err = r.ImportChanges.TakeOver(r.Ctx, &nodepb.TakeOverRequest{
		Id: r.ID, Name: s.GetSettings().GetName(), Plan: r.value("plan"), Items: statusPage{ImportStatus: s}.Changed(), Reason: r.value(field),
		ToConfirm: s.GetToConfirm(), Changes: seen, WithEarlier: withEarlier, OnlyNew: !withEarlier && seen.GetEarlier() > 0,
	})
	reply, err := r.then(err)
	if reply.Redirect != "" {
		reply.Redirect += "?" + askedToTakeOver + "=1#take-over"
	}
	return reply, err
}
