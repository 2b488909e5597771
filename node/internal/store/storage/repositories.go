package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/incident"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/store/earlyread"
	"dengbei/node/internal/store/fetch"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/internal/store/volumes"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/replication/manifest"
)

// Repositories owns this centre's repositories: it makes them, takes snapshots into them and builds the manifests that are
// registered for them. There is one writer to each repository, and it is this.
type Repositories struct {
	cfg     config.Config
	ledger  *ledger.Ledger
	docs    *filestore.Documents
	keys    *keyring.Keys
	volumes *volumes.Set
	// Healer repairs what cannot be read here.
	Healer    Healer
	Fetcher   *fetch.Fetcher
	log       *slog.Logger
	incidents *incident.Reporter
	Urgent    job.Precedence // backups and restores are under way
	// unanswered is a rewrite that was proposed, and may still be committed.
	unanswered atomic.Pointer[registrypb.Command]
	orders     orderNotes
	deferrals  deferrals
	damage     damage
	registered registry.Memo[[]*registrypb.Repository]

	// Of reading during a recovery.
	Early       earlyread.Line
	IndexesBack atomic.Bool // the recovery has fetched the indexes of all repositories, and is fetching their packs
	holdings    *Holdings

	lost          registry.Memo[map[string]bool] // by repository
	released      registry.Memo[map[string]bool] // by repository
	damageVersion atomic.Uint64
	lateRepairs   atomic.Uint64 // of files that an order had released meanwhile; each has this centre's repositories compared

	mu     sync.Mutex // guards open, early and epochs; held while a repository is opened or made
	open   opened
	early  opened            // those that are being recovered
	epochs map[string]uint32 // by class: earlier ones are finished

	checking  sync.Mutex        // guards passwords; held while they are tried
	passwords map[string][]byte // files that were right, by repository
}

// Repository is one repository of this centre. Its lock is held during a snapshot.
type Repository struct {
	ID    string
	Class string
	Files volumes.Files
	Repo  *repository.Repository

	tracked     *trackedFiles     // below Repo
	lostIndexes []chunkstore.Name // were missing when it was opened
	gap         bool              // a manifest was missing then, and set is that of the one before it

	mu  sync.Mutex
	set manifest.Set // registered, or about to be
}

// NewRepositories returns the repositories of a centre. What is damaged in them is repaired from the centres that h can reach.
func NewRepositories(h *Holdings, incidents *incident.Reporter, log *slog.Logger) *Repositories {
	k := &Repositories{
		cfg: h.cfg, ledger: h.ledger, docs: h.docs, keys: h.keys, volumes: h.Volumes, log: incidents.Logger(alarm.Damaged),
		epochs: map[string]uint32{}, passwords: map[string][]byte{}, incidents: incidents, holdings: h,
	}
	k.damage = damage{cfg: h.cfg, log: log, incidents: incidents, files: map[string][]string{}}
	k.Fetcher = &fetch.Fetcher{Centre: h.cfg.Centre, CarrierDirs: h.cfg.Carriers.Loaded, State: h.ledger.State, Documents: h.docs, Peers: h, Log: log}
	k.Healer = &healer{repos: k, holdings: h, incidents: incidents, log: log}
	return k
}

// Recovering reports whether the registry knows a repository of this centre that is not on this disk with its password,
// or not in full: the centre was lost and is not back yet.
func (k *Repositories) Recovering() (bool, error) {
	state := k.ledger.State()
	repos, err := k.registered.Get(state, "", k.cfg.Centre, func() ([]*registrypb.Repository, error) { return state.Repositories(k.cfg.Centre) })
	if err != nil || len(repos) == 0 {
		return false, err
	}
	// Many jobs ask with every submission, and one listing costs less than three looks for each repository.
	entries, err := os.ReadDir(filepath.Dir(k.closedMark(repos[0].GetId())))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, err
	}
	there := func(path string) bool {
		_, ok := slices.BinarySearchFunc(entries, filepath.Base(path), func(e fs.DirEntry, name string) int { return strings.Compare(e.Name(), name) })
		return ok
	}
	return slices.ContainsFunc(repos, func(r *registrypb.Repository) bool {
		if !there(datadir.RepositoryPasswordPath(k.cfg, r.GetId())) {
			return !there(k.closedMark(r.GetId())) // else its key is lost for good
		}
		return there(k.RecoveringMark(r.GetId()))
	}), nil
}

// AwaitsIndexes is [Repositories.Recovering] until all repositories can be read: item lists then come from the holders ahead of the rest.
func (k *Repositories) AwaitsIndexes() (bool, error) {
	if k.IndexesBack.Load() {
		return false, nil
	}
	return k.Recovering()
}

// KeyLost reports whether a recovery found out that the password of a repository is in no escrow: the repository is
// closed, and there is nothing to open it with.
func (k *Repositories) KeyLost(id string) (bool, error) {
	for _, path := range []string{k.closedMark(id), datadir.RepositoryPasswordPath(k.cfg, id)} {
		_, err := os.Stat(path)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return false, message.New("about.repository", "repository", id).Wrap(err)
		}
		if there := err == nil; there != (path == k.closedMark(id)) {
			return false, nil
		}
	}
	return true, nil
}

// awaitsRecovery is [Repositories.Recovering] for one repository, and also true if its key is lost.
func (k *Repositories) awaitsRecovery(id string) bool {
	if _, err := os.Stat(k.RecoveringMark(id)); err == nil {
		return true
	}
	own, _ := k.ledger.State().Repositories(k.cfg.Centre) // if unknown, damage is reported
	_, err := os.Stat(datadir.RepositoryPasswordPath(k.cfg, id))
	return errors.Is(err, fs.ErrNotExist) && slices.ContainsFunc(own, func(r *registrypb.Repository) bool { return r.GetId() == id })
}

// RecoveringMark lies beside the password while the files of a repository come back.
func (k *Repositories) RecoveringMark(id string) string {
	return datadir.RepositoryPasswordPath(k.cfg, id) + ".recovering"
}

// closedMark lies beside the password of a repository of which something is lost, and says what.
func (k *Repositories) closedMark(id string) string {
	return datadir.RepositoryPasswordPath(k.cfg, id) + ".closed"
}

// Close ends the writing into a repository: it is read as far as it goes, and the next epoch takes what comes. why is for
// people.
func (k *Repositories) Close(id, why string) error {
	defer k.damageVersion.Add(1)
	return datadir.WriteFile(k.closedMark(id), []byte(why+"\n"))
}

// Closed returns why a repository is written no more, empty if it is written.
func (k *Repositories) Closed(id string) (why string, err error) {
	b, err := os.ReadFile(k.closedMark(id))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", message.New("about.repository", "repository", id).Wrap(err)
	}
	if err == nil {
		return cmp.Or(strings.TrimSpace(string(b)), "the reason was not recorded"), nil
	}

	history, err := k.ledger.State().LossHistory(id) // which a new machine knows too
	if len(history) > 0 {
		why = fmt.Sprintf("%d of its files were declared lost", len(history))
	}
	return why, err
}

// Forget has a repository opened anew, because files have come to it.
func (k *Repositories) Forget(id string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.open.forget(id)
	k.early.forget(id)
	k.Early.Forget()
}

// CloseIdle lets the indexes of the repositories that nobody uses leave memory.
func (k *Repositories) CloseIdle() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.open.recent, k.early.recent = nil, nil
}

// CatchUp has this replica know every manifest that is registered or may still be: what none of them names is then dropped as an orphan.
func (k *Repositories) CatchUp(ctx context.Context) error {
	if c := k.unanswered.Load(); c != nil {
		if _, err := k.ledger.Propose(ctx, c); err != nil && !errors.Is(err, rpc.ErrDenied) { // a refusal is an answer too
			return err
		}
		k.unanswered.Store(nil)
	}
	return k.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE)
}

// Class returns the centre's repository of a protection class for writing, made and registered if there is none yet.
func (k *Repositories) Class(ctx context.Context, class string) (*Repository, error) {
	if !registry.ValidClass(class) { // it becomes a path
		return nil, fmt.Errorf("class %.80q names no repository: %w", class, rpc.ErrInvalid)
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	epoch, err := k.currentEpoch(class)
	if err != nil {
		return nil, err
	}
	id := registry.RepositoryID(k.cfg.Centre, class, epoch)
	return k.forWriting(ctx, &registrypb.Repository{Id: id, Owner: k.cfg.Centre, Class: class, Epoch: epoch})
}

// forWriting opens the repository that r names, or makes it. k.mu is held.
func (k *Repositories) forWriting(ctx context.Context, r *registrypb.Repository) (*Repository, error) {
	id, class := r.GetId(), r.GetClass()
	_, err := k.ledger.State().Repository(id)
	if errors.Is(err, registry.ErrNotFound) {
		return k.create(ctx, r)
	}
	if err != nil {
		return nil, err
	}
	if own := k.open.get(id); own != nil {
		if newest, err := k.isNewest(own); newest || err != nil {
			return own, err
		}
	}
	return k.load(ctx, id, class)
}

// isNewest reports whether own.set is the one after the newest manifest of the registry, as far as this replica knows. It is not after a
// proposal whose reply was lost.
func (k *Repositories) isNewest(own *Repository) (bool, error) {
	head, err := k.ledger.State().Head(own.ID)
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
func (k *Repositories) Registered(ctx context.Context, id string) (*Repository, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if own := k.open.get(id); own != nil {
		return own, nil
	}
	r, err := k.ledger.State().Repository(id)
	if err != nil {
		return nil, err
	}
	if r.GetOwner() != k.cfg.Centre {
		return nil, fmt.Errorf("repository %s belongs to centre %s: %w", id, r.GetOwner(), rpc.ErrElsewhere)
	}
	return k.load(ctx, id, r.GetClass())
}

// create makes a repository, or takes up one whose registration a crash prevented, and registers its config and keys,
// which cannot be rebuilt. k.mu is held.
func (k *Repositories) create(ctx context.Context, r *registrypb.Repository) (*Repository, error) {
	id, class := r.GetId(), r.GetClass()
	password, err := k.password(id)
	if err != nil {
		return nil, err
	}
	files, err := k.createFiles(id)
	if err != nil {
		return nil, message.New("about.repository", "repository", id).Wrap(err)
	}
	healing := track(k.healing(id, files))
	// The password is 256 random bits, so a higher cost would only slow down every opening.
	options := repository.Options{CacheDir: datadir.TablesDir(k.cfg), Scrypt: repository.Scrypt{N: 1 << 10, R: 8, P: 1}}
	if r.GetSeries() != nil {
		options.Chunks = repository.DatabaseChunks()
	}
	repo, err := repository.Init(ctx, healing, password, options)
	if errors.Is(err, repository.ErrExists) {
		repo, err = repository.Open(ctx, healing, password, options)
	}
	if err != nil {
		return nil, message.New("about.repository", "repository", id).Wrap(err)
	}
	for _, kind := range []chunkstore.Kind{chunkstore.Config, chunkstore.Key} {
		for e, err := range files.List(ctx, kind) {
			if err != nil {
				return nil, message.New("about.repository", "repository", id).Wrap(err)
			}
			b, err := readName(ctx, files, e.Name)
			if err != nil {
				return nil, message.New("about.repository", "repository", id).Wrap(err)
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
	own := &Repository{ID: id, Class: class, Files: files, Repo: repo, tracked: healing}
	k.open.put(own)
	return own, nil
}

// createFiles makes the layout of a repository, or opens one that was finished and could not be registered: its quorum
// was away, or the reply was lost. The config is the last file that is made.
func (k *Repositories) createFiles(id string) (volumes.Files, error) {
	return k.volumes.Open(id, registry.FirstOwner(id) != k.cfg.Centre, true)
}

// openFiles opens the files of a repository of this centre. One that was taken over lies with the held copies, as it may have been one.
func (k *Repositories) openFiles(id string) (volumes.Files, error) {
	return k.volumes.Open(id, registry.FirstOwner(id) != k.cfg.Centre, false)
}

func readName(ctx context.Context, files volumes.Files, n chunkstore.Name) ([]byte, error) {
	r, err := files.Open(ctx, n)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return io.ReadAll(r)
}

// load opens a registered repository. k.mu is held.
func (k *Repositories) load(ctx context.Context, id, class string) (*Repository, error) {
	if lost, err := k.KeyLost(id); err != nil {
		return nil, err
	} else if lost {
		return nil, fmt.Errorf("%w: its password was lost with the centre and is in no escrow: %w",
			message.New("about.repository", "repository", id), rpc.ErrLost)
	}
	if _, err := os.Stat(k.RecoveringMark(id)); err == nil {
		return nil, message.New("about.repository", "repository", id).Wrap(rpc.ErrRecovering)
	}
	own, err := k.openRegistered(ctx, id, class, false)
	if err == nil {
		k.open.put(own)
	}
	return own, err
}

// openRegistered opens a repository as its manifests say, and keeps it nowhere. early is for one that is being recovered.
func (k *Repositories) openRegistered(ctx context.Context, id, class string, early bool) (*Repository, error) {
	b, err := identity.ReadPrivate(datadir.RepositoryPasswordPath(k.cfg, id))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, message.New("about.repository", "repository", id).Wrap(rpc.ErrRecovering)
	}
	if err != nil {
		return nil, fmt.Errorf("password of repository %s: %w", id, err)
	}
	set, gap, err := k.RegisteredSet(ctx, id)
	if err != nil {
		return nil, err
	}

	// The newest backup often burns with its centre. Nothing is written during a recovery, so the earlier ones can be read.
	readAround := early && set.Len() > 0 && (errors.Is(gap, rpc.ErrRecovering) || errors.Is(gap, rpc.ErrAway))
	if why, err := k.Closed(id); err != nil {
		return nil, err
	} else if gap != nil && why == "" && !readAround { // what the next manifest adds would be unknown
		if errors.Is(gap, rpc.ErrLost) { // and stay so: the next repository takes what comes
			k.log.Error(message.New("logged.manifest_lost").Text, "repository", id, "err", gap)
			err = k.Close(id, gap.Error())
		}
		return nil, errors.Join(gap, err)
	}
	files, err := k.openFiles(id)
	if err == nil && gap == nil {
		if err = k.finishDeletions(ctx, id, files, set, nil); errors.Is(err, volumes.ErrReadOnly) {
			err = nil // its records can be read, and each backup finishes the deletions first
		}
	}
	if err != nil {
		return nil, message.New("about.repository", "repository", id).Wrap(err)
	}
	// What is still missing after this is read around, if it can be.
	lost := k.refill(ctx, id, files, set.Without(slices.Collect(maps.Keys(k.lostFiles(id)))))
	read := files
	if early {
		withheld, err := k.snapshotsNeeding(ctx, id, lost)
		if err != nil {
			return nil, message.New("about.repository", "repository", id).Wrap(err)
		}
		read = &earlyread.Files{Files: files, Repository: id, Set: set, Withheld: withheld, Fetcher: k.Fetcher, Line: &k.Early}
	}
	tracked := track(k.healing(id, read))
	repo, err := repository.Open(ctx, tracked, strings.TrimSpace(string(b)), repository.Options{ReadHeaders: len(lost) > 0 && !early, CacheDir: datadir.TablesDir(k.cfg)})
	if err != nil {
		return nil, message.New("about.repository", "repository", id).Wrap(err)
	}
	if err := repo.TableErr(); err != nil {
		k.log.Warn("the index of a repository is kept in memory", "repository", id, "err", err)
	}
	return &Repository{ID: id, Class: class, Files: files, Repo: repo, tracked: tracked, lostIndexes: lost, gap: gap != nil, set: set}, nil
}

// refill heals registered files that opening a repository needs and that a listing of the disk does not show to be
// missing: config, keys and index. It returns the index files that could not be brought back.
func (k *Repositories) refill(ctx context.Context, id string, files volumes.Files, set manifest.Set) (lostIndexes []chunkstore.Name) {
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
		if err == nil || errors.Is(err, rpc.ErrVolume) { // then the opening fails
			continue
		}

		err = k.healing(id, files).Heal(ctx, name, err)
		if err != nil && name.Kind == chunkstore.Index {
			lostIndexes = append(lostIndexes, name)
		}
		if err != nil && !k.isComingBack(id) { // a recovery reports what it lacks
			k.log.Error(message.New("logged.file_missing").Text, "repository", id, "file", f.Name, "err", err)
		}
	}
	return lostIndexes
}

// RegisteredSet rebuilds the set of files from the registered chain of manifests. gap says why it is not the one after the
// newest, nil if it is.
func (k *Repositories) RegisteredSet(ctx context.Context, id string) (set manifest.Set, gap, err error) {
	return k.SetAt(ctx, id, math.MaxUint64)
}

// SetAt is [Repositories.RegisteredSet] after one manifest of any repository, own or held.
func (k *Repositories) SetAt(ctx context.Context, id string, sequence uint64) (set manifest.Set, gap, err error) {
	chain, err := k.ledger.State().ManifestChain(id, sequence)
	if err != nil {
		return set, nil, err
	}
	docs := make([]manifest.Document, 0, len(chain))
	for _, m := range chain {
		text, err := k.Document(ctx, id, m.GetDigest())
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

// Document returns a document of a repository. One that is missing or damaged here comes from other centres.
func (k *Repositories) Document(ctx context.Context, id string, sum []byte) ([]byte, error) {
	d, err := digest.FromBytes(digest.SHA256, sum)
	if err != nil {
		return nil, err
	}
	b, err := k.docs.Get(id, d)
	if err == nil || chunkstore.Unreached(err) {
		return b, err
	}
	return k.Healer.Document(ctx, id, d, err)
}

// HasManifest reports whether a sound copy of a manifest is here. It asks no other centre.
func (k *Repositories) HasManifest(m *registrypb.Manifest) bool {
	d, err := digest.FromBytes(digest.SHA256, m.GetDigest())
	if err == nil {
		_, err = k.docs.Get(m.GetRepository(), d)
	}
	return err == nil
}
