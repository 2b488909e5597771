package purge

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/node/internal/accession/leftover"
	"dengbei/node/internal/custody/preservation"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/scantext"
	"dengbei/node/internal/store/snapshotpath"
	"dengbei/node/internal/store/storage"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

const reason = registrypb.OrderReason_ORDER_REASON_PURGE

// errWaits is returned for a purge that goes on by itself when something else has happened.
var errWaits = errors.New("the purge waits")

// orderAll issues the orders of this centre's approved purges.
func (s *Service) orderAll(ctx context.Context) (next time.Duration, _ error) {
	errScans := s.releaseScans(ctx)
	state := s.c.Ledger.State()
	purges, err := s.approved.Get(state, registry.PurgesRevision, "", func() ([]*registrypb.Purge, error) {
		all, err := state.Purges()
		return slices.DeleteFunc(all, func(p *registrypb.Purge) bool { return stateOf(p) != stateApproved }), err
	})
	failed := []error{errScans, err}
	busy := map[string]error{} // by repository, which has one plan at a time
	for _, p := range purges {
		if s.c.Ledger.State().CentreOf(p.GetBlock().GetAuthority()) != s.c.Node.Centre {
			continue
		}
		rec, err := state.BehindBlock(p.GetBlock().GetSeq())
		if err != nil {
			return 0, err
		}
		if state.PurgeHeld(rec.GetSeq()) {
			s.noteWait(rec.GetSeq(), registry.ErrHeld)
			continue
		}
		if err := s.c.Storage.Objection(s.c.Node.Centre, p.GetBlock().GetId()); err != nil {
			s.noteWait(rec.GetSeq(), err)
			continue
		}
		if err := s.mayOrder(); err != nil {
			delete(s.asked, idOf(p)) // a new guardian has not seen the request
			s.noteWait(rec.GetSeq(), err)
			next = lookAgain
			continue
		}
		if err := s.checkMoved(ctx, p, rec); err != nil { // it holds up no other purge in its repository
			if s.noteWait(rec.GetSeq(), err); !errors.Is(err, errWaits) {
				failed = append(failed, message.New("about.record", "record", rec.GetNumber()).Wrap(err))
			}
			next = lookAgain
			continue
		}
		if err = busy[rec.GetRepository()]; err == nil {
			err = s.orderUnlessAsked(ctx, p, rec)
		}
		s.noteWait(rec.GetSeq(), err)
		if busy[rec.GetRepository()] = err; errors.Is(err, errWaits) || errors.Is(err, storage.ErrAwaitsPerson) {
			next = lookAgain
		} else if err != nil {
			failed = append(failed, message.New("about.record", "record", rec.GetNumber()).Wrap(err))
		}
	}
	if err := errors.Join(failed...); err != nil {
		return 0, err
	}
	return next, nil
}

// mayOrder returns what would refuse any order of a purge, before a repository is rewritten for it.
func (s *Service) mayOrder() error {
	if err := s.c.Ledger.CheckDestruction(); err != nil {
		return err
	}
	return s.c.Storage.CheckGuardian()
}

// askAgain is how soon an unanswered request is repeated: it may be lost.
const askAgain = 10 * time.Minute

// request is an attempt that has ended with a guardian's answer that a person has to agree.
type request struct {
	at     time.Time
	guard  *registrypb.Guard // before it; every decision changes it
	asked  []string          // server IDs of the guardians whose turn it was
	answer error
}

// orderUnlessAsked spares the attempts while a person decides, for each pauses registration.
func (s *Service) orderUnlessAsked(ctx context.Context, p *registrypb.Purge, rec *registrypb.Record) error {
	g, err := s.c.Ledger.State().Guard(s.c.Node.Centre)
	if err != nil {
		return err
	}
	guardians, err := s.c.Ledger.State().Guardians(s.c.Node.Centre, p, s.c.Ledger.Clock().UnixMilli())
	if err != nil {
		return err
	}
	var inTurn []string
	for _, m := range guardians {
		inTurn = append(inTurn, registry.MemberID(m))
	}

	last, ok := s.asked[idOf(p)]
	unchanged := ok && proto.Equal(last.guard, g) && slices.Equal(last.asked, inTurn)
	if unchanged && s.c.Ledger.Now().Sub(last.at).Abs() < askAgain {
		return last.answer
	}
	delete(s.asked, idOf(p))
	if err = s.order(ctx, p, rec); errors.Is(err, storage.ErrAwaitsPerson) {
		s.asked[idOf(p)] = request{s.c.Ledger.Now(), g, inTurn, err}
	}
	return err
}

func (s *Service) noteWait(seq uint64, why error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waits[seq] = why
}

// order takes a record out of its centre's repositories. Its own comes last, as that order blanks the record.
func (s *Service) order(ctx context.Context, p *registrypb.Purge, rec *registrypb.Record) error {
	if recovering, err := s.c.Repositories.Recovering(); err != nil {
		return err
	} else if recovering {
		return fmt.Errorf("%w for the recovery of this centre", errWaits)
	}
	if err := s.c.Exclusions.ExcludeRecord(ctx, rec, p, s.c.Remainders.Harmless(ctx, rec, p)); err != nil {
		return err
	}
	all, err := s.repositoriesOf(rec)
	if err != nil {
		return err
	}
	removal := storage.Removal{Reason: reason, Paths: []string{snapshotpath.BagOf(rec), snapshotpath.ItemListOf(rec)}}
	removal.Paths = append(removal.Paths, scantext.RecordPaths(s.c.Ledger.State(), rec)...) // a blocked record gets no more
	removal.Paths = append(removal.Paths, itemlist.CorrectionPaths(s.c.Ledger.State(), rec)...)
	var damaged []string
	var open preservation.OpenPlaces
	for _, r := range all {
		c := &registrypb.ReleaseRecords{Id: p.GetBlock().GetId(), Terms: &registrypb.OrderTerms{Reason: reason, Purge: &registrypb.PurgeTerms{Seq: rec.GetSeq()}}}
		home := r.GetId() == rec.GetRepository()
		behind, err := s.c.Storage.BehindPlan(r, removal) // checking the plan itself pauses registration
		if err == nil {
			err = s.oneHolderHas(r, behind)
		}
		if err == nil && home {
			err = s.name(ctx, c, p, rec, damaged)
		}
		if err == nil {
			err = s.c.Storage.RewriteToDelete(ctx, r.GetId(), func(w *storage.Rewriter) error { return s.release(ctx, w, r, removal, c, &open, rec) })
		}
		if errors.Is(err, rpc.ErrLost) && !home {
			s.c.Log.Warn("a damaged repository may still hold a purged record", "repository", r.GetId(), "number", rec.GetNumber(), "err", err)
			damaged = append(damaged, r.GetId())
			open.AddUntraced(r.GetId())
		} else if err != nil {
			return err
		}
	}
	return s.registerWhereabouts(ctx, rec)
}

// registerWhereabouts stores the machines and media for the report of a purge that was just ordered.
func (s *Service) registerWhereabouts(ctx context.Context, rec *registrypb.Record) error {
	p, err := s.c.Ledger.State().Purge(rec.GetSeq())
	if err != nil {
		return err
	}
	orders, err := s.ordersOf(p)
	s.c.Preservation.RegisterWhereabouts(ctx, orders)
	return err
}

// repositoriesOf returns the repositories that may have a record's bag or item list, its own last.
func (s *Service) repositoriesOf(rec *registrypb.Record) ([]*registrypb.Repository, error) {
	state := s.c.Ledger.State()
	root, err := state.ItemRootOf(rec.GetSeq())
	if err != nil && !errors.Is(err, registry.ErrNotFound) {
		return nil, err
	}
	home, err := state.Repository(rec.GetRepository())
	if err != nil {
		return nil, err
	}
	all, err := state.Repositories(state.CentreOf(rec.GetAuthority()))
	storedAgain := storage.StoredAgain(rec, root)
	others := slices.DeleteFunc(all, func(r *registrypb.Repository) bool {
		_, err := state.Head(r.GetId())
		return r.GetId() == home.GetId() || errors.Is(err, registry.ErrNotFound) || !storedAgain && r.GetId() != root.GetRepository()
	})
	return append(others, home), err
}

// oneHolderHas returns [errWaits] while every holder of a repository is behind: the other records that were rewritten would have a
// single copy. The rest need not be waited for, since a holder deletes nothing before it has the new files.
func (s *Service) oneHolderHas(r *registrypb.Repository, behind []string) error {
	holders, err := s.c.Storage.Behind(r, math.MaxUint64)
	if err == nil && len(behind) > 0 && len(behind) >= len(holders) {
		return fmt.Errorf("%w until one of the centres %s has fetched the other records of %s", errWaits, strings.Join(behind, ", "), r.GetId())
	}
	return err
}

// name makes c the order that names the record, with what can be found out only while the record is still there.
func (s *Service) name(ctx context.Context, c *registrypb.ReleaseRecords, p *registrypb.Purge, rec *registrypb.Record, damaged []string) error {
	signature, err := s.c.Keys.SignNow(s.c.Ledger.State(), func(origin string) []byte {
		return tlog.DestructionStatement(origin, rec.GetNumber(), rec.GetSeq())
	})
	if err != nil {
		return err
	}
	c.Records = []*registrypb.ReleasedRecord{{Seq: rec.GetSeq(), Signature: signature}}
	if c.Sealed, err = s.sealSharing(ctx, p, rec, damaged); err != nil {
		return err
	}
	if err := s.c.Leftovers.Seal(ctx, c, leftover.LossBy(p, rec)); err != nil {
		return err
	}
	c.Terms.Purge.Texts, err = s.quotingTexts(ctx, rec)
	return err
}

// release rewrites a repository without the record, and issues the order that deletes the old files. It adds to open where
// the record may stay.
func (s *Service) release(ctx context.Context, w *storage.Rewriter, r *registrypb.Repository, removal storage.Removal, c *registrypb.ReleaseRecords,
	open *preservation.OpenPlaces, rec *registrypb.Record) error {
	plan, err := w.Prepare(ctx, removal)
	if err == nil && plan == nil && rec.GetExpired() && r.GetId() == rec.GetRepository() {
		plan, err = s.planRestOfExpired(ctx, w, rec, open)
	}
	if err == nil {
		err = s.c.Preservation.NotePlan(open, r.GetId(), plan, rec.GetSeq())
	}
	if err != nil {
		return err
	}
	if plan == nil {
		plan = &storage.Rewritten{}
	}
	behind, err := s.c.Storage.Behind(r, plan.Sequence)
	if err == nil {
		err = s.oneHolderHas(r, behind)
	}
	if err != nil {
		return err
	}
	released := slices.Concat(plan.Surplus, w.ReportOf(rec))
	if len(released)+len(c.GetRecords()) == 0 {
		return nil
	}
	if err := s.c.Preservation.SealOpen(c, *open); err != nil {
		return err
	}
	c.Rewritten = plan.Sequence
	if c.Moved, err = w.Moved(plan); err != nil {
		return err
	}
	slices.Sort(released)
	return w.ReleaseAndDelete(ctx, released, func(m *registrypb.Manifest) error {
		c.Manifest = m
		return s.c.Storage.Issue(ctx, c)
	})
}

// planRestOfExpired plans to delete what an expiry has left of a version in shared packs. No snapshot leads to that any more, so all
// goes that no other record needs. Beside a loss nobody can tell what that is.
func (s *Service) planRestOfExpired(ctx context.Context, w *storage.Rewriter, rec *registrypb.Record, open *preservation.OpenPlaces) (
	*storage.Rewritten, error) {
	files, errFiles := s.c.Ledger.State().LostFiles(rec.GetRepository())
	records, errRecords := s.c.Ledger.State().LostRecords(s.c.Node.Centre)
	if err := errors.Join(errFiles, errRecords); err != nil {
		return nil, err
	}

	if len(files) > 0 || slices.ContainsFunc(records, func(r *registrypb.Record) bool { return r.GetRepository() == rec.GetRepository() }) {
		open.AddUntraced(rec.GetRepository())
		return nil, nil
	}
	return w.Prepare(ctx, storage.Removal{Reason: reason})
}
