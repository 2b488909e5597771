package reconciliation

import (
	"embed"
	"fmt"
	"io"
	"path"
	"strconv"
	"strings"

	"dengbei/chunkstore/digest"
	"dengbei/registry/papers/page"
)

//go:embed page.html
var pageHTML string

//go:embed locale/*.json
var localeFiles embed.FS

var texts = page.Builtin(localeFiles)

// Render writes the page of a report: raw is the file, r what [Verify] made of it, name that of the centre for people.
func Render(w io.Writer, raw []byte, r *Report, name, lang string) error {
	c, err := page.Load(localeFiles, lang)
	if err != nil {
		return err
	}
	return page.Render(w, pageHTML, view{Catalogue: c, R: r, Name: name, Digest: digest.Of(raw).Hex()})
}

// Summary says what a report comes to, then what is not registered, a sentence each, and last what it does not prove.
func (r *Report) Summary(lang string) []string { return view{Catalogue: texts(lang), R: r}.Summary() }

// view is what the template asks.
type view struct {
	*page.Catalogue
	R            *Report
	Name, Digest string
}

func (v view) Summary() []string {
	r := v.R
	lines := []string{v.T("lead."+string(r.Verdict()), "registry", v.amount(r.Registry), "unread", r.Unread)}
	add := func(key string, c Count) {
		if c != (Count{}) {
			lines = append(lines, v.T(key, "amount", v.amount(c)))
		}
	}
	add("lead.difference", difference(r.Source, r.Registry, r.Outdated))
	add("lead.outdated", r.Outdated)
	for _, p := range r.Problems {
		if p.Kind == KindDamaged || p.Kind == KindDeleted {
			lines = append(lines, v.T("lead."+p.Kind, "n", p.Count))
		}
	}
	add("lead.unaccounted", r.Source.unaccounted())
	add("lead.waiting", r.Source.Waiting)
	add("lead.set_aside", r.Source.SetAside)
	add("lead.missing", r.Source.Missing)
	return append(lines, v.T("lead.not_proved"))
}

func (v view) amount(c Count) string {
	amount := v.T("amount", "items", v.N(c.Items), "files", v.N(c.Files), "bytes", v.N(c.SizeBytes))
	if c.Rows != 0 {
		return v.T("amount_rows", "rows", v.N(c.Rows), "amount", amount)
	}
	return amount
}

// N writes a number in groups of three digits.
func (view) N(n int64) string {
	s := strconv.FormatInt(n, 10)
	for i := len(s) - 3; i > 0 && s[i-1] != '-'; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}

// line is a row of a table of counts.
type line struct {
	Key string
	Count
	HasRows bool
}

// Lines returns the parts of s, the registry's count, and the difference. Unless all is set, what is empty is left out.
func (view) Lines(s Sums, registry, outdated Count, all bool) (lines []line) {
	for _, l := range []line{
		{"total", s.Total, true}, {"registered", s.Registered, true}, {"set_aside", s.SetAside, true}, {"missing", s.Missing, true},
		{"waiting", s.Waiting, true}, {"registry", registry, false}, {"outdated", outdated, false},
		{"difference", difference(s, registry, outdated), false},
	} {
		if all || l.Count != (Count{}) {
			lines = append(lines, l)
		}
	}
	return lines
}

// Named lists the rows of a kind, and says how many are left out. Each catalogue is named once.
func (v view) Named(p Problem) string {
	if p.Kind == KindDeleted { // a blocked record is not named
		return "–"
	}

	var names []string
	var last Row
	for _, x := range v.R.Rows {
		if x.Kind != p.Kind {
			continue
		}
		name := ""
		if x.Catalogue > 0 && x.Catalogue <= len(v.R.Catalogues) && (x.Catalogue != last.Catalogue || x.Sheet != last.Sheet) {
			name = fmt.Sprint(path.Base(v.R.Catalogues[x.Catalogue-1].Path), " ", x.Sheet, " ")
		}
		if x.Number > 0 {
			name += v.T("row", "n", x.Number)
		}
		if x.Kind == KindDamaged {
			name = x.Record
		} else if x.Record != "" {
			name += v.T("in_record", "number", x.Record)
		}
		if name = strings.TrimSpace(name); name != "" {
			names, last = append(names, name), x
		}
	}
	if n := uint64(len(names)); n > 0 && n < p.Count {
		names = append(names, v.T("more_rows", "n", p.Count-n))
	}
	return strings.Join(names, v.T("separator"))
}
