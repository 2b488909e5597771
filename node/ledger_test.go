package node

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"dengbei/node/nodepb"
	"dengbei/registry/registrypb"
)

// A group goes into several entries. Each proposal stays whole and gets its own results, also beside one that was given up.
func TestGroupIsAnsweredProposalByProposal(t *testing.T) {
	c := newTestCentre(t)
	gone, cancel := context.WithCancel(t.Context())
	cancel()
	var group []*pending
	for i := range 9 {
		p := &pending{ctx: t.Context(), size: fullEntryBytes / 2, done: make(chan struct{})}
		if i%4 == 0 {
			p.ctx = gone
		}
		for j := range 1 + i%3 { // each is refused, with its time in the text
			p.commands = append(p.commands, &registrypb.Command{AtMillis: int64(-1 - 10*i - j), Kind: &registrypb.Command_NoteKeys{NoteKeys: &registrypb.NoteKeys{}}})
		}
		group = append(group, p)
	}
	c.ledger.commit(t.Context(), group)
	entries := map[uint64]bool{}
	for i, p := range group {
		<-p.done
		if p.ctx == gone {
			if !errors.Is(p.err, context.Canceled) {
				t.Errorf("proposal %d was given up: %v; want context.Canceled", i, p.err)
			}
			continue
		}
		if entries[p.index] = true; p.err != nil || len(p.results) != len(p.commands) {
			t.Fatalf("proposal %d: %d results of %d, %v", i, len(p.results), len(p.commands), p.err)
		}
		for j, r := range p.results {
			if want := fmt.Sprint("time ", p.commands[j].GetAtMillis()); r.Detail != want {
				t.Errorf("command %d of proposal %d got %q; want %q", j, i, r.Detail, want)
			}
		}
	}
	if len(entries) != 3 {
		t.Errorf("six proposals of half an entry went into %d; want 3", len(entries))
	}
}

// A centre that does not lead has applied what it proposed, and what a read has to see, although its leader sends nothing more.
func TestFollowerDoesNotWaitForTheNextEntry(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, mood{time.Second, time.Second, time.Hour})
	leader, follower := c.voters[0].now(), c.voters[1].now()
	c.until("the follower knows its leader", func() bool { return follower.raft.Leader() == leader.serverID })
	command := func() *registrypb.Command { // it is committed, and refused
		return &registrypb.Command{Kind: &registrypb.Command_ReportLevel{ReportLevel: &registrypb.ReportLevel{Code: c.voters[1].code, Serial: 2}}}
	}
	if _, err := follower.ledger.Propose(t.Context(), command()); err != nil {
		t.Fatal(err)
	}
	if got, want := follower.fsm.AppliedIndex(), leader.fsm.AppliedIndex(); got != want {
		t.Errorf("after its own proposal the follower is at entry %d; want %d", got, want)
	}
	if _, err := leader.ledger.Propose(t.Context(), command()); err != nil {
		t.Fatal(err)
	}
	if err := follower.ledger.Await(t.Context(), nodepb.ReadLevel_LINEARIZABLE); err != nil {
		t.Errorf("a read after the leader's proposal: %v", err)
	}
}

func TestCheckpointDoesNotWaitForTheNextEntry(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, mood{time.Second, time.Second, time.Hour})
	w := &clients{c: c, began: time.Now()}
	w.found()
	state := c.voters[0].now().ledger.state()
	for range 2 { // with the first checkpoint come other entries
		c.until("a registration at the leader", func() bool { return w.register(t.Context(), 0, w.submit(0, 1, false)) })
		c.until("a checkpoint, which the follower has to countersign", func() bool { return state.Published(state.Size() - 1) })
	}
}
