package node

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"dengbei/node/identity"
	"dengbei/node/internal/disaster/recovery"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
)

func TestEventsAreKeptForEver(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	one, two := c.Accepted(t, "one"), c.Accepted(t, "two")
	c.Register(t)
	c.Certify(t)
	number, other := c.RecordsOf(t, one)[0].GetNumber(), c.RecordsOf(t, two)[0].GetNumber()
	ctx := c.Caller(t, "wang", identity.Custodian)

	c.Restored(t, ctx, &nodepb.RestoreRequest{Selection: &nodepb.Selection{Numbers: []string{number}}, Reason: "火灾"})
	// The quorum is away: the event waits on the disk.
	away, cancel := context.WithCancel(t.Context())
	cancel()
	if n, err := c.base.Outbox.Some(away); err == nil || n > 0 {
		t.Errorf("some without a quorum = %d, %v; want an error", n, err)
	}
	if err := (c.Node.backupsService()).Check(&nodepb.CheckRequest{ReadData: true}, &servicetest.Checks{Ctx: ctx}); err != nil {
		t.Fatal(err)
	}
	if err := recovery.NewSession(c.services.Recovery, nil, servicetest.Quiet).Verify(ctx); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(c.cfg.Path("events"), "0-rotten"), []byte("?"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, want := range []int{5, 0} {
		if n, err := c.base.Outbox.Some(t.Context()); err != nil || n != want {
			t.Fatalf("some = %d, %v; want %d", n, err, want)
		}
	}
	if left, err := os.ReadDir(c.cfg.Path("events")); err != nil || len(left) != 1 || left[0].Name() != ".damaged-0-rotten" {
		t.Errorf("left over are %v, %v; want the damaged event only", left, err)
	}

	// show returns the events of a record's repository, sorted, and those of the record alone.
	show := func(number string) (all string, own []*nodepb.RecordEvent) {
		t.Helper()
		v, err := c.Node.recordsService().Show(ctx, &nodepb.ShowRecordRequest{Number: number, Events: 10})
		if err != nil {
			t.Fatal(err)
		}
		var kinds []string
		for _, e := range v.GetEvents() {
			if e.GetRepository() == "" {
				own = append(own, e)
			} else {
				kinds = append(kinds, e.GetKind())
			}
		}
		slices.Sort(kinds)
		return strings.Join(kinds, " "), own
	}
	const ofAll = "FIXITY_OK RESTORED VERIFIED"
	if all, own := show(number); all != ofAll || len(own) != 1 || own[0].GetKind() != "RESTORED" || own[0].GetBy() != "wang@330000" ||
		!strings.HasPrefix(own[0].GetNote(), "1 files, 3 bytes: "+number+"; without a request for use: 火灾") {
		t.Errorf("events of %s = %s and %v; want %s, and who restored it", number, all, own, ofAll)
	}
	if all, own := show(other); all != ofAll || len(own) > 0 {
		t.Errorf("events of %s = %s and %v; want those of its repository only", other, all, own)
	}
	c.Restored(t, ctx, &nodepb.RestoreRequest{Selection: &nodepb.Selection{Numbers: []string{other}}, Drill: true})
	if n, err := c.base.Outbox.Some(t.Context()); err != nil || n != 2 {
		t.Fatalf("some after a drill = %d, %v; want its two halves", n, err)
	}
	if _, own := show(other); len(own) != 1 || own[0].GetKind() != "DRILLED" {
		t.Errorf("events of %s alone = %v; want the drill", other, own)
	}
	kept, err := c.ledger.State().Events(c.RecordsOf(t, one)[0], 10)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range kept {
		if bytes.Contains(e.GetSealed(), []byte("wang")) {
			t.Errorf("event %s names an officer in clear", e.GetKind())
		}
		if v := ledger.EventOf(nil, e); v.GetKind() == "" || v.GetBy() != "" || v.GetNote() != "" {
			t.Errorf("without keys an event shows %v; want that it happened, and no more", v)
		}
	}
}
