package removal

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"slices"
	"strings"
	"sync"

	"dengbei/chunkstore"
	"dengbei/chunkstore/repository"
)

// view shows files as they will be. What is removed through it is only hidden.
type view struct {
	repository.Files
	lost map[chunkstore.Name]bool

	mu     sync.Mutex // guards hidden
	hidden map[chunkstore.Name]bool
}

// healingView is a view of files that can heal.
type healingView struct {
	*view
	healer repository.Healer
}

var (
	_ repository.RangeOpener = (*view)(nil)
	_ repository.Healer      = healingView{}
)

func newView(s Store, hidden ...chunkstore.Name) *view {
	v := &view{Files: s.Files, lost: s.Lost, hidden: map[chunkstore.Name]bool{}}
	for _, name := range hidden {
		v.hidden[name] = true
	}
	return v
}

// Heal implements [repository.Healer]. It asks nobody for a file that is hidden or known to be lost.
func (v healingView) Heal(ctx context.Context, name chunkstore.Name, cause error) error {
	if v.lost[name] || v.gone(name) != nil {
		return cause
	}
	return v.healer.Heal(ctx, name, cause)
}

// OpenRanges implements [repository.RangeOpener]. Repacking copies blobs through it and heals nothing itself, so a damaged pack is
// healed first. If that fails, the blobs that are needed may be sound all the same.
func (v healingView) OpenRanges(ctx context.Context, name chunkstore.Name) (chunkstore.RangeReader, error) {
	r, err := v.Open(ctx, name)
	if err == nil {
		_, err = io.Copy(io.Discard, r)
		r.Close()
	}
	if err != nil {
		_ = v.Heal(ctx, name, err)
	}
	return v.view.OpenRanges(ctx, name)
}

// shown returns what a repository is opened on.
func (v *view) shown() repository.Files {
	if h, ok := v.Files.(repository.Healer); ok {
		return healingView{v, h}
	}
	return v
}

func (v *view) hide(name chunkstore.Name) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.hidden[name] = true
}

func (v *view) gone(name chunkstore.Name) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.hidden[name] {
		return fmt.Errorf("%s is to be removed: %w", name, fs.ErrNotExist)
	}
	return nil
}

// surplus lists what is hidden.
func (v *view) surplus() []chunkstore.Name {
	v.mu.Lock()
	defer v.mu.Unlock()
	var out []chunkstore.Name
	for name := range v.hidden {
		out = append(out, name)
	}
	slices.SortFunc(out, compareNames)
	return out
}

func compareNames(a, b chunkstore.Name) int { return strings.Compare(a.String(), b.String()) }

// Remove implements [repository.Files].
func (v *view) Remove(_ context.Context, name chunkstore.Name) error {
	v.hide(name)
	return nil
}

// Open implements [repository.Files].
func (v *view) Open(ctx context.Context, name chunkstore.Name) (io.ReadCloser, error) {
	if err := v.gone(name); err != nil {
		return nil, err
	}
	return v.Files.Open(ctx, name)
}

// ReadRange implements [repository.Files].
func (v *view) ReadRange(ctx context.Context, name chunkstore.Name, off int64, buf []byte) error {
	if err := v.gone(name); err != nil {
		return err
	}
	return v.Files.ReadRange(ctx, name, off, buf)
}

// OpenRanges implements [repository.RangeOpener].
func (v *view) OpenRanges(ctx context.Context, name chunkstore.Name) (chunkstore.RangeReader, error) {
	if err := v.gone(name); err != nil {
		return nil, err
	}
	return repository.OpenRanges(ctx, v.Files, name)
}

// List implements [repository.Files].
func (v *view) List(ctx context.Context, kind chunkstore.Kind) iter.Seq2[chunkstore.Entry, error] {
	return func(yield func(chunkstore.Entry, error) bool) {
		for e, err := range v.Files.List(ctx, kind) {
			if err == nil && v.gone(e.Name) != nil {
				continue
			}
			if !yield(e, err) {
				return
			}
		}
	}
}
