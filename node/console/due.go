package console

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"dengbei/node/alarm"
	"dengbei/node/identity"
	"dengbei/node/internal/beijing"
	"dengbei/node/message"
	"dengbei/node/nodepb"
	"dengbei/registry/registrypb"
)

// dueItem is something that only a person can do.
type dueItem struct {
	*nodepb.DueItem
	What   string // it is, in the language of the page
	Page   string // where it is done; empty: on none that the person has
	Urgent bool
}

// hexID matches the subjects that mean nothing to people.
var hexID = regexp.MustCompile(`^[0-9a-f]{12,}$`)

// Named reports whether the subject is something that has a name.
func (i dueItem) Named() bool { return !hexID.MatchString(i.GetSubject()) }

// rank has what is urgent first, and what is for colleagues or the command line last.
func (i dueItem) rank() int { return slices.Index([]bool{i.Urgent, i.Page != "", true}, true) }

func (c *console) dueItems(v *visit, g *gathering, alarms []*nodepb.Alarm) (items []dueItem) {
	for _, a := range byKind(alarms) {
		if !c.handles(a.Kind) {
			continue
		}
		items = append(items, dueItem{&nodepb.DueItem{Subject: a.Severity().In(v.l.lang), SinceMillis: a.Alarms[0].GetSinceMillis()},
			a.What(v.l.lang), c.path("alarms"), a.Mood() == "bad"})
	}
	items = slices.Concat(items, c.ownDue(v, g, want(g, "Network/Due", c.Network.Due, nil)), c.dutiesDue(v))
	slices.SortStableFunc(items, func(a, b dueItem) int { return a.rank() - b.rank() })
	return items
}

// handles reports whether an alarm is for the person to act on.
func (c *console) handles(k alarm.Kind) bool {
	switch {
	case k == alarm.Conversion, k == alarm.Version:
		return c.is(identity.Registrar)
	case k == alarm.StandIn: // each officer has a reminder of her own
		return false
	case k == alarm.Inspection:
		return c.is(identity.Custodian)
	case k == alarm.Secrecy:
		return c.is(identity.Security) || c.may("Submissions/Confirm")
	case k == alarm.Lost:
		return c.is(identity.Operator) || c.may("Submissions/Confirm")
	case k.Subject() == alarm.Security && k != alarm.Collector:
		return c.is(identity.Auditor) || c.is(identity.Security)
	}
	return c.is(identity.Operator)
}

// dueMethods has the method that settles each kind of reminder. A kind that is not listed is for everybody who is told of it.
var dueMethods = map[string]string{
	"decision": "Submissions/Confirm", "correction": "Submissions/Decide", "parts": "Submissions/Confirm", "use": "Uses/Decide",
	"verification": "Verifications/Decide", "copies": "Network/PutAgreement", "agreement": "Network/PutAgreement", "carrier": "Carriers/List",
	"division": "Divisions/Consent", "closure": "Closures/Accept", "version": "Submissions/Confirm", "policy": "Submissions/Decide",
	"removal": "Network/Remove", "report": "Registrants/Change", "appraisal": "Disposals/Appraise", "disposal": "Disposals/Appraise",
	"retention": "Disposals/Appraise", "application": "Registrants/Decide", "credential": "Network/AddRegistrant", "succession": "Registrants/Change",
	"delivery": "Registrants/Change", "case": "Registrants/Change", "proposal": "Settings/Change", "receipt": "Submissions/Confirm",
	"transfer": "Submissions/Confirm", "custody": "Submissions/Confirm", "supervision": "Supervision/Add", "purge": "Purges/Show",
	"inspection": "Records/Inspect", "pause": "Settings/Change", "quota": "Settings/Change", "time-stamp": "Settings/Change",
	"chain":    "AuthorityChains/Install",
	"deletion": "Settings/Change", "share": "Shares/Split", "protection": "Placement/Decide", "opening": "Openings/Decide",
	"secrecy": "Submissions/Confirm", "appointment": "Appointments/Appoint",
}

// ownDue keeps the reminders that the person can act on. The node has done that for a unit.
func (c *console) ownDue(v *visit, g *gathering, due *nodepb.DueReply) (items []dueItem) {
	reviews := sync.OnceValue(func() []*nodepb.Review { return want(g, "Reviews/Decide", c.Reviews.List, nil).GetReviews() })
	for _, i := range due.GetItems() {
		own := dueMethods[i.GetKind()] == "" || c.is(identity.Registrant) || c.may(dueMethods[i.GetKind()])
		switch i.GetKind() {
		case "review": // the preparer has something to do only after the approval
			r := find(reviews(), func(r *nodepb.Review) bool { return r.GetId() == i.GetSubject() })
			own = r != nil && (r.GetPreparedBy() == c.me.GetAccount()) == (r.GetState() == "approved" && r.GetCollect())
		case "appraisal", "removal", "protection": // the second step is for a colleague of the officer whom the reminder names
			own = own && !slices.ContainsFunc(i.GetParts(), func(p *nodepb.MessagePart) bool {
				return p.GetParams()["name"] == c.me.GetAccount()+"@"+c.me.GetCode()
			})
		case "disposal": // of carriers, if it is about a repository
			own = own || repositoryID.MatchString(i.GetSubject()) && c.may("Carriers/List")
		case "share":
			own = own || i.GetSubject() == c.me.GetAccount()+"@"+c.me.GetCode()
		case "agreement": // both directions are one proposal
			i.Subject = c.partner(g, i.GetSubject())
			own = own && !slices.ContainsFunc(items, func(o dueItem) bool {
				return o.GetKind() == i.GetKind() && o.GetSubject() == i.GetSubject() && o.GetUntilMillis() == i.GetUntilMillis()
			})
			if strings.Contains(i.GetSubject(), "/") { // with a unit
				own = c.may("Registrants/Change")
			}
		}
		if own {
			items = append(items, c.dueItem(v, i))
		}
	}
	return items
}

// partner returns the other centre of an agreement.
func (c *console) partner(g *gathering, id string) string {
	a := find(want(g, "Network/Agreements", c.Network.Agreements, nil).GetAgreements(), func(a *registrypb.Agreement) bool { return a.GetId() == id })
	if a.GetOwner() == c.me.GetCode() {
		return a.GetHolder()
	}
	return cmp.Or(a.GetOwner(), id)
}

func (c *console) dueItem(v *visit, i *nodepb.DueItem) dueItem {
	over := i.GetUntilMillis() > 0 && i.GetUntilMillis() < time.Now().UnixMilli()
	x := dueItem{DueItem: i, What: v.l.word("due", i.GetKind()), Urgent: over || i.GetKind() == "failure"} // which may hide anything
	if c.is(identity.Registrant) && v.l.has("own."+i.GetKind()) {
		x.What = v.l.word("own", i.GetKind())
	}
	where := map[string][2]string{
		"decision": {"Submissions/Decide", "decision"}, "correction": {"Submissions/List", "submissions?state=returned"},
		"parts": {"Submissions/List", "submissions?state=announced"}, "review": {"Reviews/List", "reviews"}, "use": {"Uses/Decide", "uses?waiting=1"},
		"verification": {"Verifications/Decide", "verifications?waiting=1"}, "copies": {"Placement/Plan", "network"},
		"agreement": {"Network/Agreements", "agreements"}, "carrier": {"Carriers/List", "media"}, "keys": {"Backups/Present", "escrow"},
		"division": {"Divisions/Consent", "divisions"}, "closure": {"Closures/Accept", "divisions"}, "version": {"Records/Show", "records/" + i.GetSubject()},
		"share": {"Shares/Show", "escrow"}, "chain": {"AuthorityChains/Install", "keys"}, "opening": {"Openings/List", "openings"},
		"policy": {"Settings/AutoApproval", "policy"}, "removal": {"Network/Members", "members"}, "report": {"Registrants/Reports", "reports"},
		"appraisal": {"Disposals/List", "disposals"}, "disposal": {"Disposals/List", "disposals"}, "retention": {"Disposals/Appraise", "disposals/appraise"},
		"application": {"Registrants/Decide", "units"}, "credential": {"Network/AddRegistrant", "units"}, "succession": {"Registrants/Show", "units/show?id=" + i.GetSubject()},
		"proposal": {"Reinstatement/Show", "due/recovered"}, "receipt": {"Reinstatement/Show", "due/recovered"},
		"transfer": {"Custody/List", "transfers"}, "custody": {"Custody/Show", "transfers/show?id=" + i.GetSubject()},
		"supervision": {"Supervision/Show", "matters/" + i.GetSubject()}, "purge": {"Purges/Show", "records/purge-progress?id=" + i.GetSubject()},
		"request":  {"Uses/Show", "uses/" + i.GetSubject()},
		"stand-in": {"Appointments/Show", "people/superior"}, "appointment": {"Appointments/Appoint", "people/appoint"},
		"secrecy": {"Submissions/Confirm", "submissions?state=inspected&registrant=" + i.GetSubject()},
	}[i.GetKind()]
	if i.GetKind() == "decision" && !c.may(where[0]) {
		where = [2]string{"Submissions/Confirm", "inspection"}
	}
	if i.GetKind() == "disposal" && repositoryID.MatchString(i.GetSubject()) {
		if x.What = v.l.word("due", "offline_copies"); c.may("Carriers/List") {
			where = [2]string{"Carriers/List", "media"}
		}
	}
	if where[0] != "" && c.may(where[0]) {
		x.Page = c.prefix + where[1]
	}
	return x
}

func (c *console) due(v *visit) error { return c.showDue(v, "due") }

func (c *console) showDue(v *visit, page string) error {
	g := c.gather(v)
	alarms := want(g, "Operation/Alarms", c.Operation.Alarms, nil)
	items := c.dueItems(v, g, alarms.GetAlarms())
	return c.show(v, page, map[string]any{"Items": items, "Known": alarms != nil || c.is(identity.Registrant)}, g.err)
}

type calendarPage struct {
	Month, Before, After string
	Days                 []day
	Overdue              []dueItem
	Empty                bool
}

type day struct {
	time.Time
	Today bool
	Items []dueItem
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
	for _, i := range due.GetItems() {
		// What ends at midnight is due on the day before.
		if x, at := c.dueItem(v, i), time.UnixMilli(i.GetUntilMillis()-1).In(beijing.Zone); at.Format(layout) == p.Month {
			p.Days[at.Day()-1].Items, p.Empty = append(p.Days[at.Day()-1].Items, x), false
		} else if x.Urgent {
			p.Overdue = append(p.Overdue, x)
		}
	}
	return c.show(v, "calendar", p, err)
}
