package storage

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"dengbei/chunkstore"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/store/assignment"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/store/volumes"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
	"dengbei/replication/manifest"
	"dengbei/replication/placement"
)

// NotDestroyed returns an error matching [registry.ErrDestroyed] for a record whose content was destroyed, and one matching
// [registry.ErrBlocked] for a record that waits for its purge.
func NotDestroyed(rec *registrypb.Record) error {
	if rec.GetPurgedAtMillis() != 0 {
		return purgedError{"record " + rec.GetNumber()}
	}
	if registry.Blocked(rec) && registry.Lost(rec) {
		return fmt.Errorf("%w: %w: %w", message.New("about.record", "record", rec.GetNumber()), message.New("data_loss.also_lost"), registry.ErrBlocked)
	}
	if registry.Blocked(rec) {
		return message.New("about.record", "record", rec.GetNumber()).Wrap(registry.ErrBlocked)
	}
	if rec.GetExpired() {
		return expiredError{rec}
	}
	if registry.StateOf(rec) == life.Destroyed {
		return fmt.Errorf("record %s, on %s: %w", rec.GetNumber(), registry.FormatTime(rec.GetDestroyedAtMillis()), registry.ErrDestroyed)
	}
	return nil
}

// expiredError matches [registry.ErrDestroyed], and says why the content went.
type expiredError struct{ rec *registrypb.Record }

func (e expiredError) Error() string {
	return fmt.Sprintf("record %s: version %d of series %q expired on %s by the unit's retention rule; its number, certificate and history stay",
		e.rec.GetNumber(), e.rec.GetVersion(), e.rec.GetSeries(), registry.FormatTime(e.rec.GetDestroyedAtMillis()))
}

func (expiredError) Unwrap() error { return registry.ErrDestroyed }

// purgedError matches [registry.ErrDestroyed] for what a purge has deleted.
type purgedError struct{ what string }

func (e purgedError) Error() string {
	return e.what + " was deleted by a purge of classified material (涉密清除); numbers, certificates and the log stay"
}

func (purgedError) Unwrap() error { return registry.ErrDestroyed }

// Order returns the document of a registered order.
func (k *Repositories) Order(ctx context.Context, r *registrypb.Release) (doc manifest.Document, err error) {
	m, err := k.ledger.State().Manifest(r.GetRepository(), r.GetManifestSequence())
	if err != nil {
		return doc, err
	}
	if len(m.GetDisposal()) == 0 {
		return doc, fmt.Errorf("manifest %d of %s is no order: %w", m.GetSequence(), m.GetRepository(), registry.ErrNotAppraised)
	}
	text, err := k.Document(ctx, r.GetRepository(), m.GetDigest())
	if err == nil {
		doc, err = manifest.Parse(text)
	}
	return doc, err
}

// obey deletes what an order has released and is not in set: a later backup may need it again. The packs go last; before the first of them settle,
// if not nil, has readers use the new index. If object lock keeps some, the order is noted as deferred, and that is no error.
func (k *Repositories) obey(ctx context.Context, files volumes.Files, r *registrypb.Release, set manifest.Set, settle func(context.Context) error) (
	doc manifest.Document, err error) {
	if err := k.ledger.State().VerifyOrder(r); err != nil {
		return doc, err
	}
	if doc, err = k.Order(ctx, r); err != nil {
		return doc, err
	}
	if err := k.checkReplaced(ctx, files, r, set); err != nil {
		return doc, err
	}
	longest := k.deferrals.get(keyOf(r)).file
	end := func(outcome error) error {
		return volumes.IgnoreLock(k.deferrals.note(keyOf(r), longest, k.ledger.Now(), outcome))
	}
	if _, needed := set.File(longest); longest != "" && !needed { // one file tells whether the order still waits
		if err := k.erase(ctx, files, r, longest); err != nil {
			return doc, end(err)
		}
	}
	spared, err := k.sparedBy(r)
	if err != nil {
		return doc, err
	}
	var locks volumes.Locks
	collect := func(name string, err error) error {
		before := locks.Longest
		if err = locks.Add(err); locks.Longest != before {
			longest = name
		}
		return err
	}
	for _, name := range slices.Backward(doc.Released) { // snapshots, index, data
		if settle != nil && strings.HasPrefix(name, "data/") {
			if err := settle(ctx); err != nil {
				return doc, err
			}
			settle = nil
		}
		if _, needed := set.File(name); needed || spared[name] {
			continue
		}
		if err := collect(name, k.erase(ctx, files, r, name)); err != nil {
			return doc, k.stalled(ctx, r.GetRepository(), fmt.Errorf("delete %s by order %d: %w", name, r.GetManifestSequence(), err))
		}
	}

	isNeeded := func(name string) bool { _, inSet := set.File(name); return inSet || spared[name] }
	if err := k.eraseReport(r, isNeeded); err != nil {
		return doc, err
	}
	return doc, end(locks.Result(collect("", k.otherLocks(ctx, files, r, set))))
}

// erase deletes one file that an order has released. The only document that can go is the inspection report of a purged record.
func (k *Repositories) erase(ctx context.Context, files volumes.Files, r *registrypb.Release, name string) error {
	if d, ok := filestore.DocumentDigest(name); ok && isPurge(r) {
		rec, err := k.ledger.State().RecordBySeq(r.GetTerms().GetPurge().GetSeq())
		if err != nil {
			return err
		}
		if bytes.Equal(d.Bytes(), rec.GetContent().GetSealedReport()) {
			return k.docs.Erase(r.GetRepository(), d)
		}
	}
	n, err := chunkstore.ParseName(name)
	if err != nil {
		return err
	}
	return files.Erase(ctx, n)
}

// finishDeletions obeys the orders about a repository of this centre that it has not signed for. A crash or an error may have come between
// order and deletion, and the next backup would take what is left for something new. settle is that of [Repositories.obey].
func (k *Repositories) finishDeletions(ctx context.Context, id string, files volumes.Files, set manifest.Set, settle func(context.Context) error) error {
	open, err := k.openOrders(id)
	if err != nil {
		return err
	}
	for _, r := range open {
		err := k.finishDeletion(ctx, files, r, set, settle)
		if settle == nil && (errors.Is(err, errForeignOrder) || errors.Is(err, errUnreplaced) || errors.Is(err, registry.ErrSignature)) {
			continue // the repository is being opened, and its records can still be read
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (k *Repositories) finishDeletion(ctx context.Context, files volumes.Files, r *registrypb.Release, set manifest.Set, settle func(context.Context) error) error {
	if k.deferrals.get(keyOf(r)).Lock != nil { // its files are out of use already
		return nil
	}
	if foreign, err := k.isForeign(r); err != nil {
		return err
	} else if foreign {
		names, err := k.undeleted(ctx, files, r, set)
		if err == nil && len(names) > 0 {
			err = fmt.Errorf("order %d of %s: %w", r.GetManifestSequence(), r.GetRepository(), errForeignOrder)
		}
		return err
	}
	if done, err := deletedBy(k.ledger.State(), r, k.cfg.Centre); err != nil || done {
		return err
	}
	_, err := k.obey(ctx, files, r, set, settle)
	return err
}

// ReleasedNames returns the files that orders about a repository have released and that are not in set.
func (k *Repositories) ReleasedNames(ctx context.Context, id string, set manifest.Set) (map[string]bool, error) {
	releases, err := k.ledger.State().Releases(id)
	if err != nil {
		return nil, err
	}
	out := map[string]bool{}
	for _, r := range slices.DeleteFunc(releases, k.IsOrderLost) {
		doc, err := k.Order(ctx, r)
		if err != nil {
			return nil, err
		}
		for _, name := range doc.Released {
			if _, needed := set.File(name); !needed {
				out[name] = true
			}
		}
	}
	return out, nil
}

// isReleased reports whether a file is missing because an order wants it so.
func (k *Repositories) isReleased(ctx context.Context, id, name string) (bool, error) {
	state := k.ledger.State()
	names, err := k.released.Get(state, id, id, func() (map[string]bool, error) {
		releases, err := state.Releases(id)
		if err != nil || len(releases) == 0 {
			return nil, err
		}
		set, gap, err := k.RegisteredSet(ctx, id)
		if err = errors.Join(err, gap); err != nil {
			return nil, err
		}
		return k.ReleasedNames(ctx, id, set)
	})
	return names[name], err
}

// deletedBy reports whether a centre has signed that it has deleted what an order released.
func deletedBy(state *registry.State, r *registrypb.Release, centre string) (bool, error) {
	all, err := state.Deletions(r.GetRepository(), r.GetManifestSequence())
	return slices.ContainsFunc(all, func(d *registrypb.Deletion) bool { return d.GetHolder() == centre }), err
}

// ordersPause is how long deletionJob waits between two looks: most changes of the registry are none of its business.
const ordersPause = time.Second

// deletionJob deletes what registered orders have released, from this centre's repositories and from those that it holds for others, and
// signs that it did. Another centre's files go only after this one has the set without them, whole and receipted.
func (s *Service) deletionJob() job.Job {
	return job.Job{
		Name: "deletion-orders", Changed: s.ledger.Changed, Every: 10 * ordersPause, Pause: ordersPause, Retry: job.Backoff{First: 10 * ordersPause},
		Failure: job.Warn("an order to delete files waits"), Run: job.Plain(s.FollowAll),
	}
}

// FollowAll obeys every deletion order whose time has come here.
func (s *Service) FollowAll(ctx context.Context) error {
	if s.ledger.CheckDestruction() != nil { // which has its own task
		return nil
	}

	state := s.ledger.State()
	all, err := s.localCopies()
	if err != nil {
		return err
	}
	if recovering, err := s.repos.Recovering(); err != nil {
		return err
	} else if recovering {
		all = slices.DeleteFunc(all, func(c localCopy) bool { return c.role == copyOwn })
	}

	failed := []error{s.followCopyOrders(ctx)}
	for _, r := range all {
		settled, err := s.settled.Get(state, r.GetId(), r.GetId(), func() (bool, error) {
			open, err := s.repos.openOrders(r.GetId())
			return len(open) == 0, err
		})
		if err != nil || !settled {
			failed = append(failed, s.followOrders(ctx, r.Repository, r.role))
		}
	}
	err = errors.Join(failed...)
	if errors.Is(err, registry.ErrSignature) {
		s.incidents.Raise(alarm.Forged, message.New("deletion.bad_signature"), err)
	}
	return err
}

// followOrders obeys the orders about one repository.
func (s *Service) followOrders(ctx context.Context, r *registrypb.Repository, role copyRole) error {
	open, err := s.repos.openOrders(r.GetId())
	if err != nil {
		return err
	}
	var failed []error
	var settled *registrypb.Release // the last of those that are done without a gap
	gap, lingers := false, false    // an earlier order is not done; its files are gone at the owner, and still here
	for i, x := range open {
		done := false
		switch d := s.repos.deferrals.get(keyOf(x)); {
		case !d.Due(s.ledger.Now()):
			err = s.reportLock(ctx, x, d.Lock)
		case r.GetOwner() == s.cfg.Centre:
			done, err = s.followOwn(ctx, x)
		default:
			if role == copyUnassigned {
				done, err = s.followUnassigned(ctx, r, x, open[i+1:], lingers)
			} else {
				done, err = s.followHeld(ctx, r, x, open[i+1:], role, lingers)
			}
			if !done && !lingers && (err != nil || !IsDestruction(x) || s.comesEarly(x)) {
				var unknown error
				lingers, unknown = s.ownerHasDeleted(x)
				err = errors.Join(err, unknown)
			}
		}
		done = done && s.repos.deferrals.get(keyOf(x)).Lock == nil
		if gap = gap || !done || err != nil; !gap {
			settled = x
		}
		s.repairUnsound(err)
		failed = append(failed, err)
	}
	if settled != nil {
		failed = append(failed, s.repos.settleOrders(settled))
	}
	return errors.Join(failed...)
}

// followOwn obeys an order about a repository of this centre, or undoes one that this node has not issued.
func (s *Service) followOwn(ctx context.Context, x *registrypb.Release) (done bool, err error) {
	foreign, err := s.repos.isForeign(x)
	if err == nil && !foreign {
		done, err = deletedBy(s.ledger.State(), x, s.cfg.Centre)
	}
	if err != nil || done {
		return done, err
	}
	return true, s.RewriteToDelete(ctx, x.GetRepository(), func(w *Rewriter) error {
		// Rewrite has undone a foreign order, so its files are safe. One that was deferred before a recovery is still to be finished.
		if deferred, err := s.ledger.State().Deferral(x, s.cfg.Centre); err != nil || foreign && deferred == nil {
			return err
		}
		return w.Delete(ctx, x)
	})
}

// mayDelete reports whether the time of an order has come at a holder. A disposal has waited before it was ordered, which this
// centre's clock must confirm. A purge does not wait, and any other order waits here. Under a guard nothing ends that wait.
func (s *Service) mayDelete(g *registrypb.Guard, x *registrypb.Release, later []*registrypb.Release) (bool, error) {
	// A recovery may have lost this centre's stop. Only a purge goes on, with the earlier orders whose files may have its content.
	if u, err := s.ledger.Unconfirmed(s.cfg.Centre); err != nil || u.Restricts && !isPurge(x) && !slices.ContainsFunc(later, isPurge) {
		return false, err
	}

	purgedSince := func(y *registrypb.Release) bool { return isPurge(y) && s.endsWait(y) }
	if s.comesEarly(x) && !slices.ContainsFunc(later, purgedSince) {
		return false, nil
	}
	if s.isStopped(g, x) || !IsDestruction(x) && !s.hasWaited(x) && (isGuarded(g, x) || !slices.ContainsFunc(later, s.endsWait)) {
		return false, nil
	}
	return s.ownerHasDeleted(x)
}

// endsWait reports whether an order is a destruction that its owner has carried out. Its content may lie in the files of earlier orders too.
func (s *Service) endsWait(x *registrypb.Release) bool {
	if !IsDestruction(x) || s.comesEarly(x) || s.ledger.State().VerifyOrder(x) != nil {
		return false
	}
	confirmed, err := s.ownerHasDeleted(x)
	return confirmed && err == nil
}

// ownerHasDeleted reports whether the owner has signed that it has obeyed an order: only it can see what is in the files. An order
// without terms needs no such word. Object lock at the owner does not hold up the holders.
func (s *Service) ownerHasDeleted(x *registrypb.Release) (bool, error) {
	if x.GetTerms() == nil {
		return true, nil
	}
	state := s.ledger.State()
	deletions, err := state.Deletions(x.GetRepository(), x.GetManifestSequence())
	i := slices.IndexFunc(deletions, func(d *registrypb.Deletion) bool { return d.GetHolder() == x.GetAuthority() })
	d, errDeferral := state.Deferral(x, x.GetAuthority())
	if i >= 0 {
		d = deletions[i]
	}
	if err = errors.Join(err, errDeferral); err != nil || d == nil {
		return false, err
	}
	owner, err := state.MemberByServerID(registry.ServerID(d.GetHolder(), d.GetHolderSerial()))
	if err != nil {
		return false, err
	}
	if d.GetRepository() != x.GetRepository() || d.GetManifestSequence() != x.GetManifestSequence() ||
		!registry.SignedWithReceiptKey(owner, registry.DeletionStatement(d), d.GetSignature()) {
		return false, fmt.Errorf("the owner's deletion under order %d of %s: %w", x.GetManifestSequence(), x.GetRepository(), registry.ErrSignature)
	}
	return true, nil
}

// hasWaited reports whether this centre's disposal_wait has passed since an order, by the registry's time and by its own clock.
func (s *Service) hasWaited(x *registrypb.Release) bool {
	return min(s.ledger.State().NowMillis(), s.ledger.Now().UnixMilli()) >= s.waitEnds(x) || s.hasWaitedInThisRun(x)
}

func (s *Service) waitEnds(x *registrypb.Release) int64 {
	return max(x.GetReleasedAtMillis(), x.GetTerms().GetIssuedAtMillis()) + s.cfg.Current().DisposalWait.Milliseconds()
}

func isDisposal(x *registrypb.Release) bool {
	return x.GetTerms().GetReason() == registrypb.OrderReason_ORDER_REASON_DISPOSAL
}

func isPurge(x *registrypb.Release) bool {
	return x.GetTerms().GetReason() == registrypb.OrderReason_ORDER_REASON_PURGE
}

// IsDestruction reports whether two officers have decided that the content must go.
func IsDestruction(x *registrypb.Release) bool { return isDisposal(x) || isPurge(x) }

// followHeld obeys an order about another centre's repository, if its time has come here. A copy that counts first needs the set
// without the files. While those of an earlier order linger, they may have the same content, so a destruction is not confirmed yet.
// Nor is it during a first copy, which counts for nothing and is deleted from at once: a transfer may still bring the files.
func (s *Service) followHeld(ctx context.Context, r *registrypb.Repository, x *registrypb.Release, later []*registrypb.Release, role copyRole, lingers bool) (
	done bool, err error) {
	if done, err := deletedBy(s.ledger.State(), x, s.cfg.Centre); err != nil || done {
		return done, err
	}
	g, err := s.guardOf(x)
	if err != nil {
		return false, err
	}
	receipt, err := s.holdings.Receipt(r.GetId())
	if err != nil {
		return false, err
	}
	behind := receipt.GetManifestSequence() < x.GetManifestSequence()
	counts := role == copyCounts || role == copyFormer && !behind
	firstCopy := counts && receipt == nil
	withhold := (lingers || firstCopy) && IsDestruction(x)
	if _, obeyed := s.unsigned.Load(keyOf(x)); obeyed && withhold {
		return false, nil
	}
	if may, err := s.mayDelete(g, x, later); err != nil || !may {
		return false, err
	}
	if !counts && behind && !IsDestruction(x) && !slices.ContainsFunc(later, s.endsWait) {
		// Saving space is no reason to break a copy that is still needed, or for an alarm.
		if others, err := s.replacements(r.GetId(), x.GetManifestSequence()); err != nil || role == copyFormer || len(others) == 0 {
			return false, err
		}
	}
	sequence := x.GetManifestSequence()
	if counts && !(firstCopy && IsDestruction(x)) {
		if behind {
			return false, nil
		}
		sequence = receipt.GetManifestSequence()
	}
	store, err := s.holdings.Store(r.GetId(), false)
	if firstCopy && errors.Is(err, chunkstore.ErrNotRepository) { // nothing has come yet
		return false, nil
	}
	if err != nil {
		return false, err
	}
	set, gap, err := s.repos.SetAt(ctx, r.GetId(), sequence)
	if err = errors.Join(err, gap); err != nil {
		return false, err
	}
	if role != copyCounts {
		if set, err = s.withoutDeletedEarly(ctx, store, set, sequence, later); err != nil {
			return false, err
		}
	}
	touched, err := s.checkHeldOrder(ctx, store, g, x, set, receipt)
	if err != nil {
		return false, err
	}
	doc, err := s.repos.obey(ctx, store.Files, x, set, nil)
	if err != nil {
		return false, err
	}
	if withhold {
		s.unsigned.Store(keyOf(x), true)
		return false, nil
	}
	s.unsigned.Delete(keyOf(x))
	if !touched {
		doc = manifest.Document{} // a deletion of no files leaves its receipt in force
	}
	return s.signDeletion(ctx, x, doc)
}

// checkHeldOrder makes a holder's last checks before it deletes. touched is false if its copy has never had a file of the order.
func (s *Service) checkHeldOrder(ctx context.Context, store *filestore.Store, g *registrypb.Guard, x *registrypb.Release, set manifest.Set,
	receipt *registrypb.Receipt) (touched bool, _ error) {
	if isGuarded(g, x) {
		if err := s.checkAmounts(ctx, x); err != nil {
			return false, err
		}
	}
	if receipt == nil || receipt.GetManifestSequence() >= x.GetManifestSequence() {
		return true, nil
	}
	return s.checkBreaking(ctx, store, x, set, receipt)
}

// Delete removes what an order has released from the repository, and registers that it did.
func (w *Rewriter) Delete(ctx context.Context, x *registrypb.Release) error {
	doc, err := w.service.repos.obey(ctx, w.own.Files, x, w.own.set, w.own.Repo.Reload)
	if err == nil {
		err = w.own.Repo.Reload(ctx)
	}
	if err != nil {
		return err
	}
	_, err = w.service.signDeletion(ctx, x, doc)
	return err
}

// signDeletion registers this centre's word that it has deleted what an order released, or that object lock defers that.
func (s *Service) signDeletion(ctx context.Context, x *registrypb.Release, doc manifest.Document) (signed bool, _ error) {
	if lock := s.repos.deferrals.get(keyOf(x)).Lock; lock != nil {
		return true, s.reportLock(ctx, x, lock)
	}
	return s.confirmDeletion(ctx, x, &registrypb.Deletion{Files: uint64(len(doc.Released)), SizeBytes: uint64(doc.ReleasedBytes)})
}

// putDeletion completes, signs and registers this centre's answer to an order.
func (s *Service) putDeletion(ctx context.Context, x *registrypb.Release, d *registrypb.Deletion) error {
	now, err := s.keys.Signing()
	if err != nil {
		return err
	}
	d.Repository, d.ManifestSequence, d.DeletedAtMillis = x.GetRepository(), x.GetManifestSequence(), s.ledger.Now().UnixMilli()
	d.Holder, d.HolderSerial = s.cfg.Centre, s.holdings.serial
	d.Signature = ed25519.Sign(now.Receipt, registry.DeletionStatement(d))
	if _, err := s.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_PutDeletion{PutDeletion: d}}); err != nil || d.GetLocked() {
		return err
	}
	s.log.Info("files deleted by order", "repository", d.GetRepository(), "seq", d.GetManifestSequence(), "files", d.GetFiles(), "bytes",
		d.GetSizeBytes())
	return nil
}

// Behind lists the centres that keep a repository, get what is new, and have no receipt for a manifest or a later one.
func (s *Service) Behind(r *registrypb.Repository, sequence uint64) (codes []string, err error) {
	facts, err := assignment.Read(&s.ledger.State().Reader)
	if err != nil {
		return nil, err
	}
	situation, err := facts.Situation(r)
	if err != nil {
		return nil, err
	}
	plan := placement.Make(situation)
	for _, c := range situation.Candidates {
		if c.Agreed && plan.Of(c.Code) != placement.Spare && c.Sequence < sequence {
			codes = append(codes, c.Code)
		}
	}
	return codes, nil
}

// Uncopied returns those of [Service.Behind] if that is every holder: what the manifest has added is then at this centre alone.
func (s *Service) Uncopied(r *registrypb.Repository, sequence uint64) ([]string, error) {
	behind, errBehind := s.Behind(r, sequence)
	holders, err := s.Behind(r, math.MaxUint64)
	if err := errors.Join(errBehind, err); err != nil || len(behind) < len(holders) {
		return nil, err
	}
	return behind, nil
}

// errGap is returned for a repository whose list of files is not known to its end.
var errGap = fmt.Errorf("a list of the repository's files is lost, so that nothing can be taken out of it: %w", rpc.ErrLost)

// Destructions returns the disposals and purges of a repository, oldest first.
func (k *Repositories) Destructions(id string) ([]*registrypb.Release, error) {
	all, err := k.ledger.State().Releases(id)
	return slices.DeleteFunc(all, func(x *registrypb.Release) bool { return !IsDestruction(x) }), err
}
