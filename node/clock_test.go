package node

import (
	"errors"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"dengbei/node/internal/fixture"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

func TestUnfitLeaderProposesNothing(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	c.FailProposals(rpc.ErrNoLeader)
	before := c.ledger.State().Applied()
	if _, err := c.ledger.ProposeOne(t.Context(), fixture.NoteKeys()); !errors.Is(err, rpc.ErrNoLeader) {
		t.Errorf("a proposal of a leader that is unfit: %v; want ErrNoLeader", err)
	}
	if now := c.ledger.State().Applied(); now != before {
		t.Errorf("%d entries came; want none", now-before)
	}
}

// A voter that leads could date an entry into the year 9999, or write what no node can read: registry time would stand there for good, and
// every node stop. The other voters let neither in.
func TestVotersKeepHarmfulEntriesOut(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	entry := func(change func(*registrypb.Command)) []byte {
		t.Helper()
		command := fixture.NoteKeys()
		command.AtMillis = time.Now().UnixMilli()
		change(command)
		b, err := registry.EncodeEntry(command)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	ahead := func(by time.Duration) []byte {
		return entry(func(c *registrypb.Command) { c.AtMillis += by.Milliseconds() })
	}
	newer := entry(func(c *registrypb.Command) {
		c.ProtoReflect().SetUnknown(protowire.AppendVarint(protowire.AppendTag(nil, 999, protowire.VarintType), 1))
	})
	for _, tt := range []struct {
		name string
		give []byte
		want error
	}{
		{"of now", ahead(0), nil},
		{"of a clock that is a little ahead", ahead(cluster.ClockTolerance), nil},
		{"of the day before", ahead(-24 * time.Hour), nil},
		{"of tomorrow", ahead(24 * time.Hour), registry.ErrFuture},
		{"of a later build", newer, registry.ErrUnknownKind},
	} {
		if err := c.Node.accept(tt.give); !errors.Is(err, tt.want) {
			t.Errorf("entry %s: accept = %v; want %v", tt.name, err, tt.want)
		}
	}
	if all := c.incidentTexts(); len(all) != 2 {
		t.Errorf("alarms %q; want one for each refusal", all)
	}
}
