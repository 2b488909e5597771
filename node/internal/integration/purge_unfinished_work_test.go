package integration

import (
	"errors"
	"slices"
	"testing"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/custody/opening"
	"dengbei/node/internal/custody/preservation"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/holdings/filelist"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/intake"
	"dengbei/registry/papers/appraisal"
	"dengbei/registry/registrypb"
)

func TestAPurgeDoesNotCarryOutTheVerdictOnANeighbour(t *testing.T) {
	t.Parallel()
	c, rec := newCorrectable(t, threeItems())
	p := purging{c.Centre, t, rec}
	d, err := c.Decide(appraisal.Destroy, p.ids([]int{1, 2})...)
	must(t, err, p.block(1), p.approve(false, 1))
	p.finish()
	p.wantStored(true, "周一开会")

	d, err = c.Server.Show(c.Caller(t, "registrar", identity.Registrar), &nodepb.ShowDisposalRequest{Id: d.GetId()})
	must(t, err)
	classified, neighbour := d.GetItems()[0], d.GetItems()[1]
	if classified.GetDestroyedAtMillis() == 0 || neighbour.GetDestroyedAtMillis() != 0 || d.GetDestroyedItems() != 1 {
		t.Errorf("the appraisal is %v; want only the classified item destroyed", d)
	}
	if classified.GetMovedTo() != "" || neighbour.GetMovedTo() != servicetest.ItemID(p.remainder().rec, 1) {
		t.Errorf("the appraisal is %v; want the neighbour's new ID", d)
	}
	if d.GetState() != preservation.DisposalDone {
		t.Errorf("the appraisal is %s, although no order can follow it", d.GetState())
	}

	c.Destroy(servicetest.ItemID(rec, 2))
	p.wantStored(false, "周一开会")
	p.wantStored(true, "当夜无事")
}

func TestTheScansOfAMovedItemAreNotDestroyedWithoutIt(t *testing.T) {
	t.Parallel()
	c := scanningAt(t, servicetest.NewCentre(t, servicetest.Waiting(0)), threeItems())
	c.scan("", "清晰")
	p := purging{c.Centre, t, c.rec}
	d, err := c.Decide(appraisal.Destroy, c.id(2))
	must(t, err, p.block(1), p.approve(false, 1))
	p.awaitOrders()

	if _, err := c.Release(d); !errors.Is(err, rpc.ErrState) {
		t.Errorf("the release: %v; want it refused", err)
	}
	p.wantStored(true, "周一开会", "清晰")

	must(t, errorOf(c.Server.Stop(c.staff, &nodepb.DecideDisposalRequest{Id: d.GetId(), Reason: "重新鉴定"})))
	c.Destroy(c.id(2))
	p.wantStored(false, "周一开会", "清晰")
}

func TestALongerTermReachesAnItemThatHasMovedSinceItsAppraisal(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		ordinal int // 0 for the record
		last    string
	}{"of the item": {2, "值班记录 permanent C.txt"}, "of its record": {0, "值班记录 permanent appraised C.txt"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, rec := newCorrectable(t, threeItems())
			p, named := purging{c.Centre, t, rec}, rec
			if tt.ordinal != 0 {
				named = &registrypb.Record{Number: servicetest.ItemID(rec, tt.ordinal)}
			}
			report := servicetest.ReportUntil(t, appraisal.Permanent, named)
			d, err := c.Server.Appraise(c.Caller(t, "registrar", identity.Registrar), &nodepb.AppraiseRequest{Report: report})
			must(t, err, p.block(1), p.approve(false, 1))
			p.finish()
			wantDue := func(want int) {
				t.Helper()
				c.Catalogued(t)
				must(t, errorOf(c.Preservation.ReadTerms(t.Context(), time.Now())))
				if reminded, err := c.Preservation.Unappraised(t.Context(), time.Now()); len(c.Due(0)) != want || reminded != want || err != nil {
					t.Errorf("due are %q, with reminders of %d, %v; want %d", c.Due(0), reminded, err, want)
				}
			}
			wantDue(1)

			must(t, errorOf(c.Server.Approve(c.Caller(t, "deputy", identity.Registrar), &nodepb.DecideDisposalRequest{Id: d.GetId()})))
			wantWork(t, c.Centre, p.remainder().rec, "会议通知 10 appraised B.txt", tt.last)
			wantDue(0)
		})
	}
}

// reviewFirstTwo opens the first item of a record, and keeps the second closed.
func reviewFirstTwo(t *testing.T, c *servicetest.Centre, rec *registrypb.Record) {
	openings, staff := opening.Server{Service: c.Openings}, c.Caller(t, "registrar", identity.Registrar)
	for i, decision := range []string{"opened", "closed"} {
		due, err := openings.List(staff, &nodepb.ListOpeningsRequest{Ids: []string{servicetest.ItemID(rec, i+1)}})
		must(t, err)
		items := []*nodepb.ReviewedItem{due.GetItems()[0].GetItem()}
		must(t, errorOf(openings.Decide(staff, &nodepb.DecideOpeningRequest{Decision: decision, Reason: "审核", Items: items})))
	}
}

func TestInheritedReviewsOutliveThePurgeOfAnotherItem(t *testing.T) {
	t.Parallel()
	rows := []string{"J-1,招工,a.txt", "J-2,处分,b.txt", "J-3,布防,c.txt"}
	for name, amended := range map[string][]string{"the amendment has that item": rows, "it has left it out": rows[:2]} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, first := newCorrectable(t, amendedTable(rows...))
			reviewFirstTwo(t, c.Centre, first)
			second := c.Delivered(t, intake.Record{Title: "更正", Form: "table", Amends: first.GetNumber()}, amendedTable(amended...))
			c.ListItems(t)
			c.Transferred(t, second.GetNumber())

			wantReviews := func(when string) {
				t.Helper()
				for state, want := range map[string]string{"opened": "招工", "closed": "处分"} {
					listed, err := opening.Server{Service: c.Openings}.List(c.Caller(t, "registrar", identity.Registrar), &nodepb.ListOpeningsRequest{State: state})
					if items := listed.GetItems(); len(items) != 1 || items[0].GetItem().GetTitle() != want {
						t.Errorf("%s, %s are %v, %v; want %s", when, state, items, err, want)
					}
				}
			}
			wantReviews("before the block")

			all := []purging{{c.Centre, t, first}}
			if slices.Equal(amended, rows) {
				all = append(all, purging{c.Centre, t, second})
			}
			must(t, all[0].block(3))
			all[0].move()
			wantReviews("during the block")

			for _, p := range all {
				must(t, p.approve(false, 3))
				p.finish()
			}
			wantReviews("after the purge")
		})
	}
}

func TestOpeningsWaitForTheTransferOfAnAmendmentThroughAPurge(t *testing.T) {
	t.Parallel()
	rows := []string{"J-1,招工,a.txt", "J-2,处分,b.txt", "J-3,布防,c.txt"}
	for name, tt := range map[string]struct {
		amended []string
		opinion string
	}{
		"the amendment has the classified item": {rows, ""},
		"it has left it out":                    {rows[:2], ""},
		"the unit says 控制 at its transfer":      {rows[:2], intake.OpeningControlled},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, first := newCorrectable(t, amendedTable(rows...))
			reviewFirstTwo(t, c.Centre, first)
			last := c.Delivered(t, intake.Record{Title: "更正", Form: "table", Amends: first.GetNumber()}, amendedTable(tt.amended...))
			c.ListItems(t)

			p := purging{c.Centre, t, first}
			must(t, p.block(3))
			if amendment := (purging{c.Centre, t, last}); len(tt.amended) == len(rows) {
				must(t, amendment.approve(false, 3))
				amendment.finish()
				last = amendment.remainder().rec
			}
			must(t, p.approve(false, 3))
			p.finish()

			id := servicetest.ItemID(last, 1)
			if c.ShownItem(t, id).GetOpened() {
				t.Error("the item is opened before the archive has custody")
			}
			c.Catalogued(t)
			c.TransferredWith(t, &nodepb.OpeningOpinionRequest{Opening: tt.opinion, Reason: "涉及个人"}, last.GetNumber())
			if got, want := c.ShownItem(t, id).GetOpened(), tt.opinion == ""; got != want {
				t.Errorf("after the transfer it is opened: %t; want %t", got, want)
			}
		})
	}
}

func TestAWaitingScanOutlivesThePurgeOfAnotherItem(t *testing.T) {
	t.Parallel()
	c := scanningAt(t, servicetest.NewCentre(t), threeItems())
	p := purging{c.Centre, t, c.rec}
	classified, errClassified := c.sendScan(c.staff, &nodepb.NewScan{Item: c.id(1)}, "a.txt", "四号高地")
	neighbour, err := c.sendScan(c.staff, &nodepb.NewScan{Item: c.id(3)}, "c.txt", "次日无事")
	must(t, errClassified, err, p.block(1), p.approve(false, 1))
	p.awaitOrders()

	must(t, c.Rescan.EraseUnwanted(t.Context()))
	if _, kept := c.Quarantine.Summary(classified); kept {
		t.Error("the scan of the classified item is kept")
	}

	c.rec = p.remainder().rec
	if phase, x := c.acceptScan(neighbour, nil), c.show(c.id(2)); phase != intake.Registered || len(x.GetScans()) != 1 {
		t.Errorf("the neighbour's scan is %s, and the item is %v", phase, x)
	}
}

func TestScansOutliveTheCancelledImportOfARemainder(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := workedOn(t)
	h.scanNewest(false, "附图", "", "末页") // these move into a remainder of their own
	p := purging{h.Centre, t, h.newest()}
	must(t, p.block(1), p.approve(false, 1))
	p.awaitOrders()
	h.awaitLists()
	h.plan(h.id)

	h.cancel(false)
	h.again()
	if h.newest().GetRemainderOf() != "" {
		t.Fatal("the items are not imported again")
	}
	h.wantNewest(secondWorkedOn, thirdWorkedOn+" 末页.txt")
}

func TestAPurgedRecordHoldsNoCodes(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	c.RealReports = true
	rec := c.Delivered(t, intake.Record{Title: "文书", Form: "table"}, threeItems())
	c.ListItems(t)
	p := purging{c, t, rec}
	must(t, p.block(1), p.approve(false, 1))
	p.finish()
	c.Catalogued(t)

	codes, err := c.FileLists.Codes(t.Context())
	must(t, err)
	for code, want := range map[string]string{"A": "", "B": p.remainder().rec.GetNumber()} {
		if h, err := codes.Holder(t.Context(), filelist.Claim{Registrant: rec.GetRegistrant()}, code); h.Record != want || err != nil {
			t.Errorf("the code %s is held by %q, %v; want %q", code, h.Record, err, want)
		}
	}
}
