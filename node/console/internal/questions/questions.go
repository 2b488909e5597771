// Package questions has the secrecy questions of a submission as its pages list and filter them.
package questions

import (
	"cmp"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"

	"dengbei/node/nodepb"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
)

const maxStatements = 50

// Question is a secrecy question as officers see it, or without an ID another finding.
type Question struct{ fournature.Question }

// File is the path that the viewer shows; "" for a finding in a title.
func (q Question) File() string {
	if q.Code == "secrecy_mark_title" {
		return ""
	}
	return path.Join(q.Path, q.Params["member"])
}

// Ordinal counts its record from 1.
func (q Question) Ordinal() int { return q.Record + 1 }

// View is the viewer's query for the page that the question is about, or "".
func (q Question) View() string {
	if q.File() == "" {
		return ""
	}
	page := cmp.Or(q.Params["page"], "1")
	if q.Params["attachment"] != "" { // the page is the attachment's, not the file's
		page = "1"
	}
	query := url.Values{"path": {q.File()}, "record": {strconv.Itoa(q.Record)}, "page": {page}}
	if q.ID != "" {
		query.Set("question", q.ID)
	}
	return "?" + query.Encode()
}

// Questionnaire is the secrecy questions of one submission.
type Questionnaire struct {
	*nodepb.Submission
	All        []Question
	Statements []string // of the unit, each once
	Inspected  string   // tells this inspection from a later one
	LastReason string   // that an officer gave; the next answer probably has the same
}

// New has no questions without a report.
func New(s *nodepb.Submission, report *fournature.Report) Questionnaire {
	q := Questionnaire{Submission: s}
	for _, p := range q.GetPackages() {
		for _, e := range p.GetMetadata() {
			if e.GetName() == intake.StatementElement && len(q.Statements) < maxStatements && !slices.Contains(q.Statements, e.GetValue()) {
				q.Statements = append(q.Statements, e.GetValue())
			}
		}
	}
	if report == nil {
		return q
	}
	q.Inspected = strconv.FormatInt(report.At.UnixNano(), 10)
	var last fournature.Confirmation
	for _, x := range report.Questions() {
		if q.All = append(q.All, Question{x}); x.Answer != nil && x.Answer.At.After(last.At) {
			last = *x.Answer
		}
	}
	q.LastReason = last.Reason
	return q
}

// Matching returns the open questions that have a text, and on request the answered ones.
func (q Questionnaire) Matching(text, lang string, answered bool) []Question {
	text = strings.ToLower(text)
	return slices.DeleteFunc(slices.Clone(q.All), func(x Question) bool {
		return x.Answer != nil && !answered || !strings.Contains(strings.ToLower(x.File()+" "+x.Plain(lang)), text)
	})
}

// NextOpen returns the viewer's query for the first open question after the one with an ID, or "".
func (q Questionnaire) NextOpen(id string) string {
	for _, x := range q.All[1+slices.IndexFunc(q.All, func(x Question) bool { return x.ID == id }):] {
		if x.Answer == nil && x.ID != id && x.View() != "" {
			return x.View()
		}
	}
	return ""
}
