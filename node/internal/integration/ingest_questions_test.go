package integration

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/trust/approval"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
)

func (c *testCentre) reportOf(t *testing.T, id digest.Digest) *fournature.Report {
	t.Helper()
	text, err := c.Quarantine.Report(id)
	fixture.Must(t, err)
	report, err := fournature.ParseReport(text)
	fixture.Must(t, err)
	return report
}

// answerQuestion answers the n-th question of a submission as a custodian.
func (c *testCentre) answerQuestion(t *testing.T, id digest.Digest, n int, result string) *nodepb.Submission {
	t.Helper()
	req := &nodepb.ConfirmRequest{Id: id.Hex(), Findings: []string{c.reportOf(t, id).Questions()[n].ID}, Result: result, Reason: "已查看"}
	s, err := ingest.SubmissionsServer{Service: c.Ingest}.Confirm(c.Caller(t, "custodian", identity.Custodian), req)
	fixture.Must(t, err)
	return s
}

func TestEachQuestionNeedsItsAnswer(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	policy := approval.Policy{Name: "all", Registrant: "*", Results: []string{"WARN", "MANUAL"}, ValidUntil: time.Now().Add(time.Hour)}
	fixture.Must(t, c.Cluster.SignApproval(policy))
	id := c.Received(t, "机密★10年\n一\n", "秘密★5年\n二\n")
	c.inspectOnce(t, id)
	asked := c.reportOf(t, id).At
	for n := range 2 {
		c.Rewire(t)
		c.Ingest.FreeSecret()
		c.Ingest.FreeTurnedDown()
		c.inspectOnce(t, id)
		c.Register(t)
		err := c.Pipeline.Decide(id, "accept", c.Officer("registrar"), nil)
		if s := c.State(t, id); s.Phase != intake.Inspected || s.Freed || !errors.Is(err, rpc.ErrState) {
			t.Fatalf("after %d answers it is %s, freed %t, accept: %v", n, s.Phase, s.Freed, err)
		}
		if due := c.Ingest.DueSubmissions(t.Context())[0]; due.GetKind() != "secrecy" || due.GetUntilMillis() != asked.Add(4*time.Hour).UnixMilli() {
			t.Errorf("due is %v", due)
		}
		early, late := c.Pipeline.OverdueQuestions(asked.Add(4*time.Hour-time.Second)), c.Pipeline.OverdueQuestions(asked.Add(4*time.Hour))
		if len(early) != 0 || len(late) != 1 {
			t.Errorf("alarms before four hours %v, and then %v", early, late)
		}
		if s := c.answerQuestion(t, id, n, "pass"); int(s.GetOpenQuestions()) != 1-n {
			t.Errorf("%d are open after answer %d", s.GetOpenQuestions(), n+1)
		}
	}
	if alarms := c.Pipeline.OverdueQuestions(asked.Add(5 * time.Hour)); len(alarms) > 0 || c.inspectOnce(t, id).Phase != intake.Accepted {
		t.Errorf("after all answers it is %s, with alarms %v", c.State(t, id).Phase, alarms)
	}
}

func TestUnclearedFilesGoWithTheDecision(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	for _, step := range []string{"fail", "return", "refuse"} {
		id := c.Received(t, "机密★10年\n"+step, "秘密★5年\n")
		var audited []logbook.Entry
		c.Pipeline.Audit = func(e logbook.Entry) error { audited = append(audited, e); return nil }
		c.inspectOnce(t, id)
		if c.answerQuestion(t, id, 0, "pass"); step == "fail" {
			c.answerQuestion(t, id, 1, step)
		} else {
			fixture.Must(t, c.Pipeline.Decide(id, step, c.Officer("registrar"), []string{"请先解密"}))
		}
		_, err := c.Quarantine.Open(id, 1, "正文.txt")
		if !errors.Is(err, intake.ErrNotFound) || len(audited) != 1 || audited[0].Action != "classified" || audited[0].Actor == "system" {
			t.Errorf("%s: the file opens with %v, the audit log has %+v", step, err, audited)
		}
	}
}

func TestOnlyTheDesksSeeFindingsOfAnOpenQuestion(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	id := c.Received(t, "机密★10年\n")
	c.inspectOnce(t, id)
	list := func(ctx context.Context) error {
		_, err := c.Viewer.SubmissionFiles(ctx, &nodepb.SubmissionFilesRequest{Id: id.Hex()})
		return err
	}
	supervisor := c.Caller(t, "supervisor", identity.Supervisor)
	if err, desk := list(supervisor), list(c.Caller(t, "registrar", identity.Registrar)); !errors.Is(err, rpc.ErrDenied) || desk != nil {
		t.Errorf("a supervisor: %v; a registrar: %v", err, desk)
	}
	c.answerQuestion(t, id, 0, "pass")
	fixture.Must(t, list(supervisor))
}

func TestAnEarlierAnswerCoversOnlyItsFindings(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	left := func(content string, change func(x2 *fournature.ItemResult)) digest.Digest {
		id := c.Received(t, content, "秘密★5年\n")
		c.inspectOnce(t, id)
		fixture.Must(t, c.Pipeline.Confirm(id, "X-2", "pass", c.Officer("registrar"), "已解密"))
		report := c.reportOf(t, id)
		report.Tools = nil // as an earlier release has searched
		change(&report.Items[slices.IndexFunc(report.Items, func(i fournature.ItemResult) bool { return i.ID == "X-2" })])
		text, err := report.Encode()
		fixture.Must(t, err)
		sum, err := c.Quarantine.PutReport(id, text)
		fixture.Must(t, errors.Join(err, c.Pipeline.SetState(id, func(s *intake.State) error { s.Report = sum; return nil })))
		return id
	}
	open := map[digest.Digest]bool{
		left("机密★10年\n相同", func(i *fournature.ItemResult) { delete(i.Findings[0].Params, "line") }):             false,
		left("机密★10年\n漏检", func(i *fournature.ItemResult) { i.Findings = i.Findings[1:] }):                      true,
		left("机密★10年\n别处", func(i *fournature.ItemResult) { i.Findings[0].Params["member"] = "a.txt" }):         true,
		left("机密★10年\n自动", func(i *fournature.ItemResult) { i.Result, i.Confirmations = fournature.Fail, nil }): true,
	}
	c.Rewire(t)
	c.Ingest.FreeSecret()
	for id, want := range open {
		c.inspectOnce(t, id)
		if s := c.inspectOnce(t, id); s.Phase != intake.Inspected || (s.Inspection == "PENDING") != want {
			t.Errorf("it is %s with %s; want it held: %t", s.Phase, s.Inspection, want)
		}
	}
}
