package volumes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"dengbei/chunkstore"
	"dengbei/node/config"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/rpc"
)

// Set is the volumes of one centre. It is safe for concurrent use.
type Set struct {
	cfg     config.Config
	ctx     context.Context
	log     *slog.Logger
	network string
	buckets OpenBucket
	history history

	saving sync.Mutex // held while the state is saved
	state  atomic.Pointer[state]
	unsure atomic.Bool // the last save failed

	recall atomic.Pointer[func() error] // see [Service.RecallWith]

	scanning sync.Mutex // held while volumes are searched for repositories

	mu      sync.Mutex // guards the rest, held for an instant
	volumes map[string]*volume
	open    map[string]*Repository
	strays  map[string]bool // locations of second copies that nothing uses
}

// New returns the volumes of a centre that has only its data directory. [Set.Load] adds the others.
func New(cfg config.Config) *Set {
	s := &Set{cfg: cfg, ctx: context.Background(), log: slog.New(slog.DiscardHandler), open: map[string]*Repository{}, strays: map[string]bool{}}
	s.state.Store(&state{})
	s.volumes = map[string]*volume{config.DataVolume: {
		Volume: config.Volume{Name: config.DataVolume, Path: cfg.DataDir}, ctx: s.ctx, backend: directory{cfg.DataDir, chunkstore.LocalDisk{}},
	}}
	return s
}

// Load reads which volumes were added and what lies on them, before any other use of s. It contacts no volume. Requests to object stores
// end with ctx.
func (s *Set) Load(ctx context.Context, network string, buckets OpenBucket, log *slog.Logger) error {
	s.ctx, s.network, s.buckets, s.log = ctx, network, buckets, log
	var st state
	if _, err := s.stateFile().Load(&st); err != nil {
		return fmt.Errorf("%w; move it away, start the node, and run `dengbei backup volume add` for each volume", err)
	}
	if err := s.history.load(s.cfg, log); err != nil {
		return err
	}
	for _, c := range s.cfg.Volumes {
		s.volumes[c.Name] = s.newVolume(c, st.Volumes[c.Name].ID)
	}
	for name, e := range st.Volumes {
		switch {
		case s.volumes[name] != nil:
		case st.uses(name):
			s.volumes[name] = &volume{Volume: config.Volume{Name: name}, id: e.ID, ctx: ctx, broken: errors.New("it is not in the configuration")}
		default:
			delete(st.Volumes, name) // drained, and taken out of the configuration
			st.Removed = append(st.Removed, e.ID)
		}
	}
	s.state.Store(&st)
	return nil
}

func (s *Set) newVolume(c config.Volume, id string) *volume {
	v := &volume{Volume: c, id: id, ctx: s.ctx}
	if v.isBucket() {
		v.backend, v.broken = s.buckets(s.ctx, c, datadir.Spool.Path(s.cfg, c.Name), s.history.last(c.Name).UsedBytes)
	} else {
		root := filepath.Clean(c.Path)
		v.backend = directory{root, mountedDisk{root: root}}
	}
	if v.broken == nil {
		v.backend = guardedBackend{v.backend, v}
	}
	return v
}

// all returns the volumes by name, the data directory first.
func (s *Set) all() []*volume {
	s.mu.Lock()
	defer s.mu.Unlock()
	key := func(v *volume) string {
		if v.isData() {
			return ""
		}
		return v.Name
	}
	return slices.SortedFunc(maps.Values(s.volumes), func(a, b *volume) int { return cmp.Compare(key(a), key(b)) })
}

// Configured returns the volumes beside the data directory, as they were described at the start or when they were added.
func (s *Set) Configured() (all []config.Volume) {
	for _, v := range s.all()[1:] {
		all = append(all, v.Volume)
	}
	return all
}

func (s *Set) volume(name string) (*volume, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if v := s.volumes[name]; v != nil {
		return v, nil
	}
	return nil, fmt.Errorf("volume %.40q, see `dengbei backup volume list`: %w", name, rpc.ErrNotFound)
}

// Open returns a repository of this centre, or with held a copy of another's. Without create, one that is on no volume gives
// [chunkstore.ErrNotRepository]; with it, it is made on the volume with the most room. The result stays valid when the repository is moved.
func (s *Set) Open(id string, held, create bool) (Files, error) {
	r := s.repository(id, held)
	if _, err := r.reopen(create); err != nil {
		return nil, err
	}
	return r, nil
}

// Location returns where a repository lies as restic's -r takes it, without contacting its volume.
func (s *Set) Location(id string, held bool) string { return s.repository(id, held).Dir() }

// Faulty reports whether a volume was unreachable when it was last asked. It does not ask again.
func (s *Set) Faulty(name string) bool {
	v, err := s.volume(name)
	return err == nil && v.lastFault() != nil
}

// VolumeOf returns the name of the volume on which a repository lies.
func (s *Set) VolumeOf(id string) string {
	e, _ := s.state.Load().entry(id, false)
	return e.Volume
}

func (s *Set) repository(id string, held bool) *Repository {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.open[id]
	if r == nil {
		r = &Repository{set: s, owner: OwnerOf(id, held)}
		r.gate.init()
		s.open[id] = r
	}
	return r
}

// locate opens a repository where it lies. r.opening is held.
func (s *Set) locate(r *Repository, create bool) (place, error) {
	openRecorded := func(create bool) (place, error) {
		e, _ := r.entry()
		if e.Volume == "" {
			return place{}, chunkstore.ErrNotRepository
		}
		v, err := s.volume(e.Volume)
		if err != nil {
			return place{}, err
		}
		return v.open(r.owner, create)
	}
	e, _ := r.entry()
	create = create || e.Refill
	if len(s.all()) == 1 && e.Volume != "" {
		return openRecorded(create)
	}
	p, err := openRecorded(false)
	if errors.Is(err, chunkstore.ErrNotRepository) {
		if err := s.scan(); err != nil {
			return place{}, err
		}
		p, err = openRecorded(false)
	}
	if !create || !errors.Is(err, chunkstore.ErrNotRepository) {
		return p, err
	}
	if e, recorded := r.entry(); !recorded || e.Volume == "" {
		v, err := s.choose(r.owner, "", 0)
		if err == nil {
			err = s.changeEntry(r, func(e entry) (entry, error) { return e.on(v.Name), nil })
		}
		if err != nil {
			return place{}, err
		}
	}
	return openRecorded(true)
}

// scan looks once through each volume for repositories that the state does not have there, as after the data directory was lost or put
// back to an earlier copy. It fails while a volume of this centre waits to be added: what seems missing may lie on it.
func (s *Set) scan() error {
	s.scanning.Lock()
	defer s.scanning.Unlock()
	var waiting error
	for _, v := range s.all() {
		v.mu.Lock()
		scanned := v.scanned
		v.mu.Unlock()
		if scanned || v.lastFault() != nil {
			continue
		}
		if !v.added() {
			if m, err := v.readMark(); err == nil && s.checkMark(m, v.Name) == nil {
				waiting = Unreachable(v.Name, fmt.Errorf("it was used by this centre: run `dengbei backup volume add %s`", v.Name))
				continue
			}
		} else if err := s.adopt(v); errors.Is(err, ErrUnreachable) {
			continue
		} else if err != nil {
			return err
		}
		v.mu.Lock()
		v.scanned = true
		v.mu.Unlock()
	}
	return waiting
}

// adopt records the repositories of v that are not where the state has them.
func (s *Set) adopt(v *volume) error {
	before := s.state.Load()
	found, err := v.list(s.ctx)
	if err != nil {
		return err
	}
	for _, f := range found {
		r := s.repository(f.Repository, f.Held)
		was, _ := before.entry(f.Repository, f.Held)
		e, _ := r.entry()
		if !f.HasConfig || was.Volume == v.Name || e.Volume == v.Name {
			continue
		}
		if e.Volume != "" {
			recorded, err := s.volume(e.Volume)
			if err == nil {
				_, err = recorded.open(f.Owner, false)
			}
			if err == nil {
				if !slices.Contains(slices.Concat(was.Others, e.Others), v.Name) {
					s.mu.Lock()
					s.strays[v.location(f.Owner)] = true
					s.mu.Unlock()
				}
				continue
			}
			if !errors.Is(err, chunkstore.ErrNotRepository) {
				return err
			}
		}
		if err := s.changeEntry(r, func(e entry) (entry, error) { return e.on(v.Name), nil }); err != nil {
			return err
		}
		s.log.Info("repository found on a volume", "repository", f.Repository, "volume", v.Name)
	}
	return nil
}

// checkMark returns an error unless a mark is that of this centre's volume of a name.
func (s *Set) checkMark(m mark, name string) error {
	switch {
	case m.Network != s.network || m.Centre != s.cfg.Centre || m.Name != name:
		return fmt.Errorf("it is volume %s of centre %s in network %s: %w", m.Name, m.Centre, m.Network, rpc.ErrState)
	case slices.Contains(s.state.Load().GivenUp, m.ID):
		return fmt.Errorf("it was given up, and may hold records that were destroyed since: empty it first: %w", rpc.ErrState)
	}
	return nil
}
