package recordinfo

import (
	"context"
	"errors"
	"slices"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// within reports whether something of a unit is within the limits of the caller. What cannot be found out is not.
func (s *Reader) within(ctx context.Context, unit string, public func() bool) bool {
	l := rpc.CallerOf(ctx).Limits
	if l.None() {
		return true
	}
	u, err := s.c.Ledger.State().Unit(unit) // an archive that keeps records has no entry
	return (err == nil || errors.Is(err, registry.ErrNotFound)) && l.Cover(unit, u.GetFonds(), true) && (!l.PublicOnly || public())
}

// RecordWithin reports whether the limits of the caller's account allow a record.
func (s *Reader) RecordWithin(ctx context.Context, rec *registrypb.Record) bool {
	return s.within(ctx, registry.CurrentUnit(rec), func() bool { return s.labelOf(rec) == intake.SecrecyPublic })
}

// SubmissionWithin is about all records of a submission: they are shown and decided on together.
func (s *Reader) SubmissionWithin(ctx context.Context, id digest.Digest, unit string) bool {
	return s.within(ctx, unit, func() (public bool) {
		err := s.c.Quarantine.Recall(ctx, id, func(sub *intake.Submission) error {
			public = !slices.ContainsFunc(sub.Records, func(r intake.Record) bool { return r.Label() != intake.SecrecyPublic })
			return nil
		})
		if err != nil { // a recovery brings no description back
			all, err := RecordsOf(s.c.Ledger.State(), s.c.Node.Centre, id)
			return err == nil && !slices.ContainsFunc(all, func(r *registrypb.Record) bool { return s.labelOf(r) != intake.SecrecyPublic })
		}
		return public
	})
}

// labelOf returns the label of a record, empty if this centre cannot read it.
func (s *Reader) labelOf(rec *registrypb.Record) string {
	hidden, err := s.c.Keys.OpenHidden(rec.GetContent().GetSealed())
	if err != nil {
		return ""
	}
	return hidden.Fields[keyring.SealedLabel]
}
