package purge

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"dengbei/chunkstore/digest"
	"dengbei/node/durable"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/officer/review"
	"dengbei/registry/registrypb"
)

// The declarations of package datadir say which stores a purge reaches. This file says how. A declared store without its step here is an
// error, so that no centre confirms a purge that has left one out.

// erasure is the purged records that one run takes out of this node's stores.
type erasure struct {
	applied uint64 // the entry up to which the state had blanked them
	seqs    []uint64
	own     []ownRecord
}

// ownRecord is a purged record that this centre kept, and of which it has more than the registry's entry.
type ownRecord struct {
	*registrypb.Record
	submission digest.Digest
}

type eraseStep func(context.Context, erasure) error

// eachOwn returns a step that calls f for the centre's own records.
func eachOwn(f func(ownRecord) error) eraseStep {
	return func(_ context.Context, x erasure) error {
		for _, rec := range x.own {
			if err := f(rec); err != nil {
				return err
			}
		}
		return nil
	}
}

// eraseSteps returns a step for each store that is declared as [datadir.Erased].
func (e *eraser) eraseSteps() map[datadir.Store]eraseStep {
	withAnother := func(context.Context, erasure) error { return nil }

	return map[datadir.Store]eraseStep{
		datadir.State:          func(ctx context.Context, x erasure) error { return e.c.Ledger.State().Erase(ctx, x.seqs) },
		datadir.Raft:           func(ctx context.Context, x erasure) error { return e.eraseRaft(ctx, x.applied) },
		datadir.RaftSnapshots:  withAnother, // Raft
		datadir.Catalogue:      e.eraseCatalogue,
		datadir.RecognisedText: eachOwn(e.eraseText),
		datadir.OldCatalogues:  eachOwn(func(rec ownRecord) error { return e.c.Lists.Erase(rec.Record) }),
		datadir.Quarantine:     eachOwn(e.eraseSubmission),
		datadir.Summaries:      withAnother, // the quarantine
		datadir.ImportPlans:    withAnother, // the owner's search
		datadir.Reviews:        eachOwn(e.eraseReviews),
		datadir.Alarms:         eachOwn(e.eraseAlarms),
		datadir.Lost:           eachOwn(e.eraseLostMark),
	}
}

// heldChecks returns, for each store that is declared as [datadir.Awaited], whether it still has something of the record at a position.
func (e *eraser) heldChecks() map[datadir.Store]func(ctx context.Context, seq uint64) (bool, error) {
	return map[datadir.Store]func(context.Context, uint64) (bool, error){
		datadir.ItemIndex: e.c.Index.Holds,
	}
}

// erase takes purged records out of this node's stores, in the order of their declarations.
func (e *eraser) erase(ctx context.Context, purges []*registrypb.Purge) error {
	x, err := e.erasureOf(purges)
	if err != nil {
		return err
	}

	e.c.ForgetCarriers()

	// A store that fails must not keep the content in the others. Only Raft has to wait, since its snapshot would copy the state.
	steps, failed := e.eraseSteps(), map[datadir.Store]error{}
	var all []error
	for _, d := range datadir.Declarations() {
		switch step := steps[d.Store]; {
		case d.Purge == datadir.Removed:
			failed[d.Store] = os.RemoveAll(d.Store.Path(e.c.Node))
		case d.Purge != datadir.Erased, d.Store == datadir.Raft && failed[datadir.State] != nil:
		case step == nil:
			failed[d.Store] = errNoStep(d.Store)
		default:
			failed[d.Store] = step(ctx, x)
		}
		all = append(all, failed[d.Store])
	}
	if err := errors.Join(append(all, durable.SyncDir(e.c.Node.DataDir))...); err != nil {
		return err
	}

	e.c.Log.Info("purged records are erased from this centre's files", "records", len(x.seqs))
	return e.noteDone(purges...)
}

// stillHeld reports whether a store that follows the registry by itself has something of a record.
func (e *eraser) stillHeld(ctx context.Context, seq uint64) (bool, error) {
	checks := e.heldChecks()
	for _, d := range datadir.Declarations() {
		if d.Purge != datadir.Awaited {
			continue
		}
		if checks[d.Store] == nil {
			return true, errNoStep(d.Store)
		}
		if holds, err := checks[d.Store](ctx, seq); holds || err != nil {
			return true, err
		}
	}
	return false, nil
}

func errNoStep(store datadir.Store) error { return fmt.Errorf("a purge has no step for %s", store) }

func (e *eraser) erasureOf(purges []*registrypb.Purge) (erasure, error) {
	state := e.c.Ledger.State()
	x := erasure{applied: state.Applied()}

	for _, p := range purges {
		rec, err := state.RecordBySeq(p.GetBlock().GetSeq())
		if err != nil {
			return x, err
		}
		x.seqs = append(x.seqs, rec.GetSeq())
		if !state.Keeps(e.c.Node.Centre, rec) {
			continue
		}

		submission, err := digest.FromBytes(digest.SHA256, rec.GetSubmission())
		if err != nil {
			return x, err
		}
		x.own = append(x.own, ownRecord{rec, submission})
	}
	return x, nil
}

func (e *eraser) eraseCatalogue(ctx context.Context, x erasure) error {
	for _, rec := range x.own {
		if err := e.c.Catalogue.DropLook(ctx, rec.GetSeq()); err != nil {
			return err
		}
	}
	return e.c.Catalogue.Erase(ctx, x.seqs...)
}

func (e *eraser) eraseSubmission(rec ownRecord) error {
	return errors.Join(e.c.Quarantine.Erase(rec.submission), e.c.Quarantine.EraseDescriptions(rec.GetRegistrant()))
}

func (e *eraser) eraseText(rec ownRecord) error { return e.c.ScanText.RemoveRecord(rec.GetNumber()) }

func (e *eraser) eraseReviews(rec ownRecord) error {
	return e.c.Reviews.Remove(func(r review.Review) bool { return r.Mentions(rec.GetNumber()) })
}

func (e *eraser) eraseAlarms(rec ownRecord) error {
	for _, a := range e.c.Alarms.Incidents() {
		if strings.Contains(a.Text, rec.GetNumber()) || strings.Contains(a.Text, rec.submission.Hex()) {
			e.c.Alarms.Acknowledge(a.ID())
		}
	}
	return e.c.Alarms.Save()
}

func (e *eraser) eraseLostMark(rec ownRecord) error {
	e.c.Losses.Mark(rec.Record, false)
	return nil
}
