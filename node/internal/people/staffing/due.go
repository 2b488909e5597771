package staffing

import (
	"context"
	"time"

	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// Due lists the new accounts whose holders cannot sign in until a colleague gives them a password or another enrolment link.
func (s *Server) Due(ctx context.Context, now time.Time) (items []*nodepb.DueItem) {
	for _, a := range s.cfg.Accounts.List() {
		item := &nodepb.DueItem{Subject: a.Name + "@" + s.cfg.Centre, SinceMillis: max(call.MillisOf(a.Added), call.MillisOf(a.PasswordSince))}
		switch {
		case !a.Active() || a.Enrolled() || !a.SignedIn.IsZero() || a.Name == rpc.CallerOf(ctx).Subject.Account:
		case a.PasswordSince.IsZero() && s.cfg.Accounts.Staffing() != account.Small:
			item.Kind = "password"
			items = append(items, call.Remind(item, message.New("due.password")))
		case a.Key == "" && now.Sub(time.UnixMilli(item.GetSinceMillis())) > account.LinkValid:
			item.Kind = "enrolment"
			items = append(items, call.Remind(item, message.New("due.link_expired")))
		}
	}
	return items
}
