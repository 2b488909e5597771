package integration

import (
	"archive/zip"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/access/retrieval"
	"dengbei/node/internal/custody/opening"
	"dengbei/node/internal/custody/transfer"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/use"
	"dengbei/registry"
	"dengbei/registry/certificate"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/papers/appraisal"
	"dengbei/registry/registrypb"
)

// These tests are about the lists, pages and exports that describe an item as it is now.

func (d *itemDesk) cancelRecord(rec *registrypb.Record) {
	d.t.Helper()
	r, err := d.RecordsServer().PrepareCancellation(d.staff, &nodepb.PrepareCancellationRequest{Number: rec.GetNumber(), Reason: "误登"})
	must(d.t, err)

	decision := &nodepb.CancelRequest{Number: rec.GetNumber(), Seed: r.GetRecord().GetCancellation().GetSeed()}
	must(d.t, errorOf(d.RecordsServer().Cancel(d.Caller(d.t, "deputy", identity.Registrar), decision)))
	d.Catalogued(d.t)
}

// dueLines returns the numbers and IDs on a due list.
func (d *itemDesk) dueLines(req *nodepb.DueRecordsRequest) string {
	d.t.Helper()
	d.Catalogued(d.t)
	req.WithItems = true
	due, err := d.Server.Due(d.staff, req)
	must(d.t, err)

	var lines []string
	held := map[bool]string{true: " held"}
	for _, x := range due.GetRecords() {
		lines = append(lines, x.GetNumber()+held[x.GetHeld()])
	}
	for _, x := range due.GetItems() {
		lines = append(lines, x.GetId()+held[x.GetRecord().GetHeld()])
	}
	return strings.Join(lines, ", ")
}

// convert registers the centre's conversion of an item or a scan.
func (f *unitFolder) convert(of string) *registrypb.Record {
	f.t.Helper()
	source, err := item.ParseID(of)
	must(f.t, err)

	text := "converted " + of
	sub := fixture.Submission(text)
	sub.Batch = recordinfo.ConversionBatch(source)
	r := &sub.Records[0]
	r.Converts, r.Metadata = source.Record, []intake.Element{{Name: "年度", Value: "1990"}, {Name: "保管期限", Value: "10年"}}
	id, err := f.Ingest.SubmitDerived(f.staff, sub, func(string) (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(text)), nil })
	must(f.t, err)
	return f.registerOwn(id)
}

// registerOwn has a second officer accept what the centre has submitted.
func (f *unitFolder) registerOwn(id digest.Digest) *registrypb.Record {
	f.t.Helper()
	must(f.t, f.Pipeline.Inspect(f.t.Context(), id), f.Pipeline.Decide(id, "accept", f.Officer("deputy"), nil))
	f.Register(f.t)
	f.settle()
	return f.RecordsOf(f.t, id)[0]
}

func TestEndingTermsHaveEachItemOnce(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolder(t)
	once := func() string { return f.dueLines(&nodepb.DueRecordsRequest{EachItemOnce: true}) }

	f.amend()
	wantEqual(t, "the records", once(), f.newest.GetNumber())
	wantEqual(t, "the list for an appraisal", f.dueLines(&nodepb.DueRecordsRequest{}), f.newest.GetNumber()+", "+f.first.GetNumber())

	f.extend("A", 2090)
	wantEqual(t, "the items", once(), f.idOf("B")+", "+f.idOf("C"))

	f.Destroy(f.idOf("B"))
	wantEqual(t, "after a destruction", once(), f.idOf("C"))
}

func TestEndingTermsHaveARepeatedImportOnce(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := imported(t, 1, func(h *holdings) {
		must(t, os.WriteFile(filepath.Join(h.folder, "目录.csv"), []byte("档号,题名,年度,保管期限\n"+holdingCode(1)+",通知,1990,10年\n"), 0o600))
	})
	h.awaitLists()
	h.repeatImport()

	d := newItemDesk(t, h.Centre)
	all := d.dueLines(&nodepb.DueRecordsRequest{})
	wantEqual(t, "the records for an appraisal", strings.Count(all, ","), 1)
	wantEqual(t, "the ending terms", d.dueLines(&nodepb.DueRecordsRequest{EachItemOnce: true}), h.newest().GetNumber())
}

func TestTheNeighboursOfAHeldItemAreDueByThemselves(t *testing.T) {
	t.Parallel()
	f := newUnitFolder(t)
	f.hold(f.idOf("A"))
	wantEqual(t, "the due list", f.dueLines(&nodepb.DueRecordsRequest{}), f.idOf("A")+" held, "+f.idOf("B")+", "+f.idOf("C"))

	f.hold(f.first.GetNumber())
	wantEqual(t, "under a hold of all", f.dueLines(&nodepb.DueRecordsRequest{}), f.first.GetNumber()+" held")
}

func TestRemindersLeaveOutWhatAHoldKeeps(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolder(t)
	wantReminded := func(when string, want int) {
		t.Helper()
		f.Catalogued(t)
		must(t, errorOf(f.Preservation.ReadTerms(t.Context(), time.Now().Add(time.Hour))))
		wantUnappraised(t, f.ItemDisposal, when, want)
	}

	wantReminded("at first", 1)
	f.hold(f.first.GetNumber())
	wantReminded("under a hold of the record", 0)
	must(t, f.lift(f.first.GetNumber()))
	wantReminded("after its end", 1)

	f.hold(f.idOf("A"))
	f.hold(f.idOf("B"))
	wantReminded("while one item is free", 1)
	f.extend("C", 2090)
	wantReminded("while only held items are due", 0)
	must(t, f.lift(f.idOf("A")))
	wantReminded("once one of them is free", 1)
}

func TestNoTaskAsksForADestructionThatAHoldStops(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	for _, whole := range []bool{false, true} {
		f := newUnitFolder(t)
		a, named := f.idOf("A"), f.idOf("A")
		if whole {
			named = f.first.GetNumber()
		}
		tasks := func() int {
			due, err := f.Preservation.DueDisposals(time.Now().Add(time.Minute), time.Time{})
			must(t, err)
			return len(due)
		}

		must(t, errorOf(f.Decide(appraisal.Destroy, named)))
		f.hold(a)
		wantEqual(t, "the tasks under the hold", tasks(), 0)
		must(t, f.lift(a))
		wantEqual(t, "the tasks after it", tasks(), 1)
	}
}

func TestRemindersCountTheItemsOfASupersededRecord(t *testing.T) {
	t.Parallel()
	f := newUnitFolder(t)
	f.cancelRecord(f.amend())
	wantUnappraised(t, f.ItemDisposal, "after the cancellation", 1)
	f.amend("A")
	wantUnappraised(t, f.ItemDisposal, "with items in two records", 2)
	f.amend()
	wantUnappraised(t, f.ItemDisposal, "with all in the newest", 1)
}

func TestRemindersKnowTheHoldOfAnEarlierVersion(t *testing.T) {
	t.Parallel()
	f := newUnitFolder(t)
	f.hold(f.first.GetNumber())
	f.amend()
	wantUnappraised(t, f.ItemDisposal, "after the amendment", 0)
}

func TestTheConversionOfAHeldItemIsNotAppraisedForDestruction(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolder(t)
	a, b := f.idOf("A"), f.idOf("B")
	ofHeld, ofNeighbour := f.convert(a).GetNumber(), f.convert(b).GetNumber()
	f.hold(a)

	wantErrors(t, []refusal{
		{"its destruction", errorOf(f.Decide(appraisal.Destroy, ofHeld)), registry.ErrHeld},
		{"a longer term", errorOf(f.Decide(2090, ofHeld)), nil},
		{"the neighbour's", errorOf(f.Decide(appraisal.Destroy, ofNeighbour)), nil},
	})
}

func TestARecordHasATermOnceAllItsItemsHave(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	d := newItemDesk(t, servicetest.NewCentre(t, servicetest.Waiting(0)))
	rec := d.Listed("table", map[string]string{"目录.csv": "档号,题名,日期\nA,章程,19900305\nB,通知,19900305\n", "A.txt": "a", "B.txt": "b"})

	d.correct("A", "保管期限=100年")
	wantEqual(t, "without a term", d.dueLines(&nodepb.DueRecordsRequest{WithoutTerm: true}), rec.GetNumber())
	d.correct("B", "保管期限=10年")
	wantEqual(t, "without a term at last", d.dueLines(&nodepb.DueRecordsRequest{WithoutTerm: true}), "")
	wantEqual(t, "due", d.dueLines(&nodepb.DueRecordsRequest{}), d.idOf("B"))
}

func TestFindSaysWhatHasBecomeOfAFile(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolder(t)
	wantStanding := func(text, want string) {
		t.Helper()
		_, err := f.FileLists.Some(t.Context(), time.Now())
		must(t, err)
		r, err := f.RecordsServer().Find(f.staff, &nodepb.FindRecordsRequest{Digest: digest.Of([]byte(text)).String()})
		if err != nil || len(r.GetFound()) != 1 {
			t.Fatalf("Find(%s) = %v, %v; want one record", text, r, err)
		}
		x := r.GetFound()[0].GetStanding()
		wantEqual(t, "the standing of "+text, strings.TrimSpace(x.GetKind()+" "+x.GetSubject()), want)
	}

	a, b, c := f.idOf("A"), f.idOf("B"), f.idOf("C")
	f.addScan("B", "sharp", true)
	f.Destroy(a)
	wantStanding("a", "destroyed "+a)
	wantStanding("b", "rescanned "+b)
	wantStanding("c", "")

	f.row("B").page = "b2"
	f.amend("B")
	wantStanding("c", "in_force "+c)
}

// takenOut returns the row of an item in the catalogue that leaves with the holdings.
func (d *itemDesk) takenOut(id string) string {
	d.t.Helper()
	dir := filepath.Join(d.t.TempDir(), "out")
	takeOut(d.t, d.Centre, &nodepb.Selection{All: true}, dir)
	text, err := os.ReadFile(filepath.Join(dir, "目录.csv"))
	must(d.t, err)

	rows := strings.Split(string(text), "\n")
	return rows[slices.IndexFunc(rows, func(row string) bool { return strings.HasPrefix(row, id) })]
}

func TestOnlyWhatWasReviewedLeavesAsOpened(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolder(t)
	ids := []string{f.takeOn("A"), f.idOf("B"), f.idOf("C")}
	wantOpened := func(want string) {
		t.Helper()
		var opened []bool
		for _, id := range ids {
			opened = append(opened, strings.Contains(f.takenOut(id), ","+itemlist.ReviewOpened+","))
		}
		wantEqual(t, "the rows with 开放", fmt.Sprint(opened), want)
	}
	for _, id := range ids {
		f.open(id)
	}

	f.correct("A", "题名=简章")
	scan := f.addScan("B", "added", false)
	wantOpened("[false false true]")

	f.open(ids[0])
	f.open(scan)
	wantOpened("[true true true]")
}

func TestAnEarlierArchivesReviewIsNotCorrectedAway(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	d := newItemDesk(t, servicetest.NewCentre(t, servicetest.Waiting(0)))
	d.Listed("table", map[string]string{
		"目录.csv": "档号,题名,日期,原馆开放审核\nA,章程,19900305,不开放\nB,通知,19900305,开放\nC,名册,19900305,开放\n", "A.txt": "a", "B.txt": "b", "C.txt": "c",
	})
	d.correct("A", itemlist.ReviewElement+"="+itemlist.ReviewOpened)
	d.correct("B", "题名=通告")

	wantEqual(t, "the warning", slices.Contains(d.reviewOf("A").GetItem().GetWarnings(), "closed_before"), true)
	for code, want := range map[string]bool{"A": false, "B": false, "C": true} {
		wantEqual(t, code+" leaves as opened", strings.Contains(d.takenOut(d.idOf(code)), itemlist.ReviewOpened), want)
	}
}

func TestAScanIsListedAsOpenedOnlyWithItsItem(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolder(t)
	server, scans := opening.Server{Service: f.Openings}, map[string]string{}
	for _, r := range f.rows {
		scans[r.code] = f.addScan(r.code, "added"+r.code, false)
		f.open(f.idOf(r.code))
		f.open(scans[r.code])
	}

	f.correct("A", "密级=内部")
	must(t, errorOf(server.Withdraw(f.staff, &nodepb.WithdrawOpeningRequest{Ids: []string{f.idOf("B")}, Reason: "隐私"})))
	for code, want := range map[string]string{"A": "due", "B": "closed", "C": "opened"} {
		listed, err := server.List(f.staff, &nodepb.ListOpeningsRequest{Ids: []string{scans[code]}})
		must(t, err)
		wantEqual(t, "the scan of "+code, listed.GetItems()[0].GetState(), want)
	}
}

// serveOpened returns the ID of a request at the counter.
func (d *itemDesk) serveOpened(id string) string {
	d.t.Helper()
	req := &nodepb.ServeReaderRequest{Id: use.NewID(time.Now()), Items: []string{id}, Recipient: "读者", Purpose: "查考"}
	u, err := retrieval.ReadersServer{Service: d.Retrieval}.Serve(d.staff, req)
	must(d.t, err)
	return u.GetId()
}

func TestADownloadHasNoDescriptionThatIsOutdatedOrUnreviewed(t *testing.T) {
	t.Parallel()
	f := newUnitFolder(t)
	a := f.takeOn("A")
	described := func() string {
		stream := &itemStream{ctx: f.staff}
		must(t, f.Items().Get(&nodepb.GetItemsRequest{Use: f.serveOpened(a)}, stream))
		x := stream.replies[1].GetItem().GetItem()
		return x.GetCode() + "/" + x.GetTitle()
	}

	f.open(a)
	f.correct("A", "题名=简章")
	wantEqual(t, "before the next review", described(), "A/")
	f.open(a)
	wantEqual(t, "after it", described(), "A/简章")
}

func TestAnEarlierRequestSaysThatItsItemIsDestroyed(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolder(t)
	a := f.takeOn("A")
	f.open(a)
	request := f.serveOpened(a)
	f.Destroy(a)

	page := &nodepb.RecordPageRequest{Number: f.first.GetNumber(), Item: a, Use: request, Copy: true}
	wantErrors(t, []refusal{
		{"a download", f.Items().Get(&nodepb.GetItemsRequest{Use: request}, &itemStream{ctx: f.staff}), registry.ErrItemDestroyed},
		{"a printed copy", errorOf(f.Viewer.RecordPage(f.staff, page)), registry.ErrItemDestroyed},
	})
}

func TestTheRegisterOfReadersKnowsEveryCodeOfAnItem(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolder(t)
	f.row("A").code, f.row("B").code, f.row("C").code = "J1-1", "J1-2", "J1-3"
	f.amend()
	requests := map[string]string{}
	for _, r := range f.rows {
		requests[r.code] = f.approveReader(&nodepb.Selection{Items: []string{f.takeOn(r.code)}})
	}

	f.correct("J1-1", "档号=J1-7")
	f.Destroy(f.idOf("J1-3"))
	f.row("J1-2").code = "J1-8"
	f.amend("J1-8")
	f.Indexed(t, f.Search)

	for code, first := range map[string]string{"J1-1": "J1-1", "j1 7": "J1-1", "J1-2": "J1-2", "J1-8": "J1-2", "J1-3": "J1-3", "J1-9": ""} {
		found, err := retrieval.UsesServer{Service: f.Retrieval}.List(f.staff, &nodepb.ListUsesRequest{Text: code})
		must(t, err)
		var ids []string
		for _, u := range found.GetUses() {
			if len(u.GetRequest().GetSelection().GetItems()) > 0 {
				ids = append(ids, u.GetId())
			}
		}
		wantEqual(t, "the requests for "+code, strings.Join(ids, " "), requests[first])
	}
}

func TestApproverAndReaderAreToldOfACancellation(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolder(t)
	a, number := f.takeOn("A"), f.first.GetNumber()
	forItem, forRecord := f.approveReader(&nodepb.Selection{Items: []string{a}}), f.approveReader(&nodepb.Selection{Numbers: []string{number}})
	told := func() string {
		page, err := f.Viewer.RecordPage(f.staff, &nodepb.RecordPageRequest{Number: number, Item: a, Use: forItem, Copy: true})
		must(t, err)
		return fmt.Sprint(f.shownUse(forItem).GetEnded(), f.shownUse(forRecord).GetEnded(), page.GetCopy().GetEnded().GetKind())
	}

	wantEqual(t, "while it is in force", told(), "[] []")
	f.cancelRecord(f.first)
	wantEqual(t, "after its cancellation", told(), fmt.Sprint([]string{a}, []string{number}, "cancelled"))
}

func TestCountsAndExportsOfATransferHaveWhatIsInForce(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolder(t)
	wrong := f.Listed("table", map[string]string{"目录.csv": "档号,题名\nD,误登\n", "D.txt": "registered by mistake"})
	id := f.Transferred(t, f.first.GetNumber(), wrong.GetNumber())
	wantCounted := func(want int) {
		t.Helper()
		n, err := f.Transfers.Count(t.Context(), func(int64) bool { return true })
		must(t, err)
		wantEqual(t, "the items under article 21", n.Items, want)
	}

	wantCounted(4)
	f.cancelRecord(wrong)
	wantCounted(3)
	f.amend("A")
	wantCounted(2)
	f.Destroy(f.idOf("B"))
	wantCounted(1)

	f.Certify(t)
	export := &receivedExport{receivedFile{ctx: f.staff}}
	must(t, transfer.Server{Service: f.Transfers}.Export(&nodepb.ExportTransferRequest{Id: id, Layout: "dat93"}, export))
	z, err := zip.NewReader(strings.NewReader(export.String()), int64(len(export.String())))
	must(t, err)
	having := func(text string) (names []string) {
		for _, file := range z.File {
			if content, _ := fs.ReadFile(z, file.Name); strings.Contains(string(content), text) {
				names = append(names, file.Name)
			}
		}
		return names
	}

	wantEqual(t, "the cancelled files", len(having("registered by mistake")), 0)
	wantEqual(t, "the lists that name the cancelled record", len(having(wrong.GetNumber()+"</未导出>")), 1)
	if marked := having(f.newest.GetNumber() + "</已被更正替代>"); len(marked) != 1 || !strings.Contains(marked[0], "/A/") {
		t.Errorf("marked as replaced are %q; want the metadata of A", marked)
	}
}

func TestCoverageOmitsAUnitWhoseOnlyRecordIsCancelled(t *testing.T) {
	t.Parallel()
	f := newUnitFolder(t)
	covered := func() uint64 {
		c, err := f.Records.Coverage(t.Context(), "330000", time.Now().Add(time.Hour).UnixMilli())
		must(t, err)
		return c.GetUnits()
	}

	wantEqual(t, "the units with a record", covered(), 1)
	f.cancelRecord(f.first)
	wantEqual(t, "after its cancellation", covered(), 0)
	f.Listed("", map[string]string{"a.txt": "another"})
	wantEqual(t, "with another record", covered(), 1)
}

func presentElement(x *nodepb.Item, name string) (value string) {
	elements := x.GetPresentMetadata()
	if elements == nil {
		elements = x.GetMetadata()
	}
	for _, e := range elements {
		if e.GetName() == name {
			value = e.GetValue()
		}
	}
	return value
}

func TestAnItemsPageAndProofHaveItsPresentTerm(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolder(t)
	a := f.idOf("A")
	wantTerm := func(element, onProof string) {
		t.Helper()
		x := f.show(a)
		wantEqual(t, "the element", presentElement(x, "保管期限"), element)
		wantEqual(t, "the page has the appraisal's date", x.GetAppraisedUntilMillis() != 0, onProof != "")

		f.Certify(t)
		proof, err := f.Items().Proof(f.staff, &nodepb.ShowItemRequest{Id: a})
		must(t, err)
		var page strings.Builder
		must(t, certificate.RenderItemHTML(&page, f.ProvedItem(t, f.staff, a), rpc.ItemPage(proof, "", "zh-CN")))
		_, extension, _ := strings.Cut(page.String(), "延长至 ")
		wantEqual(t, "the extension on the proof", extension[:min(4, len(extension))], onProof)
	}

	wantTerm("10年", "")
	f.extend("A", 2090)
	wantTerm("100年", "2090")
	f.correct("A", "保管期限=永久")
	wantTerm("永久", "")
}

func TestPagesMarkReplacedFiles(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolder(t)
	a, b := f.idOf("A"), f.idOf("B")
	ofFirst := f.convert(a)
	f.addScan("B", "added", false)
	f.addScan("A", "blurred", true)
	f.convert(f.addScan("A", "sharp", true))

	x := f.show(a)
	marks := []bool{x.GetFilesReplaced(), f.show(b).GetFilesReplaced()}
	for _, scan := range x.GetScans() {
		marks = append(marks, scan.GetReplaced())
	}
	for _, conversion := range x.GetConversions() {
		marks = append(marks, conversion.GetReplaced())
	}
	wantEqual(t, "A, B, the scans of A and its conversions are replaced", fmt.Sprint(marks), "[true false true false true false]")

	replacedIn := func(rec *registrypb.Record) (paths []string) {
		listed, err := f.Viewer.RecordFiles(f.staff, &nodepb.RecordFilesRequest{Number: rec.GetNumber()})
		must(t, err)
		for _, file := range listed.GetFiles() {
			if file.GetReplaced() {
				paths = append(paths, file.GetPath())
			}
		}
		return paths
	}
	wantEqual(t, "the record's replaced files", fmt.Sprint(replacedIn(f.first)), "[A.txt]")
	wantEqual(t, "the conversion's", len(replacedIn(ofFirst)), 1)
}

func TestAScannedEntryIsNoLongerCalledUndigitised(t *testing.T) {
	t.Parallel()
	d := newItemDesk(t, servicetest.NewCentre(t, servicetest.Waiting(0)))
	files := map[string]string{"目录.csv": "档号,题名,日期,保管期限,数字化状态,文件路径\nA,章程,19900305,10年,未数字化,\nB,通知,19900305,10年,,b.txt\n", "b.txt": "b"}
	f := &unitFolder{itemDesk: d, first: d.Listed("table", files, intake.Element{Name: "目录列对应", Value: "存量导入目录=目录.csv"})}

	wantEqual(t, "before the scan", presentElement(f.show(f.idOf("A")), item.DigitisationElement), item.NotDigitised)
	f.addScan("A", "page", false)
	wantEqual(t, "after it", presentElement(f.show(f.idOf("A")), item.DigitisationElement), "")
}

func TestAReadableSetHasPresentTermsAndLabels(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	v := newVault(t)
	d := newItemDesk(t, v.Centre)
	d.Listed("table", map[string]string{"目录.csv": "档号,题名,日期,保管期限\nA,章程,19900305,10年\nB,通知,19900305,10年\n", "A.txt": "a", "B.txt": "b"})
	d.extend("A", 2090)
	d.correct("B", "密级=内部")
	d.Certify(t)
	media, _ := v.fill("r", 0)

	var pages string
	must(t, filepath.WalkDir(filepath.Join(v.dir, media[0]), func(name string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Base(name) != "index.html" {
			return err
		}
		page, err := os.ReadFile(name)
		pages += string(page)
		return err
	}))

	rows := strings.Split(pages, "<tr>")
	rowOf := func(title string) string {
		return rows[slices.IndexFunc(rows, func(row string) bool { return strings.Contains(row, "<td>"+title) })]
	}
	if row := rowOf("章程"); !strings.Contains(row, "100") || !strings.Contains(row, "2090") || strings.Contains(row, "内部") {
		t.Errorf("the row of the extended item is %s", row)
	}
	if row := rowOf("通知"); !strings.Contains(row, "内部") || strings.Contains(row, "2090") {
		t.Errorf("the row of the restricted item is %s", row)
	}
	wantEqual(t, "the medium's index marks the record", strings.Contains(pages, "含内部件"), true)
}

func TestAWaitingScanOutlivesACancellation(t *testing.T) {
	t.Parallel()
	f := newUnitFolder(t)
	id, err := f.Rescan.Submit(f.staff, f.scanBatch("A", "added", false))
	must(t, err)
	f.Inspected(t, id, "PASS")

	f.cancelRecord(f.first)
	must(t, f.Rescan.EraseUnwanted(t.Context()))
	f.Phase(t, id, intake.Inspected)
	wantErrors(t, []refusal{{"its acceptance", f.Pipeline.Decide(id, "accept", f.Officer("deputy"), nil), rpc.ErrState}})

	f.newest = nil // the unit submits the items anew
	f.amend()
	must(t, f.Pipeline.Decide(id, "accept", f.Officer("deputy"), nil))
	f.Register(t)
	f.settle()
	f.wantItems("A 章程 10 a added", untouchedB, untouchedC)
}

func TestTheCentresConversionOfATransferredItemIsNotDueForATransfer(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolder(t)
	f.AgreeOnCustody(t, registry.CustodyAtRegistration)
	due := func() uint64 {
		r, err := transfer.Server{Service: f.Transfers}.Due(f.staff, &nodepb.DueForTransferRequest{Unit: "330000/unit"})
		must(t, err)
		return r.GetTotal()
	}

	a, b := f.idOf("A"), f.idOf("B")
	f.convert(a)
	wantEqual(t, "due before the transfer", due(), 2)

	f.convert(f.addScan("C", "added", false))
	f.convert(b)
	wantEqual(t, "due after it", due(), 0)
}
