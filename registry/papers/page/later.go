package page

import (
	"embed"
	"html/template"
	"slices"
	"strings"
	"time"
)

//go:embed locale/*.json
var localeFiles embed.FS

var laterTexts = Builtin(localeFiles)

// Event is something that happened after a paper was signed.
type Event struct {
	At              time.Time // zero = not recorded
	Kind            string    // names its sentence, such as purged
	Subject, Detail string
}

// Later are the events that are printed beside a paper.
type Later []Event

// HTML returns them oldest first in one element, <aside id="later">, or nothing if there are none.
func (l Later) HTML(lang string) template.HTML {
	if len(l) == 0 {
		return ""
	}
	t := laterTexts(lang)
	var b strings.Builder
	b.WriteString(`<aside id="later"><div style="border: 1px dashed; padding: 0 1rem"><h2 style="font-size: 1.05rem">` + t.T("later") + `</h2><ul>`)
	for _, e := range slices.SortedStableFunc(slices.Values(l), func(a, b Event) int { return a.At.Compare(b.At) }) {
		line := t.At(e.At) + " " + t.T("later."+e.Kind, "subject", e.Subject, "detail", e.Detail)
		b.WriteString(`<li data-kind="` + template.HTMLEscapeString(e.Kind) + `">` + template.HTMLEscapeString(line) + `</li>`)
	}
	return template.HTML(b.String() + `</ul></div></aside>`)
}
