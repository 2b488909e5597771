package importer

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"dengbei/node/internal/accession/importplan"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// A row may say that the archive which it comes from has held its item. The record that takes the item is then held here too.

// holdRegistered holds the records of such items. Call it before the plan stores their outcomes, so that a crash repeats it.
func (r *run) holdRegistered(ctx context.Context, items []*importplan.Item, outcomes []importplan.Outcome) error {
	since := map[importplan.Key]string{}
	for _, it := range items {
		if i := slices.IndexFunc(it.Metadata, func(e intake.Element) bool { return statesHold(item.Element(e)) }); i >= 0 {
			since[it.Key] = it.Metadata[i].Value
		}
	}

	for _, o := range outcomes {
		if o.State != importplan.Done || since[o.Key] == "" {
			continue
		}
		if err := r.holdAsEarlier(ctx, o.Record, since[o.Key], strings.Join(r.began.Approval.Names, ", ")); err != nil {
			return err
		}
	}
	return nil
}

// holdIfMissed holds a record whose run has ended before it could. A new plan takes its items for done, so no run would come back to them.
func (s *Service) holdIfMissed(ctx context.Context, rec *registrypb.Record, since string) error {
	lineage := s.c.Ledger.State().Lineage()
	isAsEarlier := func(h registry.Hold) bool { return bytes.HasPrefix(h.GetId(), holdPrefix(h.Record.GetNumber())) }
	wasHeld := slices.ContainsFunc(lineage.Holds(registry.Version{Record: rec}), isAsEarlier)
	if err := lineage.Err(); err != nil || wasHeld {
		return err
	}
	return s.holdAsEarlier(ctx, rec.GetNumber(), since, "system")
}

// holdAllMissed is [Service.holdIfMissed] before an import is discarded, after which no run or plan would come.
func (s *Service) holdAllMissed(ctx context.Context, t *task) error {
	if s.status(t).GetState() == "done" {
		return nil
	}
	if err := s.catchUp(ctx); err != nil { // records in flight are registered first
		return err
	}

	records, err := s.index.recordsOf(t.id)
	if err != nil || len(records) == 0 {
		return err
	}
	return s.index.addFingerprints(ctx, s.holdIfMissed)
}

func holdPrefix(number string) []byte {
	sum := sha256.Sum256([]byte("dengbei/earlier-hold/v1\n" + number))
	return sum[:8]
}

// holdChanged holds the records whose items get such an element from a take-over.
func (r *revision) holdChanged(ctx context.Context, changes []*importplan.Change, by string) error {
	for _, c := range changes {
		i := slices.IndexFunc(c.Elements, statesHold)
		if i < 0 {
			continue
		}
		if err := r.holdAsEarlier(ctx, c.ID.Record, c.Elements[i].Value, by); err != nil {
			return err
		}
	}
	return nil
}

func statesHold(e item.Element) bool { return e.Name == itemlist.HeldElement && e.Value != "" }

// holdAsEarlier holds a record unless such a hold is in force. The ID has one half from the record and one from the day, so a hold that
// officers have lifted does not return, while a later one does.
func (s *Service) holdAsEarlier(ctx context.Context, number, since, by string) error {
	state := s.c.Ledger.State()
	rec, err := state.RecordByNumber(number)
	if err != nil {
		return err
	}

	ofRecord, ofDay := holdPrefix(number), sha256.Sum256([]byte(since))
	hold := &registrypb.HoldRecord{Id: slices.Concat(ofRecord, ofDay[:8]), Centre: s.c.Node.Centre, Seq: rec.GetSeq()}
	for _, h := range rec.GetHolds() {
		if bytes.Equal(h.GetId(), hold.GetId()) || bytes.HasPrefix(h.GetId(), ofRecord) && h.GetLiftedAtMillis() == 0 {
			return nil
		}
	}

	reason := fmt.Sprintf("%s %.100s", itemlist.HeldElement, since)
	hidden := keyring.Hidden{Seed: make([]byte, tlog.SeedSize), Fields: map[string]string{ledger.EventBy: by, ledger.EventNote: reason}}
	rand.Read(hidden.Seed)
	if hold.Sealed, err = keyring.SealFor(state, hidden, s.c.Node.Centre, rec.GetAuthority()); err != nil {
		return err
	}

	if _, err := s.c.Ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_HoldRecord{HoldRecord: hold}}); err != nil {
		return fmt.Errorf("hold record %s as its earlier archive did: %w", number, err)
	}
	return nil
}
