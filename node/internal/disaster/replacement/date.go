package replacement

import (
	"time"

	"dengbei/node/internal/host/beijing"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// unaskedAge is how old a backup may be before people have to give the date. A lone server believes a step of the same size.
const unaskedAge = 4 * 24 * time.Hour

// CheckDate compares this machine's clock with the date that people have given as today's. A recovery without any survivor has no other
// clock to ask, and dates the registry, the jump in the numbers and the new credentials.
func CheckDate(backedUp, now time.Time, today string) error {
	here := now.In(beijing.Zone)
	switch {
	case today == "" && now.Sub(backedUp) > unaskedAge:
		return message.New("loss.date_needed").Wrap(rpc.ErrState)
	case today != "" && today != here.Format(time.DateOnly):
		return message.New("loss.other_date", "time", here.Format(time.DateTime)).Wrap(rpc.ErrState)
	}
	return nil
}
