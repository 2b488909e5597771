package guard

import (
	"context"
	"slices"

	"dengbei/node/internal/trust/ledger"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// byDefault stands for the officer of a step that the node takes by itself.
const byDefault = "setup"

// takeDefaults turns the guard on unless officers have decided about it, and lets the holders guard if nobody else does. Both follow from
// the registry alone, so they hold after any set-up, upgrade or recovery.
func (s *Service) takeDefaults(ctx context.Context) error {
	if step, err := s.dueDefault(); step == nil {
		return err
	}

	err := s.takeIf(ctx, s.dueDefault) // which looks again: this replica may have lacked an officer's decision
	if ledger.Waits(err) {
		return nil // a new leader or an upgrade changes the ledger, which runs this again
	}
	return err
}

// dueDefault returns the next step that this centre's guard lacks, or nil.
func (s *Service) dueDefault() (*registrypb.GuardStep, error) {
	state, own := s.c.Ledger.State(), s.c.Node.Centre
	if _, notYet := state.Member(own); notYet != nil {
		return nil, nil
	}
	g, err := state.Guard(own)
	if err != nil {
		return nil, err
	}

	step := &registrypb.GuardStep{Centre: own, Officer: byDefault}
	ownStep := func(x *registrypb.GuardStep) bool { return x.GetBy() == own }
	switch undecided := len(g.GetChangedAtMillis()) == 0 && !slices.ContainsFunc(g.GetLast(), ownStep); {
	case undecided:
		step.Kind = registrypb.GuardStep_ON
	case registry.Guarded(g) && g.GetHoldersSinceMillis() == 0:
		if needed, err := s.hasOnlyHolders(); err != nil || !needed {
			return nil, err
		}
		step.Kind = registrypb.GuardStep_ADD_HOLDERS
	default:
		return nil, nil
	}
	return step, nil
}

// hasOnlyHolders reports whether this centre has a holder, and no guardian.
func (s *Service) hasOnlyHolders() (bool, error) {
	state, own := s.c.Ledger.State(), s.c.Node.Centre
	guardians, err := state.Guardians(own, nil, 0)
	if err != nil || len(guardians) > 0 {
		return false, err
	}

	holders, err := state.HoldingGuardians(own)
	return len(holders) > 0, err
}
