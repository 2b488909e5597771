package fournature

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// asking returns a report with a question of X-2 for each path, and one of X-1.
func asking(paths ...string) *Report {
	r := &Report{Schema: Schema, Items: []ItemResult{{ID: "X-1", Blocking: true}, {ID: "X-2", Blocking: true}}}
	r.Items[0].add(Finding{Code: "secrecy_cell", Result: Open, Path: "登记.xlsx", Params: map[string]string{"cell": "C58"}})
	for _, path := range paths {
		r.Items[1].find("secrecy_mark_text", Open, 0, path, map[string]string{"mark": "机密"})
	}
	r.Overall = overall(r.Items)
	return r
}

func idsOf(questions []Question) (ids []string) {
	for _, q := range questions {
		ids = append(ids, q.ID)
	}
	return ids
}

func openQuestions(r *Report) []Question {
	return slices.DeleteFunc(r.Questions(), func(q Question) bool { return q.Answer != nil })
}

var declassified = Confirmation{Result: Pass, Officer: "甲", Reason: "已解密"}

func TestQuestionsAreClearedSinglyOrTogether(t *testing.T) {
	var paths []string
	for i := range 3 * MaxFindings {
		paths = append(paths, fmt.Sprint(i, ".pdf"))
	}
	r := asking(paths...)
	ids := idsOf(r.Questions())
	for _, step := range []struct {
		ids  []string
		open int
	}{{ids[1:2], 3000}, {ids[1:3000], 2}, {ids[:1], 1}, {ids[3000:], 0}} {
		if err := r.Answer(step.ids, declassified); err != nil {
			t.Fatal(err)
		}
		text, err := r.Encode()
		if err == nil {
			r, err = ParseReport(text)
		}
		if err != nil {
			t.Fatal(err)
		}
		held := step.open > 0
		if n := len(openQuestions(r)); n != step.open || (r.Overall == Pending) != held || r.Secret() != held || (r.Items[1].Settled() == Open) != held {
			t.Fatalf("%d open, %s, secret %t; want %d open", n, r.Overall, r.Secret(), step.open)
		}
	}
	if !slices.Equal(idsOf(r.Questions()), ids) {
		t.Error("answers have changed the IDs")
	}
}

func TestOneConfirmedQuestionMakesASecret(t *testing.T) {
	r := asking("a.pdf", "b.pdf")
	ids := idsOf(r.Questions())
	if err := errors.Join(r.Answer(ids, declassified), r.Answer(ids[2:], Confirmation{Result: Fail, Reason: "未解密"})); err != nil {
		t.Fatal(err)
	}
	if q := r.Questions(); r.Classified() == nil || r.Overall != Fail || q[1].Answer.Result != Pass || q[2].Answer.Result != Fail {
		t.Errorf("%s with %+v", r.Overall, q)
	}
	if err := r.Answer(ids, declassified); !errors.Is(err, ErrNotOpen) {
		t.Errorf("clearing a confirmed secret: %v", err)
	}
	var page strings.Builder
	if err := r.RenderHTML(&page, LangZh); err != nil || strings.Count(page.String(), "已确认不涉密") != 2 || !strings.Contains(page.String(), "已确认涉密：未解密") {
		t.Errorf("%v\n%s", err, &page)
	}
}

func TestAnAnswerFitsNoOtherFinding(t *testing.T) {
	before, r := idsOf(asking("a.pdf").Questions()), asking("b.pdf")
	if err := r.Answer(before, declassified); !errors.Is(err, ErrNotOpen) || len(openQuestions(r)) != 2 {
		t.Errorf("Answer = %v, and leaves %d open; want nothing changed", err, len(openQuestions(r)))
	}
}

func TestAnItemWithMoreThanQuestionsStaysOpen(t *testing.T) {
	r := asking("a.pdf")
	r.Items[1].find("structure_left", Open, -1, "", nil)
	if err := r.Answer(idsOf(r.Questions()), declassified); err != nil || r.Overall != Pending || r.Secret() {
		t.Errorf("Answer = %v, %s, secret %t; want it pending, and no secret", err, r.Overall, r.Secret())
	}
}

func TestConfirmingAnItemAnswersAllItsQuestions(t *testing.T) {
	r := asking("a.pdf", "b.pdf")
	if err := r.Confirm("X-2", declassified); err != nil || len(openQuestions(r)) != 1 || openQuestions(r)[0].Item != "X-1" || !r.Secret() {
		t.Errorf("Confirm = %v, and leaves %+v; want the question of X-1", err, openQuestions(r))
	}
}
