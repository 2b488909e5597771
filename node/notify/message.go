package notify

import (
	"cmp"
	"embed"
	"fmt"
	"strings"
	"time"

	"dengbei/node/alarm"
	"dengbei/node/config"
	"dengbei/registry/page"
)

//go:embed locale/*.json
var locale embed.FS

var texts = page.Builtin(locale)

// Message is what a webhook or a file gets; a mail has its title and text.
type Message struct {
	Type     string    `json:"type"` // alarm, digest or test
	Centre   string    `json:"centre"`
	At       time.Time `json:"at"`
	Title    string    `json:"title"`
	Text     string    `json:"text"` // all of it, for people
	Alarms   []Item    `json:"alarms"`
	BackedUp time.Time `json:"last_good_backup,omitzero"`
	Proven   time.Time `json:"last_proven_copy,omitzero"`
	Unknown  bool      `json:"dates_unknown,omitzero"` // these two could not be found out
}

// Item stands for the alarms of one kind.
type Item struct {
	Kind     alarm.Kind     `json:"kind"`
	Severity alarm.Severity `json:"severity"`
	Subject  alarm.Subject  `json:"subject"`
	Count    int            `json:"count"`
	Details  []string       `json:"details,omitempty"` // only if the rule asks for them
}

func compose(what string, r config.Rule, f Facts, alarms []alarm.Alarm) Message {
	t := texts(r.Language)
	m := Message{Type: what, Centre: f.Centre, At: f.At, Alarms: []Item{}, BackedUp: f.BackedUp, Proven: f.Proven, Unknown: f.Unknown}
	for i, a := range alarms {
		if i == 0 || a.Kind != alarms[i-1].Kind {
			m.Alarms = append(m.Alarms, Item{Kind: a.Kind, Severity: a.Kind.Severity(), Subject: a.Kind.Subject()})
		}
		item := &m.Alarms[len(m.Alarms)-1]
		if item.Count++; r.Details {
			item.Details = append(item.Details, a.Text)
		}
	}
	first := t.T("well")
	if len(alarms) > 0 {
		first = alarms[0].Kind.What(t.Lang)
	}
	m.Title = t.T("title."+what, "centre", f.Centre, "what", first)
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n\n", m.Title)
	for _, item := range m.Alarms {
		fmt.Fprintln(&b, t.T("item", "severity", item.Severity.In(t.Lang), "what", item.Kind.What(t.Lang), "n", item.Count))
		for _, d := range item.Details {
			fmt.Fprintf(&b, "  %q\n", d)
		}
		fmt.Fprintf(&b, "%s\n\n", item.Kind.Advice(t.Lang))
	}
	none := t.T("never")
	if f.Unknown {
		none = t.T("unknown")
	}
	fmt.Fprintln(&b, t.T("backed_up", "at", cmp.Or(t.At(f.BackedUp), none)))
	fmt.Fprintln(&b, t.T("proven", "at", cmp.Or(t.At(f.Proven), none)))
	fmt.Fprintln(&b, t.T("more"))
	m.Text = b.String()
	return m
}
