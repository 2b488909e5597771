package console

import (
	"cmp"
	"fmt"
	"time"

	"dengbei/node/console/internal/tasks"
	"dengbei/node/internal/host/beijing"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
)

type calendarPage struct {
	Month, Before, After string
	Days                 []day
	Overdue              []inboxEntry
	Empty                bool
}

type day struct {
	time.Time
	Today bool
	Items []inboxEntry
}

// Column is that of the day in a week that begins on Monday, from 1.
func (d day) Column() int { return (int(d.Weekday())+6)%7 + 1 }

func (c *console) calendar(v *visit) error {
	const layout = "2006-01"
	now := time.Now().In(beijing.Zone)
	first, err := time.ParseInLocation(layout, cmp.Or(v.value("month"), now.Format(layout)), beijing.Zone)
	if err != nil {
		return invalid("%w", message.New("input.month", "value", fmt.Sprintf("%.20q", v.value("month"))))
	}
	next := first.AddDate(0, 1, 0)
	due, err := c.Network.Due(v.ctx, &nodepb.DueRequest{Days: uint32(max(0, next.Sub(now).Hours()/24) + 1)})
	p := calendarPage{Month: first.Format(layout), Before: first.AddDate(0, -1, 0).Format(layout), After: next.Format(layout), Empty: true}
	for d := first; d.Before(next); d = d.AddDate(0, 0, 1) {
		p.Days = append(p.Days, day{Time: d, Today: d.Format(time.DateOnly) == now.Format(time.DateOnly)})
	}
	kinds := tasks.Kinds()
	for _, i := range due.GetItems() {
		// What ends at midnight is due on the day before.
		if e, at := c.entryOf(v, i, kinds), time.UnixMilli(i.GetUntilMillis()-1).In(beijing.Zone); at.Format(layout) == p.Month {
			p.Days[at.Day()-1].Items, p.Empty = addEntry(p.Days[at.Day()-1].Items, e), false
		} else if e.urgency <= overdue {
			p.Overdue = addEntry(p.Overdue, e)
		}
	}
	return c.show(v, "calendar", p, err)
}
