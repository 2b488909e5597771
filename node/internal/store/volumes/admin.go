package volumes

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"dengbei/node/config"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// Add puts a volume into use as the configuration file describes it now. One that this centre has used before keeps its repositories, so
// Add also takes up a new path or new credentials.
func (s *Service) Add(ctx context.Context, c config.Volume) error {
	s.admin.Lock()
	defer s.admin.Unlock()
	set := s.set
	v, st := set.newVolume(c, ""), set.state.Load()
	m, err := v.readMark()
	switch known := st.Volumes[c.Name].ID; {
	case err != nil && !errors.Is(err, errNoMark):
		return Unreachable(c.Name, err)
	case st.uses(c.Name) && m.ID != known:
		return fmt.Errorf("%s is not the volume on which repositories lie: mount that one, or run `dengbei backup volume give-up %s`: %w",
			c.Location(), c.Name, rpc.ErrState)
	case err == nil:
		if err := set.checkMark(m, c.Name); err != nil {
			return fmt.Errorf("%s: %w", c.Location(), err)
		}
	default:
		m = mark{Network: set.network, Centre: set.cfg.Centre, Name: c.Name, ID: rand.Text()}
		if err := initialise(ctx, v, m); err != nil {
			return err
		}
		set.history.forget(c.Name)
	}
	v.id = m.ID
	if err := set.sample(ctx, v); err != nil {
		return err
	}
	err = set.change(func(st *state) error {
		if old := st.Volumes[c.Name].ID; old != m.ID {
			if old != "" {
				st.Removed = append(st.Removed, old)
			}
			st.Volumes[c.Name] = volumeEntry{ID: m.ID}
		}
		return nil
	})
	if err != nil {
		return err
	}
	set.mu.Lock()
	set.volumes[c.Name] = v
	set.mu.Unlock()
	set.log.Info("volume added", "volume", c.Name, "location", c.Location())
	if err := set.scan(); err != nil && !errors.Is(err, ErrUnreachable) { // others may wait to be added
		return err
	}
	if err := set.regain(ctx, v); err != nil {
		return err
	}
	return set.history.save(set.cfg)
}

// initialise marks a volume that has no repositories. Those without a mark may be another node's.
func initialise(ctx context.Context, v *volume, m mark) error {
	found, err := v.backend.List(ctx)
	if err == nil && len(found) > 0 {
		return fmt.Errorf("%s has repositories and no %s: use an empty directory or prefix: %w", v.Location(), MarkName, rpc.ErrState)
	}
	var text []byte
	if err == nil {
		text, err = json.MarshalIndent(m, "", "  ")
	}
	if err == nil {
		err = v.backend.WriteMark(ctx, append(text, '\n'))
	}
	if _, locked := errors.AsType[*LockedError](err); locked {
		return message.New("volume.lock_unknown", "volume", v.Name).Wrap(rpc.ErrState)
	}
	if errors.Is(err, ErrRetention) {
		return message.New("volume.retention", "volume", v.Name).Wrap(rpc.ErrState)
	}
	if err != nil {
		return Unreachable(v.Name, err)
	}
	return nil
}

func (s *Set) addedVolume(name string) (*volume, error) {
	v, err := s.volume(name)
	if err == nil && !v.added() {
		err = fmt.Errorf("volume %s is not in use: run `dengbei backup volume add %[1]s`: %w", name, rpc.ErrState)
	}
	return v, err
}

var errNoOtherVolume = fmt.Errorf("no other volume takes repositories: first add one, or run `dengbei backup volume drain NAME --undo`: %w", rpc.ErrState)

func (s *Set) othersAccept(name string) bool {
	return slices.ContainsFunc(s.accepting(), func(v *volume) bool { return v.Name != name })
}

// Drain has every repository moved off a volume, and no new one made there. With undo the volume is used again; moves that have begun go on.
func (s *Service) Drain(name string, undo bool) error {
	s.admin.Lock()
	defer s.admin.Unlock()
	if _, err := s.set.addedVolume(name); err != nil {
		return err
	}
	if !undo && !s.set.othersAccept(name) {
		return errNoOtherVolume
	}
	return s.set.change(func(st *state) error {
		st.Volumes[name] = volumeEntry{ID: st.Volumes[name].ID, Draining: !undo}
		for id, e := range st.Repositories {
			if e.Target == name && !undo {
				e.Target = ""
				st.Repositories[id] = e
			}
		}
		return nil
	})
}

// Move has a repository moved to a volume. Naming the one that it lies on calls a move off.
func (s *Service) Move(ctx context.Context, id, name string) error {
	s.admin.Lock()
	defer s.admin.Unlock()
	to, err := s.set.addedVolume(name)
	if err != nil {
		return err
	}
	all, err := s.set.entries(ctx)
	if err != nil {
		return err
	}
	e, ok := all[id]
	if !ok {
		return fmt.Errorf("repository %.80q is on no volume: %w", id, rpc.ErrNotFound)
	}
	r := s.set.repository(id, e.Held)
	if e.Volume != name && !slices.Contains(e.Others, name) {
		if s.set.state.Load().Volumes[name].Draining {
			return fmt.Errorf("volume %s is draining: %w", name, rpc.ErrState)
		}
		need, err := r.sizeBytes(ctx)
		if err != nil {
			return err
		}
		now, err := s.set.space(to, dirOf(r.owner))
		if err != nil {
			return err
		}
		if room := s.set.room(to, now); room < need {
			return fmt.Errorf("repository %s has %d bytes, and volume %s has room for %d: %w", id, need, name, room, rpc.ErrState)
		}
	}
	return s.set.changeEntry(r, func(e entry) (entry, error) {
		if e.Target = name; e.Volume == name {
			e.Target = ""
		}
		return e, nil
	})
}

// missingVolume returns a volume that is unreachable, and whose place another can take.
func (s *Set) missingVolume(name string) (*volume, error) {
	v, err := s.addedVolume(name)
	if err != nil {
		return nil, err
	}
	if v.verify() == nil {
		return nil, fmt.Errorf("volume %s is there: drain it instead: %w", name, rpc.ErrState)
	}
	if !s.othersAccept(name) {
		return nil, errNoOtherVolume
	}
	return v, nil
}

// GiveUp declares an unreachable volume lost: its repositories are made anew on the others, and fetched from other centres. Unless
// acceptLoss is set, it refuses while the volume has records that lie nowhere else.
func (s *Service) GiveUp(name string, acceptLoss bool) error {
	s.admin.Lock()
	defer s.admin.Unlock()
	set := s.set
	v, err := set.missingVolume(name)
	if err != nil {
		return err
	}

	for id, e := range set.state.Load().Repositories { // nothing comes to an unreachable volume meanwhile
		if e.Volume != name || acceptLoss {
			continue
		}
		if err := s.contents.Replaceable(v.ctx, id); err != nil {
			return fmt.Errorf("%w: get the volume back, or use --accept-loss with a second officer: %w", err, rpc.ErrState)
		}
	}

	err = set.change(func(st *state) error {
		st.abandon(name, v.id, time.Now())
		for id, e := range st.Repositories {
			if e.Volume == name {
				e.Volume, e.Refill = "", true
			}
			if e.Target == name {
				e.Target = ""
			}
			e.Others = without(e.Others, name)
			st.Repositories[id] = e
		}
		delete(st.Volumes, name)
		st.GivenUp = append(st.GivenUp, v.id)
		return nil
	})
	if err != nil {
		return err
	}
	set.history.forget(name)
	set.mu.Lock()
	defer set.mu.Unlock()
	if delete(set.volumes, name); v.Location() != "" {
		set.volumes[name] = &volume{Volume: v.Volume, ctx: v.ctx, backend: v.backend, broken: v.broken, scanned: true}
	}
	set.log.Warn("volume given up", "volume", name)
	return nil
}
