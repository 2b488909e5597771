package form

import (
	"cmp"
	"embed"
	"errors"
	"fmt"
	"html/template"
	"io"
	"slices"
	"strconv"
	"strings"

	"dengbei/registry/inspection/fournature"
	"dengbei/registry/internal/clip"
	paper "dengbei/registry/papers/page"
	"dengbei/registry/text/locale"
)

//go:embed page.html
var pageHTML string

//go:embed locale/*.json
var localeFiles embed.FS

// ErrLanguage is returned for a language that has no texts.
var ErrLanguage = errors.New("no such language")

// Languages returns the languages that forms are printed in.
func Languages() []string { return []string{"zh-CN", "en"} }

// texts are those of one language, by key.
type texts map[string]string

func loadTexts(lang string) (texts, error) {
	if !slices.Contains(Languages(), lang) {
		return nil, fmt.Errorf("%w %.20q: choose one of %s", ErrLanguage, lang, strings.Join(Languages(), ", "))
	}
	return locale.Load(localeFiles, lang)
}

// text returns a sentence with its {places} filled in; pairs are names and values.
func (t texts) text(key string, pairs ...string) string {
	for i := 0; i+1 < len(pairs); i += 2 {
		pairs[i] = "{" + pairs[i] + "}"
	}
	return strings.NewReplacer(pairs...).Replace(t[key])
}

// Render writes a page without any reference to the outside, for the screen and for A4 paper, with the forms named, each on a sheet of its own.
func Render(w io.Writer, h *Handover, lang string, forms ...Kind) error {
	t, err := loadTexts(lang)
	if err != nil {
		return fmt.Errorf("forms: %w", err)
	}
	for _, k := range forms {
		if !slices.Contains(Kinds(), k) && k != Lists {
			return fmt.Errorf("forms: no form %.20q", k)
		}
	}
	p := page{t: t, Lang: lang, H: h, Forms: forms}
	tmpl, err := template.New("page").Parse(pageHTML)
	if err == nil {
		err = tmpl.Execute(w, p)
	}
	if err != nil {
		return fmt.Errorf("forms: %w", err)
	}
	return nil
}

// page is what the template asks.
type page struct {
	t     texts
	Lang  string
	H     *Handover
	Forms []Kind

	Abridged bool // H lacks something that [Lists] has
}

// Short returns the page for a sheet of the usual forms, with no more than fits on it.
func (p page) Short() page {
	if !p.H.Brief {
		return p
	}
	const numbers, packages, records = 6, 4, 8
	h := *p.H
	fit := func(n int, texts ...*string) {
		for _, s := range texts {
			p.Abridged, *s = p.Abridged || clip.Fit(*s, n) != *s, clip.Fit(*s, n)
		}
	}
	fit(80, &h.Name, &h.Content)
	fit(44, &h.Sender.Unit, &h.Receiver.Unit, &h.Retention)
	fit(24, &h.Fonds, &h.Years, &h.Carriers)
	fit(16, &h.Medium)
	h.Numbers, h.Packages = first(h.Numbers, numbers, &p.Abridged), first(h.Packages, packages, &p.Abridged)
	for i := range h.Packages {
		fit(40, &h.Packages[i].Content)
	}
	if h.Custody != nil {
		c := *h.Custody
		fit(100, &c.Agreement, &c.Reason, &c.Disclosure, &c.Reclassification)
		c.Records, h.Custody = first(c.Records, records, &p.Abridged), &c
		for i := range c.Records {
			fit(50, &c.Records[i].Title)
		}
	}
	p.H = &h
	return p
}

// first returns a copy of the first n of a list, and sets abridged if it has more.
func first[T any](list []T, n int, abridged *bool) []T {
	*abridged = *abridged || len(list) > n
	return slices.Clone(list[:min(len(list), n)])
}

// T returns a text that has no places to fill in.
func (p page) T(key string) string { return p.t[key] }

// Count is blank for what is unknown.
func (page) Count(n int) string {
	if n == 0 {
		return ""
	}
	return strconv.Itoa(n)
}

// Volume is bytes rounded, and exactly.
func (p page) Volume(n int64) string {
	if n == 0 {
		return ""
	}
	return p.t.text("volume", "size", p.size(n, Gigabytes(n)+" GB"), "bytes", strconv.FormatInt(n, 10))
}

// GB and MB are for columns. Those of the earlier layout name the unit in their heading.
func (p page) GB(n int64) string { return p.size(n, Gigabytes(n)) }
func (p page) MB(n int64) string { return p.size(n, fmt.Sprintf("%.3f", float64(n)/1e6)) }

func (p page) size(n int64, earlier string) string {
	if p.H.Brief {
		return paper.Size(uint64(n))
	}
	return earlier
}

// Parties returns the sender and the receiver.
func (p page) Parties() []*Party { return []*Party{&p.H.Sender, &p.H.Receiver} }

// Unregistered is the decision on a delivery that has no number, such as a return. Without it the transfer form reads as an acceptance.
func (p page) Unregistered() string {
	if len(p.H.Numbers) > 0 || p.H.Custody != nil {
		return ""
	}
	return clip.Fit(p.H.Receiver.Conclusion, 80)
}

// Natures are the rows of the transfer form.
func (page) Natures() []fournature.Nature {
	return []fournature.Nature{fournature.Authenticity, fournature.Integrity, fournature.Usability, fournature.Safety}
}

// Verdict says what a party found of one nature, and how much of it nobody has looked at; blank for a sender who looked at nothing.
func (p page) Verdict(party *Party, n fournature.Nature) string {
	v := party.verdict(n)
	var said []string
	say := func(key string, count int) {
		if count > 0 {
			said = append(said, p.t.text(key, "n", strconv.Itoa(count), "date", strings.Join(v.statements, ", ")))
		}
	}
	say("verdict."+string(v.result), v.done)
	say("verdict.carried", v.carried)
	if v.done > 0 {
		say("verdict.open", v.open)
	} else if party == &p.H.Receiver {
		say("verdict.unchecked", v.open)
	}
	say("verdict.covered", v.covered)
	return strings.Join(said, p.t["semicolon"])
}

// checkRow is an item of the inspection with the result of either party.
type checkRow struct{ ID, Name, Sender, Receiver string }

// Checks joins what both parties looked at, item by item.
func (p page) Checks() []checkRow {
	var rows []checkRow
	for side, party := range p.Parties() {
		for _, c := range party.Checks {
			i := slices.IndexFunc(rows, func(r checkRow) bool { return r.ID == c.ID })
			if i < 0 {
				rows, i = append(rows, checkRow{ID: c.ID, Name: c.Name.In(p.Lang)}), len(rows)
			}
			result := p.t["result."+string(c.Result)]
			if c.Carried {
				result = p.t["result.carried"]
			} else if c.Statement != "" {
				result = p.t.text("result.covered", "date", c.Statement)
			}
			if side == 0 {
				rows[i].Sender = result
			} else {
				rows[i].Receiver = result
			}
		}
	}
	skipped := p.t["result."+string(fournature.Skip)]
	return slices.DeleteFunc(rows, func(r checkRow) bool { // so that the signatures stay on the sheet
		return p.H.Brief && cmp.Or(r.Sender, skipped) == skipped && cmp.Or(r.Receiver, skipped) == skipped
	})
}

// Omitted says how many rows the continuation sheet leaves out.
func (p page) Omitted() string { return p.t.text("omitted", "n", strconv.Itoa(p.H.Omitted)) }

// Row counts from 1.
func (page) Row(i int) int { return i + 1 }

// Join puts a list on one line.
func (page) Join(s []string) string { return strings.Join(s, "  ") }
