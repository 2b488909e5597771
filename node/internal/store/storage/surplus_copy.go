package storage

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"dengbei/chunkstore"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/store/assignment"
	"dengbei/node/internal/store/volumes"
	"dengbei/node/nodepb"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/replication/manifest"
	"dengbei/replication/placement"
)

// isSurplus reports whether the copy that a receipt is for may go: the plan does not need it, and as many chosen holders as the class
// wants have signed for at least as much. It verifies their receipts. Only chosen holders count, so two surplus copies never rely on
// each other.
func isSurplus(state *registry.State, r *registrypb.Repository, own *registrypb.Receipt) (bool, error) {
	situation, err := situationOf(state, r)
	if err != nil {
		return false, err
	}
	i := slices.IndexFunc(situation.Candidates, func(c placement.Candidate) bool { return c.Code == own.GetHolder() })
	if i < 0 || situation.Candidates[i].Silent || placement.Make(situation).Of(own.GetHolder()) != placement.Spare { // a silent one counts again when it is back
		return false, nil
	}
	return othersSuffice(state, r, situation, own.GetManifestSequence())
}

func situationOf(state *registry.State, r *registrypb.Repository) (placement.Situation, error) {
	facts, err := assignment.Read(&state.Reader)
	if err != nil {
		return placement.Situation{}, err
	}
	return facts.Situation(r)
}

// othersSuffice reports whether the chosen holders make up for a spare copy of a backup.
func othersSuffice(state *registry.State, r *registrypb.Repository, situation placement.Situation, sequence uint64) (bool, error) {
	if lost, err := lostRecordsIn(state, r.GetId()); err != nil || len(lost) > 0 { // any copy may have what is left of them
		return false, err
	}
	plan := placement.Make(situation)
	standings, err := state.CopyStandings(r.GetId())
	if err != nil {
		return false, err
	}
	verified := 0
	for _, c := range standings {
		x := c.Receipt
		if x == nil && c.Fault == registry.CopyIncomplete { // the owner may need this very copy
			return false, nil
		}
		if x == nil || plan.Of(c.Centre) != placement.Holds || !c.Replaces(sequence) {
			continue
		}
		holder, err := state.Member(x.GetHolder())
		if err != nil {
			return false, err
		}
		m, err := state.Manifest(r.GetId(), x.GetManifestSequence())
		if err != nil {
			return false, err
		}
		if bytes.Equal(m.GetDigest(), x.GetManifest()) && registry.SignedWithReceiptKey(holder, registry.ReceiptStatement(x), x.GetSignature()) {
			verified++
		}
	}
	return verified >= max(situation.Class.Copies-1, 1), nil
}

// ReleaseSurplusCopies orders the copies of a repository of this centre deleted that others have made up for.
func (s *Service) ReleaseSurplusCopies(ctx context.Context, r *registrypb.Repository) error {
	state := s.ledger.State()
	standings, err := state.CopyStandings(r.GetId())
	if err != nil {
		return err
	}
	for _, c := range standings {
		x := c.Receipt
		if x == nil || c.Fault == registry.CopyRevoked { // no order reaches the machine that signed
			continue
		}
		orders, err := state.CopyOrders(x.GetHolder())
		if err != nil {
			return err
		}
		if slices.ContainsFunc(orders, func(o *registrypb.Release) bool {
			return o.GetRepository() == r.GetId() && o.GetManifestSequence() == x.GetManifestSequence()
		}) {
			continue
		}
		if surplus, err := isSurplus(state, r, x); err != nil {
			return err
		} else if !surplus {
			continue
		}
		if err := s.readOwnCopy(ctx, r.GetId()); err != nil {
			return s.repos.stalled(ctx, r.GetId(), err)
		}
		if err := s.Issue(ctx, &registrypb.ReleaseRecords{
			Id: NewOrderID(), Manifest: &registrypb.Manifest{Repository: r.GetId(), Digest: x.GetManifest(), Sequence: x.GetManifestSequence()},
			Terms: &registrypb.OrderTerms{Reason: registrypb.OrderReason_ORDER_REASON_SURPLUS_COPY, Holder: x.GetHolder()},
		}); err != nil {
			return fmt.Errorf("surplus copy of %s at %s: %w", r.GetId(), x.GetHolder(), err)
		}
	}
	return nil
}

// leavingCopies are the surplus copies that are not deleted yet.
type leavingCopies struct {
	Repositories []string `json:"repositories"`
}

func (s *Service) leavingFile() datadir.WatchedFile[leavingCopies] {
	return datadir.WatchedFile[leavingCopies]{
		Path: datadir.SurplusCopies.Path(s.cfg), Incidents: s.incidents, Effect: message.New("store.surplus_unknown"),
	}
}

// IsLeaving reports whether files may be left of a surplus copy that this centre has given up, as under object lock.
func (s *Service) IsLeaving(repository string) (bool, error) {
	leaving, err := s.leavingFile().Load()
	return slices.Contains(leaving.Repositories, repository), err
}

// followCopyOrders deletes the surplus copies here that orders have released. The steps are: note the repository, withdraw the receipt,
// delete. After a crash the note says what is left to delete, and no receipt stands for a copy that is not whole.
func (s *Service) followCopyOrders(ctx context.Context) error {
	if u, err := s.ledger.Unconfirmed(s.cfg.Centre); err != nil || u.Restricts {
		return err
	}

	file := s.leavingFile()
	leaving, err := file.Load()
	if err != nil {
		return err
	}
	save := func() error { return file.Save(leaving) }
	orders, err := s.ledger.State().CopyOrders(s.cfg.Centre)
	if err != nil {
		return err
	}
	var failed []error
	for _, x := range orders {
		receipt, err := s.surplusHere(ctx, x)
		if err == nil && receipt != nil && !slices.Contains(leaving.Repositories, x.GetRepository()) {
			leaving.Repositories = append(leaving.Repositories, x.GetRepository())
			err = save()
		}
		if err == nil && receipt != nil {
			err = s.putDeletion(ctx, x, &registrypb.Deletion{WholeCopy: true, Files: receipt.GetFiles(), SizeBytes: receipt.GetSizeBytes()})
		}
		failed = append(failed, err)
	}
	for _, id := range slices.Clone(leaving.Repositories) {
		key := deferralKey{repository: id}
		if !s.repos.deferrals.get(key).Due(s.ledger.Now()) {
			continue
		}
		err := s.repos.deferrals.note(key, "", s.ledger.Now(), s.eraseCopy(ctx, id))
		if err == nil {
			leaving.Repositories = slices.DeleteFunc(leaving.Repositories, func(x string) bool { return x == id })
			err = save()
		}
		failed = append(failed, volumes.IgnoreLock(err))
	}
	return errors.Join(failed...)
}

// surplusHere returns this centre's receipt for a copy that an order releases, if it may go now; else nil.
func (s *Service) surplusHere(ctx context.Context, x *registrypb.Release) (*registrypb.Receipt, error) {
	state := s.ledger.State()
	receipt, err := s.holdings.Receipt(x.GetRepository())
	if err != nil || receipt.GetManifestSequence() != x.GetManifestSequence() || !s.hasWaited(x) {
		return nil, err
	}
	if g, err := s.guardOf(x); err != nil || s.isStopped(g, x) {
		return nil, err
	}
	if err := state.VerifyOrder(x); err != nil {
		return nil, err
	}
	if x.GetTerms().GetHolder() != s.cfg.Centre {
		return nil, fmt.Errorf("the order about %s is not for this centre's copy: %w", x.GetRepository(), registry.ErrSignature)
	}
	r, err := state.Repository(x.GetRepository())
	if err != nil {
		return nil, err
	}
	if surplus, err := isSurplus(state, r, receipt); err != nil || !surplus {
		return nil, err
	}
	if has, err := s.hasLostFile(ctx, r.GetId()); err != nil || has {
		return nil, err
	}
	return receipt, nil
}

// eraseCopyAgain deletes a surplus copy that this machine has given up, and that is back with an old disk. The checks are those of the
// first time, against the newest backup, since no receipt says how much is here. settled is false while it has to wait for them.
func (s *Service) eraseCopyAgain(ctx context.Context, c localCopy) (settled bool, _ error) {
	if c.role != copyUnassigned {
		return true, nil
	}
	id := c.GetId()
	history, errHistory := s.ledger.State().ReceiptHistory(id, s.cfg.Centre)
	wanted, errWanted := s.isWanted(id)
	leaving, err := s.IsLeaving(id)
	if err := errors.Join(errHistory, errWanted, err); err != nil {
		return false, err
	}

	// Only an order for a surplus copy takes a machine's receipt away and leaves its history.
	gaveUp := !wanted && slices.ContainsFunc(history, func(x *registrypb.Receipt) bool { return x.GetHolderSerial() == s.holdings.serial })
	if !gaveUp || leaving {
		return true, nil
	}
	if packs, err := s.packsHere(ctx, id); err != nil || len(packs) == 0 {
		return err == nil, err
	}

	if may, err := s.mayEraseAgain(ctx, c.Repository); err != nil || !may {
		return false, err
	}
	if unlisted, err := s.unlistedPacks(ctx, id, nil); err != nil {
		return false, err
	} else if unlisted > 0 {
		s.incidents.Raise(alarm.Undeleted, message.New("deletion.stalled", "repository", id),
			message.New("deletion.surplus_stays", "repository", id, "n", fmt.Sprint(unlisted), "centre", c.GetOwner()))
		return true, nil
	}

	s.log.Warn("a surplus copy is back, and is deleted again", "repository", id)
	err = volumes.IgnoreLock(s.eraseCopy(ctx, id))
	return err == nil, err
}

func (s *Service) mayEraseAgain(ctx context.Context, r *registrypb.Repository) (bool, error) {
	state := s.ledger.State()
	unconfirmed, errDecisions := s.ledger.Unconfirmed(s.cfg.Centre)
	guard, errGuard := state.Guard(r.GetOwner())
	head, errHead := state.Head(r.GetId())
	situation, err := situationOf(state, r)
	if err := errors.Join(errDecisions, errGuard, errHead, err); err != nil {
		return false, err
	}
	if unconfirmed.Restricts || len(guard.GetStops()) > 0 || s.Suspended(guard) || s.ledger.CheckDestruction() != nil {
		return false, nil
	}

	if suffice, err := othersSuffice(state, r, situation, head.GetSequence()); err != nil || !suffice {
		return false, err
	}
	has, err := s.hasLostFile(ctx, r.GetId())
	return !has, err
}

// eraseCopy deletes a held copy for which this centre has no receipt. It stops if the copy is wanted here again.
func (s *Service) eraseCopy(ctx context.Context, id string) (err error) {
	if err := s.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return err
	}
	store, err := s.holdings.Store(id, false)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	// Replication must look at every file before it signs for this repository again.
	if err := s.replicator.Mend(id); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.replicator.Mend(id)) }()
	var looked uint64 // the entry after which the registry was last asked
	for _, kind := range []chunkstore.Kind{chunkstore.Snapshot, chunkstore.Index, chunkstore.Pack} {
		for e, err := range store.Files.List(ctx, kind) {
			if err != nil {
				return err
			}
			if applied := s.ledger.State().Applied(); applied != looked {
				if wanted, err := s.isWanted(id); err != nil || wanted {
					return err
				}
				looked = applied
			}
			if err := volumes.IgnoreLock(store.Files.Erase(ctx, e.Name)); err != nil {
				return fmt.Errorf("delete the surplus copy of %s: %w", id, err)
			}
		}
	}
	return volumes.Sweep(ctx, store.Files, inSet(manifest.Set{}), time.Now())
}

// isWanted reports whether this centre has a receipt for a repository, is chosen to hold it, or has taken it over from a closed centre.
func (s *Service) isWanted(id string) (bool, error) {
	if r, err := s.ledger.State().Repository(id); err != nil || r.GetOwner() == s.cfg.Centre {
		return true, err
	}
	if receipt, err := s.holdings.Receipt(id); err != nil || receipt != nil {
		return true, err
	}
	held, err := s.holdings.Assigned()
	return slices.ContainsFunc(held, func(k assignment.Kept) bool { return k.GetId() == id }), err
}
