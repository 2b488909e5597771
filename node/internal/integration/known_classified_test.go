package integration

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/access/retrieval"
	"dengbei/node/internal/accession/importplan"
	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/custody/purge"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/papers/appraisal"
	"dengbei/registry/registrypb"
)

// wantHeld compares a delivery of each content, and wants the item or record that holds it: "" for none.
func wantHeld(t *testing.T, c *servicetest.Centre, when string, want map[string]string) {
	t.Helper()
	for content, by := range want {
		open := func(int, string) (io.ReadCloser, error) { return memoryFile{strings.NewReader(content)}, nil }
		files, err := c.Exclusions.InDelivery(t.Context(), fixture.Submission(content), open)
		must(t, err)

		var got string
		for _, f := range files {
			if got = f.Item; got == "" {
				got = f.Purged
			}
		}
		if got != by {
			t.Errorf("%s, %q is held by %q; want %q", when, content, got, by)
		}
	}
}

func (p purging) unblock() error {
	req := &nodepb.BlockRecordRequest{Number: p.rec.GetNumber(), Reason: "不涉密"}
	return errorOf(purge.Server{Service: p.Purge}.Unblock(p.Caller(p.t, "deputy", identity.Registrar), req))
}

func (p purging) giveUp(classified ...int) error {
	p.Catalogued(p.t)
	req := &nodepb.ApprovePurgeRequest{Number: p.rec.GetNumber(), Id: p.show().GetId(), Items: p.ids(classified), GiveUp: true}
	return errorOf(purge.Server{Service: p.Purge}.Approve(p.Caller(p.t, "deputy", identity.Registrar), req))
}

func TestAClassifiedFileNeedsAnAnswerOfItsOwn(t *testing.T) {
	t.Parallel()
	c, rec := newCorrectable(t, threeItems())
	p, first, second := purging{c.Centre, t, rec}, c.Officer("registrar"), c.Officer("deputy")
	must(t, p.block(1), p.approve(false, 1))
	p.finish()

	c.RealReports = true
	id := c.Submitted(t, intake.Record{Title: "再次移交"}, threeItems())
	asked := keptOutOf(t, c.Centre, id)
	if len(asked) != 2 || asked[0].Path != "A.txt" || !strings.Contains(asked[0].Message.Zh, p.ids([]int{1})[0]) || asked[1].Path != "目录.csv" {
		t.Fatalf("the questions are %+v; want one that names the classified item, and one about the catalogue with its title", asked)
	}

	pass := func(ids ...string) error {
		req := &nodepb.ConfirmRequest{Id: id.Hex(), Findings: ids, Result: "pass", Reason: "已解密"}
		return errorOf(ingest.SubmissionsServer{Service: c.Ingest}.Confirm(c.Caller(t, "registrar", identity.Registrar), req))
	}
	wantErrors(t, []refusal{
		{"an answer for the whole check", c.Pipeline.Confirm(id, "X-2", "pass", first, "其余各件不涉密"), rpc.ErrState},
		{"one answer for both", pass(asked[0].ID, asked[1].ID), rpc.ErrState},
	})
	must(t, pass(asked[1].ID))
	wantErrors(t, []refusal{{"an acceptance before its answer", c.Pipeline.Decide(id, "accept", second, nil), rpc.ErrState}})

	must(t, pass(asked[0].ID))
	wantErrors(t, []refusal{{"an acceptance by the same officer", c.Pipeline.Decide(id, "accept", first, nil), rpc.ErrState}})
	must(t, c.Pipeline.Decide(id, "accept", second, nil))
}

func TestAnAnswerDoesNotCoverAnItemThatWasNamedSince(t *testing.T) {
	t.Parallel()
	c, rec := newCorrectable(t, threeItems())
	p := purging{c.Centre, t, rec}
	must(t, p.block())
	id := c.Received(t, "三号高地")
	keptOutOf(t, c.Centre, id)
	must(t, c.Pipeline.Confirm(id, "X-2", "pass", c.Officer("registrar"), "看不出涉密"), p.block(1))

	wantErrors(t, []refusal{{"the acceptance", c.Pipeline.Decide(id, "accept", c.Officer("deputy"), nil), rpc.ErrState}})
	hold, err := c.Leftovers.HoldOn(id)
	if must(t, err); hold == nil || hold.Record != rec.GetNumber() {
		t.Errorf("it is withheld for %v; want the blocked record", hold)
	}
}

func TestABlockHoldsWhatItCoversUntilItEnds(t *testing.T) {
	t.Parallel()
	files := threeItems()
	delete(files, "A.txt")
	files["A.zip"] = zipOf(t, "图.txt", "三号高地")
	c, rec := newCorrectable(t, files)
	p, number := purging{c.Centre, t, rec}, rec.GetNumber()
	ids := p.ids([]int{1, 2})

	must(t, p.block())
	wantHeld(t, c.Centre, "under a block of the record", map[string]string{"周一开会": number, "别的": ""})
	must(t, p.block(1), c.Exclusions.CatchUp(t.Context()))
	wantHeld(t, c.Centre, "once an item is named", map[string]string{"三号高地": ids[0], "周一开会": ""})
	must(t, p.unblock())
	wantHeld(t, c.Centre, "after the block", map[string]string{"三号高地": "", "周一开会": ""})

	must(t, p.block(2))
	c.RewireServices(t)
	wantHeld(t, c.Centre, "under another block, after a restart", map[string]string{"三号高地": "", "周一开会": ids[1]})
}

func TestAnItemThatWasGivenUpIsHeldOnlyOnceItIsNamed(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	original := c.Delivered(t, intake.Record{Title: "原件"}, map[string]string{"a.doc": "一", "b.doc": "二"})
	p := purging{c, t, c.Delivered(t, intake.Record{Title: "转换件", Converts: original.GetNumber()}, map[string]string{"a.txt": "壹", "b.txt": "贰"})}
	c.ListItems(t)
	ids := p.ids([]int{1, 2})

	must(t, p.block(1), p.giveUp(1))
	p.finish()
	wantHeld(t, c, "after the purge", map[string]string{"壹": ids[0], "贰": ""})
	wantNotices(t, c, "purged "+ids[0]+" "+ids[1])

	must(t, p.approve(false, 1, 2))
	wantHeld(t, c, "after it is named", map[string]string{"壹": ids[0], "贰": ids[1]})
}

func TestNoWayInPassesANamedItem(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := newHoldings(t, 0)
	h.RealReports = true
	p := purging{h.Centre, t, h.Delivered(t, intake.Record{Title: "甲", Form: "table"}, threeItems())}
	other := h.Delivered(t, intake.Record{Title: "乙", Form: "table"}, amendedTable("A-1,一,a.txt"))
	own := h.Delivered(t, intake.Record{Title: "丙"}, map[string]string{"a.txt": "丙"})
	h.ListItems(t)
	h.Transferred(t, other.GetNumber())
	acceptAll(t, h.Centre)
	named, classified := p.ids([]int{1})[0], arrival{name: "a.txt", content: "三号高地"}

	wantHeldOnEveryWay := func(when string) {
		t.Helper()
		files := map[string]string{"a.txt": classified.content, "b.txt": "周一开会", "c.txt": when}
		for way, id := range map[string]digest.Digest{
			"a submission": h.Submitted(t, intake.Record{Title: "丁"}, files),
			"an amendment": h.Submitted(t, intake.Record{Title: "丙", Amends: own.GetNumber()}, files),
			"a conversion": h.Submitted(t, intake.Record{Title: "丙", Converts: own.GetNumber()}, files),
		} {
			asked := keptOutOf(t, h.Centre, id)
			if len(asked) != 1 || asked[0].Classified() != named || h.State(t, id).Phase != intake.Inspected {
				t.Errorf("%s, %s is %s with the questions %+v; want it held for %s alone", when, way, h.State(t, id).Phase, asked, named)
			}
		}
	}

	must(t, p.block(1))
	p.move()
	wantHeldOnEveryWay("blocked")
	must(t, p.approve(false, 1))
	if v := p.order(); v.GetPurgedAtMillis() == 0 {
		t.Fatalf("the purge is %v; want it ordered", v)
	}
	wantHeldOnEveryWay("purged")

	h.register()
	if h.scansAlone(other, classified) {
		t.Error("a scan has passed")
	}
	if h.importsAlone(classified.folder("I-1")) || !strings.Contains(fmt.Sprint(h.problems(importplan.KindAfterDeletion)), named) {
		t.Fatalf("the import has the problems %v; want it held for %s", h.problems(importplan.KindAfterDeletion), named)
	}
	h.letIn(importplan.KindAfterDeletion, 2)
	h.run()
	h.want("done 1/0/0/0")
	if !h.importsAlone(arrival{name: "a.txt", content: "周一开会"}.folder("I-2")) {
		t.Error("the import of a neighbour's file is held")
	}
}

func TestAnImportWaitsForABlockedItem(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := newHoldings(t, 0)
	p := purging{h.Centre, t, h.Delivered(t, intake.Record{Title: "甲", Form: "table"}, threeItems())}
	h.ListItems(t)
	must(t, p.block(1))

	h.register()
	if h.importsAlone(arrival{name: "a.txt", content: "三号高地"}.folder("I-1")) {
		t.Error("the import has registered the file of a blocked item")
	}
}

func TestEarlierVersionsOfASeriesMakeNoFileCommon(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := seriesCentre(t)
	send := func(day int) digest.Digest {
		sub := fixture.Submission("三号高地")
		sub.Series, sub.Records[0].Title = "db", fmt.Sprint("第", day, "天")
		return c.Receive(t, sub, "三号高地")
	}

	var last *registrypb.Record
	for day := range 5 {
		id := send(day)
		c.Accept(t, id)
		c.Register(t)
		last = c.RecordsOf(t, id)[0]
	}
	c.ListItems(t)
	p := purging{c.Centre, t, last}
	must(t, p.block(1), p.approve(false, 1))
	p.finish()

	c.Catalogued(t)
	if asked := keptOutOf(t, c.Centre, send(5)); len(asked) != 1 || asked[0].Classified() != p.ids([]int{1})[0] {
		t.Errorf("the next version has the questions %+v; want one about the classified item", asked)
	}
}

func TestReportsOfTwoVersionsSayThatBothArePurged(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	reportLevel(t, c)
	original := c.Delivered(t, intake.Record{Title: "通之"}, map[string]string{"a.txt": "三号高地"})
	amendment := c.Delivered(t, intake.Record{Title: "通知", Amends: original.GetNumber()}, map[string]string{"a.txt": "三号高地"})
	c.ListItems(t)
	c.Catalogued(t)
	report := func(rec *registrypb.Record) string {
		r, err := purge.Server{Service: c.Purge}.Report(c.Caller(t, "deputy", identity.Registrar), &nodepb.ShowPurgeRequest{Number: rec.GetNumber()})
		must(t, err)
		return string(r.GetFile())
	}

	c.FinishPurge(t, c.Block(t, amendment.GetNumber()))
	wantErrors(t, []refusal{{"a download of the original", c.Restore(t, original.GetNumber()), registry.ErrBlocked}})
	before := report(amendment)
	c.Catalogued(t)
	if second := c.FinishPurge(t, purging{c, t, original}.show()); len(second.GetPurge().GetSharing()) > 0 {
		t.Errorf("the second report calls %v not purged", second.GetPurge().GetSharing())
	}

	after := report(amendment)
	signed := func(page string) string { return page[:strings.Index(page, `<aside id="later">`)] }
	if !strings.Contains(after, original.GetNumber()+" 也已清除") || strings.Contains(before, "也已清除") || signed(before) != signed(after) {
		t.Errorf("the first report was\n%s\nand is\n%s\nwant one more line, on the second purge", before, after)
	}
}

func TestAPurgeReportHasTheNamesThatOfficersHadThen(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	reportLevel(t, c)
	assign := func(name, fullName string) {
		must(t, errorOf(c.Accounts.Assign(account.Assignment{Name: name, FullName: fullName, Role: identity.Registrar, Key: name}, time.Now())))
	}

	// Without a sealed name, as in release 0.6, the report keeps the account.
	block := c.Block(t, c.RegisteredRecords(t, "一")[0].GetNumber())
	assign("registrar", "王芳")
	assign("deputy", "李明")
	if page := string(c.FinishPurge(t, block).GetFile()); strings.Contains(page, "王芳") || !strings.Contains(page, "· 李明 (deputy@330000)") {
		t.Errorf("the report is %s; want the approver's name alone", page)
	}
	if page := string(c.FinishPurge(t, c.Block(t, c.RegisteredRecords(t, "二")[0].GetNumber())).GetFile()); !strings.Contains(page, "· 王芳 (registrar@330000)") {
		t.Errorf("the report is %s; want the name of the officer who has blocked it", page)
	}
}

// wantNotices wants for each notice of the unit its kind, and some numbers that its text has.
func wantNotices(t *testing.T, c *servicetest.Centre, want ...string) {
	t.Helper()
	of := func(unit string, at time.Time) []*nodepb.DueItem {
		purges, errPurges := c.Purge.DueOfUnit(unit, at)
		disposals, errDisposals := c.Preservation.DueOfUnit(unit, at)
		must(t, errPurges, errDisposals)
		return slices.Concat(purges, disposals)
	}

	got := of("330000/unit", time.Now())
	if len(got) != len(want) || strings.Contains(fmt.Sprint(got), "布防") {
		t.Fatalf("the unit is told %v; want %q, without a title", got, want)
	}
	for i, notice := range got {
		words := strings.Fields(want[i])
		if notice.GetKind() != words[0] || slices.ContainsFunc(words[1:], func(number string) bool { return !strings.Contains(notice.GetText(), number) }) {
			t.Errorf("the unit is told %v; want %q", notice, want[i])
		}
	}

	isOver := func(notice *nodepb.DueItem) bool { return notice.GetKind() != "blocked" }
	if others, late := of("330000/other", time.Now()), of("330000/unit", time.Now().AddDate(1, 0, 0)); len(others) > 0 || slices.ContainsFunc(late, isOver) {
		t.Errorf("another unit is told %v, and this one after a year %v", others, late)
	}
}

func TestAUnitIsToldOfABlockAndAPurge(t *testing.T) {
	t.Parallel()
	c, rec := newCorrectable(t, threeItems())
	p := purging{c.Centre, t, rec}
	named := p.ids([]int{1})[0]

	must(t, p.block())
	wantNotices(t, c.Centre, "blocked")
	must(t, p.unblock())
	wantNotices(t, c.Centre)

	must(t, p.block(1))
	wantNotices(t, c.Centre, "blocked "+named)
	must(t, p.approve(false, 1))
	p.finish()
	wantNotices(t, c.Centre, "purged "+named+" "+p.remainder().rec.GetNumber())
}

func TestOnlyTheAppraisalThatHasDestroyedAnItemCountsIt(t *testing.T) {
	t.Parallel()
	c := servicetest.NewItemDisposal(t, servicetest.NewCentre(t, servicetest.Waiting(0)))
	rec := c.Listed("table", threeItems())
	ids := purging{c.Centre, t, rec}.ids([]int{1, 2})
	staff := c.Caller(t, "registrar", identity.Registrar)

	stopped, err := c.Decide(appraisal.Destroy, ids...)
	must(t, err, errorOf(c.Server.Stop(staff, &nodepb.DecideDisposalRequest{Id: stopped.GetId(), Reason: "重新鉴定"})))
	wantNotices(t, c.Centre)
	done := c.Destroy(ids...)
	wantNotices(t, c.Centre, "destroyed "+strings.Join(ids, " "))

	stopped, err = c.Server.Show(staff, &nodepb.ShowDisposalRequest{Id: stopped.GetId()})
	must(t, err)
	if stopped.GetDestroyedItems() != 0 || stopped.GetItems()[0].GetDestroyedAtMillis() != 0 || done.GetDestroyedItems() != 2 {
		t.Errorf("the stopped appraisal is %v, and the later one %v; want the two items in the later one alone", stopped, done)
	}
}

func TestARequestGoesOnWithoutWhatWasDeleted(t *testing.T) {
	t.Parallel()
	c := servicetest.NewItemDisposal(t, servicetest.NewCentre(t, servicetest.Waiting(0)))
	table := c.Listed("table", threeItems())
	purged := c.Delivered(t, intake.Record{Title: "甲"}, map[string]string{"a.txt": "涉密的"})
	destroyed := c.Expired(t, "到期的")[0]
	c.ListItems(t)
	c.Catalogued(t)

	unit := c.Caller(t, "unit", identity.Registrant)
	selection := &nodepb.Selection{Numbers: []string{table.GetNumber(), purged.GetNumber(), destroyed.GetNumber()}}
	req := &nodepb.RestoreRequest{Use: c.Approved(t, unit, c.Asks("330000/unit", selection))}
	server := retrieval.UsesServer{Service: c.Retrieval}

	block := c.Block(t, purged.GetNumber())
	if _, err := server.Plan(unit, req); !errors.Is(err, registry.ErrBlocked) {
		t.Errorf("the plan during the block: %v; want it refused", err)
	}
	c.FinishPurge(t, block)
	c.Destroy(servicetest.ItemID(table, 1), destroyed.GetNumber())

	plan, err := server.Plan(unit, req)
	must(t, err)
	files := threeItems()
	if size := len(files["目录.csv"] + files["B.txt"] + files["C.txt"]); plan.GetRecords() != 1 || plan.GetFiles() != 3 || plan.GetSizeBytes() != uint64(size) {
		t.Errorf("the plan is %v; want one record with 3 files of %d bytes", plan, size)
	}

	got := c.Restored(t, unit, req)
	missing := fmt.Sprint(got.Missing)
	if !strings.Contains(got.Payload(), "周一开会") || !strings.Contains(missing, purged.GetNumber()) || !strings.Contains(missing, destroyed.GetNumber()) {
		t.Errorf("the unit gets %q, and misses %s; want the rest, and the two records named", got.Payload(), missing)
	}

	for _, narrower := range []*nodepb.RestoreRequest{{Catalogue: true}, {Selection: &nodepb.Selection{Numbers: selection.Numbers, Files: []string{"B.txt"}}}} {
		narrower.Use = req.GetUse()
		if plan, err := server.Plan(unit, narrower); err != nil || plan.GetFiles() == 0 {
			t.Errorf("the plan for %v: %v, %v; want the rest", narrower, plan, err)
		}
	}
}
