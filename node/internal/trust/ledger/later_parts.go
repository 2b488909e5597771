package ledger

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// Takes reports whether every member's build can read a command, so that it is worth preparing.
func (l *Ledger) Takes(c *registrypb.Command) bool { return !l.awaitsUpgrade(c) }

// withoutWaiting returns a command that must not wait without the parts that would make it wait, or would not fit. Both leave more
// restricted: a hold of items becomes that of their record, and an amendment may continue any item until a job has linked it.
func (l *Ledger) withoutWaiting(c *registrypb.Command) *registrypb.Command {
	links := c.GetRegisterSubmission().GetLinks()
	if len(links)+len(c.GetHoldRecord().GetItems()) == 0 {
		return c
	}

	tooMany := func(x *registrypb.ItemLinks) bool { return len(x.GetLinks()) > registry.MaxItemLinks }
	if !l.awaitsUpgrade(c) && proto.Size(c) <= registry.MaxCommandBytes && !slices.ContainsFunc(links, tooMany) {
		return c
	}

	c = proto.CloneOf(c)
	if h := c.GetHoldRecord(); h != nil {
		h.Items = nil
		return c
	}
	r := c.GetRegisterSubmission()
	r.Links = slices.DeleteFunc(r.Links, func(x *registrypb.ItemLinks) bool { return r.GetRecords()[x.GetRecord()].GetAmendment() != nil })
	return c
}
