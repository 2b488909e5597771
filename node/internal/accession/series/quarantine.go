package series

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"sync"

	"dengbei/chunkstore/archive"
	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
	"dengbei/node/internal/store/storage"
	"dengbei/node/rpc"
	"dengbei/registry/intake"
)

// Repositories is what versions need of the centre's repositories.
type Repositories interface {
	Registered(ctx context.Context, id string) (*storage.Repository, error)
}

// Quarantine is an [intake.Quarantine] in which versions that were received as changes read like other submissions. It is safe for
// concurrent use.
type Quarantine struct {
	*intake.Quarantine
	repos Repositories

	mu         sync.Mutex      // guards the rest, held for an instant
	lists      []cachedList    // the last few that were read
	committing map[string]int  // by repository: versions that are being checked against it
	rewriting  map[string]bool // repositories that content is being taken out of
}

type cachedList struct {
	id   digest.Digest
	file fs.FileInfo
	list *chunkList
}

// cachedLists covers the inspections, the registration and a viewer that work at the same time.
const cachedLists = 4

// NewQuarantine returns q with its versions.
func NewQuarantine(q *intake.Quarantine, repos Repositories) *Quarantine {
	return &Quarantine{Quarantine: q, repos: repos, committing: map[string]int{}, rewriting: map[string]bool{}}
}

// HasChanges reports whether a submission is kept as its changes. A version that was sent whole is not.
func (q *Quarantine) HasChanges(id digest.Digest) bool {
	if s, _ := q.Summary(id); s.Series == "" || s.Freed {
		return false
	}
	_, err := os.Lstat(filepath.Join(q.RecordDir(id, 0), "data"))
	return err != nil
}

// list returns the list of a version. It is shared and must not be changed.
func (q *Quarantine) list(id digest.Digest) (*chunkList, error) {
	dir := q.ChangesDir(id)
	info, err := os.Stat(filepath.Join(dir, listName))
	if err != nil {
		return nil, orLost(err)
	}
	q.mu.Lock()
	lists := q.lists
	q.mu.Unlock()
	for _, c := range lists {
		if c.id == id && os.SameFile(c.file, info) && c.file.ModTime().Equal(info.ModTime()) {
			return c.list, nil
		}
	}
	l, err := loadList(dir)
	if err != nil {
		return nil, err
	}
	q.cache(cachedList{id, info, l})
	return l, nil
}

func (q *Quarantine) cache(c cachedList) {
	q.forget(c.id)
	q.mu.Lock()
	defer q.mu.Unlock()
	q.lists = append([]cachedList{c}, q.lists[:min(len(q.lists), cachedLists-1)]...)
}

func (q *Quarantine) forget(id digest.Digest) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.lists = slices.DeleteFunc(slices.Clone(q.lists), func(c cachedList) bool { return c.id == id })
}

// Free is [intake.Quarantine.Free].
func (q *Quarantine) Free(id digest.Digest) error {
	q.forget(id)
	return q.Quarantine.Free(id)
}

func (q *Quarantine) source(ctx context.Context, id digest.Digest, l *chunkList) source {
	return source{ctx, q.ChangesDir(id), func() (*repository.Repository, error) {
		own, err := q.repos.Registered(ctx, l.Repository)
		if err != nil {
			return nil, err
		}
		return own.Repo, nil
	}}
}

func (q *Quarantine) open(ctx context.Context, id digest.Digest, l *chunkList, f *listedFile) File {
	return (&chunkedFile{source: q.source(ctx, id, l), file: f, reload: func() (*listedFile, error) {
		now, err := q.list(id)
		if err != nil {
			return nil, err
		}
		return now.file(f.Path)
	}}).open()
}

// Open is [intake.Quarantine.Open].
func (q *Quarantine) Open(id digest.Digest, record int, path string) (File, error) {
	if record != 0 || !q.HasChanges(id) {
		f, err := q.Quarantine.Open(id, record, path)
		if err != nil {
			return nil, err
		}
		return f, nil
	}
	l, err := q.list(id)
	if err != nil {
		return nil, err
	}
	f, err := l.file(path)
	if err != nil {
		return nil, err
	}
	return q.open(context.Background(), id, l, f), nil
}

// Paths is [intake.Quarantine.Paths].
func (q *Quarantine) Paths(id digest.Digest, record int) (paths []string, err error) {
	if record != 0 || !q.HasChanges(id) {
		return q.Quarantine.Paths(id, record)
	}
	l, err := q.list(id)
	if err != nil {
		return nil, err
	}
	for i := range l.Files {
		paths = append(paths, intake.StoredPath(l.Files[i].Path))
	}
	slices.Sort(paths)
	return paths, nil
}

// Verify is [intake.Quarantine.Verify]. A version is damaged too if chunks that it shares with earlier ones are lost at every centre.
func (q *Quarantine) Verify(ctx context.Context, id digest.Digest) error {
	if _, _, err := q.Submission(id); err != nil || !q.HasChanges(id) {
		return q.Quarantine.Verify(ctx, id)
	}
	err := q.readAll(ctx, id)
	if errors.Is(err, rpc.ErrLost) {
		return &intake.RuleError{Rule: intake.RuleContent, Item: "series", What: fmt.Sprintf("the centre can no longer read this version whole: %v", err),
			Way: "submit the same content again; what is missing is then sent"}
	}
	return err
}

// readAll reads every chunk. The list has a checksum and each chunk its digest, so the files are then those that were received.
func (q *Quarantine) readAll(ctx context.Context, id digest.Digest) error {
	l, err := q.list(id)
	if err != nil {
		return err
	}
	for i := range l.Files {
		if _, err := io.Copy(io.Discard, q.open(ctx, id, l, &l.Files[i])); err != nil {
			return err
		}
	}
	return nil
}

// WriteBag is [intake.WriteBag] for a record in the quarantine.
func (q *Quarantine) WriteBag(rec *intake.Record, info intake.BagInfo) (intake.BagDigests, error) {
	write := intake.WriteBag
	if q.HasChanges(info.Submission) {
		write = intake.WriteBagTags
	}
	return write(q.RecordDir(info.Submission, info.Ordinal), rec, info)
}

// Roots returns what puts the bag of a version at a path of a snapshot: its tag files from the disk, its payload from the chunks.
func (q *Quarantine) Roots(ctx context.Context, id digest.Digest, rec *intake.Record, at string) ([]archive.Root, error) {
	l, err := q.list(id)
	if err != nil {
		return nil, err
	}
	dir := q.RecordDir(id, 0)
	tags, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	var roots []archive.Root
	for _, e := range tags {
		roots = append(roots, archive.Root{Path: path.Join(at, e.Name()), Source: filepath.Join(dir, e.Name())})
	}
	for _, described := range rec.Files {
		f, err := l.file(described.Path)
		if err != nil {
			return nil, err
		}
		roots = append(roots, archive.Root{Path: path.Join(at, "data", intake.StoredPath(f.Path)), ModTime: described.ModTime,
			Content: &onceReader{open: func() File { return q.open(ctx, id, l, f) }}})
	}
	return roots, nil
}
