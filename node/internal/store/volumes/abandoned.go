package volumes

import (
	"slices"
	"time"
)

// abandoned is a volume that was given up, or forgotten in a rollback. No deletion reaches it, so papers have to name it.
type abandoned struct {
	ID           string    `json:"id"`
	Name         string    `json:"name"`
	At           time.Time `json:"at"`
	Repositories []string  `json:"repositories"`      // that lay on it, whole or in part
	Unknown      bool      `json:"unknown,omitempty"` // a rollback or an earlier release has left no list, so any repository may have
}

// abandon notes what lies on a volume, before the state forgets that.
func (st *state) abandon(name, id string, now time.Time) {
	a := abandoned{ID: id, Name: name, At: now}
	for repository, e := range st.Repositories {
		if e.Volume == name || slices.Contains(e.Others, name) {
			a.Repositories = append(a.Repositories, repository)
		}
	}

	slices.Sort(a.Repositories)
	st.Abandoned = append(st.Abandoned, a)
}

// OutOfReach returns the names of the volumes on which a repository has files that no deletion reaches: those that were given up
// or forgotten since a time, and those with a second copy that is not in use.
func (s *Set) OutOfReach(id string, held bool, since time.Time) (names []string, _ error) {
	if recall := s.recall.Load(); recall != nil {
		if err := (*recall)(); err != nil {
			return nil, err
		}
	}

	for _, a := range s.state.Load().Abandoned {
		if !a.At.Before(since) && (a.Unknown || slices.Contains(a.Repositories, id)) {
			names = append(names, a.Name)
		}
	}

	all := s.all()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, v := range all {
		if v.backend != nil && s.strays[v.location(OwnerOf(id, held))] {
			names = append(names, v.Name)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(names))), nil
}
