package console

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strings"
	"time"

	"dengbei/node/console/internal/tasks"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
)

// urgency orders the inbox.
type urgency int

const (
	critical urgency = iota
	overdue
	task
	warning
	upcoming
	information
)

// inboxEntry is one row: a task, a review or the alarms of a kind.
type inboxEntry struct {
	Kind         string // of [tasks.Kinds], or "alarm" or "duty"
	What, Title  string
	About        []string // IDs of things that have a name
	Count        uint32
	Since, Until int64
	Page         string            // below the console, where it is done; empty: in the row, or on none that the person has
	Notes        []*nodepb.DueItem // whose texts are shown
	ForOthers    bool

	Alarm                 alarmsOfKind
	Acknowledges, Jointly bool

	Review        *nodepb.Review
	Centre        string   // that has referred the review
	Mine, Decides bool     // the person has prepared it; she is offered its form
	Approvers     []string // who can take a second step in her place

	From    string  // the view to which its form leads back
	Refusal problem // of what was sent from this row

	id      string // the reminder's subject, or its target if it is merged
	urgency urgency
	of      tasks.Kind
}

// badge is a status: the key of its text, and its class.
type badge struct{ Key, Mood string }

// Badge returns the row's status.
func (e inboxEntry) Badge() badge {
	switch r := e.Review; {
	case r != nil && r.GetFailureReason() != "":
		return badge{"review." + r.GetState(), "bad"}
	case r != nil:
		return badge{"review." + r.GetState(), map[string]string{"waiting": "look", "approved": "look", "done": "good"}[r.GetState()]}
	case e.ForOthers && e.Alarm.Kind == "":
		return badge{"inbox.colleague", ""}
	}
	return [...]badge{
		critical: {"inbox.critical", "bad"}, overdue: {"inbox.overdue", "bad"}, task: {"inbox.task", "look"}, warning: {"inbox.warning", "look"},
		upcoming: {"inbox.upcoming", "info"}, information: {"inbox.information", "info"},
	}[e.urgency]
}

// Over reports whether its term has ended.
func (e inboxEntry) Over() bool { return e.Until > 0 && e.Until < time.Now().UnixMilli() }

// LastDay shows when its term ends. What ends at midnight is due on the day before.
func (e inboxEntry) LastDay() string {
	if day, atMidnight := strings.CutSuffix(moment(e.Until-1), " 23:59"); atMidnight {
		return day
	}
	return moment(e.Until)
}

// Counted returns the key of the text for its count. It never says 项, in which the rows themselves are counted.
func (e inboxEntry) Counted() string {
	if e.of.Traits&tasks.InBatches != 0 {
		return "inbox.batches"
	}
	return "inbox.several"
}

// hexID matches the IDs that mean nothing to people.
var hexID = regexp.MustCompile(`^[0-9a-f]{12,}$`)

func (c *console) entryOf(v *visit, i *nodepb.DueItem, kinds map[string]tasks.Kind) inboxEntry {
	name := c.kindOf(i, kinds)
	e := inboxEntry{
		Kind: name, What: v.l.word("due", name), Title: i.GetTitle(), Count: i.GetCount(), Since: i.GetSinceMillis(), Until: i.GetUntilMillis(),
		ForOthers: i.GetForOthers(), id: i.GetSubject(), urgency: task, of: kinds[name],
	}
	if c.actsOn(e.of) && (!e.ForOthers || e.of.Method == "") {
		e.Page = c.pageOf(e.of, i)
	}
	if e.of.Traits&tasks.Explained != 0 || e.Page == "" {
		e.Notes = []*nodepb.DueItem{i}
	}
	if e.of.Traits&tasks.Merged != 0 {
		e.id = i.GetTarget()
	}
	about := i.GetTarget()
	if about == "" || hexID.MatchString(about) {
		about = i.GetSubject()
	}
	for id := range strings.FieldsSeq(about) { // carriers are named by a medium and a year
		if !hexID.MatchString(id) && id != c.me.GetCode() && id != c.unit() {
			e.About = append(e.About, v.l.word("medium", id))
		}
	}
	switch {
	case name == "failure": // which may hide anything
		e.urgency = critical
	case e.of.Traits&tasks.MereNotice != 0:
		e.urgency = information
	case e.Over():
		e.urgency = overdue
	case e.Since == 0 && e.Until != 0:
		e.urgency = upcoming
	}
	return e
}

// addEntry appends an entry, or adds it to the row that has the same cause.
func addEntry(all []inboxEntry, e inboxEntry) []inboxEntry {
	i := slices.IndexFunc(all, func(o inboxEntry) bool { return e.of.Traits&tasks.Merged != 0 && o.Kind == e.Kind && o.id == e.id })
	if i < 0 {
		return append(all, e)
	}
	row := &all[i]
	row.Count, row.Until = row.Count+e.Count, min(row.Until, e.Until)
	row.About = slices.Compact(slices.Sorted(slices.Values(append(row.About, e.About...))))
	for _, note := range e.Notes {
		if !slices.ContainsFunc(row.Notes, func(o *nodepb.DueItem) bool { return o.GetText() == note.GetText() }) {
			row.Notes = append(row.Notes, note)
		}
	}
	return all
}

// addAlarms gives the alarms of a kind a row: that of a reminder with the same cause, if there is one.
func (c *console) addAlarms(v *visit, all []inboxEntry, a alarmsOfKind) []inboxEntry {
	i := slices.IndexFunc(all, func(e inboxEntry) bool { return e.of.Alarm == a.Kind && !e.ForOthers })
	if i < 0 {
		e := inboxEntry{Kind: "alarm", ForOthers: !c.handles(a), urgency: information}
		if page := tasks.AlarmPage(a.Kind); c.opens(page) {
			e.Page = page
		}
		i, all = len(all), append(all, e)
	}
	e := &all[i]
	e.Alarm, e.What, e.Acknowledges, e.Since = a, a.What(v.l.lang), c.acknowledges(a), cmp.Or(e.Since, a.Alarms[0].GetSinceMillis())
	e.Jointly = a.Subject() == alarm.Security && c.me.GetStaffing() == "small" && !c.onlyAuditor()
	if u, grave := map[alarm.Severity]urgency{alarm.Critical: critical, alarm.Warning: warning}[a.Severity()]; grave {
		e.urgency = u
	}
	return all
}

// opens reports whether the person may open an address without an ID in its path.
func (c *console) opens(address string) bool {
	path, _, _ := strings.Cut(address, "?")
	path, _, _ = strings.Cut(path, "#")
	return slices.ContainsFunc(Pages(), func(p Page) bool { return p.Pattern == "GET /"+path && c.may(p.Method) })
}

// entries returns what waits for the person's roles, the most urgent first. A source that fails is an entry too, and hides no other.
// All that it asks besides reminders is only counted in the audit log.
func (c *console) entries(ctx context.Context, v *visit, reminders method[nodepb.DueRequest, nodepb.DueReply]) (all []inboxEntry, complete bool) {
	g := [...]*gathering{{c: c, ctx: ctx}, {c: c, ctx: ctx}, {c: c, ctx: ctx}}
	items := want(g[0], "Inbox/List", reminders, nil).GetItems()
	alarms := want(g[1], "Operation/Alarms", c.Operation.Alarms, nil).GetAlarms()
	if want(g[2], "Setup/Checklist", c.Setup.Checklist, nil).GetShare() == "wanted" {
		all = append(all, inboxEntry{Kind: "duty", What: v.l.text("inbox.share_wanted"), Page: "share", urgency: critical})
	}
	failed := cmp.Or(g[0].err, g[1].err, g[2].err)
	if failed != nil {
		items = append(items, failureOf(failed))
	}
	kinds := tasks.Kinds()
	for _, i := range items {
		if e := c.entryOf(v, i, kinds); c.actsOn(e.of) {
			all = addEntry(all, e)
		}
	}
	for _, a := range byKind(alarms) {
		all = c.addAlarms(v, all, a)
	}
	all = append(all, c.dutiesDue(v)...)
	slices.SortStableFunc(all, func(a, b inboxEntry) int { return cmp.Compare(a.urgency, b.urgency) })
	return all, failed == nil
}

func failureOf(err error) *nodepb.DueItem {
	why := messageOf(err)
	return &nodepb.DueItem{Kind: "failure", Text: why.Text, Parts: rpc.PartsOf(why)}
}

func ownEntries(all []inboxEntry) []inboxEntry {
	return slices.DeleteFunc(slices.Clone(all), func(e inboxEntry) bool { return e.ForOthers })
}

// inbox returns what the person can act on, for the template "inbox-table". The menu of the same page counts these rows.
func (c *console) inbox(v *visit) []inboxEntry {
	counts := c.counts.current()
	all, _ := c.entries(v.ctx, v, c.Inbox.List)
	own := c.withReviews(v, ownEntries(all))
	for i := range own {
		own[i].From = "due"
	}
	counts.put(c.me, own)
	return own
}
