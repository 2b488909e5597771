package ledger

import (
	"time"

	"dengbei/node/internal/host/beijing"
	"dengbei/node/status/message"
)

// AbsentGuardian says why a centre without a guardian still deletes nothing, and names the way on. It returns nil if that is not so.
func (l *Ledger) AbsentGuardian(centre string) (*message.Message, error) {
	absent, err := l.State().AbsentGuardian(centre, l.Clock().UnixMilli())
	switch {
	case absent == nil:
		return nil, err
	case absent.UntilMillis == 0:
		return message.New("deletion.guardian_replaced", "centre", absent.Code), nil
	}

	until := time.UnixMilli(absent.UntilMillis).In(beijing.Zone).Format("2006-01-02 15:04")
	return message.New("deletion.guardian_left", "centre", absent.Code, "time", until), nil
}
