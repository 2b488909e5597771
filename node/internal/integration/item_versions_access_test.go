package integration

import (
	"strings"
	"testing"

	"dengbei/node/identity"
	"dengbei/node/internal/custody/purge"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/nodepb"
	"dengbei/registry"
)

func (f *unitFolder) isBlocked(id string) bool {
	rec, _ := f.placeOf(id)
	return registry.Blocked(rec)
}

// purgingOf is for the record of an item.
func (f *unitFolder) purgingOf(id string) purging {
	rec, _ := f.placeOf(id)
	return purging{f.Centre, f.t, rec}
}

func TestABlockReachesTheOtherVersionsOfItsItems(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolder(t)
	first := f.idOf("A")
	f.amend()
	second := f.idOf("A")
	f.amend("A")
	onlyA := f.idOf("A")
	f.amend("B")
	onlyB := f.idOf("B")

	_, ordinal := f.placeOf(second)
	must(t, f.purgingOf(second).block(ordinal))
	wantEqual(t, "the earlier version is blocked", f.isBlocked(first), true)
	wantEqual(t, "the later version is blocked", f.isBlocked(onlyA), true)
	wantEqual(t, "the neighbour's later version is blocked", f.isBlocked(onlyB), false)

	must(t, f.purgingOf(second).approve(false, ordinal))
	wantEqual(t, "the purge of the later version", f.purgingOf(onlyA).show().GetState(), "blocked")
}

func TestABlockReachesAmendmentsThatHaveNoLinksYet(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolderAt(t, registry.MinLevel)
	first := f.idOf("A")
	f.amend()
	second := f.idOf("A")
	f.amend()
	third := f.idOf("A")

	must(t, f.purgingOf(first).block(1))
	wantEqual(t, "the amendment is blocked", f.isBlocked(second), true)
	wantEqual(t, "the amendment's amendment is blocked", f.isBlocked(third), true)
}

func TestABlockReachesAPageThatHasMovedToAnotherItem(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolder(t)
	f.correct("A", "密级=内部")
	first := f.idOf("A")
	f.row("B").page = "a"
	f.amend("B")
	moved := servicetest.ItemID(f.newest, 1)

	must(t, f.purgingOf(first).block(1))
	wantEqual(t, "the record with the page is blocked", f.isBlocked(moved), true)
}

func TestAPurgeSparesANeighboursScanInEveryVersion(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolder(t)
	scan := f.purgingOf(f.addScan("B", "sharp", true))
	first := f.purgingOf(f.idOf("C"))
	f.amend()
	second := f.purgingOf(f.idOf("C"))

	must(t, second.block(3), second.approve(false, 3))
	must(t, first.approve(false, 3))
	second.finish()
	first.finish()
	wantEqual(t, "the scan is blocked", registry.Blocked(scan.fresh(scan.rec)), false)

	for _, earlier := range []purging{first, second} {
		x, err := f.Items().Show(f.staff, &nodepb.ShowItemRequest{Id: servicetest.ItemID(earlier.rec, 2)})
		must(t, err)
		wantEqual(t, "the scan replaces the files of its item", x.GetFilesReplaced(), true)
	}
}

func TestAPurgeTakesItsCorrectionsFromTheIndex(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolder(t)
	f.correct("A", "题名=布防方案")
	first := f.purgingOf(f.idOf("A"))
	later := f.amend()
	wantEqual(t, "the items that are found", f.found("布防方案"), "布防方案")

	must(t, first.block(), first.approve(false))
	unblock := &nodepb.BlockRecordRequest{Number: later.GetNumber(), Reason: "不涉密"}
	must(t, errorOf(purge.Server{Service: f.Purge}.Unblock(f.Caller(t, "deputy", identity.Registrar), unblock)))
	first.finish()
	must(t, f.Search.DropDestroyedText(t.Context()))
	f.settle()

	wantEqual(t, "the items that are found after the purge", f.found("布防方案"), "")
	wantEqual(t, "the items with the unit's title", f.found("章程"), "章程")
}

// found returns the titles that the index has under a text.
func (f *unitFolder) found(text string) string {
	f.Indexed(f.t, f.Search)
	return (&testCentre{f.Centre}).titlesFound(f.t, f.staff, &nodepb.ListItemsRequest{Text: text})
}

func TestAScanGoesOutWithAnEarlierVersion(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolder(t)
	f.addScan("A", "added", false)
	earlier := f.idOf("A")
	f.amend()

	use, stream := f.approveReader(&nodepb.Selection{Items: []string{earlier}}), &itemStream{ctx: f.staff}
	must(t, f.Items().Get(&nodepb.GetItemsRequest{Use: use}, stream))
	var scanned []string
	for _, reply := range stream.replies {
		if of := reply.GetItem().GetItem().GetScanOf(); of != "" {
			scanned = append(scanned, of)
		}
	}
	wantEqual(t, "the items whose scans go out", strings.Join(scanned, " "), earlier)
}
