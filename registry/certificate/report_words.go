package certificate

import (
	_ "embed"
	"fmt"
	"html/template"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"
)

//go:embed report.html
var reportHTML string

// ReportWords is a verification report in the words of one language.
type ReportWords struct {
	Lead     string   // who answers which question
	Findings []string // one sentence or two for each, and for each conversion that differs
	Records  []string // whether each registration counts
	Basis    []string // what the answer rests on
	Not      string   // what it does not say
}

// Words says in words what a report says. authority is the name of the answering authority; empty stands for its code.
func (r *Report) Words(t *Texts, authority string) ReportWords {
	if authority == "" {
		authority = r.Authority
	}
	w := ReportWords{Lead: t.Text("report.lead", "authority", authority, "time", r.IssuedAt.Format(time.DateTime), "id", r.ID), Not: t.Text("report.not")}
	for _, f := range r.Findings {
		w.Findings = append(w.Findings, r.sentence(t, f))
	}
	for _, x := range r.Records {
		s := t.Text("report.registered", "number", x.Number, "time", x.RegisteredAt.Format(time.DateTime), "position", strconv.FormatUint(x.Position, 10))
		switch ended := x.EndedAt.Format(time.DateTime); x.Standing {
		case InForce:
			s += t.Text("report.in_force")
		case Cancelled:
			s += t.Text("report.cancelled", "time", ended)
		case Superseded:
			s += t.Text("report.superseded", "time", ended)
		case Destroyed: // the report does not say why
			s += t.Text("report.destroyed", "time", ended)
		}
		if w.Records = append(w.Records, s); x.ConversionDiffers {
			w.Findings = append(w.Findings, t.Text("report.conversion_differs", "number", x.Number))
		}
		if x.Lost {
			w.Findings = append(w.Findings, t.Text("report.lost", "number", x.Number))
		}
		if x.Incomplete {
			w.Findings = append(w.Findings, t.Text("report.incomplete", "number", x.Number))
		}
	}
	switch r.Scope {
	case ScopeAuthority:
		w.Basis = append(w.Basis, t.Text("report.scope_authority"))
	case ScopeAsker:
		w.Basis = append(w.Basis, t.Text("report.scope_asker"))
	case ScopeRecord:
		w.Basis = append(w.Basis, t.Text("report.scope_record"))
	}
	w.Basis = append(w.Basis, t.Text("report.basis", "size", strconv.FormatUint(r.LogSize, 10), "origin", r.Origin))
	return w
}

func (r *Report) sentence(t *Texts, f Finding) string {
	numbers := strings.Join(f.Numbers, " · ")
	switch f.Subject {
	case SubjectFile:
		switch f.Result {
		case Yes:
			s := t.Text("report.file_yes", "asked", f.Asked, "numbers", numbers)
			if f.More {
				s += t.Text("report.more")
			}
			return s
		case No:
			if r.Scope == ScopeRecord {
				return t.Text("report.file_outside", "asked", f.Asked)
			}
			return t.Text("report.file_no", "asked", f.Asked)
		default:
			return t.Text("report.file_unknown", "asked", f.Asked, "unread", strconv.FormatUint(r.Unread, 10))
		}
	case SubjectRecord:
		if f.Result == Yes {
			return t.Text("report.record_yes", "asked", f.Asked)
		}
		return t.Text("report.record_no", "asked", f.Asked)
	case SubjectCertificate:
		if f.Result == Yes {
			return t.Text("report.certificate_yes", "asked", f.Asked, "numbers", numbers)
		}
		return t.Text("report.certificate_no", "asked", f.Asked)
	default:
		if f.Result == Yes {
			return t.Text("report.content_yes", "asked", f.Asked)
		}
		return t.Text("report.content_unknown", "asked", f.Asked)
	}
}

// RenderReportHTML writes a verification report as a self-contained page, for the screen and for A4 paper, with room for a seal. Its QR
// codes carry the report file: see [FromPaper]. page.Changes are those of the one record that it names.
func RenderReportHTML(w io.Writer, r *Report, page Page) error {
	t, err := LoadTexts(page.Lang)
	if err != nil {
		return err
	}
	data := struct {
		ReportWords
		Style                                 template.CSS
		Lang, Title, ID, Authority, Date, Key string
		HowToCheck                            string
		Answer                                Result
		Differs, Lost                         bool
		Codes                                 []pageCode
		T                                     func(key string) string
	}{
		ReportWords: r.Words(t, page.Authority), Style: pageCSS, Lang: t.Lang(), Title: page.Title, ID: r.ID, Authority: page.Authority,
		Date: r.IssuedAt.Format(time.DateOnly), Key: r.Key, Answer: r.Answer(), T: func(key string) string { return t.Text(key) },
	}
	if changes := t.changesOn(page); changes != "" {
		data.Records = append(data.Records, t.Text("report.note", "changes", changes))
	}
	if data.Title == "" {
		data.Title = t.Text("report.title")
	}
	if data.Authority == "" {
		data.Authority = r.Authority
	}
	data.Differs = slices.ContainsFunc(r.Records, func(x ReportedRecord) bool { return x.ConversionDiffers })
	data.Lost = slices.ContainsFunc(r.Records, func(x ReportedRecord) bool { return x.Lost })
	if data.Codes, err = codesOf(r.raw); err != nil {
		return err
	}
	data.HowToCheck = t.Text("report.check", "codes", t.codesNote(t.Text("report.with_codes"), len(data.Codes)))
	if err := render(w, reportHTML, data); err != nil {
		return fmt.Errorf("verification report page %s: %w", r.ID, err)
	}
	return nil
}
