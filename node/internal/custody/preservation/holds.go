package preservation

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"

	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// A hold is entered for a record or for one item, and counts for every version of the items that it is about.

// Hold keeps a record or an item from being destroyed.
func (s DisposalsServer) Hold(ctx context.Context, req *nodepb.HoldRecordRequest) (*nodepb.RecordHolds, error) {
	v, by, why, err := s.toHold(ctx, req)
	if err != nil {
		return nil, err
	}
	rec := v.Record
	if registry.StateOf(rec) == life.Destroyed { // without a quorum the registry could not say so
		return nil, message.New("about.record", "record", rec.GetNumber()).Wrap(registry.ErrDestroyed)
	}
	if err := s.checkHoldable(ctx, v); err != nil {
		return nil, err
	}

	hidden := keyring.Hidden{Seed: make([]byte, tlog.SeedSize), Fields: map[string]string{ledger.EventBy: by, ledger.EventNote: why}}
	hidden.Fields[keyring.HiddenEnteredAt] = fmt.Sprint(s.ledger.Now().UnixMilli())
	h := &registrypb.HoldRecord{Id: make([]byte, 16), Centre: s.cfg.Centre, Seq: rec.GetSeq()}
	rand.Read(hidden.Seed)
	rand.Read(h.Id)
	if v.Ordinal != 0 && registry.HasRoomForHold(rec, true) { // else it keeps the whole record
		h.Items = []uint32{uint32(v.Ordinal)}
	}
	if h.Sealed, err = keyring.SealFor(s.ledger.State(), hidden, s.cfg.Centre, rec.GetAuthority()); err != nil {
		return nil, err
	}
	c := &registrypb.Command{Kind: &registrypb.Command_HoldRecord{HoldRecord: h}}
	if err := s.ledger.Restrict(ctx, registry.Restriction{Subject: rec.GetNumber(), Command: c}); err != nil {
		return nil, err
	}
	return s.showHolds(v)
}

// checkHoldable refuses an item that does not exist, or not any more. A list that cannot be read holds no hold up.
func (s *Service) checkHoldable(ctx context.Context, v registry.Version) error {
	if v.Ordinal == 0 {
		return nil
	}
	if registry.ItemDestroyedAt(v.Record, v.Ordinal) != 0 {
		return fmt.Errorf("item %s: %w", nameOf(v), registry.ErrItemDestroyed)
	}
	if _, err := s.lists.FindCurrent(ctx, v.Record, v.Ordinal); errors.Is(err, rpc.ErrNotFound) {
		return err
	}
	return nil
}

// Lift is one officer's half of ending this centre's oldest hold of a record or an item.
func (s DisposalsServer) Lift(ctx context.Context, req *nodepb.HoldRecordRequest) (*nodepb.RecordHolds, error) {
	v, by, why, err := s.toHold(ctx, req)
	if err != nil {
		return nil, err
	}
	h, err := s.holdToLift(v)
	if err != nil {
		return nil, err
	}

	rec := h.Record
	hidden, err := s.keys.OpenHidden(h.GetSealed())
	if err != nil {
		return nil, fmt.Errorf("hold of record %s cannot be read here: %w", rec.GetNumber(), err)
	}
	c := &registrypb.LiftHold{Id: h.GetId(), Centre: s.cfg.Centre, Seq: rec.GetSeq()}
	if c.Officer, err = hidden.NoticeDigest(tlog.NoticePreparedBy, by); err != nil {
		return nil, err
	}
	if bytes.Equal(c.GetOfficer(), h.GetLifting().GetOfficer()) {
		return nil, fmt.Errorf("%w: %s has said so already, and another officer has to: %w",
			message.New("about.record", "record", rec.GetNumber()), by, rpc.ErrState)
	}
	hidden.Fields = map[string]string{ledger.EventBy: by, ledger.EventNote: why}
	if c.Sealed, err = keyring.SealFor(s.ledger.State(), hidden, s.cfg.Centre, rec.GetAuthority()); err != nil {
		return nil, err
	}
	s.records.NoteFirstStep(rec.GetSeq())
	if _, err := s.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_LiftHold{LiftHold: c}}); err != nil {
		return nil, err
	}
	return s.showHolds(v)
}

// toHold returns a record or an item for an officer of its authority, or of a centre above it.
func (s *Service) toHold(ctx context.Context, req *nodepb.HoldRecordRequest) (v registry.Version, by, why string, err error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return v, "", "", err
	}

	number := req.GetNumber()
	if id, err := item.ParseID(number); err == nil {
		id = recordinfo.PresentID(s.ledger.State(), id)
		number, v.Ordinal = id.Record, id.Ordinal
	}
	if by, why, err = reasoned(ctx, req.GetReason()); err == nil {
		_, err = s.ledger.TryAwait(ctx, nodepb.ReadLevel_LINEARIZABLE)
	}
	if err == nil {
		v.Record, err = s.records.FindRecord(ctx, &nodepb.ShowRecordRequest{Number: number, Level: nodepb.ReadLevel_LOCAL})
	}
	if err != nil {
		return v, "", "", fmt.Errorf("record %.80s: %w", req.GetNumber(), err)
	}
	return v, by, why, nil
}

func (s *Service) showHolds(v registry.Version) (_ *nodepb.RecordHolds, err error) {
	if v.Record, err = s.ledger.State().RecordBySeq(v.Record.GetSeq()); err != nil {
		return nil, err
	}

	lineage := s.ledger.State().Lineage()
	all := lineage.Holds(v)
	holds := holdsOf(s.keys, all)
	for i, h := range all {
		holds[i].Pending = s.ledger.IsPending(ledger.Hold, h.Record.GetNumber(), h.GetId())
	}
	return &nodepb.RecordHolds{Number: nameOf(v), Holds: holds}, lineage.Err()
}

// holdsOf shows what k opens of some holds.
func holdsOf(k *keyring.Keys, all []registry.Hold) (out []*nodepb.RecordHold) {
	for _, h := range all {
		v := &nodepb.RecordHold{Centre: h.GetCentre(), Subject: subjectOf(h), HeldAtMillis: h.GetHeldAtMillis(), LiftedAtMillis: h.GetLiftedAtMillis()}
		if hidden, err := k.OpenHidden(h.GetSealed()); err == nil {
			v.By, v.Reason = hidden.Fields[ledger.EventBy], hidden.Fields[ledger.EventNote]
			v.HeldAtMillis = hidden.EnteredAt(h.GetHeldAtMillis())
		}
		if hidden, err := k.OpenHidden(h.GetLifting().GetSealed()); err == nil {
			v.LiftingBy, v.LiftingWhy = hidden.Fields[ledger.EventBy], hidden.Fields[ledger.EventNote]
		}
		out = append(out, v)
	}
	return out
}

// FirstLift returns who has taken the first half of what a request would end, and when. by is empty if nobody has.
func (s *Service) FirstLift(ctx context.Context, req *nodepb.HoldRecordRequest) (by string, atMillis int64, _ error) {
	v, _, _, err := s.toHold(ctx, req)
	if err != nil {
		return "", 0, err
	}
	h, _ := s.holdToLift(v) // Lift says why there is none
	if h.GetLifting() == nil {
		return "", 0, nil
	}
	hidden, err := s.keys.OpenHidden(h.GetLifting().GetSealed())
	if err != nil {
		return "", 0, err
	}

	atMillis = h.GetHeldAtMillis() // a hold that release 0.6 has carried over has left its events with another record
	err = s.ledger.State().RecordEvents(h.Record.GetSeq(), []life.Event{life.Lift}, func(e *registrypb.Event) {
		if bytes.Equal(e.GetSealed(), h.GetLifting().GetSealed()) {
			atMillis = e.GetAtMillis()
		}
	})
	return hidden.Fields[ledger.EventBy], atMillis, err
}

// holdToLift returns this centre's oldest hold that was entered for a record or item, or else the oldest that keeps it. Naming an item
// never frees a whole record.
func (s *Service) holdToLift(v registry.Version) (registry.Hold, error) {
	state := s.ledger.State()
	lineage := state.Lineage()
	holds := slices.DeleteFunc(lineage.Holds(v), func(h registry.Hold) bool { return !h.InForce() || state.CentreOf(h.GetCentre()) != s.cfg.Centre })
	if err := lineage.Err(); err != nil {
		return registry.Hold{}, err
	}
	if len(holds) == 0 {
		return registry.Hold{}, fmt.Errorf("record %s is not held by centre %s: %w", nameOf(v), s.cfg.Centre, rpc.ErrState)
	}

	if at := slices.IndexFunc(holds, func(h registry.Hold) bool { return subjectOf(h) == nameOf(v) }); at >= 0 {
		return holds[at], nil
	}
	if at := slices.IndexFunc(holds, func(h registry.Hold) bool { return v.Ordinal == 0 || len(h.GetItems()) > 0 }); at >= 0 {
		return holds[at], nil
	}
	return registry.Hold{}, message.New("hold.with_record", "item", nameOf(v), "record", subjectOf(holds[0])).Wrap(rpc.ErrState)
}

// nameOf returns the ID of an item, or the number of a record.
func nameOf(v registry.Version) string {
	if v.Ordinal == 0 {
		return v.Record.GetNumber()
	}
	return item.ID{Record: v.Record.GetNumber(), Ordinal: v.Ordinal}.String()
}

// subjectOf returns the name of what a hold was entered for.
func subjectOf(h registry.Hold) string {
	v := registry.Version{Record: h.Record}
	if len(h.GetItems()) == 1 {
		v.Ordinal = int(h.GetItems()[0])
	}
	return nameOf(v)
}

// heldTest returns a test for a hold on some items of a record, or without ordinals on any. A conversion has the holds of its item. One
// that cannot be ruled out counts.
func (s *Service) heldTest(rec *registrypb.Record) func(ordinals ...uint32) bool {
	lineage := s.ledger.State().Lineage()
	o, err := s.lists.Original(rec)
	withOriginal := err != nil || o.Record != nil && !o.Scans && lineage.Held(registry.Version{Record: o.Record, Ordinal: o.Ordinal(1)})

	return func(ordinals ...uint32) bool {
		isHeld := func(ordinal uint32) bool { return lineage.Held(registry.Version{Record: rec, Ordinal: int(ordinal)}) }
		return withOriginal || len(ordinals) == 0 && isHeld(0) || slices.ContainsFunc(ordinals, isHeld)
	}
}

func (s *Service) isHeld(rec *registrypb.Record, ordinals ...uint32) bool {
	return s.heldTest(rec)(ordinals...)
}

// checkNotHeld refuses a verdict to destroy what a hold keeps. The registry does not know which item a conversion belongs to.
func (s *Service) checkNotHeld(doomed []*registrypb.AppraisedItems) error {
	for _, x := range doomed {
		rec, err := s.ledger.State().RecordBySeq(x.GetSeq())
		if err != nil {
			return err
		}
		if s.isHeld(rec, x.GetOrdinals()...) {
			return message.New("about.record", "record", rec.GetNumber()).Wrap(registry.ErrHeld)
		}
	}
	return nil
}

// isHeldIn reports whether a hold stops what an appraisal destroys of a record. Scans wait with all that waits of their items' records,
// and earlier versions with all that waits of the later records.
func (s *Service) isHeldIn(a *registrypb.Appraisal, rec *registrypb.Record, ordinals ...uint32) bool {
	o, err := s.lists.Original(rec)
	if err != nil || s.isHeld(rec, ordinals...) {
		return true
	}

	lineage := s.ledger.State().Lineage()
	leading := slices.DeleteFunc(slices.Clone(lineage.Related(rec)), func(other *registrypb.Record) bool { return other.GetSeq() < rec.GetSeq() })
	for _, part := range o.Parts() {
		if o.Scans {
			leading = append(leading, part.Record)
		}
	}

	return lineage.Err() != nil || slices.ContainsFunc(doomedItems(a), func(x *registrypb.AppraisedItems) bool {
		return slices.ContainsFunc(leading, func(r *registrypb.Record) bool { return r.GetSeq() == x.GetSeq() && s.isHeld(r, x.GetOrdinals()...) })
	})
}

// holdsAllOf reports whether holds stop all that an appraisal has left to destroy. It is false if that cannot be read.
func (s *Service) holdsAllOf(a *registrypb.Appraisal) bool {
	free, held, err := s.itemsToRelease(a)
	if err != nil || len(free) > 0 {
		return false
	}

	for _, x := range a.GetRecords() {
		rec, err := s.ledger.State().RecordBySeq(x.GetSeq())
		switch {
		case err != nil:
			return false
		case x.GetKeepUntilMillis() != 0 || rec.GetDestroyedAtMillis() != 0:
		case s.isHeldIn(a, rec):
			held++
		default:
			return false
		}
	}
	return held > 0
}
