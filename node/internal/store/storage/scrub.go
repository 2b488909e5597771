package storage

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"dengbei/chunkstore"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
	"dengbei/replication/manifest"
)

const (
	scrubSave = time.Minute // of reading is done again after a crash, at most

	suspectPause = 500 * time.Millisecond // so that a peer who asks for what never was keeps nobody busy
)

// errRot is why a file is fetched that nobody has asked for.
var errRot = message.New("file.found_by_scrub")

// ScrubProgress is how far a repository was read through. It is kept for as long as the repository is here.
type ScrubProgress struct {
	Next    time.Time `json:"next"`              // when the next round begins
	Reading bool      `json:"reading,omitempty"` // a round is under way
	After   string    `json:"after,omitempty"`   // last file that was read in it
	Damaged int       `json:"damaged,omitempty"` // files that were found in it
	Left    bool      `json:"left,omitempty"`    // some of them could not be replaced yet
	Whole   time.Time `json:"whole,omitzero"`    // end of the last round

	Misdated time.Time `json:"misdated,omitzero"` // the date that a wrong clock has given to a round, which may still come
}

// KeptFiles are the files that this centre has to have of one repository: all up to a manifest.
type KeptFiles struct {
	UpTo *registrypb.Manifest
	own  bool // else held for another centre
}

func (s *Service) keptFiles() (all []KeptFiles, err error) {
	copies, errCopies := s.localCopies()
	recovering, err := s.repos.Recovering()
	if err := errors.Join(errCopies, err); err != nil {
		return nil, err
	}

	for _, c := range copies {
		if c.role == copyLeft || c.role == copyUnassigned || c.role == copyOwn && recovering {
			continue
		}
		sequence, err := s.promised(c)
		if err != nil {
			return nil, err
		}
		if sequence == 0 {
			continue
		}

		m, err := s.ledger.State().Manifest(c.GetId(), sequence)
		if err != nil {
			return nil, err
		}
		all = append(all, KeptFiles{m, c.role == copyOwn})
	}
	return all, nil
}

// ScrubFiles goes on with a round where it was left, or begins one. It calls pace with the size of each file before it reads that.
func (s *Service) ScrubFiles(ctx context.Context, k KeptFiles, at ScrubProgress, pace func(context.Context, int) error) error {
	id := k.UpTo.GetRepository()
	store, err := s.holdings.Store(id, !k.own) // of a copy that is gone all files are missing; what happened to an own one is for people to see
	if err != nil {
		return err
	}
	set, gap, err := s.repos.ExpectedAt(ctx, id, k.UpTo.GetSequence())
	if err != nil || gap != nil && !errors.Is(gap, rpc.ErrLost) { // up to a manifest that is lost everything is read
		return errors.Join(err, gap)
	}
	if !at.Reading {
		at = ScrubProgress{Next: time.Now().Add(s.cfg.ScrubEvery), Reading: true, Whole: at.Whole, Misdated: at.Misdated}
	}
	saved := time.Now()
	for f := range set.Files() {
		if f.Name <= at.After {
			continue
		}
		err := pace(ctx, int(f.SizeBytes))
		sound := false
		if err == nil {
			sound, err = s.scrubFile(ctx, store, k.own, f)
		}
		if err == nil && k.own {
			s.repos.noteSound(id, f.Name)
		}
		if err != nil && ctx.Err() == nil && !errors.Is(err, registry.ErrClosed) && !chunkstore.Unreached(err) { // the others are to be read all the same
			s.reportFile(alarm.Damaged, message.New("file.irreplaceable"), id, f.Name, err)
			at.Left, err = at.Left || !errors.Is(err, rpc.ErrLost), nil
		}
		if err != nil {
			return errors.Join(message.New("about.file", "path", f.Name, "repository", id).Wrap(err), s.KeepScrubbed(id, at))
		}
		if at.After = f.Name; !sound {
			at.Damaged++
		}
		if !sound || time.Since(saved) > scrubSave {
			if err := s.KeepScrubbed(id, at); err != nil {
				return err
			}
			saved = time.Now()
		}
	}
	if k.own {
		s.repos.forgetUnregistered(ctx, id)
	}
	if gap != nil {
		s.incidents.Raise(alarm.Damaged, message.New("repository.partly_scrubbed"), gap)
	} else if k.own || at.Damaged > 0 { // that a copy is sound is for the owner's audits to say
		about := ledger.AboutRepository(k.UpTo)
		about.Held = !k.own
		note := message.New("note.scrubbed", "files", fmt.Sprint(set.Len()), "missing", fmt.Sprint(at.Damaged)).Text
		if at.Damaged > 0 {
			s.outbox.Note(life.FixityFailed, about, ledger.SystemActor, note)
		} else {
			s.outbox.Pass(life.FixityOK, about, note)
		}
	}
	s.log.Info("repository read through", "repository", id, "files", set.Len(), "bytes", set.SizeBytes(), "damaged", at.Damaged)
	if soon := time.Now().Add(s.cfg.ScrubEvery / 10); at.Left && soon.Before(at.Next) {
		at.Next = soon
	}
	return s.KeepScrubbed(id, ScrubProgress{Next: at.Next, Whole: time.Now(), Misdated: at.Misdated})
}

// scrubFile reports whether a file is as registered. One that is not is replaced: at once, or if it is held for another centre, as soon as
// the replicator gets to it.
func (s *Service) scrubFile(ctx context.Context, store *filestore.Store, own bool, f manifest.File) (sound bool, err error) {
	look := func() (bool, error) {
		size, ok, err := filestore.RepairingStore{Store: store}.Has(ctx, f.Name)
		return ok && size == f.SizeBytes, errors.Join(err, ctx.Err()) // what was cut off looks damaged
	}
	if sound, err = look(); sound || err != nil {
		return sound, err
	}
	if released, err := s.repos.isReleased(ctx, store.ID, f.Name); released || err != nil { // since the round began
		return released, err
	}
	if own {
		err = s.healOwn(ctx, store, f)
	} else {
		err = s.repairHeldFile(ctx, store, f)
	}
	if err != nil && !errors.Is(err, rpc.ErrAway) && !errors.Is(err, rpc.ErrLost) {
		if again, _ := look(); again { // it was the disk that could not be read for a moment
			return true, nil
		}
	}
	if err == nil {
		s.reportFile(alarm.Healed, message.New("file.corrupt"), store.ID, f.Name, errRot)
	}
	return false, err
}

func (s *Service) reportFile(kind alarm.Kind, what *message.Message, repository, name string, err error) {
	s.incidents.RaiseFile(kind, "", repository+"/"+name, what, message.New("about.file", "path", name, "repository", repository).Wrap(err))
}

func (s *Service) healOwn(ctx context.Context, store *filestore.Store, f manifest.File) error {
	if d, ok := filestore.DocumentDigest(f.Name); ok {
		_, err := s.repos.Healer.Document(ctx, store.ID, d, errRot)
		return err
	}
	name, err := store.Name(f.Name)
	if err != nil {
		return err
	}
	return s.repos.Healer.Heal(ctx, store.ID, name, errRot)
}

func (s *Service) repairHeldFile(ctx context.Context, store *filestore.Store, f manifest.File) error {
	var damaged []chunkstore.Name
	if _, ok, err := store.Has(ctx, f.Name); err != nil {
		return err
	} else if _, isDocument := filestore.DocumentDigest(f.Name); ok && !isDocument {
		name, err := store.Name(f.Name)
		if err != nil {
			return err
		}
		damaged = append(damaged, name)
	}
	return s.RepairHeld(ctx, store.ID, damaged)
}

// suspect is a file that could not be given to a peer.
type suspect struct{ repository, name string }

// ReportSuspect has a file looked at that could not be served, and does not wait for that.
func (s *Service) ReportSuspect(repository, name string, err error) {
	if !errors.Is(err, fs.ErrNotExist) { // else it may never have been here
		s.reportFile(alarm.Healed, message.New("file.held_damaged"), repository, name, err)
	}
	select {
	case s.suspects <- suspect{repository, name}:
	default: // a disk that is gone altogether is for the next round
	}
}

// watchSuspects replaces suspects that are damaged or missing.
func (s *Service) watchSuspects(ctx context.Context) {
	for {
		var file suspect
		select {
		case <-ctx.Done():
			return
		case file = <-s.suspects:
		}
		if err := s.lookAt(ctx, file); err != nil && ctx.Err() == nil {
			s.reportFile(alarm.Damaged, message.New("file.irreplaceable"), file.repository, file.name, err)
		}
		job.Sleep(ctx, suspectPause)
	}
}

func (s *Service) lookAt(ctx context.Context, file suspect) error {
	all, err := s.keptFiles()
	if err != nil {
		return err
	}
	i := slices.IndexFunc(all, func(k KeptFiles) bool { return k.UpTo.GetRepository() == file.repository })
	if i < 0 {
		return nil
	}
	store, err := s.holdings.Store(file.repository, !all[i].own)
	if err != nil {
		return err
	}
	set, _, err := s.repos.ExpectedAt(ctx, file.repository, all[i].UpTo.GetSequence())
	if err != nil {
		return err
	}
	if f, ok := set.File(file.name); ok { // else nobody has promised it
		_, err = s.scrubFile(ctx, store, all[i].own, f)
	}
	return err
}

// ScrubState returns how far a repository was read. What was written into one that is new here was read back then.
func (s *Service) ScrubState(repository string) (progress ScrubProgress, err error) {
	if err = datadir.LoadProgress(s.cfg, s.log, datadir.Scrubbed, repository, &progress); err == nil && progress.Next.IsZero() {
		progress.Next = time.Now().Add(s.cfg.ScrubEvery)
		err = s.KeepScrubbed(repository, progress)
	}

	// Stored at once: the next round may never end, and the date would look recent when it comes.
	if now := time.Now(); err == nil && progress.Whole.After(now.Add(time.Hour)) {
		progress.Next, progress.Whole, progress.Misdated = now, time.Time{}, progress.Whole
		err = s.KeepScrubbed(repository, progress)
	}
	return progress, err
}

// KeepScrubbed durably stores how far a repository was read.
func (s *Service) KeepScrubbed(repository string, progress ScrubProgress) error {
	return datadir.SaveProgress(s.cfg, datadir.Scrubbed, repository, progress)
}

// RepairHeld moves damaged files of a held copy aside, and has them fetched again with those that are missing. The copy does not count
// until then.
func (s *Service) RepairHeld(ctx context.Context, id string, damaged []chunkstore.Name) error {
	defer s.disks.request(id)
	return s.mendHeld(ctx, id, damaged)
}

func (s *Service) mendHeld(ctx context.Context, id string, damaged []chunkstore.Name) error {
	var errs []error
	if len(damaged) > 0 {
		store, err := s.holdings.Store(id, false)
		if err != nil {
			return fmt.Errorf("mend %s: %w", id, err)
		}
		for _, name := range damaged {
			if filestore.IsDamaged(store.Files.Verify(ctx, name)) { // else a backup has brought a sound one since
				errs = append(errs, store.Files.Quarantine(name))
			}
		}
	}
	return errors.Join(append(errs, s.replicator.Mend(id))...)
}
