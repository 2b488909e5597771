package offsite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"dengbei/node/internal/host/beijing"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/replication/carrier"
)

// How many days a holder waits for drives unless it is told, and at most.
const usualWaitDays, longestWaitDays = 30, 90

// wait is a holder's wait for the drives of one owner. The holder's is the only record of it: the owner asks.
type wait struct {
	UntilMillis int64                    `json:"until_millis"`
	Through     map[string]uint64        `json:"through"`
	Announced   bool                     `json:"announced"`
	Since       uint64                   `json:"since"`  // size of the log at the announcement
	Loaded      map[string][]carrier.Gap `json:"loaded"` // by repository, the marks of the carriers, in order

	imports map[backup]bool // that were registered since the announcement, up to position scanned of the log
	scanned uint64
}

type backup struct {
	repository string
	sequence   uint64
}

// waits are those of this centre as a holder, by owner.
type waits struct {
	mu sync.Mutex // guards of; held while it is saved, and while new records are read
	of map[string]wait
}

// keepWait stores a wait, or with the zero one ends it, and then has replication act on that.
func (s *Service) keepWait(owner string, change func(*wait)) error {
	defer s.replicator.Reconsider(owner)
	s.waits.mu.Lock()
	defer s.waits.mu.Unlock()
	w, next := s.waits.of[owner], map[string]wait{}
	change(&w)
	maps.Copy(next, s.waits.of)
	if next[owner] = w; w.UntilMillis == 0 {
		delete(next, owner)
	}
	if err := s.waitsFile().Save(next); err != nil {
		return err
	}
	s.waits.of = next
	return nil
}

// Awaited reports whether what a backup of another centre has added is to come by drive.
func (s *Service) Awaited(repository string, sequence uint64) bool {
	s.waits.mu.Lock()
	defer s.waits.mu.Unlock()
	for owner, w := range s.waits.of {
		if time.Now().UnixMilli() >= w.UntilMillis {
			continue
		}
		if err := w.findImports(s.ledger.State(), owner); err != nil {
			s.log.Warn("imports that wait for drives may be fetched", "peer", owner, "err", err)
		}
		if s.waits.of[owner] = w; sequence <= w.Through[repository] || w.Announced && w.imports[backup{repository, sequence}] {
			return !w.hasLoaded(repository, sequence)
		}
	}
	return false
}

// findImports reads the imported records that are new since the last call.
func (w *wait) findImports(state *registry.State, owner string) error {
	if w.imports == nil {
		w.imports, w.scanned = map[backup]bool{}, w.Since
	}
	size := state.Size()
	if !w.Announced || w.scanned >= size {
		return nil
	}

	err := state.Imported(owner, w.scanned, func(rec *registrypb.Record) bool {
		w.imports[backup{rec.GetRepository(), rec.GetManifestSequence()}] = true
		return true
	})
	if err == nil {
		w.scanned = size
	}
	return err
}

// hasLoaded reports whether all carriers with files of a backup were loaded. What they lacked then comes by line.
func (w *wait) hasLoaded(repository string, sequence uint64) bool {
	at := carrier.Mark{Manifest: sequence}
	for _, span := range w.Loaded[repository] {
		if span.From.Compare(at) <= 0 && at.Compare(span.Until) < 0 {
			at = span.Until
		}
	}
	return at.Manifest > sequence
}

// noteLoaded ends the wait for what a carrier has.
func (s *Service) noteLoaded(owner string, c carrier.Carrier) error {
	return s.keepWait(owner, func(w *wait) {
		spans := append(slices.Clone(w.Loaded[c.Repository]), carrier.Gap{From: c.From, Until: c.To})
		slices.SortFunc(spans, func(a, b carrier.Gap) int { return cmp.Or(a.From.Compare(b.From), a.Until.Compare(b.Until)) })
		loaded := map[string][]carrier.Gap{}
		maps.Copy(loaded, w.Loaded)
		loaded[c.Repository], w.Loaded = slices.Compact(spans), loaded
	})
}

// checkDate allows 0, which leaves the date to the holder.
func checkDate(untilMillis int64) error {
	if untilMillis != 0 && (untilMillis <= time.Now().UnixMilli() || untilMillis > endOfDay(longestWaitDays)) {
		return message.New("seeding.date", "n", fmt.Sprint(longestWaitDays)).Wrap(rpc.ErrInvalid)
	}
	return nil
}

// endOfDay returns when the day ends that is so many days from now.
func endOfDay(days int) int64 {
	year, month, day := time.Now().In(beijing.Zone).Date()
	return time.Date(year, month, day+days+1, 0, 0, 0, 0, beijing.Zone).UnixMilli()
}

// Await implements [nodepb.SeedingsServer].
func (s SeedingsServer) Await(ctx context.Context, req *nodepb.AwaitDrivesRequest) (*nodepb.Seeding, error) {
	owner := rpc.CallerOf(ctx).Subject.Code
	if req.GetGiveUp() {
		return &nodepb.Seeding{}, s.keepWait(owner, func(w *wait) { *w = wait{} })
	}
	if err := checkDate(req.GetUntilMillis()); err != nil {
		return nil, err
	}
	if err := s.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil { // the agreement may be new
		return nil, err
	}
	if err := s.requireAgreement(owner, s.cfg.Centre); err != nil {
		return nil, err
	}
	repositories, err := s.ledger.State().Repositories(owner)
	if err != nil {
		return nil, err
	}
	through := map[string]uint64{}
	for _, r := range repositories {
		through[r.GetId()] = req.GetThrough()[r.GetId()]
	}
	before, err := s.awaitedFrom(owner)
	if err != nil {
		return nil, err
	}
	err = s.keepWait(owner, func(w *wait) {
		if before == nil {
			*w = wait{UntilMillis: endOfDay(usualWaitDays), Through: through, Announced: true, Since: s.ledger.State().Size()}
		}
		if w.UntilMillis = cmp.Or(req.GetUntilMillis(), w.UntilMillis); req.GetWriting() {
			w.Through, w.Announced = through, false
		}
	})
	if err != nil {
		return nil, err
	}
	after, err := s.awaitedFrom(owner)
	return cmp.Or(after, &nodepb.Seeding{}), err
}

// awaitedFrom returns this centre's wait for the drives of an owner, or nil if none is pending.
func (s *Service) awaitedFrom(owner string) (*nodepb.Seeding, error) {
	s.waits.mu.Lock()
	w := s.waits.of[owner]
	s.waits.mu.Unlock()
	x := &nodepb.Seeding{Owner: owner, Holder: s.cfg.Centre, UntilMillis: w.UntilMillis, Through: w.Through, Announced: w.Announced}
	if pending, err := s.isPending(x); !pending || err != nil {
		return nil, err
	}
	assigned, err := s.holdings.Assigned()
	for _, r := range assigned {
		if r.GetOwner() != owner {
			continue
		}
		receipted, err := s.receiptedBy(s.cfg.Centre, r.GetId())
		if err != nil {
			return nil, err
		}
		lacking, err := s.ledger.State().Manifests(r.GetId(), receipted, 0)
		if err != nil {
			return nil, err
		}
		for _, m := range lacking {
			if s.Awaited(r.GetId(), m.GetSequence()) {
				x.LeftBytes += m.GetBytesAdded()
			}
		}
	}
	return x, err
}

// isPending reports whether a wait goes on: until its date, or until the holder has confirmed all that the drives have.
func (s *Service) isPending(x *nodepb.Seeding) (bool, error) {
	if time.Now().UnixMilli() >= x.GetUntilMillis() {
		return false, nil
	}
	for repository, through := range x.GetThrough() {
		if receipted, err := s.receiptedBy(x.GetHolder(), repository); err != nil || receipted < through {
			return err == nil, err
		}
	}
	return x.GetAnnounced(), nil
}

// receiptedBy returns the newest backup that a centre has confirmed as it is enrolled now, 0 for none.
func (s *Service) receiptedBy(holder, repository string) (uint64, error) {
	m, err := s.ledger.State().Member(holder)
	if err != nil && !errors.Is(err, registry.ErrNotFound) {
		return 0, err
	}
	receipts, err := s.ledger.State().Receipts(repository)
	for _, x := range receipts {
		if x.GetHolder() == holder && x.GetHolderSerial() == m.GetSerial() {
			return x.GetManifestSequence(), nil
		}
	}
	return 0, err
}

// isOnline reports whether an agreement lets a node hold copies, or will once it is approved and begins.
func isOnline(a *registrypb.Agreement) bool {
	return a.GetByMedia() == nil && !a.GetEnded() && (a.GetUntilMillis() == 0 || time.Now().UnixMilli() < a.GetUntilMillis())
}

func (s *Service) requireAgreement(owner, holder string) error {
	all, err := s.ledger.State().Agreements(owner, holder)
	if err == nil && (holder == "" || !slices.ContainsFunc(all, isOnline)) {
		return message.New("seeding.no_agreement", "centre", fmt.Sprintf("%.12s", holder)).Wrap(rpc.ErrState)
	}
	return err
}
