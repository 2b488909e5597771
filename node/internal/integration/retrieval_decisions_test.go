package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"dengbei/node/identity"
	"dengbei/node/internal/custody/opening"
	"dengbei/node/internal/custody/preservation"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/item"
)

// toReview returns all items in the order of their codes.
func (h *holdings) toReview() []*nodepb.OpeningItem {
	h.t.Helper()
	h.awaitLists()
	list, err := opening.Server{Service: h.Openings}.List(h.Caller(h.t, "registrar", identity.Registrar), &nodepb.ListOpeningsRequest{})
	must(h.t, err)
	return slices.SortedFunc(slices.Values(list.GetItems()), func(a, b *nodepb.OpeningItem) int { return strings.Compare(a.GetCode(), b.GetCode()) })
}

func (h *holdings) recordWith(n int) string {
	h.t.Helper()
	id, err := item.ParseID(h.toReview()[n-1].GetItem().GetId())
	must(h.t, err)
	return id.Record
}

func (h *holdings) review(n int, decision string) {
	h.t.Helper()
	req := &nodepb.DecideOpeningRequest{Decision: decision, Reason: "涉及隐私", Items: []*nodepb.ReviewedItem{h.toReview()[n-1].GetItem()}}
	must(h.t, errorOf(opening.Server{Service: h.Openings}.Decide(h.Caller(h.t, "registrar", identity.Registrar), req)))
}

func (h *holdings) wantHeld(want ...bool) {
	h.t.Helper()
	var got []bool
	for n := range want {
		rec, err := h.Ledger.State().RecordByNumber(h.recordWith(n + 1))
		must(h.t, err)
		got = append(got, registry.Held(rec))
	}
	if !slices.Equal(got, want) {
		h.t.Fatalf("held items: %v; want %v", got, want)
	}
}

func TestHoldsAndOpeningsLeaveWithTheHoldings(t *testing.T) {
	fixture.Slow(t)
	from, to := newHoldings(t, 0), newHoldings(t, 0)
	must(t, os.MkdirAll(from.folder, 0o700))
	from.register()
	to.register()
	catalogue := "档号,题名,年度,保管期限\n"
	for i, code := range []string{"J001-1990-0001", "J001-1990-0002", "J001-1991-0001"} { // each year makes a record
		catalogue += fmt.Sprintf("%s,题名%d,%s,永久\n", code, i, code[5:9])
		must(t, os.WriteFile(filepath.Join(from.folder, code+".txt"), []byte(code), 0o600))
	}
	must(t, os.WriteFile(filepath.Join(from.folder, "目录.csv"), []byte(catalogue), 0o600))
	from.importAll()
	from.review(1, "closed")
	from.review(2, "opened")
	hold := func(h *holdings, n int) {
		req := &nodepb.HoldRecordRequest{Number: h.recordWith(n), Reason: "正在诉讼"}
		must(t, errorOf(preservation.DisposalsServer{Service: h.Preservation}.Hold(h.Caller(t, "registrar", identity.Registrar), req)))
	}
	catalogueOf := func(h *holdings, dir string) string {
		h.awaitLists()
		takeOut(t, h.Centre, &nodepb.Selection{All: true}, dir)
		text, err := os.ReadFile(filepath.Join(dir, "目录.csv"))
		must(t, err)
		return string(text)
	}

	hold(from, 3)
	if text := catalogueOf(from, to.folder); strings.Contains(text, "诉讼") || strings.Contains(text, "隐私") {
		t.Errorf("the catalogue has reasons, which readers would see:\n%s", text)
	}
	to.importAll()
	to.wantHeld(false, false, true)

	var reviews []string
	for _, it := range to.toReview() {
		reviews = append(reviews, fmt.Sprint(it.GetState(), " ", slices.Contains(it.GetItem().GetWarnings(), "closed_before")))
	}
	if want := []string{"due true", "due false", "due false"}; !slices.Equal(reviews, want) {
		t.Errorf("states, and warnings of an earlier closing: %q; want %q", reviews, want)
	}

	// The new archive's own decisions replace those that came with the items.
	for _, name := range []string{"registrar", "deputy"} {
		req := &nodepb.HoldRecordRequest{Number: to.recordWith(3), Reason: "已结案"}
		must(t, errorOf(preservation.DisposalsServer{Service: to.Preservation}.Lift(to.Caller(t, name, identity.Registrar), req)))
	}
	to.review(1, "opened")
	if text := catalogueOf(to, filepath.Join(t.TempDir(), "next")); strings.Contains(text, itemlist.HeldElement) || strings.Contains(text, itemlist.ReviewClosed) {
		t.Errorf("the next catalogue has outdated decisions:\n%s", text)
	}

	// A later export brings a new hold, and does not bring back the lifted one.
	hold(from, 1)
	must(t, os.RemoveAll(to.folder))
	catalogueOf(from, to.folder)
	to.plan(to.id)
	to.takeOver("2/0")
	to.wantHeld(true, true, false)

	// The earlier archive holds the last item again, on another day.
	text := regexp.MustCompile(`20\d\d-\d\d-\d\d`).ReplaceAllString(catalogueOf(from, filepath.Join(t.TempDir(), "later")), "2099-01-01")
	must(t, os.WriteFile(filepath.Join(to.folder, "目录.csv"), []byte(text), 0o600))
	to.plan(to.id)
	to.takeOver("3/0")
	to.wantHeld(true, true, true)
}
