package notify

import (
	"cmp"
	"embed"
	"fmt"
	"slices"
	"strings"
	"time"

	"dengbei/node/config"
	"dengbei/node/status/alarm"
	"dengbei/registry/papers/page"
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
	m.Text = m.text(t, withDetails)
	return m
}

// length says how much a text tells of each kind of alarm.
type length int

const (
	kindsOnly length = iota
	withAdvice
	withDetails
)

func (m Message) text(t *page.Catalogue, l length) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n\n", m.Title)
	for _, item := range m.Alarms {
		fmt.Fprintln(&b, t.T("item", "severity", item.Severity.In(t.Lang), "what", item.Kind.What(t.Lang), "n", item.Count))
		if l >= withDetails {
			for _, d := range item.Details {
				fmt.Fprintf(&b, "  %q\n", d)
			}
		}
		if l >= withAdvice {
			fmt.Fprintf(&b, "%s\n\n", item.Kind.Advice(t.Lang))
		}
	}
	none := t.T("never")
	if m.Unknown {
		none = t.T("unknown")
	}
	fmt.Fprintln(&b, t.T("backed_up", "at", cmp.Or(t.At(m.BackedUp), none)))
	fmt.Fprintln(&b, t.T("proven", "at", cmp.Or(t.At(m.Proven), none)))
	fmt.Fprintln(&b, t.T("more"))
	return b.String()
}

// chatText returns the text for a robot. To fit it leaves out details, then advice, then the least severe kinds, and says so.
func (m Message) chatText(t *page.Catalogue, maxBytes int) string {
	// Feishu and WeCom read tags such as <at> in plain text, and details may have file names.
	plain := strings.NewReplacer("<", "＜").Replace
	text := plain(m.text(t, withDetails))
	shorten := func(l length) { text = plain(m.text(t, l) + t.T("shortened")) }
	if len(text) > maxBytes {
		shorten(withAdvice)
	}
	m.Alarms = slices.Clone(m.Alarms)
	slices.SortStableFunc(m.Alarms, func(a, b Item) int { return b.Severity.Rank() - a.Severity.Rank() })
	for ; len(text) > maxBytes && len(m.Alarms) > 0; m.Alarms = m.Alarms[:len(m.Alarms)-1] {
		shorten(kindsOnly)
	}
	return text
}
