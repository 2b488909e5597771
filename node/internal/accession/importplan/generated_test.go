package importplan

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"dengbei/node/nodepb"
	"dengbei/registry/item"
)

// tally counts over all plans.
type tally struct {
	untouched, imported  int // items of volumes without a mistake
	mistakes, consistent int // volumes
	wrong                int // of the consistent ones, those that were imported wrongly
	clean, second        int // plans without a mistake or a setting, and plans of a second table
}

func TestGeneratedHoldings(t *testing.T) {
	plans := uint64(200)
	if os.Getenv("DENGBEI_LONG") == "1" {
		plans = 2000
	}

	var sum tally
	for seed := range plans {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { newTruth(seed).check(t, &sum) })
	}

	t.Logf("%d plans: %d of %d items of untouched volumes are imported; %d of %d mistakes leave a consistent catalogue, and %d of those misplace a page",
		plans, sum.imported, sum.untouched, sum.consistent, sum.mistakes, sum.wrong)
	t.Logf("%d plans are of clean catalogues, and %d are followed by a second table", sum.clean, sum.second)
	if 100*sum.imported < 99*sum.untouched || sum.mistakes == 0 {
		t.Error("want at least 99 % imported, and some mistakes")
	}
}

func pdfWith(pages int) string {
	return fmt.Sprintf("%%PDF-1.4\n2 0 obj\n<< /Type /Pages /Count %d >>\nendobj", pages)
}

func (g *truth) write(t *testing.T) *holdings {
	h := newHoldings(t, "")
	h.must(os.Remove(h.settings.Catalogues[0]))
	h.settings.Catalogues = nil
	add := func(name string, rows *table) {
		extension, content := rows.encode(g.IntN(4))
		h.write(name+extension, content)
		h.settings.Catalogues = append(h.settings.Catalogues, h.path(name+extension))
	}

	add([]string{"卷内目录", "WJ", "案卷文件目录"}[g.IntN(map[bool]int{false: 3, true: 2}[g.style == countsOnly])], g.itemTable())
	if g.volumeTable {
		add([]string{"案卷目录", "AJ"}[g.IntN(2)], g.tableOfVolumes())
	}
	if g.layout == pagesByPattern && !g.careful {
		h.settings.Pattern = "{年度}/{案卷号}"
	}
	h.settings.AcceptPageDifferences = g.careful && g.hasUntoldLeaves()
	g.tell(h.settings)

	for path, f := range g.files {
		if strings.HasSuffix(path, ".pdf") {
			h.write(path, pdfWith(f.pages))
		} else {
			h.write(path, "x")
		}
	}
	return h
}

func (g *truth) tell(s *nodepb.ImportSettings) {
	add := func(volume string) {
		s.Leaves = append(s.Leaves, &nodepb.ImportLeaves{Volume: volume, Before: uint32(g.before), After: uint32(g.after)})
	}
	if g.told == toldOfAll {
		add("")
	}
	for _, v := range g.volumes {
		if g.told == toldOfEach && g.layout == pagesByPattern {
			add(fmt.Sprint(v.year, "/", v.number))
		} else if g.told == toldOfEach {
			add(v.code)
		}
	}
}

// listedUnchecked returns the titles of the items with which a plan lists their volumes.
func (h *holdings) listedUnchecked(p *Plan) (titles string) {
	reply, err := p.Problems(&nodepb.ListImportProblemsRequest{Kind: KindUnchecked})
	h.must(err)
	for _, problem := range reply.Problems {
		if !strings.Contains(problem.Detail, "only its total") { // a warning about a checked one
			titles += problem.Title + " "
		}
	}
	return titles
}

// checkSecondTable registers what waits. A table with fewer columns then has nothing new, and changes nothing.
func (g *truth) checkSecondTable(h *holdings, first *Plan) {
	e, want := h.registerAll(first), first.Summary().Sums.Waiting.Items
	extension, content := g.shortTable().encode(g.IntN(4))
	h.must(os.Remove(h.settings.Catalogues[0]))
	h.write("清单"+extension, content)
	h.settings.Catalogues[0] = h.path("清单" + extension)

	second := e.plan()
	if sums := second.Summary().Sums; sums.Waiting.Items > 0 {
		h.Errorf("a second table brings %d items again", sums.Waiting.Items)
	} else if sums.Registered.Items != want {
		h.Errorf("a second table leaves %d of %d items unchanged: %v", sums.Registered.Items, want, h.problems(second))
	}
}

func (g *truth) check(t *testing.T, sum *tally) {
	h := g.write(t)
	plan := h.plan()
	imported, faults := map[string]*Item{}, map[*trueVolume][]string{}
	for _, it := range slices.Concat(h.records(plan)...) {
		imported[it.Title] = it
		for _, f := range it.Files {
			if fault := g.files[f.Path].fault(it, g.before); fault != "" {
				faults[g.files[f.Path].volume] = append(faults[g.files[f.Path].volume], fmt.Sprint(f.Path, " in ", it.Title, ": ", fault))
			}
		}
	}

	unchecked, clean := h.listedUnchecked(plan), g.careful && g.before+g.after == 0 && g.told == notTold && g.statesEnds()
	if clean {
		if sum.clean++; unchecked != "" {
			t.Errorf("a clean catalogue has unchecked volumes: %s", unchecked)
		}
	}

	for _, v := range g.volumes {
		hasSecret := slices.ContainsFunc(v.items, func(x *trueItem) bool { return x.classified })
		if g.hasUntoldLeaves() { // its pages may be shifted only if the plan says so, and no secret is among them
			v.touched, v.consistent = true, strings.Contains(unchecked, v.title) && !hasSecret && (!g.statesEnds() || v.total() != fmt.Sprint(v.pages))
		}
		sum.count(v, len(faults[v]) > 0)
		if len(faults[v]) > 0 && !v.consistent {
			t.Errorf("layout %d, style %d: %q\n%v", g.layout, g.style, faults[v], g.itemTable().rows)
		}

		for _, it := range v.items {
			got := imported[it.title]
			if got != nil && got.termOf() != v.term {
				t.Errorf("%s is kept for %q, which the catalogue has as %q; want %s", it.title, got.termOf(), it.term, v.term)
			}
			if got != nil && v.classified {
				t.Errorf("%s waits, although its volume is classified\n%v", it.title, g.itemTable().rows)
			}
			if got != nil && g.layout != pagesByPattern && got.Code != fmt.Sprintf("%s-%03d", v.code, it.number) {
				t.Errorf("%s has the code %q", it.title, got.Code)
			}

			unconfirmed := g.isPaged() && !g.statesEnds() && g.told != toldOfEach
			if v.touched || v.classified || it.classified || hasSecret && (g.layout == volumeDocument || unconfirmed) {
				continue
			}

			if sum.untouched++; got != nil && g.isWhole(it, got) {
				sum.imported++
			} else if clean {
				t.Errorf("layout %d, style %d: %s of a clean catalogue is not imported whole: %v", g.layout, g.style, it.title, h.problems(plan))
			} else {
				t.Logf("layout %d, style %d: %s is not imported whole: %v", g.layout, g.style, it.title, h.problems(plan))
			}
		}
	}

	if g.careful {
		sum.second++
		g.checkSecondTable(h, plan)
	}
}

func (sum *tally) count(v *trueVolume, wrong bool) {
	if v.touched {
		sum.mistakes++
	}
	if v.consistent {
		sum.consistent++
	}
	if v.consistent && wrong {
		sum.wrong++
	}
}

func (it *Item) element(name string) string {
	for _, e := range it.Metadata {
		if e.Name == name {
			return e.Value
		}
	}
	return ""
}

func (it *Item) termOf() string { return it.element(fieldRetention) }

// fault returns what is wrong if an item has the file.
func (f trueFile) fault(it *Item, leavesBefore int) string {
	own := slices.IndexFunc(f.items, func(x *trueItem) bool { return x.title == it.Title })
	switch pages := it.element(item.SharedPagesElement); {
	case slices.ContainsFunc(f.items, func(x *trueItem) bool { return x.classified }):
		return "it has a classified page"
	case len(f.items) == 0 && it.Title == f.volume.title:
	case own < 0:
		return "it is not that item's"
	case len(f.items) > 1 && pages != item.UnknownPages && pages != fmt.Sprint(leavesBefore+f.items[own].first, "-", leavesBefore+f.items[own].last):
		return "it is given the pages " + pages
	}
	return ""
}

// isWhole reports whether an item has all files with its pages, but those that also have a classified one.
func (g *truth) isWhole(want *trueItem, got *Item) bool {
	for path, f := range g.files {
		open := !slices.ContainsFunc(f.items, func(x *trueItem) bool { return x.classified })
		if slices.Contains(f.items, want) && open && !slices.ContainsFunc(got.Files, func(has File) bool { return has.Path == path }) {
			return false
		}
	}
	return true
}
