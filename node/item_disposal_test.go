package node

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/custody/preservation"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
	"dengbei/registry/papers/appraisal"
)

func TestItemsThatAreDueLeaveTheirRecord(t *testing.T) {
	t.Parallel()
	n := newTestCentre(t, servicetest.Waiting(0))
	c := servicetest.NewItemDisposal(t, n.Centre)
	rec := c.Listed("table", servicetest.MixedDelivery())
	want := []string{"值班记录 shares 1", "会议通知 shares 0", fmt.Sprintf("1 in 合同.txt until %d", registry.EndOfYear(2050).UnixMilli())}
	if got := c.Due(0); !slices.Equal(got, want) {
		t.Fatalf("due are %q; want %q", got, want)
	}
	if reminders, err := n.services.Preservation.DueItems(t.Context(), time.Now()); err != nil || len(reminders) != 1 {
		t.Errorf("reminders: %v, %v; want one", reminders, err)
	}
	for number, why := range map[string]string{
		rec.GetNumber(): "for ever", servicetest.ItemID(rec, 1): "for ever", servicetest.ItemID(rec, 4): "ends on 2050", servicetest.ItemID(rec, 5): "no retention term",
		servicetest.ItemID(rec, 6): "cannot be cut", servicetest.ItemID(rec, 7): "not found",
	} {
		if _, err := c.Decide(appraisal.Destroy, number); err == nil || !strings.Contains(err.Error(), why) {
			t.Errorf("destruction of %s: %v; want it refused with %q", number, err, why)
		}
	}
	if _, err := c.Decide(2049, servicetest.ItemID(rec, 4)); !errors.Is(err, rpc.ErrState) {
		t.Errorf("a shorter term for an item: %v; want ErrState", err)
	}
	before, err := n.services.Preservation.Reinspect(t.Context(), rec, "test", time.Now(), nil)
	if err != nil {
		t.Fatal(err)
	}

	if d := c.Destroy(servicetest.ItemID(rec, 2)); d.GetDestroyedItems() != 1 || d.GetItems()[0].GetTitle() != "值班记录" || d.GetItems()[0].GetSharedFiles() != 1 {
		t.Errorf("the appraisal is %v; want the item with its title and its shared file", d)
	}
	d, err := c.Decide(appraisal.Destroy, servicetest.ItemID(rec, 3))
	hold := &nodepb.HoldRecordRequest{Number: rec.GetNumber(), Reason: "诉讼"}
	if _, errHold := c.Server.Hold(c.Caller(t, "registrar", identity.Registrar), hold); err != nil || errHold != nil {
		t.Fatal(err, errHold)
	}
	if _, err := c.Release(d); !errors.Is(err, registry.ErrHeld) || !servicetest.Has(c.Sound(t), "周一开会") {
		t.Errorf("release under a hold: %v; want ErrHeld, and the file kept", err)
	}
	for _, officer := range []string{"registrar", "deputy"} {
		if _, err := c.Server.Lift(c.Caller(t, officer, identity.Registrar), hold); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := c.Release(d); err != nil {
		t.Fatal(err)
	}

	own, gone := c.Sound(t), []string{"值班/100%.txt", "通知.txt"}
	for path, content := range servicetest.MixedDelivery() {
		if servicetest.Has(own, content) == slices.Contains(gone, path) {
			t.Errorf("the repository has %s: %t", path, servicetest.Has(own, content))
		}
	}
	r := c.Restored(t, c.Caller(t, "custodian", identity.Custodian), &nodepb.RestoreRequest{Selection: &nodepb.Selection{Numbers: []string{rec.GetNumber()}}, Payload: true})
	var destroyed []string
	for _, m := range r.Missing {
		if m.GetReason() == "ITEM_DESTROYED" && len(m.GetAsk()) == 0 {
			destroyed = append(destroyed, strings.TrimPrefix(m.GetPath(), "data/"))
		}
	}
	if !slices.Equal(destroyed, gone) || len(r.Missing) != len(gone) || len(r.Files) != 5 {
		t.Errorf("a restore gives %d files, and not %v; want 5, and %v destroyed", len(r.Files), r.Missing, gone)
	}
	after, err := n.services.Preservation.Reinspect(t.Context(), c.Current(rec), "test", time.Now(), nil)
	if err != nil {
		t.Fatal(err)
	}
	text, _ := after.Encode()
	if failed := preservation.ItemsWith(after, fournature.Fail); len(failed) > 0 || after.Overall != before.Overall || !strings.Contains(string(text), "destroyed_by_order") {
		t.Errorf("the inspection was %s, and is %s with %v failed; want it the same, with a note:\n%s", before.Overall, after.Overall, failed, text)
	}
	unit := c.Caller(t, "unit", identity.Registrant)
	use := c.Approved(t, unit, c.Asks("330000/unit", &nodepb.Selection{Numbers: []string{rec.GetNumber()}}))
	if _, err := n.services.Viewer.RecordPage(unit, &nodepb.RecordPageRequest{Number: rec.GetNumber(), Path: gone[0], Use: use}); !errors.Is(err, registry.ErrItemDestroyed) {
		t.Errorf("a view of a destroyed file: %v; want ErrItemDestroyed", err)
	}
	if got := c.Due(0); !slices.Equal(got, want[2:]) {
		t.Errorf("due are %q; want %q", got, want[2:])
	}
	if reminders, err := n.services.Preservation.DueItems(t.Context(), time.Now()); err != nil || len(reminders) != 0 {
		t.Errorf("reminders: %v, %v; want none", reminders, err)
	}

	// The same delivery, submitted again after a loss, does not bring them back.
	for e, err := range own.Files.List(t.Context(), chunkstore.Pack) {
		if err = errors.Join(err, own.Files.Remove(t.Context(), e.Name)); err != nil {
			t.Fatal(err)
		}
	}
	c.EmptyQuarantine(t)
	again := c.Delivered(t, intake.Record{Title: "文书档案", Form: "table"}, servicetest.MixedDelivery())
	id, _ := digest.FromBytes(digest.SHA256, again.GetSubmission())
	if s := c.Phase(t, id, intake.Returned); again.GetRelocatedAtMillis() != 0 || s.Reasons[0].Item != "ITEM_DESTROYED" {
		t.Errorf("the record was stored again at %d, and the submission is %+v; want it returned", again.GetRelocatedAtMillis(), s)
	}
}
