package volumes

import (
	"fmt"
	"maps"
	"slices"

	"dengbei/node/config"
	"dengbei/node/durable"
)

const stateName = "volumes.json"

// state is the content of volumes.json. A centre that has only its data directory has no such file.
type state struct {
	Volumes      map[string]volumeEntry `json:"volumes"`             // those that were added, by name
	Repositories map[string]entry       `json:"repositories"`        // by ID; one without an entry is in the data directory
	GivenUp      []string               `json:"given_up,omitempty"`  // IDs of volumes
	Abandoned    []abandoned            `json:"abandoned,omitempty"` // the same, with what lay on them
	Removed      []string               `json:"removed,omitempty"`   // IDs of volumes that left with nothing on them
}

type volumeEntry struct {
	ID       string `json:"id,omitempty"`
	Draining bool   `json:"draining,omitempty"`
}

// entry says where one repository lies.
type entry struct {
	Held   bool     `json:"held,omitempty"`
	Volume string   `json:"volume"`           // empty after its volume was given up, until another is chosen
	Target string   `json:"target,omitempty"` // to which it is to be moved
	Others []string `json:"others,omitempty"` // volumes with a part of it: the target of a move, or its source afterwards. Never Volume
	Refill bool     `json:"refill,omitempty"` // its files are to be fetched from other centres
}

// entry returns where a repository lies, and whether that was recorded.
func (st *state) entry(id string, held bool) (entry, bool) {
	if e, ok := st.Repositories[id]; ok {
		return e, true
	}
	return entry{Held: held, Volume: config.DataVolume}, false
}

// uses reports whether a repository, or a part of one, is recorded on a volume.
func (st *state) uses(name string) bool {
	for _, e := range st.Repositories {
		if e.Volume == name || slices.Contains(e.Others, name) {
			return true
		}
	}
	return false
}

// drained reports whether a volume was emptied, and may be taken away.
func (st *state) drained(name string) bool { return st.Volumes[name].Draining && !st.uses(name) }

// on returns e with the repository on another volume.
func (e entry) on(name string) entry {
	e.Volume, e.Others = name, without(e.Others, name)
	if e.Target == name {
		e.Target = ""
	}
	return e
}

func without(names []string, name string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(n string) bool { return n == name })
}

func (s *Set) stateFile() durable.JSONFile[state] {
	return durable.JSONFile[state]{Path: s.cfg.Path(stateName), Newline: true, Checksum: true}
}

// change edits a copy of the state, and puts it in force once it is durable. edit must not change slices in place.
func (s *Set) change(edit func(*state) error) error {
	s.saving.Lock()
	defer s.saving.Unlock()
	old := s.state.Load()
	next := &state{Volumes: map[string]volumeEntry{}, Repositories: map[string]entry{}, GivenUp: slices.Clone(old.GivenUp)}
	next.Abandoned, next.Removed = slices.Clone(old.Abandoned), slices.Clone(old.Removed)
	maps.Copy(next.Volumes, old.Volumes)
	maps.Copy(next.Repositories, old.Repositories)
	if err := edit(next); err != nil {
		return err
	}
	err := s.stateFile().Save(*next)
	s.unsure.Store(err != nil)
	if err != nil {
		return fmt.Errorf("save %s: %w", stateName, err)
	}
	s.state.Store(next)
	return nil
}

// changeEntry is change for one repository.
func (s *Set) changeEntry(r *Repository, edit func(entry) (entry, error)) error {
	return s.change(func(st *state) error {
		e, _ := st.entry(r.owner.Repository, r.owner.Held)
		e, err := edit(e)
		st.Repositories[r.owner.Repository] = e
		return err
	})
}

// settle saves the state again after a failed save. The disk may name another volume than memory does, and what was written meanwhile
// would be deleted after a crash as the source of a finished move.
func (s *Set) settle() error {
	if !s.unsure.Load() {
		return nil
	}
	return s.change(func(*state) error { return nil })
}

// InUse reports whether a volume was added, and neither drained nor given up.
func (s *Service) InUse(name string) bool {
	v, added := s.set.state.Load().Volumes[name]
	return added && !v.Draining
}
