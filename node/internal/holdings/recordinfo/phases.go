package recordinfo

import (
	"strings"

	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// Unsettled returns the submissions that are on their way, and those that were returned and not handed in again. Imports have none.
func (s *Reader) Unsettled() []intake.Summary {
	return append(s.c.Quarantine.List(intake.Filter{Phases: append(WaitingPhases(), intake.Announced), Except: Importing}),
		s.c.Quarantine.List(intake.Filter{Phases: []intake.Phase{intake.Returned}, Uncorrected: true, Except: Importing})...)
}

// PhaseName is how a state is called in answers.
func PhaseName(p intake.Phase) string { return strings.ToLower(string(p)) }

// WaitingPhases returns the phases in which submissions wait for something to be done with them.
func WaitingPhases() []intake.Phase {
	return []intake.Phase{intake.Received, intake.Inspected, intake.Accepted, intake.Snapshotted}
}

// StateName is how the state of a record is called in answers. published says whether a checkpoint covers it.
func StateName(rec *registrypb.Record, published bool) string {
	return PhaseName(StateReached(rec, published))
}

// StateReached is [registry.StateOf], and knows of the certificate.
func StateReached(rec *registrypb.Record, published bool) life.State {
	state := registry.StateOf(rec)
	if next, err := life.Next(state, life.Certify, nil); err == nil && published && rec.GetStatementSignature() != "" {
		return next
	}
	return state
}
