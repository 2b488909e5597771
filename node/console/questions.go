package console

import (
	"cmp"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"

	"dengbei/node/message"
	"dengbei/node/nodepb"
	"dengbei/registry/fournature"
	"dengbei/registry/intake"
)

// question is a secrecy question as officers see it, or without an ID another finding.
type question struct{ fournature.Question }

// file is the path that the viewer shows; "" for a finding in a title.
func (q question) file() string {
	if q.Code == "secrecy_mark_title" {
		return ""
	}
	return path.Join(q.Path, q.Params["member"])
}

// Ordinal counts its record from 1.
func (q question) Ordinal() int { return q.Record + 1 }

// View is the viewer's query for the page that the question is about, or "".
func (q question) View() string {
	if q.file() == "" {
		return ""
	}
	page := cmp.Or(q.Params["page"], "1")
	if q.Params["attachment"] != "" { // the page is the attachment's, not the file's
		page = "1"
	}
	query := url.Values{"path": {q.file()}, "record": {strconv.Itoa(q.Record)}, "page": {page}}
	if q.ID != "" {
		query.Set("question", q.ID)
	}
	return "?" + query.Encode()
}

// questionnaire is the secrecy questions of one submission.
type questionnaire struct {
	*nodepb.Submission
	All        []question
	Statements []string // of the unit, each once
	Inspected  string   // tells this inspection from a later one
	LastReason string   // that an officer gave; the next answer probably has the same
}

func (c *console) questionnaire(v *visit) (questionnaire, error) {
	s, err := c.declared(v, true)
	if err != nil {
		return questionnaire{}, err
	}
	report, err := c.inspection(v, s.GetId())
	return newQuestionnaire(s, report), err
}

// newQuestionnaire has no questions without a report.
func newQuestionnaire(s *nodepb.Submission, report *fournature.Report) questionnaire {
	q := questionnaire{Submission: s}
	for _, p := range q.GetPackages() {
		for _, e := range p.GetMetadata() {
			if e.GetName() == intake.StatementElement && len(q.Statements) < shownRows && !slices.Contains(q.Statements, e.GetValue()) {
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
		if q.All = append(q.All, question{x}); x.Answer != nil && x.Answer.At.After(last.At) {
			last = *x.Answer
		}
	}
	q.LastReason = last.Reason
	return q
}

// matching returns the questions that the page's filter selects.
func (q questionnaire) matching(v *visit) []question {
	text := strings.ToLower(v.value("text"))
	return slices.DeleteFunc(slices.Clone(q.All), func(x question) bool {
		return x.Answer != nil && v.value("answered") == "" || !strings.Contains(strings.ToLower(x.file()+" "+x.Plain(v.l.lang)), text)
	})
}

// next returns the viewer's query for the first open question after the one with an ID, or "".
func (q questionnaire) next(id string) string {
	for _, x := range q.All[1+slices.IndexFunc(q.All, func(x question) bool { return x.ID == id }):] {
		if x.Answer == nil && x.ID != id && x.View() != "" {
			return x.View()
		}
	}
	return ""
}

// Asks reports whether an item has an open secrecy question.
func (p submissionPage) Asks(item string) bool {
	return slices.ContainsFunc(p.Report.Questions(), func(q fournature.Question) bool { return q.Item == item && q.Answer == nil })
}

// questionsPage is the part of a submission's page that lists its questions.
type questionsPage struct {
	questionnaire
	Problem                string
	Ticked                 []string
	Rows                   []question
	Matching               int
	Offset, Previous, Next int // Next is 0 on the last page
}

func newQuestionsPage(v *visit, q questionnaire, problem formProblem) questionsPage {
	rows := q.matching(v)
	p := questionsPage{questionnaire: q, Matching: len(rows), Offset: min(int(v.count("from")), len(rows))}
	if p.Problem = problem.At("finding"); p.Problem != "" {
		p.Ticked, p.LastReason = v.r.Form["finding"], v.value("reason")
	}
	p.Rows, p.Previous = rows[p.Offset:], max(p.Offset-shownRows, 0)
	if len(p.Rows) > shownRows {
		p.Rows, p.Next = p.Rows[:shownRows], p.Offset+shownRows
	}
	return p
}

// Chosen reports whether a question was ticked in the form that was refused.
func (p questionsPage) Chosen(id string) bool { return slices.Contains(p.Ticked, id) }

// questions leads to the questions on the submission's page.
func (c *console) questions(v *visit) error {
	query := url.Values{"text": {v.value("text")}, "answered": {v.value("answered")}, "from": {v.value("offset")}}
	return c.toSubmission(v, "?"+query.Encode()+"#questions")
}

// toSubmission sends the browser to the submission's address with an ending.
func (c *console) toSubmission(v *visit, ending string) error {
	v.sending()
	http.Redirect(v.w, v.r, c.path("submissions", v.part("id"))+ending, http.StatusSeeOther)
	return nil
}

// chosen returns the answer that the form gives: to the selected questions, or to all that match its filter.
func (q questionnaire) chosen(v *visit) (*nodepb.ConfirmRequest, error) {
	req := &nodepb.ConfirmRequest{Id: q.GetId(), Findings: v.r.Form["finding"], Result: v.value("result"), Reason: v.value("reason")}
	if req.Result == "pass-all" {
		if v.value("inspected") != q.Inspected {
			return nil, invalid("%w", message.New("input.inspected_again"))
		}
		req.Result, req.Findings = "pass", nil
		for _, x := range q.matching(v) {
			req.Findings = append(req.Findings, x.ID)
		}
	}
	if len(req.Findings) == 0 {
		return nil, invalid("%w", message.New("input.no_question"))
	}
	return req, nil
}

// answer stores an officer's answer, and leads to what is still open.
func (c *console) answer(v *visit) error {
	q, err := c.questionnaire(v)
	if err != nil {
		return err
	}
	req, err := q.chosen(v)
	if err != nil {
		return c.refuseForm(v, "finding", err)
	}
	s, err := c.Submissions.Confirm(v.ctx, req)
	if err != nil {
		return c.refuseForm(v, "finding", err)
	}
	if next := q.next(req.Findings[0]); next != "" && s.GetOpenQuestions() > 0 && v.value("viewing") != "" {
		return c.toSubmission(v, "/view"+next)
	}
	return c.toSubmission(v, "")
}

// questionReview is the question that the viewer was opened for.
type questionReview struct {
	questionnaire
	Question question
	Number   int // from 1
}

// questionReview returns nil unless the viewer shows the file of a question.
func (c *console) questionReview(v *visit) (*questionReview, error) {
	if v.value("question") == "" || !c.may("Submissions/Confirm") {
		return nil, nil
	}
	q, err := c.questionnaire(v)
	n := slices.IndexFunc(q.All, func(x question) bool { return x.ID == v.value("question") && x.file() == v.path() })
	if n < 0 {
		return nil, err
	}
	return &questionReview{q, q.All[n], n + 1}, nil
}
