package node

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
	"dengbei/node/internal/incident"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/replication"
	"dengbei/replication/manifest"
)

// healer replaces damaged and missing files of this centre's repositories by verified copies from the holders. A damaged
// file stays where it is until then: all of it but the damage can still be read.
type healer struct {
	keeper    *keeper
	holdings  *holdings
	incidents *incident.Reporter
	log       *slog.Logger
}

// healed is one file that was replaced.
type healed struct{ Repository, File, Source string }

// errUnhealed is matched when something here keeps a file from being replaced: other centres may well have it.
var errUnhealed = errors.New("this centre cannot put a sound copy in its place")

type healedKey struct{}

// healedList collects what was healed during one call.
type healedList struct {
	mu   sync.Mutex
	list []healed
}

func (l *healedList) all() []healed {
	l.mu.Lock()
	defer l.mu.Unlock()
	return append([]healed(nil), l.list...)
}

// collectHealed returns a context under which healing is noted in the list.
func collectHealed(ctx context.Context) (context.Context, *healedList) {
	l := &healedList{}
	return context.WithValue(ctx, healedKey{}, l), l
}

func (h *healer) note(ctx context.Context, x healed) {
	h.log.Warn("repository file healed", "repository", x.Repository, "file", x.File, "peer", x.Source)
	if l, ok := ctx.Value(healedKey{}).(*healedList); ok {
		l.mu.Lock()
		l.list = append(l.list, x)
		l.mu.Unlock()
	}
	h.incidents.Raise(alarm.Healed, "a damaged file was replaced", fmt.Errorf("%s of %s, by the copy of %s", x.File, x.Repository, x.Source))
}

// Heal fetches one file of a repository of this centre from the holders. It returns cause if the file is whole after
// all, or is none that a manifest names. If nobody has the file it gives [rpc.ErrLost], and the repository is written no
// more: the same content handed in again would be taken for stored. If somebody who may have it does not answer it gives
// [rpc.ErrAway], and errUnhealed if the reason is here.
func (h *healer) Heal(ctx context.Context, repository string, name chunkstore.Name, cause error) error {
	unhealed := func(err error) error {
		return fmt.Errorf("%s is damaged or missing, and %w: %w: %w", name, errUnhealed, err, cause)
	}
	set, gap, err := h.keeper.registeredSet(ctx, repository)
	if err != nil {
		return unhealed(err)
	}
	f, ok := set.File(name.String())
	if !ok {
		return errors.Join(cause, gap) // it may be named behind the gap
	}
	store, err := h.holdings.store(repository, false)
	if err != nil {
		return unhealed(err)
	}
	mending := mendingStore{store}
	if _, sound, err := mending.Has(ctx, f.Name); ctx.Err() != nil || sound {
		return errors.Join(cause, ctx.Err())
	} else if err != nil {
		return unhealed(err)
	}
	from, err := h.fetch(ctx, repository, f, mending)
	if errors.Is(err, errAllAnswered) { // all that this replica knows of, and it may be behind
		if err = h.keeper.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err == nil {
			from, err = h.fetch(ctx, repository, f, mending)
		} else {
			err = fmt.Errorf("others may have it, and the registry cannot be asked: %w: %w", rpc.ErrAway, err)
		}
	}
	if _, coming := os.Stat(h.keeper.recoveringMark(repository)); coming == nil && errors.Is(err, errAllAnswered) {
		return fmt.Errorf("%s has not come back yet, and no centre has it; a carrier may: %w: %w", name, rpc.ErrRecovering, cause)
	}
	switch {
	case errors.Is(err, errAllAnswered):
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
	if err := store.files.DropDamaged(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		h.log.Warn("damaged file not removed after healing", "repository", repository, "file", name.String(), "err", err)
	}
	if from != "" { // else somebody else was quicker
		h.note(ctx, healed{repository, name.String(), from})
	}
	return nil
}

// Document gets a document that is missing or damaged here, as a repository of this centre or one that it holds needs it. It
// gives [rpc.ErrLost] if nobody has it, [rpc.ErrAway] if somebody who may have it does not answer.
func (h *healer) Document(ctx context.Context, repository string, d digest.Digest, cause error) ([]byte, error) {
	r, err := h.keeper.ledger.state().Repository(repository)
	if err != nil {
		return nil, errors.Join(cause, err)
	}
	_, all, err := h.holdings.custodians(r)
	if err != nil {
		return nil, errors.Join(cause, err)
	}
	sources, away := h.holdings.dialAll(ctx, all)
	if len(sources) > 0 {
		text, from, err := replication.FetchDocument(ctx, repository, d, sources, h.holdings.docs)
		if err == nil {
			h.note(ctx, healed{repository, documentName(d), from})
			return text, nil
		}
		var gap *replication.IncompleteError
		if !errors.As(err, &gap) {
			return nil, errors.Join(cause, err)
		}
		away = append(away, gap.Unanswered...)
	}
	if len(away) > 0 {
		return nil, fmt.Errorf("%s may have it: %w: %w", strings.Join(away, ", "), rpc.ErrAway, cause)
	}
	if _, coming := os.Stat(h.keeper.recoveringMark(repository)); coming == nil {
		return nil, fmt.Errorf("no centre has it, a carrier may: %w: %w", rpc.ErrRecovering, cause)
	}
	return nil, fmt.Errorf("no centre has it: %w: %w", rpc.ErrLost, cause)
}

// fetch gets a file from the registry or a holder, and returns from where. It gives errAllAnswered if no centre that could
// have it has it.
func (h *healer) fetch(ctx context.Context, repository string, f manifest.File, store mendingStore) (from string, err error) {
	r, err := h.keeper.ledger.state().Repository(repository)
	if err != nil {
		return "", err
	}
	for _, known := range r.GetFiles() { // config and keys
		if known.GetName() == f.Name {
			return "the registry", store.take(ctx, known)
		}
	}
	_, all, err := h.holdings.custodians(r)
	if err != nil {
		return "", err
	}
	sources, away := h.holdings.dialAll(ctx, all)
	err = errAllAnswered
	if len(sources) > 0 {
		_, err = replication.Gather(ctx, replication.GatherConfig{
			Repository: repository, Files: []manifest.File{f}, Sources: sources, Store: store, Logger: h.log,
			OnFile: func(source string, _ manifest.File) { from = source },
		})
		var gap *replication.IncompleteError
		if errors.As(err, &gap) {
			away, err = append(away, gap.Unanswered...), errAllAnswered
		}
	}
	if errors.Is(err, errAllAnswered) && len(away) > 0 {
		return "", fmt.Errorf("%s may have it: %w", strings.Join(away, ", "), rpc.ErrAway)
	}
	return from, err
}

// close ends the writing into a repository unless that was done before, for a reason that people know.
func (h *healer) close(repository, why string) error {
	if known, err := h.keeper.Closed(repository); err != nil || known != "" {
		return err
	}
	h.incidents.Raise(alarm.Damaged, "a repository is written no more, the next one takes what comes", fmt.Errorf("%s: %s", repository, why))
	return h.keeper.Close(repository, why)
}
