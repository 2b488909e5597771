package ledger

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"testing"

	"google.golang.org/protobuf/proto"

	"dengbei/node/internal/fixture"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// A group goes into several entries. Each proposal stays whole and gets its own results, also beside one that was given up.
func TestGroupIsAnsweredProposalByProposal(t *testing.T) {
	fsm := fixture.OpenFSM(t)
	r := fixture.SoleVoter(t, t.TempDir(), "330000-1", fsm)
	if err := r.Bootstrap("330000-1"); err != nil {
		t.Fatal(err)
	}
	fixture.AwaitLead(t, r)
	l := New(r, fsm, nil, "330000-1", nil, slog.New(slog.DiscardHandler))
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
	l.commit(t.Context(), group)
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

// A county hands its whole outbox over at once: it must fit into the messages of the peer port.
func TestCutGroupKeepsCallsSmall(t *testing.T) {
	command := func(n int) *registrypb.Command {
		return &registrypb.Command{Kind: &registrypb.Command_PutEscrow{PutEscrow: &registrypb.PutEscrow{Bundle: make([]byte, n)}}}
	}
	const large = 200 << 10
	var all []*registrypb.Command
	for range 64 {
		all = append(all, command(large))
	}
	all = append(all, command(registry.MaxCommandBytes), command(1))
	for range MaxGroupCommands + 1 {
		all = append(all, command(1))
	}
	total := 0
	for rest := all; len(rest) > 0; {
		var group []*registrypb.Command
		group, rest = cutGroup(rest)
		size := 0
		for i, c := range group {
			if c != all[total+i] {
				t.Fatalf("command %d is not in its place", total+i)
			}
			size += proto.Size(c)
		}
		if len(group) == 0 || len(group) > MaxGroupCommands || len(group) > 1 && size > MaxGroupBytes {
			t.Fatalf("a group of %d commands, %d bytes", len(group), size)
		}
		if n := proto.Size(group[0]); n > registry.MaxCommandBytes && len(group) > 1 {
			t.Fatalf("a command of %d bytes goes with %d others; want it alone", n, len(group)-1)
		}
		total += len(group)
	}
	if total != len(all) {
		t.Errorf("groups hold %d commands; want %d", total, len(all))
	}
}

func TestProposeRefusesWhatNoLeaderAdmits(t *testing.T) {
	l := &Ledger{} // asks nobody
	group, _ := cutGroup([]*registrypb.Command{{Kind: &registrypb.Command_PutEscrow{PutEscrow: &registrypb.PutEscrow{Bundle: make([]byte, 8<<20)}}}})
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	outcomes, err := l.Propose(ctx, group...)
	if err != nil || len(outcomes) != 1 || outcomes[0].GetReason() != "COMMAND_TOO_LARGE" {
		t.Errorf("Propose = %v, %v; want one refusal COMMAND_TOO_LARGE", outcomes, err)
	}
}
