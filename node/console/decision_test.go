package console

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"google.golang.org/grpc"

	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/inspection/fournature"
)

// deciding notes what officers say of a submission. Like a node, it refuses one that fails X-2.
type deciding struct {
	nodepb.SubmissionsClient
	calls []string
}

func (d *deciding) Confirm(_ context.Context, r *nodepb.ConfirmRequest, _ ...grpc.CallOption) (*nodepb.Submission, error) {
	d.calls = append(d.calls, fmt.Sprint(r.GetItem(), " ", r.GetResult(), " ", r.GetReason()))
	if r.GetItem() == "X-2" && r.GetResult() == "fail" {
		return &nodepb.Submission{State: "refused"}, nil
	}
	return &nodepb.Submission{State: "inspected"}, nil
}

func (d *deciding) Decide(_ context.Context, r *nodepb.DecideRequest, _ ...grpc.CallOption) (*nodepb.Submission, error) {
	d.calls = append(d.calls, r.GetVerdict())
	return &nodepb.Submission{}, nil
}

func TestOneFormConfirmsAllChecks(t *testing.T) {
	const checks = "check=X-2&check=4-1&check=4-7&"
	for query, want := range map[string]string{
		"item=4-7&result=fail&reason=a":                                  "4-7 fail a",
		checks + "grounds+4-1=a&grounds+4-7=b":                           "4-1 pass a, 4-7 pass b",
		checks + "reason=all&grounds+4-1=a&failed+4-1=on":                "X-2 pass all, 4-1 fail a, 4-7 pass all",
		checks + "reason=all&settled+4-1=yes&verdict=accept":             "X-2 pass all, 4-7 pass all, accept",
		checks + "grounds+4-7=b&verdict=return&reasons=a":                "4-7 pass b, return",
		checks + "verdict=accept&acknowledgement=a":                      "accept",
		checks + "reason=all&grounds+X-2=a&failed+X-2=on&verdict=accept": "X-2 fail a",
		checks + "routine=X-2&seen=looked&verdict=accept":                "X-2 pass looked, accept",
		checks + "routine=X-2&verdict=accept":                            "accept",
	} {
		form, _ := url.ParseQuery(query)
		v, w := visitWith(form)
		node := &deciding{}
		c, page := &console{Client: &rpc.Client{Submissions: node}}, (*console).confirm
		if form.Has("verdict") {
			page = (*console).decide
		}
		if err := page(c, v); err != nil || w.Code != http.StatusSeeOther || strings.Join(node.calls, ", ") != want {
			t.Errorf("%s: status %d, %v after %q; want %s", query, w.Code, err, node.calls, want)
		}
	}
	v, _ := visitWith(url.Values{"check": {"X-2"}, "failed X-2": {"on"}, "reason": {"all is well"}})
	if _, unfounded := confirmations(v); unfounded != "X-2" {
		t.Error("a check fails on the common grounds")
	}
}

func TestRefusedDecisionKeepsWhatWasTyped(t *testing.T) {
	report := &fournature.Report{Overall: fournature.Open}
	for _, id := range []string{"4-1", "4-2", "4-7", "X-2"} {
		report.Items = append(report.Items, fournature.ItemResult{ID: id, Result: fournature.Open})
	}
	v, w := visitWith(url.Values{"grounds 4-2": {`a"b`}, "reasons": {"<c>"}})
	p := submissionPage{Submission: &nodepb.Submission{Id: "ab", State: "inspected"}, Report: report, Problem: formProblem{"reasons", "say why"}}
	(&console{me: &nodepb.MeReply{Role: "registrar"}}).render(v, http.StatusConflict, "checks", p)
	page := w.Body.String()
	for _, text := range []string{`name="grounds 4-2" value="a&#34;b"`, `aria-invalid="true" autofocus>&lt;c&gt;</textarea>`, "say why", "Confirm and accept", "which scanner", "first page"} {
		if !strings.Contains(page, text) || strings.Count(page, "<form") != 1 {
			t.Fatalf("want one form with %s:\n%s", text, page)
		}
	}
}

func TestEachRoleHasItsOwnStep(t *testing.T) {
	report := &fournature.Report{Items: []fournature.ItemResult{{ID: "X-2", Result: fournature.Open}}}
	for _, tt := range []struct{ role, state, want, not string }{
		{"registrant", "received", "Submitted. The receipt number is", `id="decide"`},
		{"registrant", "inspected", "you need do nothing", `id="decide"`},
		{"registrant", "returned", "hand-in?corrects=", "Submitted."},
		{"custodian", "inspected", `class="main" name="result" value="pass"`, `name="verdict"`},
		{"registrar", "inspected", `class="main" name="verdict" value="accept"`, "Submitted."},
		{"supervisor", "inspected", "a registrar decides", `id="decide"`},
	} {
		v, w := visitWith(url.Values{})
		c := &console{me: &nodepb.MeReply{Role: tt.role}}
		p := submissionPage{Submission: &nodepb.Submission{Id: strings.Repeat("ab", 32), State: tt.state}, Report: report}
		c.render(v, http.StatusOK, "progress", p)
		c.render(v, http.StatusOK, "checks", p)
		if page := w.Body.String(); !strings.Contains(page, tt.want) || strings.Contains(page, tt.not) {
			t.Errorf("%s, %s: want %s and no %s in\n%s", tt.role, tt.state, tt.want, tt.not, page)
		}
	}
}
