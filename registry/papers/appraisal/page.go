package appraisal

import (
	"embed"
	"errors"
	"fmt"
	"html/template"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"dengbei/registry/internal/beijing"
	"dengbei/registry/item"
	paper "dengbei/registry/papers/page"
	"dengbei/registry/text/locale"
)

//go:embed page.html
var pageHTML string

//go:embed locale/*.json
var localeFiles embed.FS

// ErrLanguage is returned for a language that has no texts.
var ErrLanguage = errors.New("no such language")

// ErrNothingDestroyed is returned for the certificate of a destruction that has not taken place.
var ErrNothingDestroyed = errors.New("nothing of it is destroyed yet, so that there is nothing to certify")

// Languages returns the languages that papers are printed in.
func Languages() []string { return []string{"zh-CN", "en"} }

// Kind names a paper.
type Kind string

// The papers.
const (
	PaperReport      Kind = "report"      // 鉴定报告
	PaperList        Kind = "list"        // 销毁清册
	PaperCertificate Kind = "certificate" // 销毁证明
)

// Kinds returns all papers in the order in which they are printed.
func Kinds() []Kind { return []Kind{PaperReport, PaperList, PaperCertificate} }

// Papers is all that the papers say. Zero times and empty texts are unknown, and blank on paper.
type Papers struct {
	ID         string
	Authority  string // its name
	Report     *Report
	Records    []Record // those of the report, and the new scans and other versions that are destroyed with them
	PreparedBy string
	PreparedAt time.Time
	ApprovedBy string
	ApprovedAt time.Time
	Releases   []Release
	Later      paper.Later
}

// Kinds returns the papers that the appraisal has. One that only gives terms has nothing but its report.
func (p *Papers) Kinds() []Kind {
	if len(page{P: p}.Doomed()) == 0 {
		return []Kind{PaperReport}
	}
	return Kinds()
}

// Record is what is known of a record, or of an item, beside the verdict.
type Record struct {
	Number      string
	Title       string
	Unit        string
	Files       uint64
	Bytes       uint64
	DestroyedAt time.Time // zero: it is not

	Code        string // of an item: its archival code (档号)
	SharedFiles uint64 // of an item: how many of its files stay with another item
	VersionOf   string // what the report names, if this is destroyed as another version of it
}

// Release is one registered order (销毁令).
type Release struct {
	Repository string
	Order      uint64
	At         time.Time
	By         string
	Witnesses  []string
	Copies     []Copy
	Media      paper.Media
	Compared   bool     // other records were searched for the destroyed files
	Sharing    []string // numbers of those that kept one
	Unsearched []string // repositories that could not be searched in full

	Others   []OtherCopy
	Searches paper.Searches // of the owner's data directory
}

// OtherCopy may have destroyed content, and is beyond the reach of the order. It keeps a certificate open through an incomplete [Copy],
// or if its kind is returned, unknown_media, missing_key, submission or store.
type OtherCopy struct {
	Kind, Subject string
	Times         uint32
	LastAt        time.Time
}

func openKinds() []string {
	return []string{"returned", "unknown_media", "missing_key", "submission", "store"}
}

// Copy is a copy at a centre.
type Copy struct {
	Centre    string
	DeletedAt time.Time // zero: the centre has not said so
	Files     uint64
	Bytes     uint64

	Away        bool      // it follows no orders now
	Locked      bool      // object lock keeps it from deleting
	LockedUntil time.Time // zero: no end is known
	Incomplete  bool      // it has obeyed the order, and may still have the content; DeletedAt is zero
	HadNone     bool      // it was allowed to fetch the content, and has signed at DeletedAt that it had not
}

// texts are those of one language, by key.
type texts map[string]string

func loadTexts(lang string) (texts, error) {
	if !slices.Contains(Languages(), lang) {
		return nil, fmt.Errorf("%w %.20q: choose one of %s", ErrLanguage, lang, strings.Join(Languages(), ", "))
	}
	return locale.Load(localeFiles, lang)
}

// Render writes a page without any reference to the outside, for the screen and for A4 paper, each paper on a sheet of its own.
func Render(w io.Writer, p *Papers, lang string, kinds ...Kind) error {
	t, err := loadTexts(lang)
	if err != nil {
		return fmt.Errorf("papers of an appraisal: %w", err)
	}
	x := page{t: t, Lang: lang, P: p, Kinds: kinds}
	if slices.Contains(kinds, PaperCertificate) && len(x.Destroyed()) == 0 {
		return fmt.Errorf("certificate of destruction: %w", ErrNothingDestroyed)
	}
	tmpl, err := template.New("page").Parse(pageHTML)
	if err == nil {
		err = tmpl.Execute(w, x)
	}
	if err != nil {
		return fmt.Errorf("papers of an appraisal: %w", err)
	}
	return nil
}

// page is what the template asks.
type page struct {
	t     texts
	Lang  string
	P     *Papers
	Kinds []Kind
}

// T returns a text.
func (p page) T(key string) string { return p.t[key] }

// Time is blank for what is unknown.
func (page) Time(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.In(beijing.Zone).Format(time.DateTime)
}

// Count is blank for what is unknown.
func (page) Count(n uint64) string {
	if n == 0 {
		return ""
	}
	return strconv.FormatUint(n, 10)
}

// Row counts from 1.
func (page) Row(i int) int { return i + 1 }

// Join puts a list on one line.
func (page) Join(s []string) string { return strings.Join(s, "、") }

// row is a record with its verdict.
type row struct {
	Record
	Verdict string
	Reason  string
	doomed  bool
}

// Rows returns all records and items.
func (p page) Rows() (out []row) {
	known := map[string]Record{}
	for _, r := range p.P.Records {
		known[r.Number] = r
	}
	for _, v := range p.P.Report.verdicts() {
		r := row{Record: known[v.Number], Reason: v.Reason, doomed: v.KeepUntil == Destroy}
		r.Number = v.Number
		switch v.KeepUntil {
		case Destroy:
			r.Verdict = p.t["verdict.destroy"]
		case Permanent:
			r.Verdict = p.t["verdict.permanent"]
		default:
			r.Verdict = strings.ReplaceAll(p.t["verdict.until"], "{year}", strconv.Itoa(v.KeepUntil))
		}
		out = append(out, r)
	}
	return out
}

// rowsWithScans adds the new scans and other versions, which have no verdict of their own.
func (p page) rowsWithScans() []row {
	rows, appraised := p.Rows(), map[string]bool{}
	for _, r := range rows {
		appraised[r.Number] = true
	}

	for _, r := range p.P.Records {
		if !appraised[r.Number] {
			rows = append(rows, row{Record: r, doomed: true})
		}
	}
	return rows
}

// Doomed returns the records that are to be destroyed, or are.
func (p page) Doomed() []row {
	return slices.DeleteFunc(p.rowsWithScans(), func(r row) bool { return !r.doomed })
}

// Destroyed returns the records whose content is gone.
func (p page) Destroyed() []row {
	return slices.DeleteFunc(p.rowsWithScans(), func(r row) bool { return r.DestroyedAt.IsZero() })
}

// Scope counts what was destroyed. It states no size unless that of every row is known.
func (p page) Scope() string {
	var records, items, files, size uint64
	sized := p.t["scope_size"]
	for _, r := range p.Destroyed() {
		if _, err := item.ParseID(r.Number); err == nil {
			items++
		} else {
			records++
		}
		if files, size = files+r.Files, size+r.Bytes; r.Files == 0 && r.Title == "" {
			sized = ""
		}
	}
	return strings.NewReplacer("{records}", fmt.Sprint(records), "{items}", fmt.Sprint(items), "{files}", fmt.Sprint(files), "{bytes}", fmt.Sprint(size)).
		Replace(p.t["scope_count"] + sized)
}

// Left reports whether something is not proven to be gone: a copy at a centre, or one on a carrier.
func (p page) Left() bool {
	return slices.ContainsFunc(p.P.Releases, func(r Release) bool {
		return r.Media.Remain() ||
			slices.ContainsFunc(r.Others, func(c OtherCopy) bool { return slices.Contains(openKinds(), c.Kind) }) ||
			slices.ContainsFunc(r.Copies, func(c Copy) bool { return c.DeletedAt.IsZero() })
	})
}

// Deletion says when a copy was deleted, or why it may still be there.
func (p page) Deletion(c Copy) string {
	switch {
	case c.HadNone:
		return p.t["had_none"] + " · " + p.Time(c.DeletedAt)
	case !c.DeletedAt.IsZero():
		return p.Time(c.DeletedAt)
	case c.Incomplete:
		return p.t["incomplete"]
	case !c.LockedUntil.IsZero():
		return p.t["locked_until"] + " " + p.Time(c.LockedUntil)
	case c.Locked:
		return p.t["locked"]
	case c.Away:
		return p.t["away"]
	}
	return p.t["not_deleted"]
}

// Other says what another copy is.
func (p page) Other(c OtherCopy) string {
	return strings.NewReplacer("{times}", fmt.Sprint(c.Times), "{time}", p.Time(c.LastAt)).Replace(p.t["other."+c.Kind])
}

// Witnesses returns everybody who has witnessed an order, once.
func (p page) Witnesses() (names []string) {
	for _, r := range p.P.Releases {
		for _, w := range r.Witnesses {
			if !slices.Contains(names, w) {
				names = append(names, w)
			}
		}
	}
	return names
}
