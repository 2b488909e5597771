// Package later has the texts and tables of the page on which officers confirm decisions after a recovery or a break-in.
package later

import (
	"net/url"
	"strconv"

	"dengbei/node/console/internal/widget"
	"dengbei/node/nodepb"
)

// Words puts values into the reader's language.
type Words struct {
	Text   func(key string, values ...any) string
	Name   func(account string) string
	Note   func(note string) string
	Moment func(millis int64) string
	Record func(number, title string) widget.Cell
}

// Missing says what a recovery may have lost, and what to do.
func (w Words) Missing(reply *nodepb.LaterDecisionsReply) []string {
	texts := []string{w.Text("later.missing", w.Moment(reply.GetSinceMillis()), w.Moment(reply.GetUntilMillis()))}
	if reply.GetRestricted() {
		texts = append(texts, w.Text("later.restricted"))
	}
	return append(texts, w.Text("later.how"))
}

// Places leads to the pages on which decisions are made.
func (w Words) Places() []widget.Link {
	return []widget.Link{
		{Text: w.Text("later.records"), Href: "records", Plain: true},
		{Text: w.Text("later.disposals"), Href: "disposals", Plain: true},
		{Text: w.Text("later.openings"), Href: "openings", Plain: true},
	}
}

// Logged returns a row for each decision that the audit log has.
func (w Words) Logged(entries []*nodepb.LostEntry) (rows [][]widget.Cell) {
	names := map[string]string{"Purges/Block": "later.block", "Purges/Approve": "later.purge", "Disposals/Hold": "later.hold"}
	for _, e := range entries {
		rows = append(rows, []widget.Cell{
			{Text: w.Moment(e.GetAtMillis())}, {Text: w.Name(e.GetActor())}, {Text: w.Text(names[e.GetAction()])}, w.Record(e.GetObject(), ""),
		})
	}
	return rows
}

// BreakIn says when the server was in other hands, and what to do.
func (w Words) BreakIn(b *nodepb.BreakInDecisions) []string {
	return []string{w.Text("later.break_in", w.Moment(b.GetSinceMillis()), w.Moment(b.GetUntilMillis()), b.GetTotal()), w.Text("later.undo"),
		w.Text("later.unlisted")}
}

// Decided returns a row for each decision of a break-in.
func (w Words) Decided(b *nodepb.BreakInDecisions) (rows [][]widget.Cell) {
	names := map[string]string{
		"access": "later.access", "mark": "later.mark", "opening": "later.opening", "lift": "later.lift", "unblock": "later.unblock",
		"appraisal": "later.appraisal", "cancellation": "later.cancellation", "assignment": "later.assignment", "transfer": "later.transfer",
		"withdrawal": "later.withdrawal", "version": "later.version", "hold": "later.hold", "block": "later.block",
		"correction": "later.correction", "cancelled": "later.cancelled", "amendment": "later.amendment", "unit": "later.unit",
		"browser": "later.browser",
	}
	for _, d := range b.GetDecisions() {
		what := widget.Cell{Text: w.Text(names[d.GetKind()]), Note: w.Note(d.GetNote())}
		if d.GetUnreadable() {
			what.Note = w.Text("later.unreadable")
		}

		subject := w.Record(d.GetSubject(), "")
		switch d.GetKind() {
		case "unit", "browser":
			subject = widget.Cell{Text: d.GetSubject(), Href: "units/show?id=" + url.QueryEscape(d.GetSubject())}
		case "access":
			subject = widget.Cell{Text: w.Text("later.request"), Href: "uses/" + url.PathEscape(d.GetSubject())}
		}
		rows = append(rows, []widget.Cell{{Text: w.Moment(d.GetAtMillis())}, {Text: w.Name(d.GetBy())}, what, subject})
	}
	return rows
}

// Next leads to the decisions after those that are shown, if there are any.
func (w Words) Next(b *nodepb.BreakInDecisions, skipped uint32) []widget.Link {
	next := int(skipped) + len(b.GetDecisions())
	if next >= int(b.GetTotal()) {
		return nil
	}
	return []widget.Link{{Text: w.Text("later.next", int(b.GetTotal())-next), Href: "members/later-decisions?skip=" + strconv.Itoa(next), Plain: true}}
}
