package volumes

import (
	"context"
	"slices"
	"time"
)

// Known is a volume that may have content. The list is kept outside the data directory, since a rollback takes volumes.json back.
type Known struct {
	ID       string `json:"id"`
	Name     string `json:"name"`
	Location string `json:"location,omitempty"`
}

// Known returns the volumes that are in use, given up or forgotten, in a stable order.
func (s *Service) Known() (all []Known) {
	st := s.set.state.Load()
	for _, v := range s.set.all()[1:] {
		if v.added() && !st.drained(v.Name) {
			all = append(all, Known{ID: v.id, Name: v.Name, Location: v.Location()})
		}
	}
	for _, a := range st.Abandoned {
		all = append(all, Known{ID: a.ID, Name: a.Name})
	}
	return all
}

// RecallWith sets a function that calls [Service.Recall]. It runs before [Set.OutOfReach] answers.
func (s *Service) RecallWith(f func() error) { s.set.recall.Store(&f) }

// Recall takes an earlier result of [Service.Known], and returns the volumes that this directory had forgotten. They count as out of
// reach until they are added again.
func (s *Service) Recall(known []Known) ([]Known, error) {
	forgotten := slices.DeleteFunc(slices.Clone(known), s.set.state.Load().remembers)
	if len(forgotten) == 0 {
		return nil, nil
	}

	return forgotten, s.set.change(func(st *state) error {
		for _, k := range forgotten {
			if !st.remembers(k) {
				st.Abandoned = append(st.Abandoned, abandoned{ID: k.ID, Name: k.Name, At: time.Now(), Unknown: true})
			}
		}
		return nil
	})
}

func (st *state) remembers(k Known) bool {
	return st.Volumes[k.Name].ID == k.ID || slices.Contains(st.Removed, k.ID) ||
		slices.ContainsFunc(st.Abandoned, func(a abandoned) bool { return a.ID == k.ID })
}

// regain narrows what is out of reach on a forgotten volume that was added again, to the repositories that are not recorded there.
func (s *Set) regain(ctx context.Context, v *volume) error {
	same := func(a abandoned) bool { return a.ID == v.id }
	if !slices.ContainsFunc(s.state.Load().Abandoned, same) {
		return nil
	}
	found, err := v.list(ctx)
	if err != nil {
		return err
	}

	return s.change(func(st *state) error {
		a := &st.Abandoned[slices.IndexFunc(st.Abandoned, same)]
		a.Unknown, a.Repositories = false, nil
		for _, f := range found {
			if e, _ := st.entry(f.Repository, f.Held); e.Volume != v.Name {
				a.Repositories = append(a.Repositories, f.Repository)
			}
		}

		if len(a.Repositories) == 0 {
			st.Abandoned = slices.DeleteFunc(st.Abandoned, same)
		}
		return nil
	})
}
