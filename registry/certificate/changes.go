package certificate

import (
	"strings"
	"time"

	"dengbei/registry/internal/beijing"
	"dengbei/registry/papers/page"
)

// Changes says why a record is not as it was registered, in one sentence for each event. A kind of a newer release is left out.
func (t *Texts) Changes(changes page.Later) string {
	var sentences []string
	for _, e := range changes {
		if key := "change." + e.Kind; t.texts[key] != "" {
			sentences = append(sentences, t.Text(key, "day", e.At.In(beijing.Zone).Format(time.DateOnly), "detail", e.Detail))
		}
	}
	if t.Lang() == DefaultLanguage {
		return strings.Join(sentences, "")
	}
	return strings.Join(sentences, " ")
}

func (t *Texts) changesOn(p Page) string {
	if p.Changes == nil {
		return ""
	}
	return t.Changes(*p.Changes)
}

// changeWarnings returns what a certificate or an item's proof says about the present state of its record.
func (t *Texts) changeWarnings(p Page) []string {
	switch changes := t.changesOn(p); {
	case changes != "":
		return []string{t.Text("certificate.changed", "changes", changes)}
	case p.Ended != "":
		return []string{t.Text("certificate.ended", "state", t.Text("state."+strings.ToLower(p.Ended)))}
	}
	return nil
}
