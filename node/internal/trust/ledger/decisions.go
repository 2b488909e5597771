package ledger

import (
	"cmp"
	"errors"
	"slices"

	"dengbei/node/message"
	"dengbei/node/rpc"
	"dengbei/registry"
)

// Unconfirmed is the time from which recoveries may have lost a centre's decisions. The zero value says that nothing is to be confirmed.
type Unconfirmed struct {
	Recoveries               uint32 // number of the newest of them
	SinceMillis, UntilMillis int64
	Restricts                bool
}

// Unconfirmed returns what a centre has to confirm, also for those that it has taken over.
func (l *Ledger) Unconfirmed(centre string) (u Unconfirmed, _ error) {
	state := l.State()
	network, err := state.Network()
	if errors.Is(err, registry.ErrNotFound) { // an empty replica has no records either
		return u, nil
	}

	own := func(code string) bool { return state.CentreOf(code) == centre }
	for i, r := range network.GetRecoveries() {
		if !slices.ContainsFunc(r.GetUnconfirmed(), own) {
			continue
		}
		jump := r.GetContinuation().GetJump()
		u.Recoveries, u.UntilMillis = uint32(i+1), r.GetAtMillis()
		u.SinceMillis = cmp.Or(u.SinceMillis, jump.GetKnownUntilMillis())
		u.Restricts = u.Restricts || jump.GetRestricts()
	}
	return u, err
}

// CheckDecisions returns an error matching [rpc.ErrState] while a centre may give out and destroy nothing.
func (l *Ledger) CheckDecisions(centre string) error {
	u, err := l.Unconfirmed(centre)
	if u.Restricts {
		return message.New("decisions.unconfirmed", "centre", centre).Wrap(rpc.ErrState)
	}
	return err
}
