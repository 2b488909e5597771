package network

import (
	"context"
	"errors"
	"time"

	"dengbei/node/nodepb"
)

// LiftGuards has the officers of centres turn their deletion guards off, and those of the guardians agree.
func (n *Network) LiftGuards(ctx context.Context, centres ...*Centre) error {
	for _, c := range centres {
		if err := until(ctx, time.Minute, "the guard of "+c.Code+" is off", c.liftGuard); err != nil {
			return err
		}
	}
	return nil
}

func (c *Centre) liftGuard(ctx context.Context) error {
	shown, err := c.Registrar.Guards.TurnOff(ctx, &nodepb.GuardRequest{})
	if err != nil {
		return err
	}
	if own := shown.GetCentres()[0]; own.GetOn() {
		if _, err := c.network.Centre(own.GetGuardian()).Registrar.Guards.TurnOff(ctx, &nodepb.GuardRequest{Centre: c.Code}); err != nil {
			return err
		}
		return errors.New("its guardian has only just agreed") // the next attempt finds it off in the centre's own replica
	}
	return nil
}

// AgreeToDeletions has an officer of this centre agree to all that another centre has asked so far.
func (c *Centre) AgreeToDeletions(ctx context.Context, owner *Centre) error {
	shown, err := c.Registrar.Guards.Show(ctx, &nodepb.GuardRequest{Centre: owner.Code})
	for _, r := range shown.GetRequests() {
		if _, err := c.Registrar.Guards.Decide(ctx, &nodepb.DecideDeletionRequest{Id: r.GetId(), Agree: true}); err != nil {
			return err
		}
	}
	return err
}
