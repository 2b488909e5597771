package storage

import (
	"context"
	"io"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/replication/manifest"
)

// trackedFiles notes the files that are written to a repository, so that a backup finds what it has added without listing what is
// stored.
type trackedFiles struct {
	*healingFiles

	early atomic.Pointer[packReader] // set during a backup

	mu      sync.Mutex               // guards the rest, for an instant
	written map[chunkstore.Name]bool // and not registered since
	exact   bool                     // the repository has no other unregistered files
}

func track(files *healingFiles) *trackedFiles {
	return &trackedFiles{healingFiles: files, written: map[chunkstore.Name]bool{}}
}

// Put implements [repository.Files].
func (t *trackedFiles) Put(ctx context.Context, name chunkstore.Name, r io.Reader) (int64, error) {
	n, err := t.healingFiles.Put(ctx, name, r)
	t.note(name, err)
	return n, err
}

// Stage implements [repository.Files].
func (t *trackedFiles) Stage(kind chunkstore.Kind) (chunkstore.Staged, error) {
	s, err := t.healingFiles.Stage(kind)
	if err != nil {
		return nil, err
	}
	return &trackedStage{Staged: s, files: t}, nil
}

type trackedStage struct {
	chunkstore.Staged
	files *trackedFiles
	sum   digest.Checksummer // of the bytes that its name is computed from
}

func (s *trackedStage) Write(b []byte) (int, error) {
	n, err := s.Staged.Write(b)
	s.sum.Write(b[:n])
	return n, err
}

func (s *trackedStage) Commit() (chunkstore.Entry, error) {
	e, err := s.Staged.Commit()
	s.files.note(e.Name, err)
	if r := s.files.early.Load(); r != nil && err == nil {
		r.begin(e.Name, s.sum.Sum())
	}
	return e, err
}

func (t *trackedFiles) note(name chunkstore.Name, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if err != nil {
		t.exact = false // the file may be there all the same
	} else if name.Kind != chunkstore.Lock {
		t.written[name] = true
	}
}

// clean reports whether all files of the repository are registered. Until [trackedFiles.registered] is called, it will not say so
// again: a writer that fails may leave anything behind.
func (t *trackedFiles) clean() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	clean := t.exact && len(t.written) == 0
	t.exact = false
	return clean
}

// forget is called before the repository is listed, which finds all that was written so far.
func (t *trackedFiles) forget() {
	t.mu.Lock()
	defer t.mu.Unlock()
	clear(t.written)
}

// unregistered returns the files that were written since the repository was clean.
func (t *trackedFiles) unregistered() []chunkstore.Name {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Collect(maps.Keys(t.written))
}

// registered notes a registered set that had all files of the repository when it was made.
func (t *trackedFiles) registered(set manifest.Set) {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.DeleteFunc(t.written, func(name chunkstore.Name, _ bool) bool { _, ok := set.File(name.String()); return ok })
	t.exact = true
}
