package ledger

import (
	"slices"

	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/registrypb"
)

// checkBreakIns returns an error until a centre's officers have checked what was decided during each break-in. The thief may have
// unblocked or opened any record, and those decisions are in force.
func (l *Ledger) checkBreakIns(centre string) error {
	all, err := l.State().BreakIns(centre)
	if slices.ContainsFunc(all, func(b *registrypb.BreakIn) bool { return b.GetConfirmedAtMillis() == 0 }) {
		return message.New("decisions.unchecked", "centre", centre).Wrap(rpc.ErrState)
	}
	return err
}

// StolenKeysSince returns the time of a centre's last revert, or 0 if it has retired its keys since. A recovery brings back those that the thief has.
func (l *Ledger) StolenKeysSince(centre string) (revertedAtMillis int64, _ error) {
	state := l.State()
	all, err := state.BreakIns(centre)
	if err != nil {
		return 0, err
	}
	for _, b := range all {
		if b.GetCentre() == centre { // the keys of a centre that has merged into this one protect nothing new
			revertedAtMillis = max(revertedAtMillis, b.GetRevertedAtMillis())
		}
	}
	if revertedAtMillis == 0 {
		return 0, nil
	}

	members, err := state.AllMembers()
	retiredSince := func(m *registrypb.Member) bool {
		return m.GetCode() == centre && m.GetKeysRetiredAtMillis() >= revertedAtMillis
	}
	if err != nil || slices.ContainsFunc(members, retiredSince) {
		return 0, err
	}
	return revertedAtMillis, nil
}
