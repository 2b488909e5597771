package integration

import (
	"bytes"
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dengbei/node/internal/fixture"
	"dengbei/node/internal/network/checkpoint"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// withSilentVoter adds a voter that never answers; ended tells that nobody waits for it any more.
func (c *testCentre) withSilentVoter(t *testing.T) (p *checkpoint.Publisher, ended *atomic.Bool) {
	t.Helper()
	c.Enrol(t, fixture.MemberOf(t, "330100"))
	c.Propose(t, fixture.NoteKeys())
	before := c.Checkpoint.NewPublisher() // which puts the policy with the new voter in force
	if err := before.Publish(t.Context()); err != nil {
		t.Fatal(err)
	}
	before.Wait()
	p, ended = c.Checkpoint.NewPublisher(), &atomic.Bool{}
	p.Cosign = func(ctx context.Context, voter *registrypb.Member, cp tlog.Checkpoint, signed []byte) (string, error) {
		if voter.GetCode() == "330000" {
			return c.Checkpoint.AskCosigner(ctx, voter, cp, signed)
		}
		<-ctx.Done()
		ended.Store(true)
		return "", ctx.Err()
	}
	return p, ended
}

func TestCheckpointWaitsForNobodyBeyondTheQuorum(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	c.BeginLog(t)
	p, ended := c.withSilentVoter(t)
	size := c.Grow(t, 1)
	ctx, cancel := context.WithCancel(t.Context())
	err := p.Publish(ctx)
	if ended.Load() {
		t.Error("the checkpoint waited for a voter that it did not need")
	}
	cancel()
	p.Wait()
	if cp, unpublished := c.Ledger.State().LatestCheckpoint(); err != nil || unpublished != nil || cp.GetSize() != size {
		t.Errorf("publish = %v, checkpoint %v, %v; want one of size %d", err, cp.GetSize(), unpublished, size)
	}
}

// A voter that answers late holds up nothing, and its cosignature is not lost.
func TestLateCosignaturesAreKept(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	c.BeginLog(t)
	p, _ := c.withSilentVoter(t)
	published := make(chan struct{})
	p.Cosign = func(ctx context.Context, voter *registrypb.Member, cp tlog.Checkpoint, signed []byte) (string, error) {
		if voter.GetCode() == "330000" {
			return c.Checkpoint.AskCosigner(ctx, voter, cp, signed)
		}
		<-published
		return fixture.CosignerOf(t, voter.GetCode()).Cosign(cp.String(), 1_790_000_000)
	}
	size := c.Grow(t, 1)
	if err := p.Publish(t.Context()); err != nil {
		t.Fatal(err)
	}
	if all, err := c.Checkpoint.Witnesses.Newest(); all != nil || err != nil {
		t.Errorf("before the late answer: %q, %v", all, err)
	}
	close(published)
	p.Wait()
	cp, err := c.Ledger.State().LatestCheckpoint()
	if err != nil || cp.GetSize() != size {
		t.Fatalf("published is %v, %v", cp, err)
	}
	all, err := c.Checkpoint.Witnesses.Newest()
	if more, ok := bytes.CutPrefix(all, cp.GetNote()); err != nil || !ok || !strings.HasPrefix(string(more), "— "+fixture.CosignerOf(t, "330100").Name()+" ") {
		t.Errorf("all cosignatures are %q, %v; want that of 330100 behind %q", all, err, cp.GetNote())
	}
}

// The promise is two seconds, with a silent voter too; what is seen is the rhythm of publishEvery.
func TestCheckpointFollowsARegistrationWithinTwoSeconds(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTestCentre(t)
		c.BeginLog(t)
		p, _ := c.withSilentVoter(t)
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan struct{})
		go func() { defer close(done); c.Scheduler.Run(ctx, p.Job()) }()
		defer func() { cancel(); <-done }()
		for range 3 {
			size, began := c.Grow(t, 1), time.Now()
			for {
				state := c.Ledger.State()
				changed := state.Changed()
				if cp, err := state.LatestCheckpoint(); err == nil && cp.GetSize() >= size {
					break
				}
				select {
				case <-changed:
				case <-time.After(10 * time.Second):
					t.Fatal("no checkpoint after 10 s")
				}
			}
			took := time.Since(began)
			t.Logf("checkpoint %s after the registration", took.Round(time.Millisecond))
			if took > 2*time.Second {
				t.Errorf("checkpoint after %s; want at most 2 s", took)
			}
		}
	})
}
