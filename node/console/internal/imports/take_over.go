package imports

import (
	"dengbei/node/message"
	"dengbei/node/nodepb"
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

	_, err = r.ImportChanges.TakeOver(r.Ctx, &nodepb.TakeOverRequest{
		Id: r.ID, Name: s.GetSettings().GetName(), Plan: r.value("plan"), Items: statusPage{ImportStatus: s}.Changed(), Reason: r.value(field),
		ToConfirm: s.GetToConfirm(),
	})
	reply, err := r.then(err)
	if reply.Redirect != "" {
		reply.Redirect += "?" + askedToTakeOver + "=1#take-over"
	}
	return reply, err
}
