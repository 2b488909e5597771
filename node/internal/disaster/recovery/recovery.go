package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
	"dengbei/node/durable"
	"dengbei/node/identity"
	"dengbei/node/internal/holdings/certificates"
	"dengbei/node/internal/holdings/scheduling"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/store/snapshotpath"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/store/storedbag"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/officer/escrow"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/certificate"
	"dengbei/registry/intake"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// Escrow encrypts this centre's keys under the secret and registers the bundle. Repositories of every class that has an
// agreement exist afterwards, so that the bundle covers them.
func (s *Service) Escrow(ctx context.Context, secret identity.Secret, threshold, shares uint32) error {
	return s.escrowKeys(ctx, cluster.Split{Secret: secret, Threshold: threshold, Shares: shares})
}

func (s *Service) escrowKeys(ctx context.Context, x cluster.Split) error {
	if err := s.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return err
	}
	agreements, err := s.ledger.State().Agreements(s.cfg.Centre, "")
	if err != nil {
		return err
	}
	classes := []string{storage.DefaultClass}
	for _, a := range agreements {
		if a.GetClass() != "" && !slices.Contains(classes, a.GetClass()) {
			classes = append(classes, a.GetClass())
		}
	}
	for _, class := range classes {
		if _, err := s.repos.Class(ctx, class); err != nil {
			return err
		}
	}
	if err := s.checkKeyFiles(ctx); err != nil {
		return err
	}
	b, err := s.escrowable()
	if err != nil {
		return err
	}
	sealed, err := b.Seal(x.Secret)
	if err != nil {
		return err
	}
	if err := s.cluster.PutEscrow(ctx, sealed, x); err != nil {
		return err
	}
	// The shares count from here on: an error now would have the caller throw them away.
	if err := s.NoteEscrowed(b); err != nil {
		s.incidents.Raise(alarm.Escrow, message.New("escrow.list_unsaved"), err)
	}
	return nil
}

// checkKeyFiles refuses a split while a key or password is wrong. Officers destroy their old shares after a split, so a damaged key must
// not replace the right one.
func (s *Service) checkKeyFiles(ctx context.Context) error {
	found, err := s.integrity.Escrowed(ctx)
	if err := errors.Join(append(found.Faults, err)...); err != nil {
		return fmt.Errorf("nothing is escrowed: %w", err)
	}
	return nil
}

// HasFileFaults reports whether the last check of the key files has raised their alarm.
func (s *Service) HasFileFaults() bool { return len(s.integrity.Faults()) > 0 }

// escrowable returns the keys that belong into escrow, as they are now.
func (s *Service) escrowable() (escrow.Bundle, error) {
	b := escrow.Bundle{Centre: s.cfg.Centre, Sealing: s.keys.SealingSecrets(), Passwords: map[string]string{}}
	repos, err := s.ledger.State().Repositories(s.cfg.Centre)
	if err != nil {
		return b, err
	}
	for _, r := range repos {
		lost, err := s.repos.KeyLost(r.GetId())
		if err != nil {
			return b, err
		}
		if lost {
			continue
		}
		password, err := identity.ReadPrivate(datadir.RepositoryPasswordPath(s.cfg, r.GetId()))
		if errors.Is(err, fs.ErrNotExist) { // a new one would open nothing
			return b, message.New("about.repository", "repository", r.GetId()).Wrap(rpc.ErrRecovering)
		}
		if err != nil {
			return b, fmt.Errorf("password of repository %s: %w", r.GetId(), err)
		}
		b.Passwords[r.GetId()] = strings.TrimSpace(string(password))
	}
	return b, nil
}

// EscrowedFile is this centre's [datadir.EscrowedFile].
func (s *Service) EscrowedFile() durable.JSONFile[[]string] { return datadir.EscrowedFile(s.cfg) }

// NoteEscrowed stores which keys an escrow bundle covers.
func (s *Service) NoteEscrowed(b escrow.Bundle) error {
	list := slices.Sorted(maps.Keys(b.Passwords))
	for _, secret := range b.Sealing {
		k, err := identity.ParseSealingKey(secret)
		if err != nil {
			return fmt.Errorf("list of escrowed keys: %w", err)
		}
		list = append(list, k.Recipient().String())
	}
	return s.EscrowedFile().Save(list)
}

// NotEscrowed says which keys of this centre a disaster would take for good, for they are in no escrow, and what with them.
func (s *Service) NotEscrowed() ([]error, error) {
	var escrowed []string
	if _, err := s.EscrowedFile().Load(&escrowed); err != nil {
		return nil, fmt.Errorf("list of escrowed keys %s, which `dengbei escrow split` writes anew: %w", s.EscrowedFile().Path, err)
	}
	repos, err := s.ledger.State().Repositories(s.cfg.Centre)
	if err != nil {
		return nil, err
	}
	var out []error
	for _, r := range repos {
		if s.hasPassword(escrowed, r.GetId()) {
			continue
		}
		lost, err := s.repos.KeyLost(r.GetId())
		if err != nil {
			return nil, err
		}
		if !lost {
			out = append(out, message.New("escrow.password_missing", "repository", r.GetId()))
		}
	}
	// A centre that was enrolled again has another key than the one in its old bundle.
	if len(repos) > 0 && !slices.Contains(escrowed, s.keys.Own().Recipient().String()) {
		out = append(out, message.New("escrow.sealing_key_missing"))
	}
	return out, nil
}

// hasPassword reports whether the escrowed keys include or derive the password of a repository.
func (s *Service) hasPassword(escrowed []string, repository string) bool {
	if slices.Contains(escrowed, repository) {
		return true
	}

	keys := escrow.Bundle{Sealing: s.keys.SealingSecretsOf(escrowed)}
	inUse, _ := identity.ReadPrivate(datadir.RepositoryPasswordPath(s.cfg, repository)) // an unreadable one matches nothing
	_, ok := keys.Password(repository, func(p string) bool { return p == strings.TrimSpace(string(inUse)) })
	return ok
}

// Session rebuilds a lost centre on an empty disk: keys from escrow, files from the holders, then every record compared
// with its certificate.
type Session struct {
	service *Service
	Report  *nodepb.RecoveryReport
	counter *counter
	tell    Progress
	by      string // who has begun it; empty for the caller

	compared bool // all records were compared with their certificates

	without  []string      // codes of the centres given up if they do not answer
	Patience time.Duration // with centres that do not answer, in all
	until    time.Time     // when it is over; zero while all have answered

	// LostFrom is the first manifest of a repository whose document no centre has: what was registered from there on had
	// no off-site copy.
	LostFrom map[string]uint64
	// NoKey are the repositories whose passwords are not to be had, and why: nobody can open a copy.
	NoKey map[string]string

	reverted   map[string]bool // repositories of which a revert has cut off the manifest of a record
	lacksPacks map[string]bool // repositories that lack files, and in which an order has replaced packs

	closed string // in a takeover, the centre to whose records the session is limited

	oldestLost int64 // when the first of the lost records was registered, in milliseconds since 1970
}

// Progress is told how far a recovery is. Its error ends the call that it was given to.
type Progress func(phase string, done, total uint64) error

// Unobserved is the [Progress] of a caller that shows none.
func Unobserved(string, uint64, uint64) error { return nil }

// Recover runs a recovery within the call, without the job. It may be repeated at any time: what is back is not fetched again. It gives
// [rpc.ErrAway] if something is missing and a centre that may have it does not answer, except those whose codes are in without; nothing
// counts as lost before that. secret is that of any split; nil gives up the repositories whose passwords are not here.
func (s *Service) Recover(ctx context.Context, secret *identity.Secret, without []string, tell Progress) (report *nodepb.RecoveryReport, err error) {
	if !s.recoverMu.TryLock() {
		return nil, fmt.Errorf("a recovery is running, or carriers are being read: %w", rpc.ErrState)
	}
	defer s.recoverMu.Unlock()
	defer func() { s.noteEnd(report, err) }()

	tell = s.noting(tell)
	t, err := s.prepare(ctx, secret, without, tell)
	if err != nil {
		return nil, err
	}
	return s.sessionOf(t, tell, nil).run(ctx)
}

// noting returns a [Progress] that also informs the pages and the followers.
func (s *Service) noting(tell Progress) Progress {
	var telling sync.Mutex // a count of files and a wait for a holder are told from two goroutines
	return func(phase string, done, total uint64) error {
		telling.Lock()
		defer telling.Unlock()
		s.offsite.NoteRecovery(&nodepb.RecoveryProgress{Phase: phase, Done: done, Total: total})
		return tell(phase, done, total)
	}
}

func (s *Service) noteEnd(report *nodepb.RecoveryReport, err error) {
	end := &nodepb.RecoveryProgress{Phase: "done", Lost: uint64(len(report.GetLost()) + len(report.GetMismatches()))}
	if err != nil {
		end.Phase, end.Failure = "failed", strings.ToValidUTF8(err.Error(), "?")
	}
	s.offsite.NoteRecovery(end)
}

// prepare takes the steps that need shares or a second officer's approval.
func (s *Service) prepare(ctx context.Context, secret *identity.Secret, without []string, tell Progress) (task, error) {
	if err := tell("state", 0, 0); err != nil {
		return task{}, err
	}
	if err := s.giveUpHolders(ctx, without); err != nil {
		return task{}, err
	}

	r := NewSession(s, without, tell)
	if err := r.Keys(secret); err != nil {
		return task{}, err
	}
	s.catalogue.Refill() // it was filled without the old sealing keys

	by := call.AccountOf(rpc.CallerOf(ctx).Subject)
	return task{By: by, Without: without, NoKey: r.NoKey, Split: r.Report.GetSplit(), Splits: r.Report.GetSplits()}, nil
}

// giveUpHolders brings the registry up to date, and registers the decision.
func (s *Service) giveUpHolders(ctx context.Context, codes []string) error {
	if err := s.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return fmt.Errorf("bring the registry up to date: %w", err)
	}
	return s.loss.GiveUpHolders(ctx, codes)
}

// sessionOf returns the next attempt at a task. save, which may be nil, keeps its tally for the attempts after it.
func (s *Service) sessionOf(t task, tell Progress, save func(tally)) *Session {
	r := NewSession(s, slices.Clone(t.Without), tell)
	r.by, r.Report.Split, r.Report.Splits = t.By, t.Split, t.Splits
	r.counter = newCounter(t.Tally, save)
	maps.Copy(r.NoKey, t.NoKey)
	return r
}

// checkPasswords refuses to go on without a password that has vanished since the recovery began: only officers give one up.
func (r *Session) checkPasswords(repos []*registrypb.Repository) error {
	for _, repo := range repos {
		id := repo.GetId()
		switch _, err := os.Stat(datadir.RepositoryPasswordPath(r.service.cfg, id)); {
		case err == nil:
			delete(r.NoKey, id)
		case !errors.Is(err, fs.ErrNotExist):
			return fmt.Errorf("password of repository %s: %w", id, err)
		case r.NoKey[id] == "":
			return message.New("key.password_missing", "path", datadir.RepositoryPasswordPath(r.service.cfg, id)).Wrap(rpc.ErrInvalid)
		}
	}
	return nil
}

// run takes the steps that follow [Service.prepare]. It gives up no key and no holder.
func (r *Session) run(ctx context.Context) (*nodepb.RecoveryReport, error) {
	s := r.service
	defer r.counter.flush()

	if err := s.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return nil, fmt.Errorf("bring the registry up to date: %w", err)
	}
	repos, err := s.ledger.State().Repositories(s.cfg.Centre)
	if err != nil {
		return nil, err
	}
	if err := r.checkPasswords(repos); err != nil {
		return nil, err
	}
	if r.without, err = s.withGivenUp(r.without); err != nil {
		return nil, err
	}

	if err := r.fetchAll(ctx, repos); err != nil {
		return nil, err
	}
	if err := r.registerLosses(ctx, repos); err != nil {
		return nil, err
	}

	ctx, healed := storage.CollectHealed(ctx)
	if err := r.Verify(ctx); err != nil {
		return nil, err
	}
	if err := r.registerLosses(ctx, repos); err != nil { // those that only the records show
		return nil, err
	}
	for _, h := range healed.All() {
		r.counter.blame(h.File, h.Source)
	}
	r.compared = true
	done := r.counter.back()
	done.fill(r.Report)

	if s.reinstate != nil {
		if err := s.reinstate(ctx); err != nil {
			return nil, fmt.Errorf("the records are back, but not the centre's history: run `dengbei recover` again: %w", err)
		}
	}
	s.pipeline.Poke()
	return r.Report, r.measure(done.BackAt)
}

// NewSession returns one run of a recovery. tell is told of its progress.
func NewSession(s *Service, without []string, tell Progress) *Session {
	return &Session{service: s, Report: &nodepb.RecoveryReport{}, counter: newCounter(tally{}, nil), tell: tell,
		without: without, Patience: recoveryPatience, LostFrom: map[string]uint64{}, NoKey: map[string]string{}, reverted: map[string]bool{},
		lacksPacks: map[string]bool{}}
}

// openEscrow returns what the newest split holds that the secret belongs to. Later ones may not be this centre's doing, or their
// shares were never handed out.
func (r *Session) openEscrow(secret identity.Secret) (b escrow.Bundle, err error) {
	s := r.service
	b, r.Report.Split, r.Report.Splits, err = OpenEscrow(s.ledger.State(), s.cfg.Centre, secret)
	if errors.Is(err, registry.ErrNotFound) {
		return b, fmt.Errorf("the keys of centre %s were never in escrow, so nobody can open the copies of its repositories: %w: "+
			"`dengbei recover --without-keys` gives up what lies in them, until the registrants hand it in again, and lets the centre "+
			"register again", s.cfg.Centre, rpc.ErrLost)
	}
	return b, err
}

// OpenEscrow returns the newest bundle of a centre that a secret opens, the number of its split, and how many there are. The error matches
// [registry.ErrNotFound] if there are none.
func OpenEscrow(state *registry.State, centre string, secret identity.Secret) (b escrow.Bundle, split, splits uint64, err error) {
	e, err := state.Escrow(centre, 0)
	if err != nil {
		return b, 0, 0, err
	}
	splits = e.GetNumber()
	for {
		b, err := escrow.Open(secret, e.GetBundle(), centre)
		if err == nil {
			return b, e.GetNumber(), splits, nil
		}
		if e.GetNumber() == 1 {
			return b, 0, splits, fmt.Errorf("the shares belong to none of the %d escrow splits of this centre: %w: %w", splits, rpc.ErrInvalid, err)
		}
		if e, err = state.Escrow(centre, e.GetNumber()-1); err != nil {
			return b, 0, splits, err
		}
	}
}

// Keys stores what is in escrow; files that are marked as coming back keep the pipeline from writing. Repositories whose passwords
// are neither there nor here are closed.
func (r *Session) Keys(secret *identity.Secret) error {
	s := r.service
	s.storingKeys.Lock()
	defer s.storingKeys.Unlock()

	var b escrow.Bundle
	if secret != nil {
		var err error
		if b, err = r.openEscrow(*secret); err != nil {
			return err
		}
		if err := s.keys.AddRecovered(b.Sealing); err != nil {
			return err
		}
		if err := s.NoteEscrowed(b); err != nil {
			return err
		}
	}
	if err := s.addClosedKeys(&b); err != nil {
		return err
	}
	b.Sealing = s.keys.SealingSecrets() // the present key too, if the disk is not lost
	why := "is in no escrow"
	if opened, all := r.Report.GetSplit(), r.Report.GetSplits(); secret == nil {
		why = "was given up"
	} else if opened < all {
		why = fmt.Sprintf("is not in escrow split %d, to which the shares belong; those of a later one, up to %d, may bring it back", opened, all)
	}
	repos, err := s.ledger.State().Repositories(s.cfg.Centre)
	if err != nil {
		return err
	}
	for i, repo := range repos {
		path := datadir.RepositoryPasswordPath(s.cfg, repo.GetId())
		if _, err := os.Stat(path); err == nil || !r.covers(registry.FirstOwner(repo.GetId())) {
			continue // back since an earlier, interrupted recovery
		}
		password, ok := b.Password(repo.GetId(), func(p string) bool { return storage.TryPassword(context.Background(), repo, p) == nil })
		if !ok {
			// It is lost, and must not take the others with it.
			if err := s.repos.Close(repo.GetId(), "its password "+why); err != nil {
				return err
			}
			r.NoKey[repo.GetId()] = why
			continue
		}
		if err := datadir.WriteFile(s.repos.RecoveringMark(repo.GetId()), nil); err != nil {
			return err
		}
		if err := datadir.WriteFile(path, []byte(password+"\n")); err != nil {
			return err
		}
		if err := r.tell("keys", uint64(i+1), uint64(len(repos))); err != nil {
			return err
		}
	}
	return nil
}

// Verify compares every record of this centre with its certificate, those of the most urgent units first.
func (r *Session) Verify(ctx context.Context) error {
	s := r.service
	state := s.ledger.State()
	by := cmp.Or(r.by, call.AccountOf(rpc.CallerOf(ctx).Subject))
	whole := map[string]bool{} // by repository: every record is as certified
	units, err := s.units.Units("")
	if err != nil {
		return err
	}
	priorities := map[int]bool{registry.GovUnit.Priority(): true} // which is that of a unit of which nothing is known
	for _, u := range units {
		priorities[registry.Scope(u.GetScope()).Priority()] = true
	}
	scopes := scheduling.NewPriority(s.ledger) // one for all rounds: a unit whose scope is corrected meanwhile is passed over in none
	for _, priority := range slices.Sorted(maps.Keys(priorities)) {
		if err := r.verifyUnits(ctx, scopes, priority, by, whole); err != nil {
			return err
		}
	}
	for _, id := range slices.Sorted(maps.Keys(whole)) {
		head, err := state.Head(id)
		if errors.Is(err, registry.ErrNotFound) || r.NoKey[id] != "" { // nothing of it has come back
			continue
		}
		if err != nil {
			return err
		}
		s.outbox.Note(life.Restored, ledger.AboutRepository(head), by, message.New("note.recovery").Text)
		if whole[id] && r.LostFrom[id] == 0 {
			s.outbox.Note(life.Verified, ledger.AboutRepository(head), by, message.New("note.recovery_verified").Text)
		}
	}
	return nil
}

// verifyUnits compares the records of the units of one priority, and notes the repositories in which all are as certified.
func (r *Session) verifyUnits(ctx context.Context, scopes scheduling.Priority, priority int, by string, whole map[string]bool) error {
	s := r.service
	state := s.ledger.State()
	covered := slices.DeleteFunc(state.Kept(s.cfg.Centre), func(authority string) bool { return !r.covers(authority) })
	for rec, err := range ledger.Records(ctx, state, covered...) {
		if err != nil {
			return err
		}
		gone := rec.GetDestroyedAtMillis() != 0 || rec.GetPurgedAtMillis() != 0
		if gone || scopes.Scope(rec.GetRegistrant()).Priority() != priority {
			continue
		}
		if lost, err := r.lostAlready(ctx, rec); err != nil {
			return err
		} else if lost {
			whole[rec.GetRepository()] = false
			continue
		}
		if registry.Blocked(rec) {
			r.traceBlocked(ctx, rec)
			continue
		}
		ok, known := r.VerifyRecord(ctx, rec)
		if known && !ok {
			s.outbox.Note(life.FixityFailed, ledger.AboutRecord(rec), by, message.New("note.recovery_differs").Text)
		}
		before, seen := whole[rec.GetRepository()]
		whole[rec.GetRepository()] = ok && (before || !seen)
		r.Report.Records++
		if err := r.tell("verify", r.Report.GetRecords(), 0); err != nil {
			return err
		}
		if err := ctx.Err(); err != nil {
			return err
		}
	}
	return nil
}

// VerifyRecord checks the bag of one record, as it comes out of the repository, against the record's certificate. known is
// false if it could not find out: a centre that is needed for it does not answer, something is wrong with this machine, or the certificate
// cannot be opened or is not issued yet.
func (r *Session) VerifyRecord(ctx context.Context, rec *registrypb.Record) (holds, known bool) {
	s := r.service
	raw, policy, err := certificates.CertificateOf(s.ledger.State(), s.keys, rec)
	unpublished := errors.Is(err, rpc.ErrNotPublished)
	if unpublished { // the newest records are the likeliest to be lost, which their registered digests tell
		if hidden, err := s.keys.OpenRecord(rec); err == nil {
			whole, known := r.verifyBag(ctx, rec, hidden.BagDigests)
			return false, known && !whole
		}
	}
	if err != nil {
		r.Report.Mismatches = append(r.Report.Mismatches, fmt.Sprintf("%s: no certificate: %v", rec.GetNumber(), err))
		return false, !unpublished
	}
	verified, err := certificate.Verify(raw, policy)
	if err != nil {
		r.Report.Mismatches = append(r.Report.Mismatches, fmt.Sprintf("%s: certificate: %v", rec.GetNumber(), err))
		return false, true
	}
	return r.verifyBag(ctx, rec, func() (intake.BagDigests, error) { return keyring.BagDigestsOf(verified.Value) })
}

// verifyBag is [Session.VerifyRecord] for given digests.
func (r *Session) verifyBag(ctx context.Context, rec *registrypb.Record, digests func() (intake.BagDigests, error)) (holds, known bool) {
	s := r.service
	files, size, err := s.compareBag(ctx, rec, digests)
	r.Report.Files += files
	r.Report.SizeBytes += size
	known = ctx.Err() == nil && !errors.Is(err, keyring.ErrSealed) && (err == nil || errors.Is(filestore.Unreadable(err), rpc.ErrLost))
	if known {
		s.losses.Mark(rec, err != nil)
	}
	if err != nil {
		for _, line := range strings.Split(err.Error(), "\n") {
			r.Report.Mismatches = append(r.Report.Mismatches, rec.GetNumber()+": "+line)
		}
		if known && (errors.Is(err, repository.ErrDamaged) || errors.Is(err, repository.ErrNoBlob) || errors.Is(err, rpc.ErrLost)) {
			r.lose(rec, rec.GetNumber())
		}
	}
	return err == nil, known
}

// compareBag reads a record's bag from this centre's repository and compares it with the digests. It returns how much
// payload was compared.
func (s *Service) compareBag(ctx context.Context, rec *registrypb.Record, digests func() (intake.BagDigests, error)) (files, sizeBytes uint64, err error) {
	own, err := s.repos.Registered(ctx, rec.GetRepository())
	if err != nil {
		return 0, 0, err
	}
	snapshot, err := digest.Parse(rec.GetSnapshot())
	if err != nil {
		return 0, 0, err
	}
	want, err := digests()
	if err != nil {
		return 0, 0, err
	}
	return storedbag.BagCheck{Repo: own.Repo, SM3: true}.Run(ctx, snapshot, snapshotpath.BagOf(rec), want)
}

// Recover begins the recovery of this centre, and follows it. One that has begun needs no shares.
func (s EscrowServer) Recover(req *nodepb.RecoverRequest, stream nodepb.Backups_RecoverServer) error {
	ctx := stream.Context()
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return err
	}

	tell := func(phase string, done, total uint64) error {
		return stream.Send(&nodepb.RecoverReply{Phase: phase, Done: done, Total: total})
	}
	if err := s.beginOrContinue(ctx, req, tell); err != nil {
		return err
	}
	return s.Follow(ctx, tell, func(report *nodepb.RecoveryReport) error {
		return stream.Send(&nodepb.RecoverReply{Phase: "done", Report: report})
	})
}

func (s *Service) beginOrContinue(ctx context.Context, req *nodepb.RecoverRequest, tell Progress) error {
	switch secret, err := s.presented(); {
	case req.GetWithoutKeys():
		return s.Begin(ctx, nil, req.GetWithout(), tell)
	case err == nil: // those of a later split may open more
		return s.Begin(ctx, &secret, req.GetWithout(), tell)
	case !s.Begun():
		return err
	case len(req.GetWithout()) > 0:
		return s.continueWithout(ctx, req.GetWithout())
	}
	return nil
}
