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
