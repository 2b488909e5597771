package fournature

import (
	_ "embed"
	"errors"
	"fmt"
	"html/template"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"dengbei/registry/intake"
	"dengbei/registry/internal/beijing"
)

//go:embed page.html
var pageHTML string

// ErrLanguage is returned for a language without texts.
var ErrLanguage = errors.New("unknown language: want zh-CN or en")

// In returns m in lang.
func (m Message) In(lang string) string {
	if lang == LangEn {
		return m.En
	}
	return m.Zh
}

type pageFinding struct{ Place, Text string }

type pageItem struct {
	ID, Name, Result, Looked, Reason string
	Bad                              bool
	Findings                         []pageFinding
	Omitted                          string
	Confirmed                        []string
}

// RenderHTML writes the report as a self-contained page, for the screen and for A4 paper, with room for both parties. It names every item, what it
// looked at, and why if nobody did. It asks for nothing from anywhere.
func (r *Report) RenderHTML(w io.Writer, lang string) error { return r.RenderAbout(w, lang, About{}) }

// About is what a centre knows of the subject of a report.
type About struct {
	Facts [][2]string                 // names and values
	Name  func(officer string) string // nil: officers go by their IDs
}

// RenderAbout is [Report.RenderHTML] with the subject named.
func (r *Report) RenderAbout(w io.Writer, lang string, about About) error {
	if catalogue()[lang] == nil {
		return fmt.Errorf("%q: %w", lang, ErrLanguage)
	}
	say := func(code string, params map[string]string) string { return text(lang, "page."+code, params) }
	data := struct {
		Lang, Overall, Submission, At, Scheme, Metadata string
		Facts                                           [][2]string
		Tools                                           []string
		Items                                           []pageItem
		T                                               func(string) string
	}{
		Lang: lang, Overall: say("result."+string(r.Overall), nil), At: r.At.In(beijing.Zone).Format(time.DateTime), Facts: about.Facts, Submission: "-",
		Scheme:   r.Scheme.Name + " " + r.Scheme.Version + " (" + r.Scheme.Digest.String() + ")",
		Metadata: r.Metadata.Name + " " + r.Metadata.Version + " (" + r.Metadata.Digest.String() + ")",
		T:        func(code string) string { return say(code, nil) },
	}
	if !r.Submission.IsZero() {
		data.Submission = r.Submission.Hex()
		data.Facts = append([][2]string{{say("receipt", nil), intake.ReceiptNumber(data.Submission)}}, data.Facts...)
	}
	if open := r.OpenItems(); len(open) > 0 && r.Overall == Warn {
		data.Overall += say("open", map[string]string{"count": strconv.Itoa(len(open))})
	}
	if stated := r.stated(); stated > 0 {
		if r.Overall == Open && len(r.OpenItems()) == 0 {
			data.Overall = say("nothing_found", nil)
		}
		data.Overall += say("stated", map[string]string{"count": strconv.Itoa(stated)})
	}
	several := slices.ContainsFunc(r.Files, func(f FileFormat) bool { return f.Record > 0 })
	for _, t := range r.Tools {
		data.Tools = append(data.Tools, t.Name+" "+t.Version+" "+t.Data)
	}
	for n := range r.Items {
		i := &r.Items[n]
		row := pageItem{ID: i.ID, Name: i.Name.In(lang), Result: say("result."+string(i.Result), nil), Bad: i.Result == Fail || i.Result == Open && i.Blocking}
		switch {
		case i.Stated():
			row.Result = say("unchecked", nil)
		case i.Reason != nil:
			row.Reason = i.Reason.In(lang)
		default:
			row.Looked = say(r.extentKey(i), map[string]string{"records": strconv.Itoa(i.Records), "files": strconv.Itoa(i.Files),
				"bytes": strconv.FormatInt(i.Bytes, 10)})
		}
		var unread []string
		for _, f := range i.Findings {
			place := say("submission", nil)
			if f.Record > 0 || f.Record == 0 && several {
				place = say("record", map[string]string{"number": strconv.Itoa(f.Record + 1)})
			} else if f.Path != "" {
				place = ""
			}
			if f.Code == textUnread { // in one line, for there may be a hundred
				unread = append(unread, strings.TrimSpace(place+" "+f.Path))
				continue
			}
			found := f.Plain(lang)
			if c := i.answerTo(f); c != nil && c.Result == Pass {
				found += say("cleared", map[string]string{"reason": c.Reason})
			} else if c != nil {
				found += say("classified", map[string]string{"reason": c.Reason})
			}
			row.Findings = append(row.Findings, pageFinding{strings.TrimSpace(place + " " + f.Place(lang)), found})
		}
		if len(unread) > 0 {
			row.Findings = slices.Insert(row.Findings, 0, pageFinding{say("unread", nil), strings.Join(unread, "; ")})
		}
		if i.Omitted > 0 {
			row.Omitted = say("omitted", map[string]string{"count": strconv.Itoa(i.Omitted)})
		}
		for _, c := range i.Confirmations {
			if about.Name != nil {
				c.Officer = about.Name(c.Officer)
			} else {
				c.Officer += " (" + c.Role + ")"
			}
			params := map[string]string{"result": say("result."+string(c.Result), nil), "officer": c.Officer, "reason": c.Reason,
				"time": c.At.In(beijing.Zone).Format(time.DateTime)}
			if c.Result == Open {
				row.Confirmed = append(row.Confirmed, say("cleared_some", params))
			} else {
				row.Confirmed = append(row.Confirmed, say("confirmed", params))
			}
		}
		data.Items = append(data.Items, row)
	}
	page, err := template.New("report").Parse(pageHTML)
	if err == nil {
		err = page.Execute(w, data)
	}
	if err != nil {
		return fmt.Errorf("page of the report: %w", err)
	}
	return nil
}

// extentKey returns the text for what an item has looked at, without what it does not count. A report of version 1 prints as it did.
func (r *Report) extentKey(i *ItemResult) string {
	switch {
	case i.Bytes > 0 || slices.Contains(r.Tools, Tool{Name: toolName, Version: "1"}):
		return "looked"
	case i.Files > 0:
		return "looked_files"
	}
	return "looked_records"
}
