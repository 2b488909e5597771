package node

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"sync"
	"testing"

	"dengbei/node/identity"
	"dengbei/node/internal/host/job"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/registrypb"
)

// Whoever compares centres takes two chains at one index for a fork.
func TestStatusIsOfOneMoment(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	ctx, stop := context.WithCancel(c.Caller(t, "operator", identity.Operator))
	var writing sync.WaitGroup
	defer writing.Wait()
	defer stop()
	writing.Go(func() {
		defer stop()
		for range 300 {
			plan := &registrypb.Command{Kind: &registrypb.Command_PutPlan{PutPlan: &registrypb.Plan{Centre: c.cfg.Centre}}}
			if _, err := c.ledger.ProposeOne(ctx, plan); err != nil && ctx.Err() == nil {
				t.Error(err)
			}
		}
	})
	for chains := map[uint64][]byte{}; ctx.Err() == nil; {
		s, err := c.Node.networkService().Status(ctx, nil)
		if before, ok := chains[s.GetAppliedIndex()]; err != nil || ok && !bytes.Equal(before, s.GetStateChain()) {
			t.Fatalf("two chains at index %d: %v", s.GetAppliedIndex(), err)
		}
		chains[s.GetAppliedIndex()] = s.GetStateChain()
	}
}

func TestStatusShowsJobsToTheCentreAlone(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	failing := job.Job{Name: "failing", Run: job.Plain(func(context.Context) error { return job.Final(errors.New("record 7 is unreadable")) })}
	c.scheduler.Run(t.Context(), failing)
	status := func(ctx context.Context) map[string]*nodepb.JobStatus {
		s, err := c.Node.networkService().Status(ctx, nil)
		if err != nil {
			t.Fatal(err)
		}
		jobs := map[string]*nodepb.JobStatus{}
		for _, j := range s.GetJobs() {
			jobs[j.GetName()] = j
		}
		return jobs
	}
	own := status(rpc.WithCaller(t.Context(), identity.Peer{Subject: c.cred.Load().Subject, Verified: true}))
	if j := own["failing"]; j.GetLastError() != "record 7 is unreadable" || j.GetLastErrorMillis() == 0 || j.GetLastSuccessMillis() != 0 {
		t.Errorf("the job that failed: %v", j)
	}
	if j := own["founding"]; j.GetLastSuccessMillis() == 0 {
		t.Errorf("the job that founded the network: %v", j)
	}
	operator := c.Caller(t, "operator", identity.Operator) // who has not signed in
	if jobs := status(operator); len(jobs) > 0 {
		t.Errorf("without a session: %v; want no jobs, whose errors name records", jobs)
	}
	m, err := operationService{n: c.Node}.Metrics(operator, nil)
	const never = `dengbei_job_last_success_timestamp_seconds{name="failing"} 0`
	if text := m.GetText(); err != nil || !strings.Contains(text, never) || strings.Contains(text, "record 7") ||
		!strings.Contains(text, `dengbei_job_last_error_timestamp_seconds{name="failing"} 1.`) {
		t.Errorf("metrics: %v; want the times of the job without its error:\n%s", err, text)
	}
}
