package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"dengbei/chunkstore"
	"dengbei/node/alarm"
	"dengbei/node/internal/job"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
	"dengbei/replication"
	"dengbei/replication/manifest"
)

const (
	scrubSave = time.Minute // of reading is done again after a crash, at most

	suspectPause = 500 * time.Millisecond // so that a peer who asks for what never was keeps nobody busy
)

// errRot is why a file is fetched that nobody has asked for.
var errRot = errors.New("found damaged or missing when the repository was read through")

// scrubbed is how far a repository was read through. It is kept for as long as the repository is here.
type scrubbed struct {
	Next    time.Time `json:"next"`              // when the next round begins
	Reading bool      `json:"reading,omitempty"` // a round is under way
	After   string    `json:"after,omitempty"`   // last file that was read in it
	Damaged int       `json:"damaged,omitempty"` // files that were found in it
	Left    bool      `json:"left,omitempty"`    // some of them could not be replaced yet
	Whole   time.Time `json:"whole,omitzero"`    // end of the last round
}

// keptFiles are the files that this centre has to have of one repository: all up to a manifest.
type keptFiles struct {
	upTo *registrypb.Manifest
	own  bool // else held for another centre
}

// scrubJob reads every file of this centre's repositories, and of those that it holds for others, once in each ScrubEvery: what a disk has
// spoilt is found and replaced while somebody still has a sound copy.
func (n *Node) scrubJob() job.Job {
	if n.cfg.ScrubEvery == 0 {
		return job.Job{}
	}
	return job.Job{
		Name: "scrub", Every: min(time.Hour, n.cfg.ScrubEvery/10), Failure: job.Alarm(alarm.Failure, "a repository cannot be read through"),
		Run: func(ctx context.Context) (time.Duration, error) {
			read, err := n.scrubOldest(ctx)
			if read {
				return job.Now, err
			}
			return 0, err
		},
	}
}

// scrubOldest reads the repository that has waited longest of those that can be read, and reports whether there was one.
func (n *Node) scrubOldest(ctx context.Context) (bool, error) {
	all, err := n.keptFiles()
	if err != nil {
		return false, err
	}
	type turn struct {
		keptFiles
		at scrubbed
	}
	var due []turn
	var total uint64
	for _, k := range all {
		s, err := n.scrubbed(k.upTo.GetRepository())
		if err != nil {
			return false, err
		}
		total += k.upTo.GetSizeBytes()
		if s.Reading || !time.Now().Before(s.Next) {
			due = append(due, turn{k, s})
		}
	}
	slices.SortStableFunc(due, func(a, b turn) int { return a.at.Next.Compare(b.at.Next) })
	// Half of the time is enough for all of them, so that a machine that was off catches up.
	limiter := replication.NewLimiter(max(int64(float64(total)/(n.cfg.ScrubEvery/2).Seconds()), n.cfg.ScrubRate, 1))
	var failed error
	for _, next := range due {
		err := n.scrubFiles(ctx, next.keptFiles, next.at, limiter)
		if failed = errors.Join(failed, err); err == nil || ctx.Err() != nil {
			return true, failed
		}
	}
	return false, failed
}

func (n *Node) keptFiles() (all []keptFiles, err error) {
	state := n.ledger.state()
	own, err := state.Repositories(n.cfg.Centre)
	if err != nil {
		return nil, err
	}
	if recovering, err := n.keeper.Recovering(); err != nil {
		return nil, err
	} else if recovering {
		own = nil // they come back just now
	}
	for _, r := range own {
		switch head, err := state.Head(r.GetId()); {
		case err == nil:
			all = append(all, keptFiles{head, true})
		case !errors.Is(err, registry.ErrNotFound):
			return nil, err
		}
	}
	held, err := n.holdings.assigned()
	if err != nil {
		return nil, err
	}
	for _, r := range held {
		receipted, err := backupsService{n: n}.receipted(r.GetId())
		if err != nil {
			return nil, err
		}
		if receipted == 0 {
			continue // nothing was promised yet
		}
		m, err := state.Manifest(r.GetId(), receipted)
		if err != nil {
			return nil, err
		}
		all = append(all, keptFiles{m, false})
	}
	return all, nil
}

// scrubFiles goes on with a round where it was left, or begins one.
func (n *Node) scrubFiles(ctx context.Context, k keptFiles, at scrubbed, limiter *replication.Limiter) error {
	id := k.upTo.GetRepository()
	store, err := n.holdings.store(id, !k.own) // of a copy that is gone all files are missing; what happened to an own one is for people to see
	if err != nil {
		return err
	}
	set, gap, err := n.keeper.setAt(ctx, id, k.upTo.GetSequence())
	if err != nil || gap != nil && !errors.Is(gap, rpc.ErrLost) { // up to a manifest that is lost everything is read
		return errors.Join(err, gap)
	}
	if !at.Reading {
		at = scrubbed{Next: time.Now().Add(n.cfg.ScrubEvery), Reading: true, Whole: at.Whole}
	}
	saved := time.Now()
	for f := range set.Files() {
		if f.Name <= at.After {
			continue
		}
		err := errors.Join(n.keeper.urgent.Wait(ctx), limiter.Wait(ctx, int(f.SizeBytes)))
		sound := false
		if err == nil {
			sound, err = n.scrubFile(ctx, store, k.own, f)
		}
		if err != nil && ctx.Err() == nil && !errors.Is(err, registry.ErrClosed) && !chunkstore.Unreached(err) { // the others are to be read all the same
			n.incidents.Raise(alarm.Damaged, "a damaged file cannot be replaced", fmt.Errorf("%s of repository %s: %w", f.Name, id, err))
			at.Left, err = at.Left || !errors.Is(err, rpc.ErrLost), nil
		}
		if err != nil {
			return errors.Join(fmt.Errorf("%s of repository %s: %w", f.Name, id, err), n.keepScrubbed(id, at))
		}
		if at.After = f.Name; !sound {
			at.Damaged++
		}
		if !sound || time.Since(saved) > scrubSave {
			if err := n.keepScrubbed(id, at); err != nil {
				return err
			}
			saved = time.Now()
		}
	}
	if gap != nil {
		n.incidents.Raise(alarm.Damaged, "a repository is read through only as far as its files are known", gap)
	} else if k.own || at.Damaged > 0 { // that a copy is sound is for the owner's audits to say
		kind, about := life.FixityOK, aboutRepository(k.upTo)
		about.Held = !k.own
		if at.Damaged > 0 {
			kind = life.FixityFailed
		}
		n.journal.Note(kind, about, nobody, fmt.Sprintf("%d files read, %d were damaged or missing", set.Len(), at.Damaged))
	}
	n.log.Info("repository read through", "repository", id, "files", set.Len(), "bytes", set.SizeBytes(), "damaged", at.Damaged)
	if soon := time.Now().Add(n.cfg.ScrubEvery / 10); at.Left && soon.Before(at.Next) {
		at.Next = soon
	}
	return n.keepScrubbed(id, scrubbed{Next: at.Next, Whole: time.Now()})
}

// scrubFile reports whether a file is as registered. One that is not is replaced: at once, or if it is held for another centre, as soon as
// the replicator gets to it.
func (n *Node) scrubFile(ctx context.Context, store *backupStore, own bool, f manifest.File) (sound bool, err error) {
	look := func() (bool, error) {
		size, ok, err := mendingStore{store}.Has(ctx, f.Name)
		return ok && size == f.SizeBytes, errors.Join(err, ctx.Err()) // what was cut off looks damaged
	}
	if sound, err = look(); sound || err != nil {
		return sound, err
	}
	if released, err := n.keeper.isReleased(ctx, store.id, f.Name); released || err != nil { // since the round began
		return released, err
	}
	if own {
		err = n.healOwn(ctx, store, f)
	} else {
		err = n.mendHeld(ctx, store, f)
	}
	if err != nil && !errors.Is(err, rpc.ErrAway) && !errors.Is(err, rpc.ErrLost) {
		if again, _ := look(); again { // it was the disk that could not be read for a moment
			return true, nil
		}
	}
	if err == nil {
		n.incidents.Raise(alarm.Healed, "this centre's disk has spoilt a file, which is replaced", fmt.Errorf("%s of repository %s: %w", f.Name, store.id, errRot))
	}
	return false, err
}

func (n *Node) healOwn(ctx context.Context, store *backupStore, f manifest.File) error {
	if d, ok := document(f.Name); ok {
		_, err := n.healer.Document(ctx, store.id, d, errRot)
		return err
	}
	name, err := store.name(f.Name)
	if err != nil {
		return err
	}
	return n.healer.Heal(ctx, store.id, name, errRot)
}

func (n *Node) mendHeld(ctx context.Context, store *backupStore, f manifest.File) error {
	var damaged []chunkstore.Name
	if _, ok, err := store.Has(ctx, f.Name); err != nil {
		return err
	} else if _, isDocument := document(f.Name); ok && !isDocument {
		name, err := store.name(f.Name)
		if err != nil {
			return err
		}
		damaged = append(damaged, name)
	}
	return backupsService{n: n}.mend(ctx, store.id, damaged)
}

// suspect is a file that could not be given to a peer.
type suspect struct{ repository, name string }

// suspect has a file looked at that could not be served, and does not wait for that.
func (n *Node) suspect(repository, name string, err error) {
	if !errors.Is(err, fs.ErrNotExist) { // else it may never have been here
		n.incidents.Raise(alarm.Healed, "a file held here is damaged", fmt.Errorf("%s of repository %s: %w", name, repository, err))
	}
	select {
	case n.suspects <- suspect{repository, name}:
	default: // a disk that is gone altogether is for the next round
	}
}

// watchSuspects replaces suspects that are damaged or missing.
func (n *Node) watchSuspects(ctx context.Context) {
	for {
		var s suspect
		select {
		case <-ctx.Done():
			return
		case s = <-n.suspects:
		}
		if err := n.lookAt(ctx, s); err != nil && ctx.Err() == nil {
			n.incidents.Raise(alarm.Damaged, "a damaged file cannot be replaced", fmt.Errorf("%s of repository %s: %w", s.name, s.repository, err))
		}
		job.Sleep(ctx, suspectPause)
	}
}

func (n *Node) lookAt(ctx context.Context, s suspect) error {
	all, err := n.keptFiles()
	if err != nil {
		return err
	}
	i := slices.IndexFunc(all, func(k keptFiles) bool { return k.upTo.GetRepository() == s.repository })
	if i < 0 {
		return nil
	}
	store, err := n.holdings.store(s.repository, !all[i].own)
	if err != nil {
		return err
	}
	set, _, err := n.keeper.setAt(ctx, s.repository, all[i].upTo.GetSequence())
	if err != nil {
		return err
	}
	if f, ok := set.File(s.name); ok { // else nobody has promised it
		_, err = n.scrubFile(ctx, store, all[i].own, f)
	}
	return err
}

// scrubbed returns how far a repository was read. What was written into one that is new here was read back then.
func (n *Node) scrubbed(repository string) (s scrubbed, err error) {
	if err = n.recall("scrubbed", repository, &s); err == nil && s.Next.IsZero() {
		s.Next = time.Now().Add(n.cfg.ScrubEvery)
		err = n.keepScrubbed(repository, s)
	}
	return s, err
}

func (n *Node) keepScrubbed(repository string, s scrubbed) error {
	return n.remember("scrubbed", repository, s)
}
