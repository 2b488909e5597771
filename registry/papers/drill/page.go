package drill

import (
	"embed"
	"fmt"
	"io"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/registry/papers/page"
)

//go:embed page.html
var pageHTML string

//go:embed locale/*.json
var localeFiles embed.FS

// Render writes the page of a report: raw is the file, r what [Verify] made of it, name that of the centre for people.
func Render(w io.Writer, raw []byte, r *Report, name, lang string) error {
	c, err := page.Load(localeFiles, lang)
	if err != nil {
		return err
	}
	return page.Render(w, pageHTML, view{Catalogue: c, R: r, Name: name, Digest: digest.Of(raw).Hex(), Edition: Edition})
}

// Lead says in a sentence what came of a drill.
func Lead(r *Report, lang string) (string, error) {
	c, err := page.Load(localeFiles, lang)
	if err != nil {
		return "", err
	}
	return view{Catalogue: c, R: r}.Lead(), nil
}

// view is what the template asks.
type view struct {
	*page.Catalogue
	R                     *Report
	Name, Digest, Edition string
}

func (v view) Lead() string {
	kind := ""
	if v.R.Kind == Keys {
		kind = "keys."
	}
	return v.T("lead."+kind+string(v.R.Result()), "back", v.R.Count(Back), "failed", v.R.Count(Failed), "not_run", v.R.Count(NotRun))
}

func (v view) What() string {
	if v.R.Whole {
		return v.T("what.whole")
	}
	return v.T("what." + string(v.R.Kind))
}

func (v view) By() string {
	if v.R.By == System {
		return v.T("by.system")
	}
	return v.R.By
}

// Subject names what a line is about.
func (v view) Subject(t Trial) string {
	if number, copies, ok := t.group(); ok {
		return v.T("summarised.whole", "group", number, "copies", copies)
	}
	switch {
	case t.Repository != "":
		return t.Repository
	case v.R.Kind == Keys:
		return v.T("summarised.keys", "keys", t.standsFor())
	case t.Result != Back:
		return v.T("summarised.copies", "copies", t.standsFor())
	}
	return v.T("summarised")
}

func (v view) Detail(t Trial) string {
	if _, _, ok := t.group(); ok {
		return ""
	}
	return t.Detail
}

func (v view) Outcome(t Trial) string {
	key := string(t.Result)
	if t.Result == Back && v.R.Kind == Keys {
		key = "back.keys"
	}
	if t.Cause == "" {
		return v.T(key)
	}
	return v.T(key) + " · " + v.T(string(t.Cause))
}

func (v view) Amount(t Trial) string {
	if t.Result != Back {
		return ""
	}
	amount := v.T("amount_is", "records", t.Records, "files", t.Files, "mb", fmt.Sprintf("%.1f", float64(t.SizeBytes)/1e6))
	if t.DestroyedItems > 0 {
		amount += " · " + v.T("destroyed_is", "items", t.DestroyedItems)
	}
	if t.Opened > 0 {
		amount += " · " + v.T("opened_is", "files", t.Opened, "findings", t.Findings)
	}
	return amount
}

func (v view) Took(t Trial) string {
	if t.Result != Back {
		return ""
	}
	return v.Span(time.Duration(t.Millis) * time.Millisecond)
}

func (v view) RPO() string {
	worst, ok := v.R.RPO()
	if !ok {
		return v.T("rpo.none")
	}
	x := v.R.Exposed
	text := v.T("rpo", "since", v.At(x.Since), "backups", x.Backups, "worst", v.Span(worst), "uncopied", x.Uncopied)
	if v.R.receiptsRefuted() {
		text += v.T("rpo.refuted")
	}
	return text
}

func (v view) RTO() string {
	all, back, ok := v.R.RTO()
	switch {
	case !ok:
		return v.T("rto.none")
	case !back:
		return v.T("rto.never")
	}
	return v.T("rto", "all", v.Span(all))
}

func (v view) Limit(d time.Duration) string {
	if d == Unbounded {
		return v.T("unbounded")
	}
	return v.Span(d)
}

// held is a grade with what the report says about it, as keys of texts.
type held struct {
	Level    int
	Grade    Grade
	RPO, RTO string
}

func (v view) Grades() (out []held) {
	for _, g := range Grades() {
		rpo, rto := v.R.Against(g)
		out = append(out, held{g.Level, g, string(rpo), string(rto)})
	}
	return out
}
