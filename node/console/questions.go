package console

import (
	"net/http"
	"net/url"
	"slices"

	"dengbei/node/console/internal/questions"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry/inspection/fournature"
)

type (
	question      = questions.Question
	questionnaire = questions.Questionnaire
)

// matchingQuestions returns those that the page's filter selects.
func matchingQuestions(v *visit, q questionnaire) []question {
	return q.Matching(v.value("text"), v.l.lang, v.value("answered") != "")
}

// clearedTogether leaves out the questions about files that are known as classified, which need an answer of their own.
func clearedTogether(all []question) []question {
	return slices.DeleteFunc(slices.Clone(all), func(x question) bool { return x.Classified() != "" })
}

func (c *console) questionnaire(v *visit) (questionnaire, error) {
	s, err := c.declared(v, true)
	if err != nil {
		return questionnaire{}, err
	}
	report, err := c.inspection(v, s.GetId())
	return questions.New(s, report), err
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
	Matching               int // that one answer can clear
	Offset, Previous, Next int // Next is 0 on the last page
}

func newQuestionsPage(v *visit, q questionnaire, problem formProblem) questionsPage {
	rows := matchingQuestions(v, q)
	p := questionsPage{questionnaire: q, Matching: len(clearedTogether(rows)), Offset: min(int(v.count("from")), len(rows))}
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

// chosenAnswer returns the answer that the form gives: to the selected questions, or to all that match its filter.
func chosenAnswer(v *visit, q questionnaire) (*nodepb.ConfirmRequest, error) {
	req := &nodepb.ConfirmRequest{Id: q.GetId(), Findings: v.r.Form["finding"], Result: v.value("result"), Reason: v.value("reason")}
	if req.Result == "pass-all" {
		if v.value("inspected") != q.Inspected {
			return nil, invalid("%w", message.New("input.inspected_again"))
		}
		req.Result, req.Findings = "pass", nil
		for _, x := range clearedTogether(matchingQuestions(v, q)) {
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
	req, err := chosenAnswer(v, q)
	if err != nil {
		return c.refuseForm(v, "finding", err)
	}
	s, err := c.Submissions.Confirm(v.ctx, req)
	if err != nil {
		return c.refuseForm(v, "finding", err)
	}
	if next := q.NextOpen(req.Findings[0]); next != "" && s.GetOpenQuestions() > 0 && v.value("viewing") != "" {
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
	n := slices.IndexFunc(q.All, func(x question) bool { return x.ID == v.value("question") && x.File() == v.path() })
	if n < 0 {
		return nil, err
	}
	return &questionReview{q, q.All[n], n + 1}, nil
}
