package readiness

import (
	"dengbei/node/status/message"
	"dengbei/registry"
)

// checkAlarms keeps a centre from being green while a failing copy would go unnoticed. The checklist has the task.
func (a *assessment) checkAlarms() {
	if !a.AlarmsReach() {
		a.problem(unwatched, onRecipients, message.New("recoverable.unwatched"))
	}
}

// checkGuardian says so if the deletion guard is on, and has nobody to ask.
func (a *assessment) checkGuardian() error {
	g, err := a.state.Guard(a.Centre)
	if err != nil || !registry.Guarded(g) {
		return err
	}

	if absent, err := a.Ledger.AbsentGuardian(a.Centre); err != nil {
		return err
	} else if absent != nil {
		a.cautions = append(a.cautions, noteOf(absent, onAgreements))
		return nil
	}

	guardians, err := a.state.Guardians(a.Centre, nil, 0)
	if err == nil && len(guardians) == 0 {
		a.cautions = append(a.cautions, noteOf(message.New("recoverable.no_guardian"), onAgreements))
	}
	return err
}
