package ingest

import (
	"errors"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/intake"
)

func (d *Pipeline) isRestricted() bool { return d.restricted != nil && d.restricted() }

// Has reports whether a submission is whole in the quarantine, or registered.
func (d *Pipeline) Has(id digest.Digest) bool {
	if s, err := d.quarantine.Load(id); err == nil && s.Phase != intake.Announced {
		return true
	}
	_, err := d.ledger.State().Outcome(d.cfg.Centre, id.Bytes())
	return err == nil
}

// AdoptRegistered accepts the submissions that wait for a decision here although the registry has them, as after a rollback of the data
// directory.
func (d *Pipeline) AdoptRegistered() error {
	for _, sub := range d.quarantine.List(intake.Filter{Phases: []intake.Phase{intake.Inspected}}) {
		o, err := d.ledger.State().Outcome(d.cfg.Centre, sub.ID.Bytes())
		if errors.Is(err, registry.ErrNotFound) {
			continue
		}
		if err != nil {
			return err
		}
		err = d.SetState(sub.ID, func(s *intake.State) error {
			if s.Phase != intake.Inspected {
				return errChanged
			}
			s.Phase, s.DecidedBy, s.Numbers = intake.Accepted, "registry", numbersOf(o)
			return nil
		})
		if err != nil && !errors.Is(err, errChanged) {
			return err
		}
	}
	return nil
}

// postpone reports whether an inspection has to wait. The submission then says why, and does not count as stuck.
func (d *Pipeline) postpone(id digest.Digest) bool {
	if d.waits == nil {
		return false
	}
	why := d.waits()
	if why == nil {
		return false
	}

	d.mu.Lock()
	defer d.mu.Unlock()
	d.retries[id] = &retryState{why: message.Of(why), until: time.Now().Add(standBack)}
	return true
}
