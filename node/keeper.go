package node

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"dengbei/chunkstore"
	"dengbei/chunkstore/archive"
	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
	"dengbei/node/config"
	"dengbei/node/durable"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
	"dengbei/replication/manifest"
)

// keeper owns this centre's repositories: it makes them, takes snapshots into them and builds the manifests that are
// registered for them. There is one writer to each repository, and it is this.
type keeper struct {
	cfg    config.Config
	ledger *ledger
	docs   *documents
	heal   func(ctx context.Context, repository string, name chunkstore.Name, cause error) error
	// healDocument returns a document that could not be read here for this cause.
	healDocument func(ctx context.Context, repository string, d digest.Digest, cause error) ([]byte, error)
	log          *slog.Logger
	urgent       precedence // backups and restores are under way
	// unanswered is a rewrite that was proposed, and may still be committed.
	unanswered atomic.Pointer[registrypb.Command]

	mu   sync.Mutex // guards open; held while a repository is opened or made
	open map[string]*ownRepository
}

// ownRepository is one repository of this centre. Its lock is held during a snapshot.
type ownRepository struct {
	id    string
	class string
	files *chunkstore.Files
	repo  *repository.Repository

	mu  sync.Mutex
	set manifest.Set // registered, or about to be
}

func newKeeper(cfg config.Config, l *ledger, docs *documents, log *slog.Logger) *keeper {
	return &keeper{cfg: cfg, ledger: l, docs: docs, log: log, open: map[string]*ownRepository{}}
}

func (k *keeper) dir(id string) string { return filepath.Join(repositoriesDir(k.cfg), id) }

const firstEpoch = 1

// Recovering reports whether the registry knows a repository of this centre that is not on this disk with its password,
// or not in full: the centre was lost and is not back yet.
func (k *keeper) Recovering() (bool, error) {
	repos, err := k.ledger.state().Repositories(k.cfg.Centre)
	if err != nil {
		return false, err
	}
	for _, r := range repos {
		if lost, err := k.keyLost(r.GetId()); err != nil {
			return false, err
		} else if lost {
			continue
		}
		if _, err := os.Stat(repositoryPasswordPath(k.cfg, r.GetId())); errors.Is(err, fs.ErrNotExist) {
			return true, nil
		} else if err != nil {
			return false, err
		}
		if _, err := os.Stat(k.recoveringMark(r.GetId())); err == nil {
			return true, nil
		}
	}
	return false, nil
}

// keyLost reports whether a recovery found out that the password of a repository is in no escrow: the repository is
// closed, and there is nothing to open it with.
func (k *keeper) keyLost(id string) (bool, error) {
	for _, path := range []string{k.closedMark(id), repositoryPasswordPath(k.cfg, id)} {
		_, err := os.Stat(path)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return false, fmt.Errorf("repository %s: %w", id, err)
		}
		if there := err == nil; there != (path == k.closedMark(id)) {
			return false, nil
		}
	}
	return true, nil
}

// recoveringMark lies beside the password while the files of a repository come back.
func (k *keeper) recoveringMark(id string) string {
	return repositoryPasswordPath(k.cfg, id) + ".recovering"
}

// closedMark lies beside the password of a repository of which something is lost, and says what.
func (k *keeper) closedMark(id string) string { return repositoryPasswordPath(k.cfg, id) + ".closed" }

// Close ends the writing into a repository: it is read as far as it goes, and the next epoch takes what comes. why is for
// people.
func (k *keeper) Close(id, why string) error {
	return writeDurable(k.closedMark(id), []byte(why+"\n"))
}

// Closed returns why a repository is written no more, empty if it is written.
func (k *keeper) Closed(id string) (why string, err error) {
	b, err := os.ReadFile(k.closedMark(id))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("repository %s: %w", id, err)
	}
	return strings.TrimSpace(string(b)), nil
}

// forget has a repository opened anew, because files have come to it.
func (k *keeper) forget(id string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	delete(k.open, id)
}

// CatchUp has this replica know every manifest that is registered or may still be: what none of them names is then dropped as an orphan.
func (k *keeper) CatchUp(ctx context.Context) error {
	if c := k.unanswered.Load(); c != nil {
		if _, err := k.ledger.Propose(ctx, c); err != nil && !errors.Is(err, rpc.ErrDenied) { // a refusal is an answer too
			return err
		}
		k.unanswered.Store(nil)
	}
	return k.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE)
}

// Class returns the centre's repository of a protection class for writing, made and registered if there is none yet.
func (k *keeper) Class(ctx context.Context, class string) (*ownRepository, error) {
	if !registry.ValidClass(class) { // it becomes a path
		return nil, fmt.Errorf("class %.80q names no repository: %w", class, rpc.ErrInvalid)
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	epoch := uint32(firstEpoch)
	id := registry.RepositoryID(k.cfg.Centre, class, epoch)
	for {
		_, err := os.Stat(k.closedMark(id))
		if errors.Is(err, fs.ErrNotExist) {
			break
		}
		if err != nil {
			return nil, fmt.Errorf("repository %s: %w", id, err)
		}
		epoch++
		id = registry.RepositoryID(k.cfg.Centre, class, epoch)
	}
	_, err := k.ledger.state().Repository(id)
	if errors.Is(err, registry.ErrNotFound) {
		return k.create(ctx, id, class, epoch)
	}
	if err != nil {
		return nil, err
	}
	if own := k.open[id]; own != nil {
		if newest, err := k.isNewest(own); newest || err != nil {
			return own, err
		}
	}
	return k.load(ctx, id, class)
}

// isNewest reports whether own.set is the one after the newest manifest of the registry, as far as this replica knows. It is not after a
// proposal whose reply was lost.
func (k *keeper) isNewest(own *ownRepository) (bool, error) {
	head, err := k.ledger.state().Head(own.id)
	if err != nil && !errors.Is(err, registry.ErrNotFound) {
		return false, err
	}
	return string(head.GetDigest()) == string(tipBytes(own.set)), nil
}

// tipBytes returns the digest of a set's last manifest, nil for the set before the first.
func tipBytes(s manifest.Set) []byte {
	if s.Tip().IsZero() {
		return nil
	}
	return s.Tip().Bytes()
}

// Registered opens a repository of this centre that the registry knows.
func (k *keeper) Registered(ctx context.Context, id string) (*ownRepository, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if own := k.open[id]; own != nil {
		return own, nil
	}
	r, err := k.ledger.state().Repository(id)
	if err != nil {
		return nil, err
	}
	if r.GetOwner() != k.cfg.Centre {
		return nil, fmt.Errorf("repository %s belongs to centre %s: %w", id, r.GetOwner(), rpc.ErrElsewhere)
	}
	return k.load(ctx, id, r.GetClass())
}

// Readable is [keeper.Registered] for reading records, and also opens a repository whose files are still coming back: what is missing of it is
// fetched when it is read, before its turn. The password has to be here.
func (k *keeper) Readable(ctx context.Context, id string) (*ownRepository, error) {
	own, err := k.Registered(ctx, id)
	if !errors.Is(err, rpc.ErrRecovering) {
		return own, err
	}
	if _, err := os.Stat(k.recoveringMark(id)); err != nil {
		return nil, fmt.Errorf("repository %s: its password comes back with `dengbei recover`: %w", id, rpc.ErrRecovering)
	}
	if _, err := k.createFiles(id); err != nil {
		return nil, fmt.Errorf("repository %s: %w", id, err)
	}
	own, err = k.openRegistered(ctx, id, "")
	if errors.Is(err, rpc.ErrLost) { // a carrier may bring it
		return nil, fmt.Errorf("repository %s: %w: %v", id, rpc.ErrRecovering, err)
	}
	return own, err
}

// create makes a repository, or takes up one whose registration a crash prevented, and registers its config and keys,
// which cannot be rebuilt. k.mu is held.
func (k *keeper) create(ctx context.Context, id, class string, epoch uint32) (*ownRepository, error) {
	password, err := k.password(id)
	if err != nil {
		return nil, err
	}
	if err := os.MkdirAll(repositoriesDir(k.cfg), 0o700); err != nil {
		return nil, fmt.Errorf("repository %s: %w", id, err)
	}
	files, err := k.createFiles(id)
	if err != nil {
		return nil, fmt.Errorf("repository %s: %w", id, err)
	}
	healing := k.healing(id, files)
	options := repository.Options{CacheDir: tablesDir(k.cfg)}
	repo, err := repository.Init(ctx, healing, password, options)
	if errors.Is(err, repository.ErrExists) {
		repo, err = repository.Open(ctx, healing, password, options)
	}
	if err != nil {
		return nil, fmt.Errorf("repository %s: %w", id, err)
	}
	r := &registrypb.Repository{Id: id, Owner: k.cfg.Centre, Class: class, Epoch: epoch}
	for _, kind := range []chunkstore.Kind{chunkstore.Config, chunkstore.Key} {
		for e, err := range files.List(ctx, kind) {
			if err != nil {
				return nil, fmt.Errorf("repository %s: %w", id, err)
			}
			b, err := readName(ctx, files, e.Name)
			if err != nil {
				return nil, fmt.Errorf("repository %s: %w", id, err)
			}
			r.Files = append(r.Files, &registrypb.RepositoryFile{Name: e.Name.String(), Content: b})
		}
	}
	_, err = k.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_PutRepository{
		PutRepository: &registrypb.PutRepository{Repository: r},
	}})
	if err != nil {
		return nil, fmt.Errorf("register repository %s: %w", id, err)
	}
	k.log.Info("repository made", "repository", id)
	own := &ownRepository{id: id, class: class, files: files, repo: repo}
	k.open[id] = own
	return own, nil
}

// createFiles makes the directory of a repository, or opens one that was finished and could not be registered: its quorum
// was away, or the reply was lost. The config is the last file that is made.
func (k *keeper) createFiles(id string) (*chunkstore.Files, error) {
	if _, err := os.Stat(filepath.Join(k.dir(id), "config")); err == nil {
		return k.openFiles(id)
	} else if !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	if _, err := chunkstore.Create(k.dir(id)); err != nil {
		return nil, err
	}
	return k.openFiles(id)
}

// openFiles opens the directory of a repository of this centre and marks it as the node's.
func (k *keeper) openFiles(id string) (*chunkstore.Files, error) {
	files, err := chunkstore.Open(k.dir(id))
	if err != nil {
		return nil, err
	}
	return files, markRepository(files, chunkstore.Owner{Repository: id, Centre: k.cfg.Centre})
}

func readName(ctx context.Context, files *chunkstore.Files, n chunkstore.Name) ([]byte, error) {
	r, err := files.Open(ctx, n)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return io.ReadAll(r)
}

// password returns the repository's password, drawn and made durable before anything is encrypted under it.
func (k *keeper) password(id string) (string, error) {
	path := repositoryPasswordPath(k.cfg, id)
	b, err := identity.ReadPrivate(path)
	if err == nil {
		return strings.TrimSpace(string(b)), durable.SyncDir(filepath.Dir(path)) // the attempt that wrote it may have failed there
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("password of repository %s: %w", id, err)
	}
	password := rand.Text() + rand.Text()
	if err := writeDurable(path, []byte(password+"\n")); err != nil {
		return "", fmt.Errorf("password of repository %s: %w", id, err)
	}
	return password, nil
}

// load opens a registered repository. k.mu is held.
func (k *keeper) load(ctx context.Context, id, class string) (*ownRepository, error) {
	if lost, err := k.keyLost(id); err != nil {
		return nil, err
	} else if lost {
		return nil, fmt.Errorf("repository %s: its password was lost with the centre and is in no escrow: %w", id, rpc.ErrLost)
	}
	if _, err := os.Stat(k.recoveringMark(id)); err == nil {
		return nil, fmt.Errorf("repository %s: %w", id, rpc.ErrRecovering)
	}
	own, err := k.openRegistered(ctx, id, class)
	if err == nil {
		k.open[id] = own
	}
	return own, err
}

// openRegistered opens a repository as its manifests say, and keeps it nowhere.
func (k *keeper) openRegistered(ctx context.Context, id, class string) (*ownRepository, error) {
	b, err := identity.ReadPrivate(repositoryPasswordPath(k.cfg, id))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("repository %s: %w", id, rpc.ErrRecovering)
	}
	if err != nil {
		return nil, fmt.Errorf("password of repository %s: %w", id, err)
	}
	set, gap, err := k.registeredSet(ctx, id)
	if err != nil {
		return nil, err
	}
	if why, err := k.Closed(id); err != nil {
		return nil, err
	} else if gap != nil && why == "" { // what the next manifest adds would be unknown
		if errors.Is(gap, rpc.ErrLost) { // and stay so: the next repository takes what comes
			k.log.Error("a repository is written no more, a manifest of it is lost", "repository", id, "err", gap)
			err = k.Close(id, gap.Error())
		}
		return nil, errors.Join(gap, err)
	}
	files, err := k.openFiles(id)
	if err == nil && gap == nil {
		err = k.finishDeletions(ctx, id, files, set, nil)
	}
	if err != nil {
		return nil, fmt.Errorf("repository %s: %w", id, err)
	}
	// What is still missing after this is read around, if it can be.
	lost := k.refill(ctx, id, files, set)
	repo, err := repository.Open(ctx, k.healing(id, files), strings.TrimSpace(string(b)), repository.Options{ReadHeaders: lost, CacheDir: tablesDir(k.cfg)})
	if err != nil {
		return nil, fmt.Errorf("repository %s: %w", id, err)
	}
	if err := repo.TableErr(); err != nil {
		k.log.Warn("the index of a repository is kept in memory", "repository", id, "err", err)
	}
	return &ownRepository{id: id, class: class, files: files, repo: repo, set: set}, nil
}

// refill heals registered files that opening a repository needs and that a listing of the disk does not show to be
// missing: config, keys and index. It reports whether an index file could not be brought back.
func (k *keeper) refill(ctx context.Context, id string, files *chunkstore.Files, set manifest.Set) (lostIndex bool) {
	for f := range set.Files() {
		name, err := chunkstore.ParseName(f.Name)
		if err != nil || name.Kind == chunkstore.Pack || name.Kind == chunkstore.Snapshot {
			continue // documents; packs and snapshots are healed when they are read
		}
		name.ID = f.SHA256
		if name.Kind == chunkstore.Config {
			err = files.Verify(ctx, name) // its name on disk says nothing about its bytes
		} else {
			_, err = files.Stat(name)
		}
		if err == nil {
			continue
		}
		if err := k.healing(id, files).Heal(ctx, name, err); err != nil {
			k.log.Error("repository file is missing", "repository", id, "file", f.Name, "err", err)
			lostIndex = lostIndex || name.Kind == chunkstore.Index
		}
	}
	return lostIndex
}

// registeredSet rebuilds the set of files from the registered chain of manifests. gap says why it is not the one after the
// newest, nil if it is.
func (k *keeper) registeredSet(ctx context.Context, id string) (set manifest.Set, gap, err error) {
	return k.setAt(ctx, id, math.MaxUint64)
}

// setAt is [keeper.registeredSet] after one manifest of any repository, own or held.
func (k *keeper) setAt(ctx context.Context, id string, sequence uint64) (set manifest.Set, gap, err error) {
	chain, err := k.ledger.state().Manifests(id, 0, 0)
	if err != nil {
		return set, nil, err
	}
	docs := make([]manifest.Document, 0, len(chain))
	for _, m := range chain {
		if m.GetSequence() > sequence {
			break
		}
		text, err := k.document(ctx, id, m.GetDigest())
		if err != nil {
			gap = fmt.Errorf("manifest %d of %s: %w", m.GetSequence(), id, err)
			break
		}
		doc, err := manifest.Parse(text)
		if err != nil {
			return set, nil, fmt.Errorf("manifest %d of %s: %w", m.GetSequence(), id, err)
		}
		docs = append(docs, doc)
	}
	if len(docs) == 0 {
		return set, gap, nil
	}
	if set, err = manifest.Apply(set, docs...); err == nil {
		err = set.Check(docs[len(docs)-1])
	}
	if err != nil {
		return set, nil, fmt.Errorf("manifests of %s: %w", id, err)
	}
	return set, gap, nil
}

// document returns a document of a repository. One that is missing or damaged here comes from other centres.
func (k *keeper) document(ctx context.Context, id string, sum []byte) ([]byte, error) {
	d, err := digest.FromBytes(digest.SHA256, sum)
	if err != nil {
		return nil, err
	}
	b, err := k.docs.Get(id, d)
	if err == nil || chunkstore.Unreached(err) {
		return b, err
	}
	return k.healDocument(ctx, id, d, err)
}

// dropOrphans removes snapshot files that no manifest names: their submissions were not registered, so their bytes are
// still in the quarantine and will be taken again. The caller knows that set is complete.
func dropOrphans(ctx context.Context, files *chunkstore.Files, set manifest.Set) error {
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

// batch is what goes into one snapshot.
type batch struct {
	bags   []bagged
	bodies []digest.Digest // documents that belong to them
	anew   bool            // all of it is stored, whatever the repository has
}

// bagged is a record's bag on its way into a snapshot.
type bagged struct {
	submission digest.Digest
	path, dir  string // in the snapshot, on the disk
	digests    intake.BagDigests
}

// unsoundError says which submissions a snapshot would not give back as they are to be certified, and why.
type unsoundError struct{ causes map[digest.Digest]error }

// Error names one of them.
func (e *unsoundError) Error() string {
	for id, err := range e.causes {
		return fmt.Sprintf("%d submissions could not be read back as they are described, such as %s: %v", len(e.causes), id.Hex(), err)
	}
	return "nothing is unsound"
}

// taken is a snapshot with its manifest, durable here and not registered yet.
type taken struct {
	snapshot digest.Digest
	document digest.Digest
	manifest *registrypb.Manifest
	next     manifest.Set
}

// Snapshot backs up a batch, reads it back from disk and through the repository, and builds the manifest over the new set.
// What a certificate will say of a bag was then compared with what the snapshot holds; an [*unsoundError] names the
// submissions that it does not hold so, and nothing of the batch may be registered.
//
// The caller registers the manifest and calls [ownRepository.Registered]; own.mu is held by the caller from before Snapshot
// until after that, and own came from [keeper.Class] with an up-to-date replica. Snapshots that wait to be registered are
// dropped: see [keeper.Kept].
func (k *keeper) Snapshot(ctx context.Context, own *ownRepository, b batch, at time.Time) (*taken, error) {
	defer k.urgent.Begin()()
	if err := k.finishDeletions(ctx, own.id, own.files, own.set, own.repo.Reload); err != nil {
		return nil, fmt.Errorf("repository %s: %w", own.id, err)
	}
	if err := dropOrphans(ctx, own.files, own.set); err != nil {
		return nil, fmt.Errorf("repository %s: %w", own.id, err)
	}
	snapshot, added, err := k.store(ctx, own, b, at)
	for range maxRotten {
		if !errors.Is(err, errRotten) {
			break
		}
		k.log.Warn("a file that was never registered was damaged and is stored again", "repository", own.id, "err", err)
		snapshot, added, err = k.store(ctx, own, b, at)
	}
	if err != nil {
		return nil, err
	}
	if why, err := k.Closed(own.id); err != nil {
		return nil, err
	} else if why != "" {
		return nil, fmt.Errorf("repository %s was closed meanwhile, the next one takes what comes: %s: %w", own.id, why, rpc.ErrState)
	}
	if err := k.prove(ctx, own, snapshot, b.bags); err != nil {
		return nil, err
	}
	for _, d := range b.bodies {
		f, err := k.body(own.id, d)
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
	t.snapshot = snapshot
	return t, nil
}

// next builds the manifest that takes own to a set with other files, and stores its document. snapshot may be empty.
func (k *keeper) next(own *ownRepository, snapshot string, added []manifest.File, released []string) (*taken, error) {
	doc, next, err := manifest.Next(own.set, own.id, snapshot, added, released)
	if err != nil {
		return nil, fmt.Errorf("manifest of %s: %w", own.id, err)
	}
	text, err := doc.Encode()
	if err != nil {
		return nil, fmt.Errorf("manifest of %s: %w", own.id, err)
	}
	id, err := k.docs.PutBytes(own.id, text)
	if err != nil {
		return nil, fmt.Errorf("manifest of %s: %w", own.id, err)
	}
	m := &registrypb.Manifest{
		Digest: id.Bytes(), Repository: own.id, Snapshot: snapshot, SetRoot: doc.SetRoot[:],
		Files: doc.SetFiles, SizeBytes: uint64(doc.SetBytes), DocumentBytes: uint64(len(text)),
		FilesAdded: uint64(len(doc.Added)), BytesAdded: uint64(doc.AddedBytes),
	}
	if !doc.Parent.IsZero() {
		m.Parent = doc.Parent.Bytes()
	}
	return &taken{document: id, manifest: m, next: next}, nil
}

// store backs up a batch and hashes what the repository gained as it lies on disk.
func (k *keeper) store(ctx context.Context, own *ownRepository, b batch, at time.Time) (snapshot digest.Digest, added []manifest.File, err error) {
	o := archive.Options{Host: k.cfg.Centre, Tags: []string{"dengbei"}, Time: at, Anew: b.anew}
	for _, x := range b.bags {
		o.Roots = append(o.Roots, archive.Root{Path: x.path, Source: x.dir})
	}
	result, err := archive.Backup(ctx, own.repo, o)
	if err != nil {
		return snapshot, nil, fmt.Errorf("snapshot into %s: %w", own.id, err)
	}
	added, whole, err := k.added(ctx, own, result.SnapshotID)
	if err != nil {
		return snapshot, nil, fmt.Errorf("read back %s: %w", own.id, err)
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
func (k *keeper) prove(ctx context.Context, own *ownRepository, snapshot digest.Digest, bags []bagged) error {
	var mu sync.Mutex // guards causes
	causes := map[digest.Digest]error{}
	var g errgroup.Group
	g.SetLimit(runtime.GOMAXPROCS(0))
	for _, b := range bags {
		g.Go(func() error {
			if _, _, err := (bagCheck{repo: own.repo}).run(ctx, snapshot, b.path, b.digests); err != nil {
				mu.Lock()
				defer mu.Unlock()
				causes[b.submission] = errors.Join(causes[b.submission], fmt.Errorf("%s in %s: %w", b.path, own.id, err))
			}
			return ctx.Err()
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	if len(causes) > 0 {
		return &unsoundError{causes}
	}
	return nil
}

// Whole returns nil if a registered record comes back from where the registry says it is, with the digests that its
// certificate commits to.
func (k *keeper) Whole(ctx context.Context, rec *registrypb.Record, want intake.BagDigests) error {
	own, err := k.Registered(ctx, rec.GetRepository())
	if err != nil {
		return err
	}
	snapshot, err := digest.Parse(rec.GetSnapshot())
	if err != nil {
		return err
	}
	_, _, err = bagCheck{repo: own.repo}.run(ctx, snapshot, "/"+rec.GetContent().GetPath(), want)
	return err
}

// Kept reports whether a snapshot that was not registered yet is still there. The next snapshot of its repository drops it.
func (k *keeper) Kept(ctx context.Context, repository, snapshot string) (bool, error) {
	own, err := k.Registered(ctx, repository)
	if err != nil {
		return false, err
	}
	id, err := digest.Parse(snapshot)
	if err != nil {
		return false, err
	}
	_, err = own.files.Stat(chunkstore.Name{Kind: chunkstore.Snapshot, ID: id})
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
// snapshots than those just taken are left out. whole says that all files that a manifest names are there, by their sizes.
func (k *keeper) added(ctx context.Context, own *ownRepository, snapshots ...digest.Digest) (out []manifest.File, whole bool, err error) {
	here := 0
	for _, kind := range []chunkstore.Kind{chunkstore.Config, chunkstore.Key, chunkstore.Pack, chunkstore.Index, chunkstore.Snapshot} {
		for e, err := range own.files.List(ctx, kind) {
			if err != nil {
				return nil, false, err
			}
			if f, ok := own.set.File(e.Name.String()); ok {
				if f.SizeBytes == e.SizeBytes {
					here++
				}
				continue
			}
			if kind == chunkstore.Snapshot && !slices.Contains(snapshots, e.Name.ID) {
				continue
			}
			f, err := readBack(ctx, own.files, e.Name)
			if err != nil && ctx.Err() == nil && !chunkstore.Unreached(err) && (kind == chunkstore.Pack || kind == chunkstore.Index) {
				return nil, false, errors.Join(fmt.Errorf("%w: %w", errRotten, err), dropRotten(ctx, own, e.Name))
			}
			if err != nil {
				return nil, false, err
			}
			out = append(out, f)
		}
	}
	for f := range own.set.Files() {
		if _, ok := document(f.Name); ok {
			here++
		}
	}
	return out, here == own.set.Len(), nil
}

// complete brings back files that a manifest names and that are not on disk any more, or not in full.
func (k *keeper) complete(ctx context.Context, own *ownRepository) error {
	for f := range own.set.Files() {
		name, err := chunkstore.ParseName(f.Name)
		if err != nil {
			continue // a document
		}
		size, err := own.files.Stat(name)
		if err == nil && size != f.SizeBytes {
			err = fmt.Errorf("%s has %d bytes, registered are %d: %w", name, size, f.SizeBytes, digest.ErrMismatch)
		}
		if err == nil {
			continue
		}
		if err := k.healing(own.id, own.files).Heal(ctx, name, err); err != nil {
			return fmt.Errorf("repository %s: %w", own.id, err)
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
func dropRotten(ctx context.Context, own *ownRepository, name chunkstore.Name) error {
	var doomed []chunkstore.Name
	for e, err := range own.files.List(ctx, chunkstore.Index) {
		if err != nil {
			return err
		}
		if _, ok := own.set.File(e.Name.String()); !ok {
			doomed = append(doomed, e.Name)
		}
	}
	for _, n := range append(doomed, name) { // the pack last: what names it must not outlive it
		if err := own.files.Remove(ctx, n); err != nil {
			return err
		}
	}
	return nil
}

// readBack hashes a stored file: its name is checked and its leaf root computed from the same bytes.
func readBack(ctx context.Context, files *chunkstore.Files, n chunkstore.Name) (manifest.File, error) {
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
func (k *keeper) body(repository string, d digest.Digest) (manifest.File, error) {
	b, err := k.docs.Get(repository, d)
	if err != nil {
		return manifest.File{}, err
	}
	root, size, err := manifest.LeafRoot(bytes.NewReader(b))
	if err != nil {
		return manifest.File{}, err
	}
	return manifest.File{Name: documentName(d), SizeBytes: size, SHA256: d, LeafRoot: root}, nil
}

func documentName(d digest.Digest) string { return "documents/" + d.Hex() }

// Registered moves own to the set after t. own.mu is held.
func (own *ownRepository) Registered(t *taken) { own.set = t.next }

// healing lets the repository ask for a sound copy of a file that cannot be read.
func (k *keeper) healing(id string, files *chunkstore.Files) *healingFiles {
	return &healingFiles{Files: files, id: id, keeper: k}
}

type healingFiles struct {
	*chunkstore.Files
	id     string
	keeper *keeper
}

// Stage implements [repository.Files]: a backup that filled the disk would stop the registry, whose state lies on it.
func (h *healingFiles) Stage(kind chunkstore.Kind) (chunkstore.Staged, error) {
	if err := keepFree(h.Dir(), h.keeper.cfg.ReserveBytes/2); err != nil {
		return nil, err
	}
	return h.Files.Stage(kind)
}

// Heal implements [repository.Healer].
func (h *healingFiles) Heal(ctx context.Context, name chunkstore.Name, cause error) error {
	if h.keeper.heal == nil {
		return cause
	}
	return h.keeper.heal(ctx, h.id, name, cause)
}
