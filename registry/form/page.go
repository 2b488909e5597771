package form

import (
	"embed"
	"errors"
	"fmt"
	"html/template"
	"io"
	"slices"
	"strconv"
	"strings"

	"dengbei/registry/fournature"
	"dengbei/registry/locale"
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
		if !slices.Contains(Kinds(), k) {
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

// Volume is bytes in GB, and exactly.
func (p page) Volume(n int64) string {
	if n == 0 {
		return ""
	}
	return p.t.text("volume", "gb", Gigabytes(n), "bytes", strconv.FormatInt(n, 10))
}

// GB is the number alone, for columns that name the unit.
func (page) GB(n int64) string { return Gigabytes(n) }

// MB is for single items, most of which would have 0.000 GB.
func (page) MB(n int64) string { return fmt.Sprintf("%.3f", float64(n)/1e6) }

// Parties returns the sender and the receiver.
func (p page) Parties() []*Party { return []*Party{&p.H.Sender, &p.H.Receiver} }

// Natures are the rows of the transfer form.
func (page) Natures() []fournature.Nature {
	return []fournature.Nature{fournature.Authenticity, fournature.Integrity, fournature.Usability, fournature.Safety}
}

// Verdict says what a party found of one nature, and how much of it nobody has looked at; blank for a sender who looked at nothing.
func (p page) Verdict(party *Party, n fournature.Nature) string {
	v := party.verdict(n)
	if v.result == "" && v.open > 0 && party == &p.H.Receiver {
		return p.t.text("verdict.unchecked", "n", strconv.Itoa(v.open))
	} else if v.result == "" {
		return ""
	}
	s := p.t.text("verdict."+string(v.result), "n", strconv.Itoa(v.done))
	if v.open > 0 {
		s += p.t.text("verdict.open", "n", strconv.Itoa(v.open))
	}
	return s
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
			if side == 0 {
				rows[i].Sender = result
			} else {
				rows[i].Receiver = result
			}
		}
	}
	return rows
}

// Omitted says how many rows the continuation sheet leaves out.
func (p page) Omitted() string { return p.t.text("omitted", "n", strconv.Itoa(p.H.Omitted)) }

// Row counts from 1.
func (page) Row(i int) int { return i + 1 }

// Join puts a list on one line.
func (page) Join(s []string) string { return strings.Join(s, "  ") }
