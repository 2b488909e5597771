package console

import (
	"fmt"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"

	"dengbei/node/nodepb"
	"dengbei/registry/inspection/fournature"
)

// thousands has 3000 questions in two folders, of which the first is cleared.
func thousands() questionnaire {
	q := questionnaire{Submission: &nodepb.Submission{Id: "ab", State: "inspected", OpenQuestions: 2999}, Inspected: "1", Statements: []string{"<b>已解密"}}
	for i := range 3000 {
		f := fournature.Finding{Path: fmt.Sprintf("%d年/%d.zip", 1990+i%2, i), Params: map[string]string{"member": "c.pdf", "page": "3"}}
		q.All = append(q.All, question{Question: fournature.Question{ID: fmt.Sprint("q", i), Finding: f}})
	}
	q.All[0].Answer = &fournature.Confirmation{Result: fournature.Pass}
	return q
}

func visitWith(form url.Values) (*visit, *httptest.ResponseRecorder) {
	w, r := httptest.NewRecorder(), httptest.NewRequest("GET", "/", nil)
	r.Form = form
	return &visit{w: w, r: r, l: catalogue()["en"]}, w
}

func TestThousandsOfQuestionsComeInPages(t *testing.T) {
	v, w := visitWith(url.Values{"text": {"1990年"}, "from": {"50"}})
	(&console{me: &nodepb.MeReply{Role: "registrar"}}).render(v, 200, "questions", newQuestionsPage(v, thousands(), formProblem{}))
	if n := strings.Count(w.Body.String(), `name="finding"`); n != shownRows {
		t.Errorf("%d rows:\n%s", n, w.Body)
	}
	for _, text := range []string{"Clear all 1499", "&lt;b&gt;已解密", "from=100", "102.zip%2Fc.pdf&amp;question=q102"} {
		if !strings.Contains(w.Body.String(), text) {
			t.Errorf("the page lacks %s", text)
		}
	}
}

func TestAnAnswerIsToTheQuestionsThatWereShown(t *testing.T) {
	for query, want := range map[string]int{
		"result=pass-all&inspected=1": 2999, "result=pass-all&inspected=1&text=1991年": 1500, "result=fail&finding=q1&finding=q2": 2,
		"result=pass-all&inspected=0": 0, "result=pass": 0, "result=fail": 0,
	} {
		form, _ := url.ParseQuery(query)
		v, _ := visitWith(form)
		if req, err := chosenAnswer(v, thousands()); len(req.GetFindings()) != want || req.GetItem() != "" || (err != nil) != (want == 0) {
			t.Errorf("%s answers %d: %v; want %d", query, len(req.GetFindings()), err, want)
		}
	}
}

func TestOneButtonDoesNotClearAClassifiedFile(t *testing.T) {
	q := thousands()
	q.All[1].Code, q.All[1].Params = "secrecy_named", map[string]string{"item": "330000-2027-000001-5-0002"}

	v, w := visitWith(url.Values{"result": {"pass-all"}, "inspected": {"1"}})
	if req, err := chosenAnswer(v, q); err != nil || len(req.GetFindings()) != 2998 || slices.Contains(req.GetFindings(), q.All[1].ID) {
		t.Errorf("it answers %d: %v; want all open ones but the classified file", len(req.GetFindings()), err)
	}

	(&console{me: &nodepb.MeReply{Role: "registrar"}}).render(v, 200, "questions", newQuestionsPage(v, q, formProblem{}))
	if page := w.Body.String(); !strings.Contains(page, "Clear all 2998") || strings.Count(page, "an answer of its own") != 1 {
		t.Errorf("the page does not set it apart:\n%s", page)
	}
}
