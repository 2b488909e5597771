package reinstate

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"dengbei/node/internal/host/datadir"
	"dengbei/node/logbook"
	"dengbei/node/status/message"
	"dengbei/registry"
)

// Decision is a store in which officers have restricted what this node does. It travels in the profile, and holds again without a proposal.
type Decision interface {
	// Export returns what is decided, and nil if nothing is.
	Export() (json.RawMessage, error)

	// Reinstate adds what Export has returned to what holds now. It lifts no restriction, and may be repeated.
	Reinstate(exported json.RawMessage) (changed bool, err error)
}

// exportDecisions returns the decisions for the next profile. One that cannot be read stays as it is in the last.
func (s *Service) exportDecisions(last map[datadir.Store]json.RawMessage) (map[datadir.Store]json.RawMessage, error) {
	all := map[datadir.Store]json.RawMessage{}
	var failed []error
	for store, d := range s.c.Decisions {
		exported, err := d.Export()
		if err != nil {
			exported, failed = last[store], append(failed, fmt.Errorf("%s: %w", store, err))
		}
		if exported != nil {
			all[store] = exported
		}
	}
	return all, errors.Join(failed...)
}

// repairDecisions takes from this node's own profile what a missing or damaged file has held. It runs before any job.
func (s *Service) repairDecisions() error {
	own, _, err := s.newest(true)
	if err != nil { // there is none, or no key opens it
		return nil
	}

	for store, d := range s.c.Decisions {
		path := store.Path(s.c.Node)
		if own.Decisions[store] == nil || datadir.IsSound(path) {
			continue
		}

		changed, err := d.Reinstate(own.Decisions[store])
		if err != nil {
			return fmt.Errorf("restore %s from the profile: %w", path, err)
		}
		if changed {
			datadir.ReportDamage(s.c.Incidents, path, message.New("store.from_profile"))
		}
	}
	return nil
}

// restrictEarly puts the lost node's restrictions in force as soon as its keys are back, since the records may take days.
func (s *Service) restrictEarly() error {
	if !s.awaitsHistory() {
		return nil
	}
	if err := s.c.Ledger.Gaps().NoteReplacement(); err != nil {
		return err
	}

	p, unread := s.formerProfile()
	if unread != nil {
		return nil
	}
	return s.restrict(p)
}

// awaitsHistory reports whether this enrolment replaces a lost one, and its recovery has not ended.
func (s *Service) awaitsHistory() bool {
	if s.firstEnrolment.Load() || !s.current().RecoveredAt.IsZero() {
		return false
	}
	if _, err := s.c.Ledger.State().MemberByServerID(s.c.ServerID); err != nil {
		return false // the replica may lack the last profile too
	}
	earlier, err := s.earlier()
	s.firstEnrolment.Store(err == nil && len(earlier) == 0)
	return !s.firstEnrolment.Load()
}

// restrict puts a profile's restrictions in force. It takes each store once, so that what officers lift afterwards stays lifted.
func (s *Service) restrict(p profile) error {
	s.restricting.Lock()
	defer s.restricting.Unlock()

	once := func(store datadir.Store, reinstate func() (changed bool, _ error)) error {
		if slices.Contains(s.current().Restricted, store) {
			return nil
		}
		changed, err := reinstate()
		if err == nil && changed {
			err = s.c.Audit(logbook.Entry{Action: action, Outcome: logbook.Done, Reason: "ACCEPTED", Object: string(store)})
		}
		if err != nil {
			return fmt.Errorf("restore %s from the profile: %w", store, err)
		}
		return s.update(func(st *state) { st.Restricted = slices.Concat(st.Restricted, []datadir.Store{store}) })
	}

	failed := []error{once(datadir.Configuration, func() (bool, error) { return s.tightenSettings(p.Proposals), nil })}
	if time.Now().Before(p.RestrictedUntil) || len(p.Replacements) > 0 {
		failed = append(failed, once(datadir.Accounts, func() (bool, error) { return true, s.restrictSuccessors(p) }))
	}
	for _, store := range slices.Sorted(maps.Keys(p.Decisions)) {
		if d := s.c.Decisions[store]; d != nil {
			failed = append(failed, once(store, func() (bool, error) { return d.Reinstate(p.Decisions[store]) }))
		}
	}
	return errors.Join(failed...)
}

func (s *Service) restrictSuccessors(p profile) error {
	if err := s.c.Accounts.Inherit(p.Replacements); err != nil {
		return err
	}
	if p.RestrictedUntil.After(s.c.Accounts.RestrictedUntil("")) { // release 0.6 kept only the date
		return s.c.Accounts.RestrictAll(p.RestrictedUntil)
	}
	return nil
}

// formerProfile returns the profile from which this node takes what it lacks.
func (s *Service) formerProfile() (profile, error) {
	if own, _, err := s.newest(true); err == nil && s.current().RecoveredAt.IsZero() { // only the state file was lost
		return own, nil
	}
	p, _, err := s.newest(false)
	return p, err
}

// InspectionWaits returns why nothing may be inspected, or nil. The lost node may have looked for viruses or secrecy marks that the
// defaults miss, and a registration cannot be taken back.
func (s *Service) InspectionWaits() error {
	if !s.awaitsHistory() {
		return s.inspectionReduced()
	}

	p, unread := s.formerProfile()
	if errors.Is(unread, registry.ErrNotFound) || unread == nil && !s.inspectsLess(p.Proposals) {
		return nil
	}
	return message.New("proposal.inspection_unknown")
}
