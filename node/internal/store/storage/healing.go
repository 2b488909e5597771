package storage

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"sync"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/node/internal/host/incident"
	"dengbei/node/internal/store/fetch"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/store/volumes"
	"dengbei/node/nodepb"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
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
	if h.cameLate(ctx, x) {
		h.repos.lateRepairs.Add(1)
		return
	}

	if l, ok := ctx.Value(healedKey{}).(*HealedList); ok {
		l.mu.Lock()
		l.list = append(l.list, x)
		l.mu.Unlock()
	}
	h.incidents.RaiseFile(alarm.Healed, alarm.Refetched, x.Repository+"/"+x.File, message.New("file.replaced"),
		message.New("file.replaced_from", "path", x.File, "repository", x.Repository, "centre", x.Source))
}

// cameLate reports whether an order has released a file while it was fetched. It may have destroyed content, and must be deleted again.
func (h *healer) cameLate(ctx context.Context, x Healed) bool {
	if _, isDocument := filestore.DocumentDigest(x.File); isDocument || !h.repos.owns(x.Repository) {
		return false
	}
	released, _ := h.repos.isReleased(context.WithoutCancel(ctx), x.Repository, x.File) // no order is given while a manifest is missing
	return released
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

	var from string
	result, err := h.search(ctx, repository, f.Name, func() (fetch.Result, error) {
		return h.repos.Fetcher.Files(ctx, fetch.Request{
			Repository: repository, Files: []manifest.File{f}, Store: mending,
			OnFile: func(source string, _ manifest.File) { from = source }, OnBytes: h.repos.Early.Requested.Arrived,
		})
	})
	if err != nil {
		h.repos.NoteDamaged(repository, f.Name)
		return unhealed(err)
	}
	if !result.Came(f.Name) {
		return fmt.Errorf("%w: %w", h.repos.noteMissing(ctx, repository, f.Name, result), cause)
	}

	if h.repos.DeclaredLost(repository, f.Name) {
		defer h.repos.NoteReturned()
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
	name := filestore.DocumentName(d)
	var doc fetch.Document
	result, err := h.search(ctx, repository, name, func() (result fetch.Result, err error) {
		doc, result, err = h.repos.Fetcher.Document(ctx, repository, d)
		return result, err
	})
	if err != nil {
		return nil, errors.Join(cause, err)
	}
	if !result.Came(name) {
		return nil, fmt.Errorf("%w: %w", h.repos.noteMissing(ctx, repository, name, result), cause)
	}

	// A holder that is behind has yet to fetch it, which is no damage.
	if !errors.Is(cause, fs.ErrNotExist) || h.repos.owns(repository) && h.repos.isListed(ctx, repository, d) {
		h.Note(ctx, Healed{repository, name, doc.Source})
	}
	return doc.Text, nil
}

// search repeats a fetch with a current replica before a file is newly taken for lost: an outdated one may not know every holder.
func (h *healer) search(ctx context.Context, repository, name string, try func() (fetch.Result, error)) (fetch.Result, error) {
	result, err := try()
	if err != nil || !result.NobodyHas() || h.repos.DeclaredLost(repository, name) || h.repos.isComingBack(repository) {
		return result, err
	}

	if err := h.repos.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		result.Silent = []string{"the registry cannot be asked, and others"}
		return result, ctx.Err()
	}
	return try()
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
