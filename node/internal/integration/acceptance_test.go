package integration

import (
	"testing"

	"dengbei/chunkstore/digest"
	"dengbei/node/config"
	"dengbei/node/internal/custody/correction"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/item"
)

// waitingTable returns an inspected delivery of some rows.
func waitingTable(t *testing.T, c *servicetest.Centre, amends string, rows ...string) digest.Digest {
	id := c.Submitted(t, intake.Record{Title: "文书", Form: "table", Amends: amends}, amendedTable(rows...))
	must(t, c.Pipeline.Inspect(t.Context(), id))
	return id
}

func TestACodeIsFreeAtTheDecision(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newTestCentre(t)
	accept := func(id digest.Digest) error { return c.Pipeline.Decide(id, "accept", c.Officer("registrar"), nil) }
	first, second, third := waitingTable(t, c.Centre, "", "J-1,甲,a.txt"), waitingTable(t, c.Centre, "", "J-1,乙,b.txt"), waitingTable(t, c.Centre, "", "J-1,丙,c.txt")
	wantErrors(t, []refusal{{"the first", accept(first), nil}, {"the second, before the registration", accept(second), rpc.ErrState}})

	acceptAll(t, c.Centre)
	must(t, c.Pipeline.Inspect(t.Context(), third), c.Pipeline.Inspect(t.Context(), third))
	c.Phase(t, third, intake.Inspected)

	c.Register(t) // the catalogue does not have it yet
	wantErrors(t, []refusal{{"the second, after it", accept(second), rpc.ErrState}})
	wantEqual(t, "its new report", c.duplicates(t, second), "code_registered J-1 "+c.State(t, first).Numbers[0])
}

func TestCodesFollowTheirItems(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newTestCentre(t)
	c.RealReports = true
	rec := c.Delivered(t, intake.Record{Title: "甲", Form: "table"}, amendedTable("J-1,一,a.txt", "J-2,二,b.txt"))
	other := c.Delivered(t, intake.Record{Title: "乙", Form: "table"}, amendedTable("K-1,三,c.txt", "K-2,四,d.txt"))
	c.ListItems(t)
	c.Catalogued(t)
	c.Transferred(t, rec.GetNumber())
	found := func(amends, row string) string { return c.duplicates(t, waitingTable(t, c.Centre, amends, row)) }
	recode := func(codes ...string) error {
		b := correction.Batch{Reason: "改号", Officers: []string{"a@330000", "b@330000"}}
		for i, code := range codes {
			b.Changes = append(b.Changes, correction.Change{ID: item.ID{Record: rec.GetNumber(), Ordinal: i + 1}, Metadata: []item.Element{{Name: "档号", Value: code}, {Name: "题名", Value: "通知"}}})
		}
		return c.Corrections.Apply(t.Context(), b)
	}

	wantErrors(t, []refusal{
		{"a batch with a taken code", recode("K-1"), rpc.ErrState},
		{"one with the same code twice", recode("J-8", "J-8"), rpc.ErrState},
		{"one that exchanges codes", recode("J-2", "J-1"), nil},
	})
	c.Corrected(t, servicetest.ItemID(rec, 1), "档号=K-1")
	wantEqual(t, "a code that was given up", found("", "J-2,五,e.txt"), "")
	wantEqual(t, "an amendment with an existing duplicate", found(other.GetNumber(), "K-1,六,c.txt"), "")

	amendment := c.Delivered(t, intake.Record{Title: "丙", Form: "table", Amends: other.GetNumber()}, amendedTable("K-1,七,c.txt"))
	c.ListItems(t)
	wantEqual(t, "a left-out item in the next amendment", found(amendment.GetNumber(), "K-2,八,d.txt"), "")
	again := waitingTable(t, c.Centre, "", "K-2,九,d.txt")
	wantEqual(t, "its code in a new record", c.duplicates(t, again), "code_in_use K-2 "+other.GetNumber())
	officer := c.Officer("registrar")
	wantErrors(t, []refusal{{"before the answer", c.Pipeline.Decide(again, "accept", officer, nil), rpc.ErrState}})
	must(t, c.Pipeline.Confirm(again, "1-8", "pass", officer, "补交"), c.Pipeline.Decide(again, "accept", officer, nil))
}

func TestARefusalHoldsUntilAnOfficerAcceptsTheContent(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	cfg := servicetest.FoundNetwork(t, func(c *config.Config) { c.Level = 7 })
	cfg.Level = 0
	c := servicetest.StartCentre(t, cfg)
	refused, waiting := waitingTable(t, c, "", "J-1,甲,a.txt"), waitingTable(t, c, "", "J-2,乙,a.txt")
	must(t, c.Pipeline.Decide(refused, "refuse", c.Officer("registrar"), []string{"不得登记"}))
	wantErrors(t, []refusal{{"before the upgrade", c.Exclusions.CatchUp(t.Context()), registry.ErrLevel}})
	acceptAll(t, c)
	must(t, c.Pipeline.Inspect(t.Context(), waiting), c.Pipeline.Inspect(t.Context(), waiting))
	c.Phase(t, waiting, intake.Inspected)

	// Once all members are upgraded the registry has it, as a recovery needs.
	reportLevel(t, c)
	must(t, c.Exclusions.CatchUp(t.Context()))
	if keys, err := c.Ledger.State().ExclusionKeys("330000"); len(keys) != 1 {
		t.Errorf("the registry has exclusions under %d keys, %v", len(keys), err)
	}
	c.Phase(t, waitingTable(t, c, "", "J-3,丙,a.txt"), intake.Inspected)

	c.Number(t, waiting)
	c.Catalogued(t)
	c.Phase(t, waitingTable(t, c, "", "J-4,丁,a.txt"), intake.Accepted)
}
