package ledger

import (
	"cmp"
	"errors"
	"slices"

	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// Unconfirmed is the time from which recoveries or rollbacks may have lost a centre's decisions. The zero value says that nothing is to be confirmed.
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
	if err != nil {
		return u, err
	}

	gaps, err := l.gapsOf(centre, network)
	for _, g := range gaps {
		if g.Confirmed {
			continue
		}
		u.Recoveries = cmp.Or(u.Recoveries, gapNumbers+uint32(len(gaps)))
		u.SinceMillis, u.UntilMillis = min(cmp.Or(u.SinceMillis, g.SinceMillis), g.SinceMillis), max(u.UntilMillis, g.UntilMillis)
		u.Restricts = true
	}
	return u, err
}

// Registered returns the number of the recovery to confirm in the registry, or 0 if there are only [Gaps].
func (u Unconfirmed) Registered() uint32 {
	if u.Recoveries > gapNumbers {
		return 0
	}
	return u.Recoveries
}

// WithholdWhile has [Ledger.CheckDecisions] return what doubt returns, unless that is nil.
func (l *Ledger) WithholdWhile(doubt func() error) { l.doubt.Store(&doubt) }

// CheckDestruction returns an error while this server withholds its records, and so may lack a hold or a stop. Even a purge waits then.
func (l *Ledger) CheckDestruction() error {
	if doubt := l.doubt.Load(); doubt != nil {
		if err := (*doubt)(); errors.Is(err, registry.ErrRebuilding) {
			return err
		}
	}
	return nil
}

// CheckDecisions returns an error while a centre may give out and destroy nothing. It matches [rpc.ErrState] where officers have to confirm.
func (l *Ledger) CheckDecisions(centre string) error {
	if doubt := l.doubt.Load(); doubt != nil {
		if err := (*doubt)(); err != nil {
			return err
		}
	}

	u, err := l.Unconfirmed(centre)
	if u.Restricts {
		return message.New("decisions.unconfirmed", "centre", centre).Wrap(rpc.ErrState)
	}
	if err != nil {
		return err
	}
	return l.checkBreakIns(centre)
}

// CheckRecord is [Ledger.CheckDecisions] for the description of one record. One that was registered after the recovery has lost no block.
func (l *Ledger) CheckRecord(centre string, rec *registrypb.Record) error {
	refusal := l.CheckDecisions(centre)
	if !errors.Is(refusal, rpc.ErrState) || l.RegistryAhead() { // its dates would make an old record look new
		return refusal
	}

	if u, err := l.Unconfirmed(centre); err == nil && rec.GetRegisteredAtMillis() > u.UntilMillis {
		return nil
	}
	return refusal
}
