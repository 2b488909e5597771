package integration

import (
	"archive/zip"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/accession/rescan"
	"dengbei/node/internal/custody/transfer"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/holdings/search"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/certificate"
	"dengbei/registry/intake"
	"dengbei/registry/tlog"
)

// pageBatch returns the change of one page of an item. A removal has no text.
func (d *itemDesk) pageBatch(code, mode string, position int, text string) rescan.Batch {
	d.t.Helper()
	b := d.scanBatch(code, "unused", false)
	if b.Scans[0].Files = nil; text != "" {
		b = d.scanBatch(code, text, false)
	}

	b.Scans[0].Page = &rescan.PageChange{Mode: mode, Position: position}
	if scans := d.show(d.idOf(code)).GetScans(); len(scans) > 0 {
		b.Scans[0].Follows = scans[len(scans)-1].GetId()
	}
	return b
}

func (f *unitFolder) changePage(code, mode string, position int, text string) string {
	f.t.Helper()
	return f.registerScan(f.pageBatch(code, mode, position, text))
}

// cancelScan has two officers cancel the record of a scan.
func (d *itemDesk) cancelScan(id string) error {
	rec, _ := d.placeOf(id)
	r, err := d.RecordsServer().PrepareCancellation(d.staff, &nodepb.PrepareCancellationRequest{Number: rec.GetNumber(), Reason: "传错了"})
	if err != nil {
		return err
	}
	decision := &nodepb.CancelRequest{Number: rec.GetNumber(), Seed: r.GetRecord().GetCancellation().GetSeed()}
	return errorOf(d.RecordsServer().Cancel(d.Caller(d.t, "deputy", identity.Registrar), decision))
}

// wantPages compares the texts of an item's pages, and what its page says about them.
func (d *itemDesk) wantPages(code, want string) {
	d.t.Helper()
	x := d.withCode(code)[0]
	got := strings.Join(x.pages, " ")
	if x.GetPagesConflict() {
		got += " (conflict)"
	}
	if x.GetPagesUndecided() {
		got += " (undecided)"
	}
	wantEqual(d.t, "the pages of "+code, got, want)
}

// newPagedFolder is newUnitFolder with three pages in A.
func newPagedFolder(t *testing.T) *unitFolder {
	return newUnitFolderOf(t, registry.BuildLevel, "a|wrong|last", "b", "c")
}

func TestAnAmendmentIsMergedPageByPage(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newPagedFolder(t)
	f.changePage("A", itemlist.ScanReplacesPage, 2, "right")
	f.addScan("B", "sharp", true)

	f.row("A").page, f.row("B").page = "a2|wrong|last|more", "b|second"
	f.amend()
	f.wantPages("A", "a2 right last more")
	f.wantPages("B", "sharp second")

	f.row("A").page = "a2|wrong2|last|more2"
	f.amend()
	f.wantPages("A", "a2 right last more2 (conflict)")
	f.changePage("A", itemlist.ScanRemovesPage, 4, "")
	f.wantPages("A", "a2 right last")
}

func TestARepeatedImportIsMergedPageByPage(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := importedWithTwoPages(t)
	d := newItemDesk(t, h.Centre)
	for n, mode := range []string{itemlist.ScanReplacesPage, itemlist.ScanRemovesPage} {
		must(t, errorOf(h.Rescan.Register(h.ctx, d.pageBatch(holdingCode(n+1), mode, 2, []string{"right", ""}[n]), h.Officer("deputy"))))
	}
	h.scanByHand(3, true, "清晰一", "清晰二")

	for n := 1; n <= 3; n++ {
		h.write(n, fmt.Sprint("重扫", n))
		h.addPage(n, "003.txt", fmt.Sprint("新页", n))
	}
	h.repeatImport()
	h.wantNewestPages(1, "重扫1", "right", "新页1")
	h.wantNewestPages(2, "重扫2", "新页2")
	h.wantNewestPages(3, "清晰一", "清晰二", "新页3")
}

func TestACancelledScanLeavesItsItem(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newPagedFolder(t)
	foreign := f.addScan("A", "foreign", false)
	replaced := f.changePage("A", itemlist.ScanReplacesPage, 2, "right")
	f.changePage("A", itemlist.ScanInsertsPage, 1, "cover")
	f.wantPages("A", "cover a right last foreign")

	must(t, f.cancelScan(foreign))
	f.wantPages("A", "cover a right last")
	must(t, f.cancelScan(replaced))
	f.wantPages("A", "cover a wrong last")
}

func TestACancelledScanLeavesATakeOver(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := importedWithTwoPages(t)
	h.scanByHand(1, false, "他人的材料")
	foreign := h.current(1).Renditions[1].ID.String()
	h.write(1, "重扫的正文")
	h.plan(h.id)
	h.takeOver("0/1")
	h.wantPages(1, "重扫的正文", "续页1", "他人的材料")

	must(t, newItemDesk(t, h.Centre).cancelScan(foreign))
	h.wantPages(1, "重扫的正文", "续页1")
}

func TestNoReaderGetsAPageThatMayHaveComeBack(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newPagedFolder(t)
	f.changePage("A", itemlist.ScanRemovesPage, 2, "")
	f.row("A").page = "a2|wrong2|last2|more"
	f.amend()
	f.wantPages("A", "a2 wrong2 last2 more (undecided)")

	request := f.approvedRequest(f.takeOn("A"))
	err := f.Items().Get(&nodepb.GetItemsRequest{Use: request}, &itemStream{ctx: f.staff})
	wantErrors(t, []refusal{{"the download", err, rpc.ErrDenied}})
	wantSaid(t, err, "staff had taken out")

	f.changePage("A", itemlist.ScanRemovesPage, 2, "")
	f.wantPages("A", "a2 last2 more")
	f.wantGiven(f.approvedRequest(f.idOf("A")), "1.txt=a2 3.txt=last2 4.txt=more")
}

func TestAnswersAfterOnePageIsReplaced(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newPagedFolder(t)
	scan := f.changePage("A", itemlist.ScanReplacesPage, 2, "right")
	f.Certify(t)
	ofItem, ofScan := paperCentre{f.Centre, t}.itemProof(f.idOf("A")), paperCentre{f.Centre, t}.itemProof(scan)

	f.wantGiven(f.approvedRequest(f.idOf("A")), "1.txt=a 3.txt=last right.txt=right")
	f.wantAnswers(map[string]fileAnswer{
		"the replaced page":                    {ofItem, "wrong", "has been replaced", false},
		"the page that the reader was given":   {ofItem, "right", "present one", true},
		"that page with the proof of its scan": {ofScan, "right", "as it was registered", true},
		"a page that has stayed":               {ofItem, "last", "as it was registered", true},
	})
	f.wantReported(map[string]string{"wrong": "no: superseded", "right": "yes: in_force", "last": "yes: in_force"})

	reply, err := f.Items().Proof(f.staff, &nodepb.ShowItemRequest{Id: scan})
	must(t, err)
	policy, err := tlog.ParsePolicy(reply.GetPolicy())
	must(t, err)
	proved, err := certificate.VerifyItem(reply.GetProof(), policy)
	must(t, err)
	var page strings.Builder
	must(t, certificate.RenderItemHTML(&page, proved, rpc.ItemPage(reply, "", "zh-CN")))
	if want := f.idOf("A") + " A 章程"; !strings.Contains(page.String(), want) {
		t.Errorf("the proof of the scan lacks %q", want)
	}
}

func TestAReplacedPageLeavesEveryView(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newPagedItems(t)
	index := c.WithoutOCR()
	finds := func(text string) bool {
		c.Catalogued(t)
		c.Indexed(t, index)
		found, err := search.Server{Service: index}.List(c.staff, &nodepb.ListItemsRequest{Text: text})
		must(t, err)
		return len(found.GetHits()) > 0
	}
	wantEqual(t, "the page is found at first", finds("倒置"), true)
	c.open(c.id(1))

	c.acceptScan(c.changePage(1, "replace", 2, "正.txt", "转正"))
	wantEqual(t, "the replaced page and the new one are found", fmt.Sprint(finds("倒置"), finds("转正")), "false true")

	x := c.show(c.id(1))
	isReplaced := (*nodepb.ItemFile).GetReplaced
	if replaced := slices.DeleteFunc(x.GetFiles(), func(f *nodepb.ItemFile) bool { return !isReplaced(f) }); len(replaced) != 1 || x.GetFilesReplaced() {
		t.Errorf("the item's page marks %v; want only the second page", replaced)
	}
	c.open(x.GetScans()[0].GetId())
	c.wantServed("1.txt=一 10.txt=十 正.txt=转正")
	c.Corrected(t, c.id(1), "题名=未经审核的题名")
	c.wantServed("1.txt=一 10.txt=十 正.txt=转正")

	names := c.exportedNames()
	for content, want := range map[string]string{"一": "A/p0001_1.txt", "转正": "A/p0002_正.txt", "十": "A/p0003_10.txt", "倒置": "已替换-" + c.id(1) + "/原-2.txt"} {
		wantEqual(t, "the exported file of "+content, names[content], want)
	}
}

func TestADamagedScanMarksItsItem(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newPagedItems(t)
	c.acceptScan(c.changePage(1, "replace", 2, "2.xml", `<?xml version="1.0"?><a><b>`))
	wantEqual(t, "the item and its neighbour are damaged", fmt.Sprint(c.show(c.id(1)).GetDamaged(), c.show(c.id(2)).GetDamaged()), "true false")

	c.acceptScan(c.changePage(1, "replace", 2, "正.txt", "转正"))
	wantEqual(t, "it is damaged after a sound scan", c.show(c.id(1)).GetDamaged(), false)
}

func TestAnItemIsSoundOnceItsDamagedPageIsReplaced(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newPagedItems(t)
	const cut = `<?xml version="1.0"?><a><b>`
	c.acceptScan(c.sendScan(c.staff, &nodepb.NewScan{Item: c.id(1), Replaces: true}, "1.txt", "首页", "2.xml", cut, "3.xml", cut+"三", "4.txt", "末页"))

	var damaged []bool
	for position := range uint32(3) {
		c.acceptScan(c.changePage(1, "replace", position+1, "正.txt", fmt.Sprint("重扫", position)))
		damaged = append(damaged, c.show(c.id(1)).GetDamaged())
	}
	wantEqual(t, "it is damaged after each of three pages is replaced", fmt.Sprint(damaged), "[true true false]")
}

func TestAnExportNumbersAnAddedScanAfterThePages(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := newPagedItems(t)
	c.acceptScan(c.sendScan(c.staff, &nodepb.NewScan{Item: c.id(1)}, "0.txt", "补页"))

	names := c.exportedNames()
	wantEqual(t, "the files", fmt.Sprint([]string{names["一"], names["倒置"], names["十"], names["补页"]}), "[A/p0001_1.txt A/p0002_2.txt A/p0003_10.txt A/p0004_0.txt]")
}

// exportedNames returns by content the folder and the name of each file in the transfer's export.
func (c *scanning) exportedNames() map[string]string {
	c.Certify(c.t)
	export := &receivedExport{receivedFile{ctx: c.staff}}
	must(c.t, transfer.Server{Service: c.Transfers}.Export(&nodepb.ExportTransferRequest{Id: c.transfer, Layout: "bag"}, export))
	z, err := zip.NewReader(strings.NewReader(export.String()), int64(len(export.String())))
	must(c.t, err)

	names := map[string]string{}
	for _, f := range z.File {
		content, err := fs.ReadFile(z, f.Name)
		must(c.t, err)
		names[string(content)] = path.Join(path.Base(path.Dir(f.Name)), path.Base(f.Name))
	}
	return names
}

func TestPagesKeepTheirOrderAtAnotherCentre(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f, to := newPagedFolder(t), newHoldings(t, 0)
	f.changePage("A", itemlist.ScanReplacesPage, 2, "right")
	to.register()
	takeOut(t, f.Centre, &nodepb.Selection{All: true}, to.folder)
	to.importAll()
	to.awaitLists()

	there := newItemDesk(t, to.Centre)
	there.texts = f.texts
	there.wantPages("A", "a right last")
	to.plan(to.id)
	to.want("planned 3/0/0/0")
}

func TestAnEarlierRequestGetsNoReplacedPageAfterARepeatedImport(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := importedWithTwoPages(t)
	d := newItemDesk(t, h.Centre)
	id, number := d.idOf(holdingCode(1)), h.newest().GetNumber()
	change := d.pageBatch(holdingCode(1), itemlist.ScanReplacesPage, 2, "right")
	must(t, errorOf(h.Rescan.Register(h.ctx, change, h.Officer("deputy"))))
	request := d.approveReader(&nodepb.Selection{Items: []string{id}})
	printed := func() string {
		page, err := d.Viewer.RecordPage(d.staff, &nodepb.RecordPageRequest{Number: number, Item: id, Page: 2, Use: request, Copy: true})
		must(t, err)
		return page.GetPath()
	}
	wantEqual(t, "the second page", printed(), "right.txt")

	h.repeatImport()
	wantEqual(t, "the second page after the repeated import", printed(), "right.txt")
	wantEqual(t, "the download", d.downloaded(request), "1:001.txt 2:right.txt")
}

func TestAScanOfAnEarlierReleaseIsMergedToo(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolder(t)
	rec, ordinal := f.placeOf(f.takeOn("A"))
	f.noteText("sharp")

	// Release 0.6 did not say which files a scan has replaced.
	files := map[string]string{
		"新扫描件目录.csv": "题名,扫描方式,扫描原因,文件路径\n旧版的扫描件,重新扫描,模糊,sharp.txt\n", "sharp.txt": "sharp",
	}
	record := intake.Record{Title: "旧版的扫描件", Form: "table", Metadata: []intake.Element{{Name: "目录列对应", Value: "存量导入目录=新扫描件目录.csv"}}}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		content := []byte(files[name])
		record.Files = append(record.Files, intake.File{Path: name, SizeBytes: int64(len(content)), SHA256: digest.Of(content), SM3: digest.OfSM3(content)})
	}
	sub := &intake.Submission{Registrant: rec.GetRegistrant(), Authority: rec.GetAuthority(), Class: rec.GetClass(), Records: []intake.Record{record}}
	recordinfo.MarkScans(sub, rec.GetNumber(), []int{ordinal}, f.Officer("registrar"))
	id, err := f.Ingest.SubmitDerived(f.staff, sub, func(name string) (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(files[name])), nil })
	must(t, err)
	f.Inspected(t, id, "PASS")
	must(t, f.Pipeline.Decide(id, "accept", f.Officer("deputy"), nil))
	f.Register(t)
	f.settle()
	f.wantPages("A", "sharp")

	f.row("A").page = "a|second"
	f.amend()
	f.wantPages("A", "sharp second")
}

func TestAReadableSetMarksOneReplacedPage(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	v := newVault(t)
	c := scanningAt(t, v.Centre, map[string]string{"目录.csv": "档号,题名,文件名\nA,章程,A\n", "A/1.txt": "一", "A/2.txt": "倒置"})
	c.acceptScan(c.changePage(1, "replace", 2, "正.txt", "转正"))
	c.Certify(t)
	media, _ := v.fill("r", 0)

	var marked []string
	mark := regexp.MustCompile(`>([^<>]+)</a> <strong>已被替换`)
	must(t, filepath.WalkDir(filepath.Join(v.dir, media[0]), func(name string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Base(name) != "index.html" {
			return err
		}
		page, err := os.ReadFile(name)
		for _, found := range mark.FindAllSubmatch(page, -1) {
			marked = append(marked, string(found[1]))
		}
		return err
	}))
	wantEqual(t, "the marked files", fmt.Sprint(marked), "[A/2.txt]")
}

func TestChangedPagesOutliveThePurgeOfANeighbour(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newPagedFolder(t)
	f.changePage("A", itemlist.ScanReplacesPage, 2, "right")
	f.changePage("A", itemlist.ScanRemovesPage, 3, "")

	p := f.purgingOf(f.idOf("B"))
	must(t, p.block(2), p.approve(false, 2))
	p.finish()
	f.settle()
	f.wantPages("A", "a right")
}
