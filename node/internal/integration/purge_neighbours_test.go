package integration

import (
	"context"
	"errors"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/access/retrieval"
	"dengbei/node/internal/custody/purge"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/nodepb"
	"dengbei/node/use"
	"dengbei/registry"
	"dengbei/registry/papers/appraisal"
)

// download returns the content of what a request gives of some items, or of all that it names.
func (p purging) download(ctx context.Context, request string, ordinals ...int) (string, error) {
	stream := &itemStream{ctx: ctx}
	err := p.Items().Get(&nodepb.GetItemsRequest{Use: request, Ids: p.ids(ordinals)}, stream)

	var content []byte
	for _, reply := range stream.replies {
		content = append(content, reply.GetData()...)
	}
	return string(content), err
}

func (p purging) wantDownload(ctx context.Context, want, request string, ordinals ...int) {
	p.t.Helper()
	if got, err := p.download(ctx, request, ordinals...); got != want || err != nil {
		p.t.Errorf("the download is %q, %v; want %q", got, err, want)
	}
}

// awaitRemainders is [purging.move] beside the jobs of the pipeline.
func (p purging) awaitRemainders() {
	p.t.Helper()
	fixture.Until(p.t, "the items have moved", func() bool {
		return len(p.submitRemainders()) == 0 && p.show().GetMovedItems() > 0 && !p.Lists.Arriving()
	})
}

func TestApprovedRequestsFollowTheOtherItemsOfAPurgedRecord(t *testing.T) {
	t.Parallel()
	c := scanningAt(t, servicetest.NewCentre(t), threeItems())
	c.scan("附图", "", "清晰") // the neighbour's scan moves too
	p, unit := purging{c.Centre, t, c.rec}, c.Caller(t, "unit", identity.Registrant)
	unitAsks := func(ordinals ...int) string {
		return c.Approved(t, unit, c.Asks("330000/unit", &nodepb.Selection{Items: p.ids(ordinals)}))
	}
	readers, scanned, units := c.approvedRequest(c.id(1), c.id(2)), c.approvedRequest(c.id(3)), unitAsks(2)
	must(t, p.block(1), p.approve(false, 1))
	p.awaitOrders()

	for _, ordinals := range [][]int{nil, {1}, {3}} { // with the classified item, or one that was not approved
		if got, err := p.download(c.staff, readers, ordinals...); got != "" || err == nil {
			t.Errorf("the items %v are given out: %q, %v", ordinals, got, err)
		}
	}
	page := &nodepb.RecordPageRequest{Number: c.rec.GetNumber(), Item: c.id(2), Use: readers, Copy: true}
	must(t, errorOf(c.Retrieval.Document(c.staff, page)))
	p.wantDownload(c.staff, "周一开会", readers, 2)
	p.wantDownload(c.staff, "清晰", scanned)
	p.wantDownload(unit, "周一开会", units)

	// A unit signs the old ID, and its approver sees the item.
	asked, err := retrieval.UsesServer{Service: c.Retrieval}.Request(unit, c.Asks("330000/unit", &nodepb.Selection{Items: p.ids([]int{2})}))
	must(t, err)
	u := c.shownUse(asked.GetId())
	isAsSigned := slices.Equal(u.GetRequest().GetSelection().GetItems(), p.ids([]int{2}))
	if !isAsSigned || len(u.GetItems()) != 1 || u.GetItems()[0].GetTitle() != "会议通知" || len(u.GetRestrictedNumbers()) > 0 {
		t.Errorf("the request is shown as %v", u)
	}
	p.wantDownload(unit, "周一开会", unitAsks(2))
}

func TestARequestThatQuotesATitleGoesOnlyWithThatItem(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := scanningAt(t, servicetest.NewCentre(t), threeItems())
	p := purging{c.Centre, t, c.rec}
	request := c.Approved(t, c.staff, &nodepb.UseRequest{
		Id: use.NewID(time.Now()), Selection: &nodepb.Selection{Items: []string{c.id(2)}}, Recipient: "读者", Purpose: "查阅会议通知", Basis: "介绍信",
	})

	must(t, p.block(1), p.approve(false, 1))
	p.awaitOrders()
	p.wantDownload(c.staff, "周一开会", request, 2)

	rest := p.remainder()
	must(t, p.block(2), rest.approve(false, 1))
	p.awaitOrders()
	wantEqual(t, "the purpose after the purge of its item", c.shownUse(request).GetRequest().GetPurpose(), "")
}

func TestARedrawnItemNeedsNewDecisions(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := scanningAt(t, servicetest.NewCentre(t), sharedVolume(5, "2,1-2", "1,3-3", "2,4-5"))
	p, before := purging{c.Centre, t, c.rec}, c.approvedRequest(c.id(1))
	must(t, errorOf(c.Server.Hold(c.staff, &nodepb.HoldRecordRequest{Number: c.id(3), Reason: "诉讼"})))
	must(t, p.block(2), p.approve(false, 2))
	p.awaitRemainders()
	if v := p.order(); v.GetPurgedAtMillis() != 0 || !c.Ledger.State().PurgeHeld(c.rec.GetSeq()) {
		t.Errorf("the purge is %v, although it takes the file of a held item", v)
	}

	present := servicetest.ItemID(p.remainder().rec, 1)
	_, errCopy := c.Retrieval.Document(c.staff, &nodepb.RecordPageRequest{Item: c.id(1), Use: before, Copy: true})
	for what, err := range map[string]error{
		"a download": errorOf(p.download(c.staff, before)), "a copy": errCopy, "a verdict to destroy": errorOf(c.Decide(appraisal.Destroy, c.id(1))),
	} {
		if err == nil || !strings.Contains(err.Error(), "other files") || !strings.Contains(err.Error(), present) {
			t.Errorf("%s: %v; want the reason, and the new ID", what, err)
		}
	}

	after := c.approvedRequest(c.id(1))
	c.wantUnread("the new pictures, without OCR", errorOf(p.download(c.staff, after)))
	c.release(c.staff, after, present)
	must(t, errorOf(p.download(c.staff, after)))
}

func TestAnOldIDCorrectsAndConvertsItsOwnItem(t *testing.T) {
	t.Parallel()
	c, rec := newCorrectable(t, threeItems())
	p := purging{c.Centre, t, rec}
	must(t, p.block(1), p.approve(false, 1))
	p.finish()

	c.Corrected(t, servicetest.ItemID(rec, 2), "题名=开会通知")
	p.wantTitles("-", "开会通知", "值班记录")

	err := c.Conversion.CheckStart(c.Caller(t, "registrar", identity.Registrar), &nodepb.StartConversionRequest{Items: p.ids([]int{2})})
	if err != nil && !strings.Contains(err.Error(), "apt install") { // that is asked last
		t.Errorf("a conversion: %v", err)
	}
}

func TestOnlyAHoldOnWhatItDestroysDelaysAPurge(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		held   int // 0 for the record
		delays bool
	}{"the record": {0, true}, "the classified item": {1, true}, "a neighbour": {2, false}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, rec := newCorrectable(t, threeItems())
			p, staff := purging{c.Centre, t, rec}, c.Caller(t, "registrar", identity.Registrar)
			hold := &nodepb.HoldRecordRequest{Number: rec.GetNumber(), Reason: "诉讼"}
			if tt.held != 0 {
				hold.Number = servicetest.ItemID(rec, tt.held)
			}
			lift := func(officer string) { must(t, errorOf(c.Server.Lift(c.Caller(t, officer, identity.Registrar), hold))) }
			must(t, errorOf(c.Server.Hold(staff, hold)), p.block())

			if tt.delays {
				wantErrors(t, []refusal{{"the approval", p.approve(false, 1), registry.ErrHeld}})
				lift("registrar")
				lift("deputy")
				must(t, p.approve(false, 1), errorOf(c.Server.Hold(staff, hold)))
				if p.move(); p.order().GetPurgedAtMillis() != 0 {
					t.Error("the record is purged")
				}
				return
			}

			wantErrors(t, []refusal{{"the approval of all", p.approve(true), registry.ErrHeld}, {"of the item", p.approve(false, 1), nil}})
			p.finish()
			p.wantStored(false, "三号高地")
			wantErrors(t, []refusal{{"a verdict to destroy the neighbour", errorOf(c.Decide(appraisal.Destroy, hold.GetNumber())), registry.ErrHeld}})

			// The hold is still the old record's, and takes two officers to end.
			holds, err := c.Server.Lift(staff, hold)
			if must(t, err); len(holds.GetHolds()) != 1 || holds.GetHolds()[0].GetReason() != "诉讼" || !c.ShownItem(t, hold.GetNumber()).GetHeld() {
				t.Errorf("after one officer, the holds are %v", holds)
			}
			lift("deputy")
			c.Destroy(hold.GetNumber())
		})
	}
}

func TestAHeldNeighbourKeepsItsScanAndDelaysNoPurge(t *testing.T) {
	t.Parallel()
	c := scanningAt(t, servicetest.NewCentre(t), threeItems())
	c.scan("附图", "清晰")
	p := purging{c.Centre, t, c.rec}
	must(t, errorOf(c.Server.Hold(c.staff, &nodepb.HoldRecordRequest{Number: c.id(2), Reason: "诉讼"})), p.block(1), p.approve(false, 1))
	p.awaitRemainders()
	p.awaitOrders()
	p.wantStored(false, "三号高地", "附图")
	p.wantStored(true, "周一开会", "清晰")
}

func TestScansReturnWithTheirItemsBeforeThePurge(t *testing.T) {
	t.Parallel()
	c := scanningAt(t, servicetest.NewCentre(t), threeItems())
	c.scan("附图")
	c.scan("", "清晰")
	p := purging{c.Centre, t, c.rec}
	must(t, p.block(), p.approve(false, 1))
	must(t, errorOf(c.Server.Hold(c.staff, &nodepb.HoldRecordRequest{Number: c.id(1), Reason: "诉讼"}))) // so the purge waits
	p.awaitRemainders()

	if v := p.order(); v.GetPurgedAtMillis() != 0 {
		t.Fatalf("the purge is %v; want it to wait", v)
	}
	p.wantDownload(c.staff, "清晰", c.approvedRequest(c.id(2)))
}

// Only the node's own service for restic is closed meanwhile, as it is for any blocked record.
func TestTheScansOfAnItemThatWasGivenUpAreATask(t *testing.T) {
	t.Parallel()
	files := threeItems()
	files["B.txt"] = files["A.txt"]
	c := scanningAt(t, servicetest.NewCentre(t), files)
	scans, p := c.scan("", "清晰"), purging{c.Centre, t, c.rec}
	server := purge.Server{Service: c.Purge}
	must(t, p.block(1))
	approval := &nodepb.ApprovePurgeRequest{Number: c.rec.GetNumber(), Id: p.show().GetId(), Items: p.ids([]int{1}), GiveUp: true}
	must(t, errorOf(server.Approve(c.Caller(t, "deputy", identity.Registrar), approval)))
	p.awaitOrders()

	due, err := c.Purge.Due(c.staff)
	must(t, err, c.Restore(t, c.units.GetNumber()), c.Restore(t, p.remainder().rec.GetNumber()))
	if !slices.ContainsFunc(due, func(x *nodepb.DueItem) bool { return x.GetSubject() == scans.GetNumber() }) {
		t.Errorf("the tasks are %v; want the scans", due)
	}
	if err := c.Purge.NotInBackup(scans.GetRepository(), math.MaxUint64); !errors.Is(err, registry.ErrBlocked) {
		t.Errorf("restic, while the scans wait: %v", err)
	}

	waiting := purging{c.Centre, t, scans}
	must(t, errorOf(server.Approve(c.staff, &nodepb.ApprovePurgeRequest{Number: scans.GetNumber(), Id: waiting.show().GetId()})))
	waiting.awaitOrders()
	must(t, c.Purge.NotInBackup(scans.GetRepository(), math.MaxUint64))
}

func TestTheScanOfAnItemThatWasGivenUpIsNotGivenOutWithANeighbours(t *testing.T) {
	t.Parallel()
	files := threeItems()
	files["B.txt"] = files["A.txt"]
	c := scanningAt(t, servicetest.NewCentre(t), files)
	scans, p := c.scan("", "放弃", "清晰"), purging{c.Centre, t, c.rec}
	hold := &nodepb.HoldRecordRequest{Number: c.id(1), Reason: "诉讼"}
	must(t, p.block(1))
	approval := &nodepb.ApprovePurgeRequest{Number: c.rec.GetNumber(), Id: p.show().GetId(), Items: p.ids([]int{1}), GiveUp: true}
	must(t, errorOf(purge.Server{Service: c.Purge}.Approve(c.Caller(t, "deputy", identity.Registrar), approval)), errorOf(c.Server.Hold(c.staff, hold)))

	wantWithheld := func(when string) {
		t.Helper()
		if checked, err := (retrieval.ReadersServer{Service: c.Retrieval}).Check(c.staff, &nodepb.CheckReaderRequest{Items: []string{servicetest.ItemID(scans, 1)}}); err == nil {
			t.Errorf("%s, a reader can ask for %v", when, checked)
		}
	}
	p.awaitRemainders()
	p.order()
	wantWithheld("before the purge")

	must(t, errorOf(c.Server.Lift(c.staff, hold)), errorOf(c.Server.Lift(c.Caller(t, "deputy", identity.Registrar), hold)))
	p.awaitOrders()
	wantWithheld("after the purge")
	p.wantDownload(c.staff, "清晰", c.approvedRequest(c.id(3)))
}
