package storage

import (
	"errors"
	"slices"

	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// copyRole says how a centre stands to a repository.
type copyRole int

const (
	copyOwn        copyRole = iota
	copyCounts              // it keeps the repository under an agreement
	copyFormer              // its agreement has ended, and its copy is not replaced yet
	copyLeft                // it has a receipt, and nobody counts on that
	copyUnassigned          // it has or had only an agreement
)

// localCopy is a repository of which this centre may have files.
type localCopy struct {
	*registrypb.Repository
	role copyRole
}

// localCopies returns this centre's own repositories first.
func (s *Service) localCopies() (all []localCopy, _ error) {
	state := s.ledger.State()
	facts, err := s.holdings.plans.Read(state)
	if err != nil {
		return nil, err
	}
	own, errOwn := state.Repositories(s.cfg.Centre)
	held, errHeld := facts.At(s.cfg.Centre)
	left, errLeft := facts.Left(s.cfg.Centre)
	agreed, err := s.everAgreed()
	if err := errors.Join(errOwn, errHeld, errLeft, err); err != nil {
		return nil, err
	}

	listed := map[string]bool{}
	add := func(r *registrypb.Repository, role copyRole) {
		if !listed[r.GetId()] {
			all, listed[r.GetId()] = append(all, localCopy{r, role}), true
		}
	}
	for _, r := range own {
		add(r, copyOwn)
	}
	for _, k := range held {
		if k.Agreed {
			add(k.Repository, copyCounts)
		} else {
			add(k.Repository, copyFormer)
		}
	}
	for _, k := range left {
		add(k.Repository, copyLeft)
	}
	for _, r := range agreed {
		add(r, copyUnassigned)
	}
	return all, nil
}

// localCopy takes a repository that this centre has nothing to do with for an unassigned one.
func (s *Service) localCopy(id string) (localCopy, error) {
	all, err := s.localCopies()
	if i := slices.IndexFunc(all, func(c localCopy) bool { return c.GetId() == id }); i >= 0 {
		return all[i], nil
	}
	return localCopy{&registrypb.Repository{Id: id}, copyUnassigned}, err
}

// promised returns the backup up to which the registry says that this machine has a repository, 0 for none.
func (s *Service) promised(c localCopy) (uint64, error) {
	if c.role == copyOwn {
		head, err := s.ledger.State().Head(c.GetId())
		if errors.Is(err, registry.ErrNotFound) {
			return 0, nil
		}
		return head.GetSequence(), err
	}

	standing, err := s.standingHere(c.GetId())
	if standing.Fault == registry.CopyRevoked || standing.Fault == registry.CopyPastOrder {
		return 0, err
	}
	return standing.Receipt.GetManifestSequence(), err
}

// standingHere returns the standing of this centre's copy, or the zero value.
func (s *Service) standingHere(id string) (registry.CopyStanding, error) {
	all, err := s.ledger.State().CopyStandings(id)
	if i := slices.IndexFunc(all, func(c registry.CopyStanding) bool { return c.Centre == s.cfg.Centre }); i >= 0 {
		return all[i], nil
	}
	return registry.CopyStanding{}, err
}
