package integration

import (
	"slices"
	"testing"
	"time"

	"dengbei/node/internal/fixture"
	"dengbei/node/nodepb"
)

func TestATaskAsksForANewCatalogueOnceAListedItemIsNotPublic(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	for name, tt := range map[string]struct {
		change   func(*unitFolder)
		outdated bool
	}{
		"another item is opened":    {func(f *unitFolder) { f.open(f.idOf("B")) }, false},
		"another item is destroyed": {func(f *unitFolder) { f.Destroy(f.idOf("B")) }, false},
		"it is destroyed":           {func(f *unitFolder) { f.Destroy(f.idOf("A")) }, true},
		"it is blocked":             {func(f *unitFolder) { f.Block(f.t, f.first.GetNumber()) }, true},
		"its title is corrected":    {func(f *unitFolder) { f.correct("A", "题名=简章") }, true},
		"it is amended":             {func(f *unitFolder) { f.row("A").label = "内部"; f.amend("A") }, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newUnitFolder(t)
			wantTask := func(want bool) {
				t.Helper()
				must(t, errorOf(f.Openings.CatalogueJob().Run(t.Context())))
				due, err := f.Openings.Due(time.Now(), time.Now())
				must(t, err)
				wantEqual(t, "the task", slices.ContainsFunc(due, func(x *nodepb.DueItem) bool { return x.GetKind() == "catalogue" }), want)
			}
			f.open(f.takeOn("A"))
			wantEqual(t, "the catalogue", f.published(), `addRows([["章程"]]);`)
			wantTask(false)

			tt.change(f)
			wantTask(tt.outdated)
			f.published()
			wantTask(false)
		})
	}
}
