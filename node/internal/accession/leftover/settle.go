package leftover

import (
	"errors"
	"slices"

	"dengbei/chunkstore/digest"
	"dengbei/registry/intake"
)

// What has become of a submission on a [List]. The values are public: add, never rename.
const (
	Found      = "found" // it is still there
	Erased     = "erased"
	Freed      = "freed"      // its files are deleted, which is all that a disposal asks
	Registered = "registered" // it is a record by now, and goes only by an order of its own
)

// Settle deletes what a registered order takes of the submissions on its list, and returns the outcome for each. It may be repeated.
// A submission that fails does not keep the others.
func (s *Service) Settle(list *List, purge bool) (outcomes map[digest.Digest]string, failed error) {
	outcomes = map[digest.Digest]string{}
	for _, e := range list.Entries {
		failed = errors.Join(failed, s.carryOut(e))
	}

	// They are looked at afterwards, since erasing one takes those that it has corrected.
	unfinished, err := s.c.Quarantine.Unfinished()
	damaged := s.c.Quarantine.Damaged()
	for _, e := range list.Entries {
		sub, here := s.c.Quarantine.Summary(e.ID)
		brokeOff := slices.ContainsFunc(unfinished, func(u intake.Unfinished) bool { return u.ID == e.ID })
		switch {
		case !here && !brokeOff && damaged[e.ID] == nil:
			outcomes[e.ID] = Erased
		case sub.Phase == intake.Registered:
			outcomes[e.ID] = Registered
		case sub.Freed && !purge:
			outcomes[e.ID] = Freed
		default:
			outcomes[e.ID] = Found
			s.named.Store(e.ID, true)
		}
	}
	return outcomes, errors.Join(failed, err)
}

func (s *Service) carryOut(e entry) error {
	sub, here := s.c.Quarantine.Summary(e.ID)
	if !here && e.Fate == erase {
		return s.c.Quarantine.Discard(e.ID)
	}
	if isDerived(&sub) && sub.Phase == intake.Inspected && e.Fate == erase { // it can never be registered
		return s.c.Quarantine.Erase(e.ID)
	}
	if !here || !isTurnedDown(&sub) || e.Fate == keep {
		return nil
	}

	if e.Fate == erase {
		return s.Erase(e.ID)
	}
	if sub.Freed {
		return nil
	}
	return s.c.Quarantine.Free(e.ID)
}

// IsErasable reports a returned or refused submission that keeps a paper open. A nil service knows none.
func (s *Service) IsErasable(id digest.Digest) bool {
	if s == nil {
		return false
	}
	sub, _ := s.c.Quarantine.Summary(id)
	_, named := s.named.Load(id)
	return named && isTurnedDown(&sub)
}

// Erase removes a turned-down submission: one on a list, or an erasable one on an officer's word.
func (s *Service) Erase(id digest.Digest) error {
	if err := s.c.Quarantine.Free(id); err != nil { // which fails if it has just been sent again, and waits
		return err
	}
	s.named.Delete(id)
	return s.c.Quarantine.Erase(id)
}

// EraseRestored removes what a recovery has brought back of the submissions on a list that were erased, or were to be. It may be repeated.
func (s *Service) EraseRestored(list *List, wasErased func(digest.Digest) bool) (failed error) {
	for _, e := range list.Entries {
		sub, here := s.c.Quarantine.Summary(e.ID)
		isRestored := here && isTurnedDown(&sub) && s.isBare(&sub)
		if isRestored && (e.Fate == erase || wasErased(e.ID)) {
			failed = errors.Join(failed, s.c.Quarantine.Erase(e.ID))
		}
	}
	return failed
}
