package ingest

import (
	"errors"
	"slices"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/intake"
)

// An unregistered submission that has a blocked or purged item is withheld; package leftover says which. It shows only how far it is, and
// officers can only turn it down.

// notWithheld returns an error matching kind for a submission that is withheld.
func (d *Pipeline) notWithheld(id digest.Digest, kind error) error {
	hold, err := d.leftovers.HoldOn(id)
	if hold != nil {
		return hold.Why().Wrap(kind)
	}
	return err
}

// withoutWithheld takes back the acceptance of the submissions that are withheld, and returns the others.
func (d *Pipeline) withoutWithheld(due []intake.Summary) []intake.Summary {
	return slices.DeleteFunc(due, func(sub intake.Summary) bool {
		withheld, err := d.awaitsBlock(&sub)
		if withheld {
			err = d.SetState(sub.ID, func(s *intake.State) error {
				if s.Phase == intake.Accepted {
					s.Phase, s.Report, s.Inspection, s.DecidedBy, s.OfficerOnly = intake.Received, digest.Digest{}, "", "", true
				}
				return nil
			})
		}
		if err != nil {
			d.setBack(sub.ID, err)
		}
		return withheld || err != nil
	})
}

// awaitsBlock reports whether a block keeps an accepted submission from being registered.
func (d *Pipeline) awaitsBlock(sub *intake.Summary) (bool, error) {
	if recordinfo.IsScan(sub.Batch) || recordinfo.IsConversion(sub.Batch) {
		return d.hasBlockedOriginal(sub.ID)
	}

	hold, err := d.leftovers.HoldOn(sub.ID)
	return hold != nil, err
}

// hasBlockedOriginal reports new scans or a conversion that the registry would refuse only until a block ends.
func (d *Pipeline) hasBlockedOriginal(id digest.Digest) (bool, error) {
	state := d.ledger.State()
	if _, err := recordinfo.RecordsOf(state, d.cfg.Centre, id); err == nil { // it brings back a lost record, which has its own blocks
		return false, nil
	}

	sub, _ := d.quarantine.Summary(id)
	if source, err := recordinfo.SourceOf(state, sub.Batch); source != nil || err != nil {
		return err == nil && registry.Blocked(source.Record), err
	}

	err := d.notScanOfBlocked(id)
	if errors.Is(err, registry.ErrBlocked) {
		return true, nil
	}
	return false, err
}

// blankWithheld takes out of a view what may name the item, and says why. Reasons that were given during the block are meant for the unit.
func (s *Service) blankWithheld(v *nodepb.Submission, st *intake.State) error {
	v.Erasable = s.pipeline.leftovers.IsErasable(st.ID)
	hold, err := s.pipeline.leftovers.HoldOn(st.ID)
	if hold == nil {
		return err
	}

	v.WithheldFor, v.Title, v.EarlierReasons = hold.Record, "", nil
	v.LastError, v.LastErrorParts = hold.Why().Text, rpc.PartsOf(hold.Why())
	if st.ChangedAt.Before(hold.Since) {
		v.Reasons = nil
	}
	return nil
}

// taskTitle returns the title for the task about a submission. Nobody is asked to send again what was returned before its block.
func (s *Service) taskTitle(sub *intake.Summary) (title string, isTask bool) {
	hold, err := s.pipeline.leftovers.HoldOn(sub.ID)
	if hold == nil && err == nil {
		return s.titles.of(sub.ID, func() string { return s.quarantine.Title(sub.ID) }), true
	}
	return "", hold == nil || sub.Phase != intake.Returned || sub.ChangedAt.After(hold.Since)
}

// eraseRefused erases a submission that keeps a paper open, when an officer refuses it although it is turned down already. It returns its last view.
func (s *Service) eraseRefused(id digest.Digest, v *nodepb.Submission, officer identity.Subject, reasons []string) (*nodepb.Submission, error) {
	if len(reasons) == 0 {
		return nil, message.New("decision.no_reason").Wrap(rpc.ErrInvalid)
	}
	if err := s.pipeline.leftovers.Erase(id); err != nil {
		return nil, err
	}

	s.pipeline.announce()
	v.State, v.Reasons, v.DecidedBy = recordinfo.PhaseName(intake.Refused), reasons, officer.String()
	v.LastError, v.LastErrorParts = "", nil
	return v, nil
}
