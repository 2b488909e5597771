package ledger

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// withoutWaiting returns a command that must not wait without the parts that would make it wait, or would not fit. Nothing becomes
// less restricted: a hold of items becomes that of their record, an amendment may continue any item until a job has linked it, and
// another record loses only links that pass nothing on.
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
	r.Links = slices.DeleteFunc(r.Links, func(x *registrypb.ItemLinks) bool {
		isLinkedLater := r.GetRecords()[x.GetRecord()].GetAmendment() != nil
		return isLinkedLater || !l.passOnDecisions(x)
	})
	return c
}

// passOnDecisions reports whether items could have anything from the records that some links lead to. In doubt they could.
func (l *Ledger) passOnDecisions(x *registrypb.ItemLinks) bool {
	state := l.State()
	lineage, seen := state.Lineage(), map[uint64]bool{}
	for _, link := range x.GetLinks() {
		if link.GetClosed() || link.GetExtended() {
			return true
		}
		if seen[link.GetOther()] {
			continue
		}
		seen[link.GetOther()] = true

		earlier, err := state.RecordBySeq(link.GetOther())
		if err != nil {
			return true
		}
		isWorkedOn := earlier.GetCorrections() != 0 || len(earlier.GetScans()) > 0 || lineage.Inherited(earlier) != 0
		isAppraised := earlier.GetKeepUntilMillis() != 0 || len(earlier.GetItemVerdicts()) > 0
		if isWorkedOn || isAppraised || lineage.Held(registry.Version{Record: earlier}) {
			return true
		}
	}
	return lineage.Err() != nil
}
