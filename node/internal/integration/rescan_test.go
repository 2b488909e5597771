package integration

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"

	"dengbei/chunkstore/digest"
	"dengbei/node/client/handover"
	"dengbei/node/identity"
	"dengbei/node/internal/access/retrieval"
	"dengbei/node/internal/accession/rescan"
	"dengbei/node/internal/custody/correction"
	"dengbei/node/internal/custody/opening"
	"dengbei/node/internal/custody/purge"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/search"
	"dengbei/node/nodepb"
	"dengbei/node/recipient"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/papers/appraisal"
	"dengbei/registry/registrypb"
)

// scanning is an archive with one record in its custody, and one that is still its unit's.
type scanning struct {
	*servicetest.ItemDisposal
	t          *testing.T
	staff      context.Context
	rec, units *registrypb.Record
	transfer   string // of rec
}

func newScanning(t *testing.T) *scanning {
	return scanningAt(t, servicetest.NewCentre(t, servicetest.Waiting(0)), map[string]string{
		"目录.csv": "档号,题名,日期,保管期限,密级\nA,章程,19900305,永久,\nB,通知,19900305,10年,\nC,报价,19900305,永久,商业秘密\n",
		"A.txt":  "一", "B.txt": "二", "C.txt": "三",
	})
}

func scanningAt(t *testing.T, centre *servicetest.Centre, files map[string]string) *scanning {
	c := &scanning{ItemDisposal: servicetest.NewItemDisposal(t, centre), t: t}
	c.staff = c.Caller(t, "registrar", identity.Registrar)
	c.units = c.Listed("", map[string]string{"a.txt": "未移交"})
	c.rec = c.Listed("table", files)
	c.transfer = c.Transferred(t, c.rec.GetNumber())
	jobs := slices.Concat(c.Ingest.Jobs(), c.Lister.Jobs())
	fixture.RunUntilEnd(t, func(ctx context.Context) { c.Scheduler.Run(ctx, jobs...) })
	return c
}

func (c *scanning) id(n int) string { return servicetest.ItemID(c.rec, n) }

// batch has a replacing scan for each text that is not empty, in a file of that name.
func (c *scanning) batch(texts ...string) rescan.Batch {
	b := rescan.Batch{Record: c.rec.GetNumber(), Reason: "模糊", By: c.Officer("registrar"), Open: func(path string) (io.ReadCloser, error) {
		return io.NopCloser(strings.NewReader(strings.TrimSuffix(path, ".txt"))), nil
	}}
	for i, text := range texts {
		if f := (intake.File{Path: text + ".txt", SizeBytes: int64(len(text)), SHA256: digest.Of([]byte(text)), SM3: digest.OfSM3([]byte(text))}); text != "" {
			b.Scans = append(b.Scans, rescan.Scan{Ordinal: i + 1, Replaces: true, Files: []intake.File{f}})
		}
	}
	return b
}

// scan registers a batch, and returns its record.
func (c *scanning) scan(texts ...string) *registrypb.Record {
	c.t.Helper()
	outcomes, err := c.Rescan.Register(c.staff, c.batch(texts...), c.Officer("deputy"))
	if err != nil || !slices.Equal(slices.Compact(outcomes), []rescan.Outcome{rescan.Registered}) {
		c.t.Fatalf("Register(%q) = %v, %v", texts, outcomes, err)
	}
	fixture.Until(c.t, "the scans are listed", func() bool {
		return c.Lists.EachCurrent(c.staff, c.Current(c.rec), (*itemlist.Current).Unlisted) == nil
	})
	rec, err := c.Ledger.State().RecordBySeq(slices.Max(c.Current(c.rec).GetScans()))
	must(c.t, err)
	return rec
}

func (c *scanning) show(id string) *nodepb.Item {
	c.t.Helper()
	x, err := c.Items().Show(c.staff, &nodepb.ShowItemRequest{Id: id})
	must(c.t, err)
	return x
}

// wantServed serves the first item to a reader, as an opened one.
func (c *scanning) wantServed(want string) {
	c.t.Helper()
	u, err := retrieval.ReadersServer{Service: c.Retrieval}.Serve(c.staff, &nodepb.ServeReaderRequest{
		Id: c.Asks("330000/unit", &nodepb.Selection{}).GetId(), Items: []string{c.id(1)}, Recipient: "王建国", Purpose: "查考",
	})
	must(c.t, err)
	c.wantGiven(u.GetId(), want)
}

func (c *scanning) wantGiven(use, want string) {
	c.t.Helper()
	stream, saved := &itemStream{ctx: c.staff}, &savedItems{}
	must(c.t, c.Items().Get(&nodepb.GetItemsRequest{Use: use}, stream))
	must(c.t, recipient.ReceiveItems(&itemReplies{left: stream.replies}, saved))
	if got := strings.Join(*saved, " "); got != want {
		c.t.Errorf("given out is %q; want %q", got, want)
	}
}

func (c *scanning) open(id string) {
	c.t.Helper()
	s := opening.Server{Service: c.Openings}
	due, err := s.List(c.staff, &nodepb.ListOpeningsRequest{Ids: []string{id}, State: "due"})
	if err != nil || len(due.GetItems()) != 1 {
		c.t.Fatalf("due for the review: %v, %v; want %s", due, err, id)
	}
	items := []*nodepb.ReviewedItem{due.GetItems()[0].GetItem()}
	must(c.t, errorOf(s.Decide(c.staff, &nodepb.DecideOpeningRequest{Items: items, Decision: "opened", Reason: "期满"})))
}

func correctByHand(t *testing.T, c *servicetest.Centre, id item.ID, name, value string) {
	t.Helper()
	rec, err := c.Ledger.State().RecordByNumber(id.Record)
	must(t, err)
	found, err := c.Lists.FindCurrent(t.Context(), rec, id.Ordinal)
	must(t, err)
	metadata := slices.DeleteFunc(found[0].Item.Metadata, func(e item.Element) bool { return e.Name == name })
	must(t, c.Corrections.Apply(t.Context(), correction.Batch{
		Reason: "笔误", Officers: []string{"a@330000", "b@330000"},
		Changes: []correction.Change{{ID: id, Metadata: append(metadata, item.Element{Name: name, Value: value})}},
	}))
}

func TestANewScanTakesTwoOfficersAndIsAsClosedAsItsItem(t *testing.T) {
	t.Parallel()
	c := newScanning(t)
	c.open(c.id(1))
	approved := func() string {
		req := c.Asks("330000/unit", &nodepb.Selection{Items: []string{c.id(1)}})
		return c.Approved(t, c.staff, &nodepb.UseRequest{Id: req.GetId(), Selection: req.GetSelection(), Recipient: "王建国", Purpose: "查考", Basis: "介绍信"})
	}
	early := approved()
	id, err := c.Rescan.Submit(c.staff, c.batch("清晰", "", "底价"))
	must(t, err)
	fixture.Until(t, "it is inspected", func() bool { return c.State(t, id).Phase == intake.Inspected })
	if err := c.Pipeline.Decide(id, "accept", c.Officer("registrar"), nil); !errors.Is(err, rpc.ErrState) {
		t.Fatalf("its submitter accepts it: %v", err)
	}
	scans := c.scan("清晰", "", "底价")
	scan := servicetest.ItemID(scans, 1)

	changed := func(change func(*rescan.Batch)) error {
		b := c.batch("另一份")
		change(&b)
		return errorOf(c.Rescan.Submit(c.staff, b))
	}
	wantErrors(t, []refusal{
		{"the same files", errorOf(c.Rescan.Submit(c.staff, c.batch("清晰"))), rpc.ErrState},
		{"no reason", changed(func(b *rescan.Batch) { b.Reason = " " }), rpc.ErrInvalid},
		{"an item of a unit", changed(func(b *rescan.Batch) { b.Record = c.units.GetNumber() }), rpc.ErrState},
		{"a scan of a scan", changed(func(b *rescan.Batch) { b.Record = scans.GetNumber() }), rpc.ErrState},
		{"no such item", changed(func(b *rescan.Batch) { b.Scans[0].Ordinal = 9 }), rpc.ErrNotFound},
		{"other bytes", changed(func(b *rescan.Batch) { b.Scans[0].Files[0].SHA256 = digest.Of(nil) }), intake.ErrRule},
	})

	if x := c.show(c.id(1)); len(x.GetScans()) != 1 || x.GetScans()[0].GetId() != scan || x.GetScans()[0].GetClosed() != "" || x.GetFiles()[0].GetPath() != "A.txt" {
		t.Errorf("the item is %v; want its old file, and a scan that staff can view", x)
	}
	if x := c.show(servicetest.ItemID(scans, 2)); x.GetClosed() != "trade-secret" || x.GetScanOf() != c.id(3) {
		t.Errorf("the scan of a trade secret is %v", x)
	}
	checked, err := retrieval.ReadersServer{Service: c.Retrieval}.Check(c.staff, &nodepb.CheckReaderRequest{Items: []string{c.id(1)}})
	if err != nil || checked.GetItems()[0].GetOpened() {
		t.Errorf("before the scan's review the counter has %v, %v; want a second officer", checked, err)
	}
	if err := c.Items().Get(&nodepb.GetItemsRequest{Use: early}, &itemStream{ctx: c.staff}); !errors.Is(err, rpc.ErrDenied) {
		t.Errorf("an approval from before the scan gives %v; want neither it nor the replaced file", err)
	}
	c.open(scan)
	c.wantServed("清晰.txt=清晰")
	must(t, errorOf(opening.Server{Service: c.Openings}.Withdraw(c.staff, &nodepb.WithdrawOpeningRequest{Ids: []string{c.id(1)}, Reason: "有误"})))
	if c.show(scan).GetOpened() {
		t.Error("the scan of a withdrawn item is opened")
	}
	if err := c.Items().Get(&nodepb.GetItemsRequest{Use: early}, &itemStream{ctx: c.staff}); !errors.Is(err, registry.ErrUseNotApproved) {
		t.Errorf("an approval from before the withdrawal gives %v; want it ended", err)
	}
	c.wantGiven(approved(), "清晰.txt=清晰")

	c.Indexed(t, c.Search)
	correctByHand(t, c.Centre, item.ID{Record: c.rec.GetNumber(), Ordinal: 1}, "密级", "商业秘密")
	c.Indexed(t, c.Search)
	found, err := search.Server{Service: c.Search}.List(c.staff, &nodepb.ListItemsRequest{Text: "章程"})
	public := slices.ContainsFunc(found.GetHits(), func(h *nodepb.ItemHit) bool { return !h.GetItem().GetTradeSecret() })
	if x := c.show(scan); x.GetClosed() != "trade-secret" || err != nil || len(found.GetHits()) != 1 || public {
		t.Errorf("after its item became a trade secret, the scan is %v, and a search gives %v, %v", x, found, err)
	}
}

func TestScansAreHeldDestroyedAndPurgedWithTheirItems(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newScanning(t)
	both := c.scan("新章程", "新通知")
	early, err := c.Decide(appraisal.Destroy, c.id(2))
	must(t, err)
	later := c.scan("", "再扫通知")
	wantErrors(t, []refusal{
		{"an appraisal before a scan", errorOf(c.Release(early)), rpc.ErrState},
		{"a scan alone", errorOf(c.Decide(appraisal.Destroy, later.GetNumber())), rpc.ErrState},
	})
	must(t, errorOf(c.Server.Stop(c.staff, &nodepb.DecideDisposalRequest{Id: early.GetId(), Reason: "重新鉴定"})))

	d, err := c.Decide(appraisal.Destroy, c.id(2))
	hold := &nodepb.HoldRecordRequest{Number: c.rec.GetNumber(), Reason: "诉讼"}
	must(t, err, errorOf(c.Server.Hold(c.staff, hold)))
	if _, err := c.Release(d); !errors.Is(err, registry.ErrHeld) {
		t.Fatalf("a release while the items are held: %v", err)
	}
	must(t, errorOf(c.Server.Lift(c.staff, hold)), errorOf(c.Server.Lift(c.Caller(t, "deputy", identity.Registrar), hold)), errorOf(c.Release(d)))
	if own := c.Sound(t); servicetest.Has(own, "新通知") || servicetest.Has(own, "再扫通知") || !servicetest.Has(own, "新章程") {
		t.Error("want the scans of the destroyed item gone, and the other one kept")
	}

	p := c.Block(t, c.scan("误传").GetNumber())
	if _, err := c.Rescan.Submit(c.staff, c.batch("误传")); !errors.Is(err, rpc.ErrState) {
		t.Errorf("a blocked scan comes again: %v", err)
	}
	c.FinishPurge(t, p)
	if got, err := c.Rescan.Register(c.staff, c.batch("误传"), c.Officer("deputy")); err != nil || got[0] != rescan.AtDesk {
		t.Errorf("a purged scan comes again: %v, %v; want a question", got, err)
	}

	c.FinishPurge(t, c.Block(t, c.rec.GetNumber()))
	must(t, c.Rescan.EraseUnwanted(c.staff))
	if c.Current(both).GetPurgedAtMillis() == 0 || c.Pipeline.Waiting() != 0 {
		t.Errorf("after the purge of their items the scans are %v, and %d wait", c.Current(both), c.Pipeline.Waiting())
	}
}

func TestPapersOfADisposalNameTheScans(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newScanning(t)
	both, alone := c.scan("新章程", "新通知"), c.scan("", "再扫通知")
	papers, err := handover.DisposalPapers(c.Ledger.State().Divisions(), c.Destroy(c.id(2)))
	must(t, err)

	for _, kind := range []appraisal.Kind{appraisal.PaperList, appraisal.PaperCertificate} {
		var page strings.Builder
		must(t, appraisal.Render(&page, papers, "zh-CN", kind))
		for id, want := range map[string]int{c.id(2): 1, alone.GetNumber(): 1, servicetest.ItemID(both, 2): 1, servicetest.ItemID(both, 1): 0} {
			if got := strings.Count(page.String(), "<td>"+id+"</td>"); got != want {
				t.Errorf("the %s has %d rows for %s; want %d", kind, got, id, want)
			}
		}
	}
}

func TestDisposalWaitsForAnUndecidedScan(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newScanning(t)
	d, err := c.Decide(appraisal.Destroy, c.id(2))
	must(t, err, errorOf(c.Rescan.Submit(c.staff, c.batch("另一件"))))
	id, err := c.Rescan.Submit(c.staff, c.batch("", "新发现的附件"))
	must(t, err)
	fixture.Until(t, "the scan is inspected", func() bool {
		state, err := c.Quarantine.Load(id)
		return err == nil && state.Phase == intake.Inspected
	})

	if _, err := c.Release(d); !errors.Is(err, rpc.ErrState) {
		t.Fatalf("a release while a scan of the item waits: %v; want ErrState", err)
	}
	must(t, c.Pipeline.Decide(id, "return", c.Officer("deputy"), []string{"不再需要"}), errorOf(c.Release(d)))
}

func TestWaitingScanOutlastsABlock(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newScanning(t)
	id, err := c.Rescan.Submit(c.staff, c.batch("新发现的附件"))
	must(t, err)
	fixture.Until(t, "the scan is inspected", func() bool {
		state, err := c.Quarantine.Load(id)
		return err == nil && state.Phase == intake.Inspected
	})

	c.Block(t, c.rec.GetNumber())
	must(t, c.Rescan.EraseUnwanted(c.staff))
	wantErrors(t, []refusal{
		{"a look at the scan", c.Ingest.NotBlocked(id), registry.ErrBlocked},
		{"its acceptance", c.Pipeline.Decide(id, "accept", c.Officer("deputy"), nil), registry.ErrBlocked},
	})

	unblock := &nodepb.BlockRecordRequest{Number: c.rec.GetNumber(), Reason: "不涉密"}
	must(t, errorOf(purge.Server{Service: c.Purge}.Unblock(c.Caller(t, "deputy", identity.Registrar), unblock)))
	must(t, c.Ingest.NotBlocked(id), c.Pipeline.Decide(id, "accept", c.Officer("deputy"), nil))
}

func TestAPurgeReportListsAWaitingScan(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newScanning(t)
	id, err := c.Rescan.Submit(c.staff, c.batch("新发现的附件"))
	must(t, err)
	fixture.Until(t, "the scan is inspected", func() bool { return c.State(t, id).Phase == intake.Inspected })

	c.FinishPurge(t, c.Block(t, c.rec.GetNumber()))
	must(t, errorOf(c.Purge.Jobs()[1].Run(t.Context())))
	purged := leftovers{purging: purging{c.Centre, t, c.rec}}
	purged.wantLine(purged.report(), "erased", receiptOf(id))
}

func TestCorrectionToControlledEndsTheOpening(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newScanning(t)
	openedAfter := func(change string) bool {
		c.open(c.id(1))
		c.Corrected(t, c.id(1), change)
		opened, err := c.Openings.Opened(t.Context(), c.Current(c.rec))
		must(t, err)
		return opened[1]
	}

	if openedAfter("开放利用意见=不开放") {
		t.Error("an item that was corrected to 不开放 is still opened")
	}
	if !openedAfter("题名=新章程") {
		t.Error("a new title has ended the opening of a controlled item")
	}
}
