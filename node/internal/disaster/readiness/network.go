package readiness

import (
	"errors"
	"slices"

	"dengbei/node/internal/disaster/replacement"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
)

// checkRoute reports the refusal that the recovery itself would give, without the general reason that follows it.
func (a *assessment) checkRoute() error {
	err := a.route.Obstacle(a.state)
	if err == nil {
		return nil
	}
	parts := message.Of(err).Parts
	if !errors.Is(err, rpc.ErrState) || len(parts) == 0 {
		return err
	}

	if parts[0].Code == "loss.ca_not_escrowed" { // whose text is for the time after the loss
		a.task(blocked, onEscrow, message.New("recoverable.ca_never_split"))
	} else {
		a.task(blocked, onNetwork, message.In(parts[0].Text, err))
	}
	return nil
}

func (a *assessment) findSilent() {
	online := a.Online()
	for _, m := range a.route.Survivors {
		if !slices.Contains(online, registry.MemberID(m)) {
			a.silent = append(a.silent, m.GetCode())
		}
	}
}

// checkSurvivors says who declares the loss, and which of the centres that the recovery needs are away.
func (a *assessment) checkSurvivors() error {
	holder := a.route.CAHolder.GetCode()
	if a.route.NeedsCAShares() {
		a.explain(message.New("recoverable.declared_anywhere"))
	} else {
		a.explain(message.New("recoverable.declared_at", "names", a.namesOf(holder)))
	}

	without, err := replacement.RouteFor(a.state, append([]string{a.Centre}, a.silent...))
	if err != nil {
		return err
	}
	for _, code := range a.silent {
		if without.Forced() || code == holder {
			a.needed = append(a.needed, code)
		}
	}
	if len(a.needed) > 0 {
		a.task(atRisk, onNetwork, message.New("recoverable.silent", "names", a.namesOf(a.needed...)))
	}
	return nil
}
