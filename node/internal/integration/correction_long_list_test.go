package integration

import (
	"fmt"
	"io/fs"
	"reflect"
	"testing"

	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/host/job"
	"dengbei/registry"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

// The lists of long records stay in memory between corrections.
func TestCorrectionsInALongRecord(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := &unitFolder{itemDesk: newItemDesk(t, servicetest.StartCentre(t, servicetest.FoundNetwork(t, servicetest.Waiting(0))))}
	for i := range 1100 {
		code := fmt.Sprintf("J%04d", i)
		f.rows = append(f.rows, folderRow{code, "通知" + code, "10年", "", code})
	}
	rec := f.amend()
	f.Transferred(t, rec.GetNumber())

	urgent := &f.Services.Base.Repos.Urgent
	*urgent = job.Precedence{} // the registration has just ended
	f.Corrected(t, servicetest.ItemID(rec, 1100), "题名=最后一件")
	wantEqual(t, "background work waits for corrections", urgent.Busy(), true)
	f.Corrected(t, servicetest.ItemID(rec, 1), "题名=第一件")
	found, err := f.Lists.FindCurrent(t.Context(), f.record(rec), 1, 2, 1100)
	must(t, err)
	wantEqual(t, "the titles", found[0].Item.Title+" "+found[1].Item.Title+" "+found[2].Item.Title, "第一件 通知J0001 最后一件")

	f.Block(t, rec.GetNumber())
	_, err = f.Lists.FindCurrent(t.Context(), f.record(rec), 2)
	wantErrors(t, []refusal{{"an item of the blocked record", err, registry.ErrBlocked}})
}

func TestPapersCountAllItemsAndListTheFirst(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	const count = item.MaxRows + 2
	f := &unitFolder{itemDesk: newItemDesk(t, servicetest.StartCentre(t, servicetest.FoundNetwork(t, servicetest.Waiting(0))))}
	for i := range count {
		code := fmt.Sprintf("J%04d", i)
		f.rows = append(f.rows, folderRow{code, "通知" + code, "10年", "", code})
	}
	f.rows[count-1].term = "永久"
	rec := f.amend()

	var want item.Contents
	must(t, f.Lists.EachRegistered(t.Context(), rec, func(_ item.ID, it *item.Item) error {
		want.Add(it)
		want.AddRow(it, false)
		return nil
	}))
	wantEqual(t, "items, rows and terms", fmt.Sprint(want.Items, len(want.Rows), len(want.Retention)), fmt.Sprint(count, item.MaxRows, 2))

	wantContents := func(when string) {
		if got, unlisted := f.Info.Contents(f.staff, f.record(rec)); len(unlisted) > 0 || !reflect.DeepEqual(got, &want) {
			t.Errorf("%s, the contents differ from those of the whole list; unlisted: %v", when, unlisted)
		}
	}
	wantContents("as registered")
	f.Transferred(t, rec.GetNumber())
	f.Corrected(t, servicetest.ItemID(rec, item.MaxRows), "题名=最后一行")
	wantContents("after a correction")
}

func TestAVisitorCanSkipTheRestOfAList(t *testing.T) {
	t.Parallel()
	c, rec := newCorrectable(t, twoItemsKeptFor("永久"))

	// The answer is nil only if the skipped lines were hashed too.
	visits := 0
	must(t, c.Lists.EachRegistered(t.Context(), rec, func(item.ID, *item.Item) error {
		visits++
		return fs.SkipAll
	}))
	wantEqual(t, "visits", visits, 1)
}

// record returns one as the registry has it now.
func (d *itemDesk) record(rec *registrypb.Record) *registrypb.Record {
	now, err := d.Ledger.State().RecordBySeq(rec.GetSeq())
	must(d.t, err)
	return now
}
