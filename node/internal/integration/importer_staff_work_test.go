package integration

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/accession/rescan"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/registry/intake"
	"dengbei/registry/item"
)

func (h *holdings) current(ordinal int) *itemlist.Current {
	h.t.Helper()
	found, err := h.Lists.FindCurrent(h.ctx, h.recordOfFirst(), ordinal)
	must(h.t, err)
	return found[0]
}

func (h *holdings) correctByHand(ordinal int, name, value string) {
	correctByHand(h.t, h.Centre, item.ID{Record: h.recordOfFirst().GetNumber(), Ordinal: ordinal}, name, value)
}

// scanByHand registers a scan with a page for each text. Their names give their order.
func (h *holdings) scanByHand(ordinal int, replaces bool, texts ...string) {
	h.t.Helper()
	scan, contents := rescan.Scan{Ordinal: ordinal, Replaces: replaces}, map[string]string{}
	for i, text := range texts {
		name := string(rune('a'+i)) + ".txt"
		contents[name] = text
		scan.Files = append(scan.Files, intake.File{Path: name, SizeBytes: int64(len(text)), SHA256: digest.Of([]byte(text)), SM3: digest.OfSM3([]byte(text))})
	}

	outcomes, err := h.Rescan.Register(h.ctx, rescan.Batch{
		Record: h.recordOfFirst().GetNumber(), Reason: "补扫", By: h.Officer("registrar"), Scans: []rescan.Scan{scan},
		Open: func(name string) (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(contents[name])), nil },
	}, h.Officer("deputy"))
	must(h.t, err)
	wantEqual(h.t, "the outcome of a scan", outcomes[0], rescan.Registered)
}

func (h *holdings) wantPages(ordinal int, texts ...string) {
	h.t.Helper()
	same := func(f item.File, text string) bool { return f.SHA256 == digest.Of([]byte(text)).Hex() }
	if files := h.current(ordinal).Description.Files; !slices.EqualFunc(files, texts, same) {
		h.t.Errorf("item %d has the files %v; want the pages %q", ordinal, files, texts)
	}
}

func TestATakeOverKeepsTheCorrectionsOfStaff(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := importedHoldings(t, 3)
	h.correctByHand(1, "密级", "内部")
	h.correctByHand(1, "责任者", "水利局")
	h.correctByHand(2, "题名", "手工更正")
	h.row(1, "来源更正一", "无")
	h.row(2, "来源更正二", "内部")
	h.write(2, "重新扫描的正文")
	h.row(3, "来源更正三", "无")
	h.plan(h.id)
	h.wantCause(3, "left to an officer", "“手工更正” → “来源更正二”")
	wantEqual(t, "the items that keep staff's work", h.show().GetChanges().GetStaffWork(), 2)

	h.meanwhile = func() { h.correctByHand(3, "责任者", "档案局") }
	h.takeOver("1/0 conflict unseen")
	h.meanwhile = nil
	if it := h.current(1).Item; it.Title != "来源更正一" || it.Author != "水利局" || !it.Restricted {
		t.Errorf("item 1 is %+v; want the source's title, and staff's author and label", it)
	}
	h.wantTitle(2, "手工更正")
	h.wantPages(2, "正文2")
	wantEqual(t, "the author that was corrected meanwhile", h.current(3).Item.Author, "档案局")

	// An officer settles the conflict, and the rest follows.
	h.correctByHand(2, "题名", "来源更正二")
	h.plan(h.id)
	h.takeOver("2/1")
	h.wantPages(2, "重新扫描的正文")
	if it := h.current(3).Item; it.Title != "来源更正三" || it.Author != "档案局" {
		t.Errorf("item 3 is %+v; want the source's title and staff's author", it)
	}
	h.wantAgreement()
}

func TestATakeOverKeepsTheScansOfStaff(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := newHoldings(t, 3)
	must(t, os.WriteFile(filepath.Join(filepath.Dir(h.file(2)), "002.txt"), []byte("他人的材料"), 0o600))
	h.register()
	h.plan("")
	h.start()
	h.run()
	h.plan(h.id)

	h.scanByHand(1, true, "清晰的正文1", "漏页")
	h.scanByHand(2, true, "清晰的正文2", "本人的材料")
	h.scanByHand(3, true, "清晰的正文")
	h.write(1, "重扫的正文1")
	h.write(2, "重扫的正文2")
	h.row(1, "来源更正一", "无")
	h.row(3, "来源更正三", "无")
	h.plan(h.id)
	h.takeOver("1/0 conflict conflict")
	h.wantTitle(1, "题名1号")
	h.wantPages(1, "清晰的正文1", "漏页")
	h.wantPages(2, "清晰的正文2", "本人的材料")
	h.wantTitle(3, "来源更正三")
	h.wantPages(3, "清晰的正文")

	// An officer gives one item the source's new page, and another's page goes into the source.
	h.scanByHand(1, true, "重扫的正文1", "漏页")
	h.write(3, "清晰的正文")
	h.plan(h.id)
	h.takeOver("1/1 conflict")
	h.wantTitle(1, "来源更正一")
	h.wantPages(1, "重扫的正文1", "漏页")
}

func TestAScanFromASourceDoesNotReplaceALaterOne(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newScanning(t)
	fromSource := c.batch("来源")
	fromSource.FromSource = true
	waiting, err := c.Rescan.Submit(c.staff, fromSource)
	must(t, err)
	byStaff := c.scan("补扫")

	fixture.Until(t, "the scan is inspected", func() bool { return c.State(t, waiting).Phase == intake.Inspected })
	must(t, c.Pipeline.Decide(waiting, "accept", c.Officer("deputy"), nil))
	fixture.Until(t, "the scan is returned", func() bool { return c.State(t, waiting).Phase == intake.Returned })

	outcomes, err := c.Rescan.Register(c.staff, fromSource, c.Officer("deputy"))
	if err != nil || outcomes[0] != rescan.Overtaken {
		t.Errorf("Register after another scan = %v, %v; want it overtaken", outcomes, err)
	}
	rec, err := c.Ledger.State().RecordBySeq(c.rec.GetSeq())
	if err != nil || !slices.Equal(rec.GetScans(), []uint64{byStaff.GetSeq()}) {
		t.Errorf("the record has the scans %v, %v; want only that of staff", rec.GetScans(), err)
	}
}
