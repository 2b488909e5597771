package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/holdings/itemlist"
)

// importedWithTwoPages returns an import of three items, each with a second page.
func importedWithTwoPages(t *testing.T) *holdings {
	h := newHoldings(t, 3)
	for n := 1; n <= 3; n++ {
		h.addPage(n, "002.txt", fmt.Sprint("续页", n))
	}
	h.register()
	h.importAll()
	h.awaitLists()
	return h
}

// repeatImport takes the import back, and runs it again.
func (h *holdings) repeatImport() {
	h.t.Helper()
	h.cancel(false)
	h.start()
	h.run()
	h.awaitLists()
}

// wantNewestPages is wantPages for the record of the last import.
func (h *holdings) wantNewestPages(ordinal int, texts ...string) {
	h.t.Helper()
	found, err := h.Lists.FindCurrent(h.ctx, h.newest(), ordinal)
	must(h.t, err)
	same := func(p itemlist.Page, text string) bool { return p.SHA256 == digest.Of([]byte(text)).Hex() }
	if !slices.EqualFunc(found[0].Renditions.Pages(), texts, same) {
		h.t.Errorf("item %d has the files %v; want the pages %q", ordinal, found[0].Description.Files, texts)
	}
}

func TestATakeOverMergesPageByPage(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := importedWithTwoPages(t)
	h.scanByHand(1, true, "正文1", "本人的材料")
	h.scanByHand(2, false, "漏页")
	h.scanByHand(3, true, "正文3")
	rescanFirstPages := func(text string) {
		for n := 1; n <= 3; n++ {
			h.write(n, fmt.Sprint(text, n))
		}
		h.plan(h.id)
	}
	wantFirstPages := func(text string) {
		t.Helper()
		h.wantNewestPages(1, text+"1", "本人的材料")
		h.wantNewestPages(2, text+"2", "续页2", "漏页")
		h.wantNewestPages(3, text+"3")
	}

	rescanFirstPages("重扫的正文")
	req := h.takeOverRequest()
	req.OnlyNew = true
	h.takeOverAs(req, "0/3")
	wantFirstPages("重扫的正文")
	h.want("planned 3/0/0/0")
	h.wantAgreement()

	// The next take-over starts from what the source gave in this one.
	rescanFirstPages("第三次扫描的正文")
	h.takeOver("0/3")
	wantFirstPages("第三次扫描的正文")

	h.repeatImport()
	wantFirstPages("第三次扫描的正文")
	h.plan(h.id)
	h.want("planned 3/0/0/0")

	// Staff have replaced the first item's second page, and removed the third's.
	for n := 1; n <= 3; n++ {
		h.addPage(n, "002.txt", fmt.Sprint("重扫的续页", n))
	}
	h.plan(h.id)
	if n := h.show().GetNewChanges(); n.GetLeft() != 2 || n.GetNewFiles() != 1 {
		t.Errorf("the plan counts %v; want two items left, and one with new files", n)
	}
	h.wantCause(2, "have both changed the same page")
	h.takeOver("0/1 conflict conflict")
	h.wantNewestPages(1, "第三次扫描的正文1", "本人的材料")
	h.wantNewestPages(2, "第三次扫描的正文2", "重扫的续页2", "漏页")
	h.wantNewestPages(3, "第三次扫描的正文3")
}

func TestARepeatedImportUndoesAMistakenTakeOver(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := importedWithTwoPages(t)
	h.scanByHand(3, true, "清晰的正文3", "续页3")

	// The source moves a page of each of the first two items to the next person's.
	must(t, os.Remove(filepath.Join(filepath.Dir(h.file(1)), "002.txt")))
	h.addPage(2, "002.txt", "续页1")
	h.addPage(3, "003.txt", "续页2")
	later := time.Now().Add(time.Hour)
	must(t, os.Chtimes(filepath.Join(filepath.Dir(h.file(2)), "002.txt"), later, later))
	h.plan(h.id)
	h.takeOver("0/3")
	h.wantNewestPages(2, "正文2", "续页1")
	h.wantNewestPages(3, "清晰的正文3", "续页3", "续页2")

	h.addPage(1, "002.txt", "续页1")
	h.addPage(2, "002.txt", "续页2")
	must(t, os.Remove(filepath.Join(filepath.Dir(h.file(3)), "003.txt")))
	h.repeatImport()
	h.wantNewestPages(1, "正文1", "续页1")
	h.wantNewestPages(2, "正文2", "续页2")
	h.wantNewestPages(3, "清晰的正文3", "续页3")
}

func TestAnOlderSourceBringsNothingBackUnlessThatIsAskedFor(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := importedWithTwoPages(t)
	h.write(1, "重扫的正文1")
	h.addPage(2, "003.txt", "漏页")
	h.plan(h.id)
	h.takeOver("0/2")

	// The older source has one new page in each item, so neither has files that it has had as a whole.
	h.write(1, "正文1")
	h.addPage(1, "002.txt", "另一续页1")
	h.addPage(2, "002.txt", "另一续页2")
	must(t, os.Remove(filepath.Join(filepath.Dir(h.file(2)), "003.txt")))
	h.plan(h.id)
	review := func(withEarlier bool) string {
		req := h.takeOverRequest()
		req.WithEarlier = withEarlier
		shown, first := h.imports.DescribeTakeOver(h.ctx, req)
		return fmt.Sprint(shown.GetChanges().GetNewFiles(), shown.GetChanges().GetEarlier(), strings.Count(fmt.Sprint(first), "had these files before") > 0)
	}
	wantEqual(t, "the review by default", review(false), "0 0 false")
	wantEqual(t, "the review that asks for them", review(true), "2 2 true")

	h.takeOver("0/0 earlier earlier")
	h.wantPages(1, "重扫的正文1", "续页1")
	h.wantPages(2, "正文2", "续页2", "漏页")
	h.takeOverBack("0/2")
	h.wantPages(1, "正文1", "另一续页1")
	h.wantPages(2, "正文2", "另一续页2")
}

func TestAnOlderSourceUndoesNoRepeatedImport(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := importedWithTwoPages(t)
	h.write(1, "重扫的正文1")
	h.row(2, "更正的题名", "无")
	h.repeatImport()

	h.write(1, "正文1")
	h.row(2, "题名2号", "无")
	h.plan(h.id)
	h.takeOver("0/0 earlier earlier")
	h.takeOverBack("1/1")
}
