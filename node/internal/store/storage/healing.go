package storage

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"strings"
	"sync"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/node/alarm"
	"dengbei/node/internal/host/incident"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/store/volumes"
	"dengbei/node/message"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/replication"
	"dengbei/replication/manifest"
)

// Healer repairs a centre's repositories with copies from other centres.
type Healer interface {
	// Heal replaces a file that could not be read for this cause. It gives [rpc.ErrLost] if nobody has the file, and [rpc.ErrAway] if a
	// centre that may have it does not answer.
	Heal(ctx context.Context, repository string, name chunkstore.Name, cause error) error
	// Document fetches and returns a document that could not be read for this cause, with the errors of Heal.
	Document(ctx context.Context, repository string, d digest.Digest, cause error) ([]byte, error)
	// Note reports a file that was replaced, in an alarm and to the list that ctx may carry.
	Note(ctx context.Context, x Healed)
}

// healer replaces damaged and missing files of this centre's repositories by verified copies from the holders. A damaged
// file stays where it is until then: all of it but the damage can still be read.
type healer struct {
	repos     *Repositories
	holdings  *Holdings
	incidents *incident.Reporter
	log       *slog.Logger
}

// Healed is one file that was replaced.
type Healed struct{ Repository, File, Source string }

type healedKey struct{}

// HealedList collects what was healed during one call.
type HealedList struct {
	mu   sync.Mutex
	list []Healed
}

// All returns the files that were healed so far.
func (l *HealedList) All() []Healed {
	l.mu.Lock()
	defer l.mu.Unlock()
	return append([]Healed(nil), l.list...)
}

// CollectHealed returns a context under which healing is noted in the list.
func CollectHealed(ctx context.Context) (context.Context, *HealedList) {
	l := &HealedList{}
	return context.WithValue(ctx, healedKey{}, l), l
}

// Note implements [Healer].
func (h *healer) Note(ctx context.Context, x Healed) {
	if h.repos.awaitsRecovery(x.Repository) {
		return // fetched before its turn, not damaged
	}
	h.log.Warn("repository file healed", "repository", x.Repository, "file", x.File, "peer", x.Source)
	if l, ok := ctx.Value(healedKey{}).(*HealedList); ok {
		l.mu.Lock()
		l.list = append(l.list, x)
		l.mu.Unlock()
	}
	h.incidents.RaiseCause(alarm.Healed, alarm.Refetched, message.New("file.replaced"),
		message.New("file.replaced_from", "path", x.File, "repository", x.Repository, "centre", x.Source))
}

// Heal fetches one file of a repository of this centre from the holders. It returns cause if the file is whole after
// all, or is none that a manifest names. If nobody has the file it gives [rpc.ErrLost], and the repository is written no
// more: the same content handed in again would be taken for stored. If somebody who may have it does not answer it gives
// [rpc.ErrAway], and ErrUnhealed if the reason is here.
func (h *healer) Heal(ctx context.Context, repository string, name chunkstore.Name, cause error) error {
	unhealed := func(err error) error {
		return fmt.Errorf("%s is damaged or missing, and %w: %w: %w", name, filestore.ErrUnhealed, err, cause)
	}
	set, gap, err := h.repos.RegisteredSet(ctx, repository)
	if err != nil {
		return unhealed(err)
	}
	f, ok := set.File(name.String())
	if !ok {
		return errors.Join(cause, gap) // it may be named behind the gap
	}
	store, err := h.holdings.Store(repository, false)
	if err != nil {
		return unhealed(err)
	}
	mending := filestore.RepairingStore{Store: store}
	if _, sound, err := mending.Has(ctx, f.Name); ctx.Err() != nil || sound {
		return errors.Join(cause, ctx.Err())
	} else if err != nil {
		return unhealed(err)
	}
	from, err := h.fetch(ctx, repository, f, mending)
	if errors.Is(err, ErrAllAnswered) { // all that this replica knows of, and it may be behind
		if err = h.repos.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err == nil {
			from, err = h.fetch(ctx, repository, f, mending)
		} else {
			err = fmt.Errorf("others may have it, and the registry cannot be asked: %w: %w", rpc.ErrAway, err)
		}
	}
	if h.repos.DeclaredLost(repository, f.Name) {
		if errors.Is(err, ErrAllAnswered) || errors.Is(err, rpc.ErrAway) { // whoever is away was given up
			return fmt.Errorf("%s was declared lost: %w: %w", name, rpc.ErrLost, cause)
		}
		defer h.repos.NoteReturned()
	}
	_, coming := os.Stat(h.repos.RecoveringMark(repository))
	if coming == nil && errors.Is(err, ErrAllAnswered) {
		return fmt.Errorf("%s has not come back yet, and no centre has it; a carrier may: %w: %w", name, rpc.ErrRecovering, cause)
	}
	if err != nil && coming != nil { // what is not back yet is not damaged
		h.repos.NoteDamaged(repository, f.Name)
	}
	switch {
	case errors.Is(err, ErrAllAnswered):
		why := fmt.Sprintf("%s is damaged or missing here, and no centre has a sound copy", name)
		if err := h.close(repository, why); err != nil {
			return errors.Join(cause, err)
		}
		return fmt.Errorf("%s: %w: %w", why, rpc.ErrLost, cause)
	case errors.Is(err, rpc.ErrAway):
		return fmt.Errorf("%s is damaged or missing here and could not be fetched: %w: %w", name, err, cause)
	case err != nil:
		return unhealed(err)
	}
	h.repos.noteSound(repository, f.Name)
	if err := store.Files.DropDamaged(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		h.log.Warn("damaged file not removed after healing", "repository", repository, "file", name.String(), "err", err)
	}
	if from != "" { // else somebody else was quicker
		h.Note(ctx, Healed{repository, name.String(), from})
	}
	return nil
}

// Document gets a document that is missing or damaged here, as a repository of this centre or one that it holds needs it. It
// gives [rpc.ErrLost] if nobody has it, [rpc.ErrAway] if somebody who may have it does not answer.
func (h *healer) Document(ctx context.Context, repository string, d digest.Digest, cause error) ([]byte, error) {
	r, err := h.repos.ledger.State().Repository(repository)
	if err != nil {
		return nil, errors.Join(cause, err)
	}
	_, all, err := h.holdings.Custodians(r)
	if err != nil {
		return nil, errors.Join(cause, err)
	}
	sources, away := h.holdings.DialAll(ctx, all)
	if len(sources) > 0 {
		text, from, err := replication.FetchDocument(ctx, repository, d, sources, h.holdings.docs)
		if err == nil {
			// A holder that is behind has yet to fetch it. Its scrub reports what it has confirmed and lacks.
			if !errors.Is(cause, fs.ErrNotExist) || r.GetOwner() == h.repos.cfg.Centre && h.repos.isListed(ctx, repository, d) {
				h.Note(ctx, Healed{repository, filestore.DocumentName(d), from})
			}
			return text, nil
		}
		var gap *replication.IncompleteError
		if !errors.As(err, &gap) {
			return nil, errors.Join(cause, err)
		}
		away = append(away, gap.Unanswered...)
	}
	if h.repos.DeclaredLost(repository, filestore.DocumentName(d)) {
		return nil, fmt.Errorf("it was declared lost: %w: %w", rpc.ErrLost, cause)
	}
	if len(away) > 0 {
		if r.GetOwner() == h.repos.cfg.Centre {
			h.repos.NoteDamaged(repository, filestore.DocumentName(d))
		}
		return nil, fmt.Errorf("%s may have it: %w: %w", strings.Join(away, ", "), rpc.ErrAway, cause)
	}
	if _, coming := os.Stat(h.repos.RecoveringMark(repository)); coming == nil {
		return nil, fmt.Errorf("no centre has it, a carrier may: %w: %w", rpc.ErrRecovering, cause)
	}
	if r.GetOwner() == h.repos.cfg.Centre {
		h.repos.NoteDamaged(repository, filestore.DocumentName(d))
	}
	return nil, fmt.Errorf("no centre has it: %w: %w", rpc.ErrLost, cause)
}

// fetch gets a file from the registry or a holder, and returns from where. It gives ErrAllAnswered if no centre that could
// have it has it.
func (h *healer) fetch(ctx context.Context, repository string, f manifest.File, store filestore.RepairingStore) (from string, err error) {
	r, err := h.repos.ledger.State().Repository(repository)
	if err != nil {
		return "", err
	}
	for _, known := range r.GetFiles() { // config and keys
		if known.GetName() == f.Name {
			return "the registry", store.Take(ctx, known)
		}
	}
	_, all, err := h.holdings.Custodians(r)
	if err != nil {
		return "", err
	}
	sources, away := h.holdings.DialAll(ctx, all)
	err = ErrAllAnswered
	if len(sources) > 0 {
		_, err = replication.Gather(ctx, replication.GatherConfig{
			Repository: repository, Files: []manifest.File{f}, Sources: sources, Store: store, Logger: h.log,
			OnFile: func(source string, _ manifest.File) { from = source }, OnBytes: h.repos.Early.Requested.Arrived,
		})
		var gap *replication.IncompleteError
		if errors.As(err, &gap) {
			away, err = append(away, gap.Unanswered...), ErrAllAnswered
		}
	}
	if errors.Is(err, ErrAllAnswered) && len(away) > 0 {
		return "", fmt.Errorf("%s may have it: %w", strings.Join(away, ", "), rpc.ErrAway)
	}
	return from, err
}

// close ends the writing into a repository unless that was done before, for a reason that people know.
func (h *healer) close(repository, why string) error {
	if known, err := h.repos.Closed(repository); err != nil || known != "" {
		return err
	}
	h.incidents.Raise(alarm.Damaged, message.New("repository.closed"), fmt.Errorf("%s: %s", repository, why))
	return h.repos.Close(repository, why)
}

// healing lets the repository ask for a sound copy of a file that cannot be read.
func (k *Repositories) healing(id string, files volumes.Files) *healingFiles {
	return &healingFiles{Files: files, id: id, repos: k}
}

type healingFiles struct {
	volumes.Files
	id    string
	repos *Repositories
}

// Heal implements [repository.Healer].
func (h *healingFiles) Heal(ctx context.Context, name chunkstore.Name, cause error) error {
	return h.repos.Healer.Heal(ctx, h.id, name, cause)
}
