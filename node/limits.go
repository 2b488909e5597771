package node

import (
	"context"
	"slices"

	"dengbei/chunkstore/digest"
	"dengbei/node/rpc"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// within reports whether something of a unit is within the limits of the caller. What cannot be found out is not.
func (n *Node) within(ctx context.Context, unit string, public func() bool) bool {
	l := rpc.CallerOf(ctx).Limits
	if l.None() {
		return true
	}
	u, err := n.ledger.state().Unit(unit)
	return err == nil && l.Cover(unit, u.GetFonds(), true) && (!l.PublicOnly || public())
}

func (n *Node) recordWithin(ctx context.Context, rec *registrypb.Record) bool {
	return n.within(ctx, rec.GetRegistrant(), func() bool { return n.labelOf(rec) == intake.SecrecyPublic })
}

// submissionWithin is about all records of a submission: they are shown and decided on together.
func (n *Node) submissionWithin(ctx context.Context, id digest.Digest, unit string) bool {
	return n.within(ctx, unit, func() (public bool) {
		err := n.quarantine.Recall(ctx, id, func(sub *intake.Submission) error {
			public = !slices.ContainsFunc(sub.Records, func(r intake.Record) bool { return r.Label() != intake.SecrecyPublic })
			return nil
		})
		return err == nil && public
	})
}

// sealedLabel is [intake.Record.Label] among a record's sealed values.
const sealedLabel = "label"

// labelOf returns the label of a record, empty if this centre cannot read it.
func (n *Node) labelOf(rec *registrypb.Record) string {
	hidden, err := n.keys.openHidden(rec.GetContent().GetSealed())
	if err != nil {
		return ""
	}
	return hidden.Fields[sealedLabel]
}
