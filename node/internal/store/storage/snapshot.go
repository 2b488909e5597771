package storage

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"runtime"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"dengbei/chunkstore"
	"dengbei/chunkstore/archive"
	"dengbei/chunkstore/digest"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/store/snapshotpath"
	"dengbei/node/internal/store/storedbag"
	"dengbei/node/internal/store/volumes"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
	"dengbei/replication/manifest"
)

// dropOrphans removes snapshot files that no manifest names: their submissions were not registered, so their bytes are
// still in the quarantine and will be taken again. The caller knows that set is complete.
func dropOrphans(ctx context.Context, files volumes.Files, set manifest.Set) error {
	for e, err := range files.List(ctx, chunkstore.Snapshot) {
		if err != nil {
			return err
		}
		if _, ok := set.File(e.Name.String()); ok {
			continue
		}
		if err := files.Remove(ctx, e.Name); err != nil {
			return err
		}
	}
	return nil
}

// Batch is what goes into one snapshot.
type Batch struct {
	Bags   []Bag
	Files  []File
	Paths  []string        // what the snapshot says that it has; nil for the paths of the bags and files
	Bodies []digest.Digest // documents that belong to them
	Anew   bool            // all of it is stored, whatever the repository has
}

// Bag is a record's bag on its way into a snapshot.
type Bag struct {
	Submission digest.Digest
	Path, Dir  string // in the snapshot, on the disk
	Digests    intake.BagDigests
	Roots      func() ([]archive.Root, error) // gives its content if not all of that lies in Dir; may be nil
}

// UnsoundError says which submissions a snapshot would not give back as they are to be certified, and why.
type UnsoundError struct{ Causes map[digest.Digest]error }

// Error names one of them.
func (e *UnsoundError) Error() string {
	for id, err := range e.Causes {
		return fmt.Sprintf("%d submissions could not be read back as they are described, such as %s: %v", len(e.Causes), id.Hex(), err)
	}
	return "nothing is unsound"
}

// Snapshot is a snapshot with its manifest, durable here and not registered yet.
type Snapshot struct {
	Snapshot digest.Digest
	Document digest.Digest
	Manifest *registrypb.Manifest
	next     manifest.Set
}

// Writer is the sole writer of a repository for the time of one call of [Repositories.Write].
type Writer struct {
	repos *Repositories
	own   *Repository
	clean bool // the repository had only registered files when the writer began
}

// Write calls write as the only writer of own, which came from [Repositories.Class] after [Repositories.CatchUp]. If something else was registered for
// the repository since, it returns nil without calling write, and the next call of Class opens the repository again.
func (k *Repositories) Write(own *Repository, write func(*Writer) error) error {
	own.mu.Lock()
	defer own.mu.Unlock()
	if newest, err := k.isNewest(own); err != nil || !newest {
		return err
	}
	return write(&Writer{repos: k, own: own, clean: own.tracked.clean()})
}

// Snapshot backs up a batch, reads it back from disk and through the repository, and builds the manifest over the new set.
// What a certificate will say of a bag was then compared with what the snapshot holds; an [*UnsoundError] names the
// submissions that it does not hold so, and nothing of the batch may be registered.
//
// The caller registers the manifest and calls [Writer.Registered]. Snapshots that wait to be registered are dropped: see [Repositories.Kept].
func (w *Writer) Snapshot(ctx context.Context, b Batch, at time.Time) (*Snapshot, error) {
	k, own := w.repos, w.own
	defer k.Urgent.Begin()()
	if err := k.finishDeletions(ctx, own.ID, own.Files, own.set, own.Repo.Reload); err != nil {
		return nil, message.New("about.repository", "repository", own.ID).Wrap(err)
	}
	// What is stored is listed only where something may have been left behind: after a start, a failure or another kind of writer.
	clean := w.clean && !b.Anew && len(own.tracked.unregistered()) == 0
	w.clean = false
	snapshot, added, err := k.store(ctx, own, b, at, clean)
	for range maxRotten {
		if !errors.Is(err, errRotten) {
			break
		}
		k.log.Warn("a file that was never registered was damaged and is stored again", "repository", own.ID, "err", err)
		snapshot, added, err = k.store(ctx, own, b, at, false)
	}
	if err != nil {
		return nil, err
	}
	if why, err := k.Closed(own.ID); err != nil {
		return nil, err
	} else if why != "" {
		return nil, fmt.Errorf("repository %s was closed meanwhile, the next one takes what comes: %s: %w", own.ID, why, rpc.ErrState)
	}
	if unsound := k.prove(ctx, own, snapshot, b.Bags); unsound != nil {
		if clean && ctx.Err() == nil { // a registered file that is gone is no submission's fault
			if err := k.complete(ctx, own); err != nil {
				return nil, err
			}
		}
		return nil, unsound
	}
	for _, d := range b.Bodies {
		f, err := k.body(own.ID, d)
		if err != nil {
			return nil, err
		}
		if _, ok := own.set.File(f.Name); !ok {
			added = append(added, f)
		}
	}
	t, err := k.next(own, snapshot.Hex(), unique(added), nil)
	if err != nil {
		return nil, err
	}
	t.Snapshot = snapshot
	return t, nil
}

// Registered notes that the manifest of t is registered: the next one continues it.
func (w *Writer) Registered(t *Snapshot) {
	w.own.set = t.next
	w.own.tracked.registered(t.next)
}

// next builds the manifest that takes own to a set with other files, and stores its document. snapshot may be empty.
func (k *Repositories) next(own *Repository, snapshot string, added []manifest.File, released []string) (*Snapshot, error) {
	doc, next, err := manifest.Next(own.set, own.ID, snapshot, added, released)
	if err != nil {
		return nil, fmt.Errorf("manifest of %s: %w", own.ID, err)
	}
	text, err := doc.Encode()
	if err != nil {
		return nil, fmt.Errorf("manifest of %s: %w", own.ID, err)
	}
	id, err := k.docs.PutBytes(own.ID, text)
	if err != nil {
		return nil, fmt.Errorf("manifest of %s: %w", own.ID, err)
	}
	m := &registrypb.Manifest{
		Digest: id.Bytes(), Repository: own.ID, Snapshot: snapshot, SetRoot: doc.SetRoot[:],
		Files: doc.SetFiles, SizeBytes: uint64(doc.SetBytes), DocumentBytes: uint64(len(text)),
		FilesAdded: uint64(len(doc.Added)), BytesAdded: uint64(doc.AddedBytes),
	}
	if !doc.Parent.IsZero() {
		m.Parent = doc.Parent.Bytes()
	}
	return &Snapshot{Document: id, Manifest: m, next: next}, nil
}

// store backs up a batch and hashes what the repository gained as it lies on disk. clean says that it has only registered files.
func (k *Repositories) store(ctx context.Context, own *Repository, b Batch, at time.Time, clean bool) (snapshot digest.Digest, added []manifest.File, err error) {
	if !clean {
		if err := k.dropReturned(ctx, own); err != nil {
			return snapshot, nil, message.New("about.repository", "repository", own.ID).Wrap(err)
		}
		if err := dropOrphans(ctx, own.Files, own.set); err != nil {
			return snapshot, nil, message.New("about.repository", "repository", own.ID).Wrap(err)
		}
	}
	o := archive.Options{Host: k.cfg.Centre, Tags: []string{"dengbei"}, Time: at, Anew: b.Anew, NoLeftovers: clean, SharePacks: true}
	for _, x := range b.Bags {
		roots := []archive.Root{{Path: x.Path, Source: x.Dir}}
		if x.Roots != nil {
			if roots, err = x.Roots(); err != nil {
				return snapshot, nil, err
			}
		}
		o.Roots, o.Paths = append(o.Roots, roots...), append(o.Paths, x.Path)
	}
	for _, f := range b.Files {
		o.Roots = append(o.Roots, archive.Root{Path: f.Path, Content: io.NewSectionReader(f.Content, 0, f.Content.Size())})
		o.Paths = append(o.Paths, f.Path)
	}
	if b.Paths != nil {
		o.Paths = b.Paths
	}
	defer readPacksEarly(ctx, own)()
	result, err := archive.Backup(ctx, own.Repo, o)
	if err != nil {
		return snapshot, nil, fmt.Errorf("snapshot into %s: %w", own.ID, err)
	}
	whole := true
	if clean {
		added, err = readBackAll(ctx, own, own.tracked.unregistered())
	} else {
		added, whole, err = k.added(ctx, own, result.SnapshotID)
	}
	if err != nil {
		return snapshot, nil, fmt.Errorf("read back %s: %w", own.ID, err)
	}
	if !whole { // the snapshot may count on blobs in what is missing
		if err := k.complete(ctx, own); err != nil {
			return snapshot, nil, err
		}
	}
	return result.SnapshotID, added, nil
}

// prove reads bags through the repository, as whoever restores them will, and holds them to their digests. Blobs that were
// stored before are read too: a snapshot is as sound as what it was deduplicated against.
func (k *Repositories) prove(ctx context.Context, own *Repository, snapshot digest.Digest, bags []Bag) error {
	var mu sync.Mutex // guards causes
	causes := map[digest.Digest]error{}
	var g errgroup.Group
	g.SetLimit(runtime.GOMAXPROCS(0))
	for _, b := range bags {
		g.Go(func() error {
			if _, _, err := (storedbag.BagCheck{Repo: own.Repo}).Run(ctx, snapshot, b.Path, b.Digests); errors.Is(err, rpc.ErrVolume) {
				return err
			} else if err != nil {
				mu.Lock()
				defer mu.Unlock()
				causes[b.Submission] = errors.Join(causes[b.Submission], fmt.Errorf("%s in %s: %w", b.Path, own.ID, err))
			}
			return ctx.Err()
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	if len(causes) > 0 {
		return &UnsoundError{causes}
	}
	return nil
}

// Whole returns nil if a registered record comes back from where the registry says it is, with the digests that its
// certificate commits to.
func (k *Repositories) Whole(ctx context.Context, rec *registrypb.Record, want intake.BagDigests) error {
	own, err := k.Registered(ctx, rec.GetRepository())
	if err != nil {
		return err
	}
	snapshot, err := digest.Parse(rec.GetSnapshot())
	if err != nil {
		return err
	}
	_, _, err = storedbag.BagCheck{Repo: own.Repo}.Run(ctx, snapshot, snapshotpath.BagOf(rec), want)
	return err
}

// Kept reports whether a snapshot that was not registered yet is still there. The next snapshot of its repository drops it.
func (k *Repositories) Kept(ctx context.Context, repository, snapshot string) (bool, error) {
	own, err := k.Registered(ctx, repository)
	if err != nil {
		return false, err
	}
	id, err := digest.Parse(snapshot)
	if err != nil {
		return false, err
	}
	_, err = own.Files.Stat(chunkstore.Name{Kind: chunkstore.Snapshot, ID: id})
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

func unique(files []manifest.File) []manifest.File {
	seen := make(map[string]bool, len(files))
	out := files[:0]
	for _, f := range files {
		if !seen[f.Name] {
			seen[f.Name] = true
			out = append(out, f)
		}
	}
	return out
}

// added lists every file of the repository that no manifest names yet and hashes it as it lies on disk. Other
// snapshots than those just taken are left out. whole says that all files that a manifest names are there, by their sizes, or
// were declared lost.
func (k *Repositories) added(ctx context.Context, own *Repository, snapshots ...digest.Digest) (out []manifest.File, whole bool, err error) {
	own.tracked.forget()
	var fresh []chunkstore.Name
	here, lost := 0, k.lostFiles(own.ID)
	for _, kind := range []chunkstore.Kind{chunkstore.Config, chunkstore.Key, chunkstore.Pack, chunkstore.Index, chunkstore.Snapshot} {
		for e, err := range own.Files.List(ctx, kind) {
			if err != nil {
				return nil, false, err
			}
			if f, ok := own.set.File(e.Name.String()); ok {
				if f.SizeBytes == e.SizeBytes && !lost[f.Name] {
					here++
				}
				continue
			}
			if kind == chunkstore.Snapshot && !slices.Contains(snapshots, e.Name.ID) {
				continue
			}
			fresh = append(fresh, e.Name)
		}
	}
	for f := range own.set.Files() {
		if _, ok := filestore.DocumentDigest(f.Name); ok || lost[f.Name] {
			here++
		}
	}
	out, err = readBackAll(ctx, own, fresh)
	return out, here == own.set.Len(), err
}

// readBackAtOnce is how many files are read back at once, so that some are hashed while the disk reads others.
const readBackAtOnce = 4

// readBackAll hashes files that no manifest names yet, as they lie on disk.
func readBackAll(ctx context.Context, own *Repository, names []chunkstore.Name) ([]manifest.File, error) {
	out, errs := make([]manifest.File, len(names)), make([]error, len(names))
	early := own.tracked.early.Load().wait()
	g, failed := errgroup.WithContext(ctx)
	g.SetLimit(readBackAtOnce)
	for i := 0; i < len(names) && failed.Err() == nil; i++ {
		if f, ok := early[names[i]]; ok {
			out[i] = f
			continue
		}
		g.Go(func() error {
			out[i], errs[i] = readBack(ctx, own.Files, names[i]) // not cancelled by another's error, which would look like damage
			return errs[i]
		})
	}
	if g.Wait() == nil {
		return out, ctx.Err()
	}
	i := slices.IndexFunc(errs, func(err error) bool { return err != nil })
	if name := names[i]; ctx.Err() == nil && !chunkstore.Unreached(errs[i]) && (name.Kind == chunkstore.Pack || name.Kind == chunkstore.Index) {
		return nil, errors.Join(fmt.Errorf("%w: %w", errRotten, errs[i]), dropRotten(ctx, own, name))
	}
	return nil, errs[i]
}

// complete brings back files that a manifest names and that are not on disk any more, or not in full.
func (k *Repositories) complete(ctx context.Context, own *Repository) error {
	for f := range own.set.Files() {
		name, err := chunkstore.ParseName(f.Name)
		if err != nil || k.DeclaredLost(own.ID, f.Name) {
			continue // a document, or nowhere to be had
		}
		size, err := own.Files.Stat(name)
		if err == nil && size != f.SizeBytes {
			err = fmt.Errorf("%s has %d bytes, registered are %d: %w", name, size, f.SizeBytes, digest.ErrMismatch)
		}
		if err == nil {
			continue
		}
		if err := k.healing(own.ID, own.Files).Heal(ctx, name, err); err != nil {
			return message.New("about.repository", "repository", own.ID).Wrap(err)
		}
	}
	return nil
}

// errRotten is returned when a file that no manifest names was damaged. It was removed.
var errRotten = errors.New("damaged before it was registered")

// maxRotten bounds how often a snapshot is taken again because of that.
const maxRotten = 3

// dropRotten removes a damaged pack or index file that no manifest names, as one cut-off backup may leave for another: it
// would be in the way of every manifest to come. The index files that may name the pack go with it; the next backup writes
// them anew from the packs that are there, and stores what is missing.
func dropRotten(ctx context.Context, own *Repository, name chunkstore.Name) error {
	var doomed []chunkstore.Name
	for e, err := range own.Files.List(ctx, chunkstore.Index) {
		if err != nil {
			return err
		}
		if _, ok := own.set.File(e.Name.String()); !ok {
			doomed = append(doomed, e.Name)
		}
	}
	for _, n := range append(doomed, name) { // the pack last: what names it must not outlive it
		if err := own.Files.Remove(ctx, n); err != nil {
			return err
		}
	}
	return nil
}

// readBack hashes a stored file: its name is checked and its leaf root computed from the same bytes.
func readBack(ctx context.Context, files volumes.Files, n chunkstore.Name) (manifest.File, error) {
	r, err := files.Open(ctx, n)
	if err != nil {
		return manifest.File{}, err
	}
	defer r.Close()
	root, size, err := manifest.LeafRoot(r)
	if err != nil {
		return manifest.File{}, fmt.Errorf("%s: %w", n, err)
	}
	return manifest.File{Name: n.String(), SizeBytes: size, SHA256: n.ID, LeafRoot: root}, nil
}

// body describes a document of a repository as a file of a backup.
func (k *Repositories) body(repository string, d digest.Digest) (manifest.File, error) {
	f, err := os.Open(k.docs.Path(repository, d))
	if err != nil {
		return manifest.File{}, fmt.Errorf("document %s: %w", d, err)
	}
	defer f.Close()

	sum := digest.SHA256.New()
	root, size, err := manifest.LeafRoot(io.TeeReader(f, sum))
	if err == nil && digest.FromHash(digest.SHA256, sum) != d {
		err = digest.ErrMismatch
	}
	if err != nil {
		return manifest.File{}, fmt.Errorf("document %s: %w", d, err)
	}
	return manifest.File{Name: filestore.DocumentName(d), SizeBytes: size, SHA256: d, LeafRoot: root}, nil
}
