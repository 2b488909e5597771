package console

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"slices"
	"strings"
	"time"

	"dengbei/node/alarm"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
)

// alarmsOfKind share what is to be done.
type alarmsOfKind struct {
	alarm.Kind
	Alarms []*nodepb.Alarm
}

// Mood is that of their severity.
func (a alarmsOfKind) Mood() string {
	return map[alarm.Severity]string{alarm.Critical: "bad", alarm.Warning: "look"}[a.Severity()]
}

// Incidents returns the IDs of those that can be acknowledged.
func (a alarmsOfKind) Incidents() (ids []string) {
	for _, x := range a.Alarms {
		if x.GetTimes() > 0 {
			ids = append(ids, x.GetId())
		}
	}
	return ids
}

func byKind(all []*nodepb.Alarm) (kinds []alarmsOfKind) {
	for i, a := range all {
		if i == 0 || a.GetKind() != all[i-1].GetKind() {
			kinds = append(kinds, alarmsOfKind{Kind: alarm.Kind(a.GetKind())})
		}
		kinds[len(kinds)-1].Alarms = append(kinds[len(kinds)-1].Alarms, a)
	}
	return kinds
}

func (c *console) alarms(v *visit) error {
	r, err := c.Operation.Alarms(v.ctx, &nodepb.AlarmsRequest{})
	return c.show(v, "alarms", struct {
		Kinds []alarmsOfKind
		Rules []*nodepb.Notification
	}{byKind(r.GetAlarms()), r.GetNotifications()}, err)
}

func (c *console) acknowledge(v *visit) error {
	g := c.gather(v)
	for id := range strings.SplitSeq(v.value("ids"), " ") {
		need(g, c.Operation.Acknowledge, &nodepb.AcknowledgeRequest{Id: id})
	}
	return c.then(v, g.err, "alarms")
}

func (c *console) testNotifications(v *visit) error {
	_, err := c.Operation.Notify(v.ctx, &nodepb.NotifyRequest{})
	return c.then(v, err, "alarms")
}

func (c *console) settings(v *visit) error {
	r, err := c.Operation.Settings(v.ctx, &nodepb.SettingsRequest{})
	return c.show(v, "settings", r, err)
}

type recoveryPage struct {
	*nodepb.RecoveryProgress      // nil if none has run
	Needed                   bool // the repositories are not here
}

// Left is how many seconds the phase will take yet; 0 if nobody can say.
func (p recoveryPage) Left() float64 {
	if p.GetDone() == 0 || p.GetDone() >= p.GetTotal() {
		return 0
	}
	return time.Since(time.UnixMilli(p.GetSinceMillis())).Seconds() * float64(p.GetTotal()-p.GetDone()) / float64(p.GetDone())
}

func (c *console) recovery(v *visit) error {
	g := c.gather(v)
	p := recoveryPage{need(g, c.Operation.Safety, nil).GetRecovery(), need(g, c.Network.Status, nil).GetRecovering()}
	return c.show(v, "recovery", p, g.err)
}

type auditPage struct {
	Books      []*nodepb.Logbook
	Book       *nodepb.Logbook
	Entries    []logbook.Entry // the newest first
	From, Last uint64          // what was looked through
	Unreadable int
}

// Earlier is the last entry of the next page; 0 if there is none.
func (p auditPage) Earlier() uint64 { return p.From - 1 }

// searchedEntries is how many entries one page looks through.
const searchedEntries = 2000

func (c *console) audit(v *visit) error {
	all, err := c.Logbooks.List(v.ctx, &nodepb.ListLogbooksRequest{})
	p := auditPage{Books: all.GetLogbooks()}
	for _, b := range p.Books {
		if b.GetEntries() > 0 && (v.value("book") == "" || v.value("book") == b.GetServerId()) {
			p.Book = b
		}
	}
	if p.Book == nil {
		return c.show(v, "audit", p, err)
	}
	if p.Last, err = v.number("last"); err != nil {
		return err
	}
	p.Last = min(cmp.Or(p.Last, p.Book.GetEntries()), p.Book.GetEntries())
	p.From = max(p.Last, searchedEntries) - searchedEntries + 1
	var text []byte
	stream, err := c.Logbooks.Read(v.ctx, &nodepb.ReadLogbookRequest{ServerId: p.Book.GetServerId(), After: p.From - 1, Last: p.Last})
	err = each(stream, err, func(r *nodepb.ReadLogbookReply) error {
		text = append(text, r.GetLines()...)
		return nil
	})
	p.pick(text, v.value("text"), v.value("refused") != "")
	return c.show(v, "audit", p, err)
}

func (p *auditPage) pick(lines []byte, text string, refused bool) {
	for _, line := range slices.Backward(slices.Collect(bytes.Lines(lines))) {
		e, err := logbook.Parse(bytes.TrimSpace(line))
		if err != nil {
			p.Unreadable++
		} else if strings.Contains(e.Actor+" "+e.Action+" "+e.Object+" "+e.Address, text) && (!refused || e.Outcome == logbook.Refused) {
			e.Action = strings.TrimPrefix(e.Action, "dengbei.node.v1.")
			if p.Entries = append(p.Entries, e); len(p.Entries) == shownRows {
				p.From = e.Number
				return
			}
		}
	}
}

// each gives take the replies of a stream, unless opening it has failed.
func each[R any](stream interface{ Recv() (*R, error) }, err error, take func(*R) error) error {
	for err == nil {
		var r *R
		if r, err = stream.Recv(); errors.Is(err, io.EOF) {
			return nil
		} else if err == nil {
			err = take(r)
		}
	}
	return err
}
