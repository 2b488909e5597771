package integration

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/node/client/handover"
	"dengbei/node/identity"
	"dengbei/node/internal/access/retrieval"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/use"
	"dengbei/registry"
	"dengbei/registry/certificate"
	"dengbei/registry/intake"
	"dengbei/registry/papers/appraisal"
	"dengbei/registry/registrypb"
)

func TestNoEarlierVersionOfADestroyedItemIsGivenOut(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	for name, whole := range map[string]bool{"alone": false, "with its record": true} {
		t.Run(name, func(t *testing.T) {
			f := newUnitFolder(t)
			a, b, number := f.takeOn("A"), f.idOf("B"), f.first.GetNumber()
			request := f.approveReader(&nodepb.Selection{Items: []string{a}})
			view := func(req *nodepb.RecordPageRequest) error {
				req.Number = number
				return errorOf(f.Viewer.RecordPage(f.staff, req))
			}

			f.amend("A")
			doomed := f.takeOn("A")
			must(t, view(&nodepb.RecordPageRequest{Item: a}), view(&nodepb.RecordPageRequest{Path: "A.txt"}))
			if whole {
				doomed = f.newest.GetNumber()
			}
			f.Destroy(doomed)

			serve := &nodepb.ServeReaderRequest{Id: use.NewID(time.Now()), Items: []string{a}, Recipient: "读者", Purpose: "查考"}
			wantErrors(t, []refusal{
				{"a download", f.Items().Get(&nodepb.GetItemsRequest{Use: request}, &itemStream{ctx: f.staff}), registry.ErrItemDestroyed},
				{"a view of the item", view(&nodepb.RecordPageRequest{Item: a}), registry.ErrItemDestroyed},
				{"a view of its file", view(&nodepb.RecordPageRequest{Path: "A.txt"}), registry.ErrItemDestroyed},
				{"a view of its file under a request", view(&nodepb.RecordPageRequest{Path: "A.txt", Use: request}), registry.ErrItemDestroyed},
				{"a printed copy", view(&nodepb.RecordPageRequest{Item: a, Use: request, Copy: true}), registry.ErrItemDestroyed},
				{"the counter", errorOf(retrieval.ReadersServer{Service: f.Retrieval}.Serve(f.staff, serve)), registry.ErrItemDestroyed},
				{"its neighbour", view(&nodepb.RecordPageRequest{Item: b}), nil},
			})
		})
	}
}

// destroyedBy returns what an appraisal has destroyed, each other version with the one that took it.
func destroyedBy(d *nodepb.Disposal) string {
	var rows []string
	for _, r := range slices.Concat(d.GetRecords(), d.GetItems()) {
		if r.GetDestroyedAtMillis() != 0 {
			rows = append(rows, strings.TrimSuffix(r.GetNumber()+"<"+r.GetVersionOf(), "<"))
		}
	}
	return strings.Join(rows, " ")
}

func (d *itemDesk) disposalPapers(x *nodepb.Disposal, kind appraisal.Kind) string {
	d.t.Helper()
	papers, err := handover.DisposalPapers(d.Ledger.State().Divisions(), x)
	must(d.t, err)
	var page strings.Builder
	must(d.t, appraisal.Render(&page, papers, "en", kind))
	return page.String()
}

func (d *itemDesk) restoredWhole(rec *registrypb.Record) string {
	d.t.Helper()
	req := &nodepb.RestoreRequest{Selection: &nodepb.Selection{Numbers: []string{rec.GetNumber()}}}
	return d.Restored(d.t, d.Caller(d.t, "custodian", identity.Custodian), req).Payload()
}

func TestADestructionTakesTheEarlierVersions(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolder(t)
	first := f.idOf("A")
	f.correct("A", "题名=简章")
	f.row("A").page = "a2"
	f.amend()
	second := f.idOf("A")
	f.amend("A")
	third := f.idOf("A")

	d := f.Destroy(third)
	wantEqual(t, "what is destroyed", destroyedBy(d), fmt.Sprintf("%s<%s %s<%s %s", first, third, second, third, third))
	for _, kind := range []appraisal.Kind{appraisal.PaperList, appraisal.PaperCertificate} {
		wantEqual(t, "the other versions on the "+string(kind), strings.Count(f.disposalPapers(d, kind), "Another version of "+third), 2)
	}

	own := f.Sound(t)
	wantEqual(t, "a, a2 and b are stored", fmt.Sprint(servicetest.Has(own, "a"), servicetest.Has(own, "a2"), servicetest.Has(own, "b")), "false false true")
	wantEqual(t, "the first record", wordsIn(f.restoredWhole(f.first), "A.txt=a", "B.txt=b"), "B.txt=b")
	f.wantItems(untouchedB, untouchedC)
}

func TestARecordOfEarlierVersionsIsDestroyedWhole(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolder(t)
	later := f.amend().GetNumber()
	wantEqual(t, "what is destroyed", destroyedBy(f.Destroy(later)), f.first.GetNumber()+"<"+later+" "+later)
}

func TestAGuessedEarlierVersionIsNotDestroyed(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolder(t)
	f.row("A").title, f.row("A").page = "合同", "other"
	f.amend()
	wantEqual(t, "what is destroyed", destroyedBy(f.Destroy(servicetest.ItemID(f.newest, 1))), servicetest.ItemID(f.newest, 1))
}

func TestAGuessedVersionWithTheDestroyedFilesIsNotGivenOut(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolder(t)
	f.rows[0].code, f.rows[0].title = "D", "合同"
	f.amend()
	f.Destroy(f.idOf("D"))
	wantEqual(t, "the first record", wordsIn(f.restoredWhole(f.first), "A.txt=a", "B.txt=b"), "B.txt=b")
}

func TestAnItemIsSurelyTheSameInAndOutOfAContainer(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	d := newItemDesk(t, servicetest.NewCentre(t))
	rec := d.Listed("table", amendedTable("J-1,招工,a.txt"))
	for _, files := range []map[string]string{servicetest.Zipped(t, amendedTable("J-1,招收,a.txt")), amendedTable("J-1,招用,a.txt")} {
		rec = d.Delivered(t, intake.Record{Title: "更正", Form: "table", Amends: rec.GetNumber()}, files)
		d.ListItems(t)
		if links := rec.GetContinues(); len(links) != 1 || links[0].GetGuessed() {
			t.Errorf("the links of %s are %v; want a sure one", rec.GetNumber(), links)
		}
	}
}

func TestAnEarlierVersionHasTheTermThatOfficersHaveShortened(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolder(t)
	f.row("A").term = "永久"
	f.amend()
	mistyped := f.idOf("A")
	f.row("A").term = "10年"
	f.amend()

	f.correct("A", "保管期限=10年")
	f.Destroy(f.idOf("A"))
	wantEqual(t, "the version that says 永久 is destroyed", f.isDestroyed(mistyped), true)
}

func TestEarlierVersionsWaitWithAHeldOne(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolder(t)
	earlier := f.idOf("A")
	f.rows = append(f.rows, folderRow{"D", "报表", "10年", "", "d"})
	f.amend()

	d, err := f.Decide(appraisal.Destroy, f.idOf("A"), f.idOf("D"))
	must(t, err)
	f.hold(f.idOf("D"))
	wantErrors(t, []refusal{{"the release", errorOf(f.Release(d)), registry.ErrHeld}})
	wantEqual(t, "the earlier version is destroyed", f.isDestroyed(earlier), false)
}

// The first version of J-1 lies in a container, which no order can cut.
func TestAnEarlierVersionThatCannotBeDestroyedIsNamedAndStaysIn(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	v := newVault(t)
	d := newItemDesk(t, v.Centre)
	files := amendedTable("J-1,招工,a.txt", "J-2,调资,b.txt")
	first := d.Listed("table", servicetest.Zipped(t, files))
	later := d.Delivered(t, intake.Record{Title: "更正", Form: "table", Amends: first.GetNumber()}, files)
	d.ListItems(t)
	d.Catalogued(t)
	wantEqual(t, "the container before", strings.HasPrefix(d.restoredWhole(first), "移交.zip=PK"), true)

	doomed := d.idOf("J-1")
	earlier := d.show(doomed).GetEarlierVersions()[0]
	done := d.Destroy(doomed)
	wantEqual(t, "what is destroyed", destroyedBy(done), doomed)
	wantEqual(t, "the certificate", wordsIn(d.disposalPapers(done, appraisal.PaperCertificate), earlier, "could not be destroyed with it"),
		earlier+" could not be destroyed with it")

	given := &servicetest.Received{Ctx: d.Caller(t, "custodian", identity.Custodian)}
	err := retrieval.UsesServer{Service: d.Retrieval}.Restore(&nodepb.RestoreRequest{Selection: &nodepb.Selection{Numbers: []string{first.GetNumber()}}}, given)
	wantErrors(t, []refusal{{"a restore of the first record", err, registry.ErrItemDestroyed}})
	wantEqual(t, "what it gives", given.Payload(), "no data/移交.zip ITEM_DESTROYED")
	wantEqual(t, "the later one", wordsIn(d.restoredWhole(later), "a.txt的正文", "b.txt的正文"), "b.txt的正文")

	d.Certify(t)
	v.fill("r", 0)
	var onSet []string
	must(t, filepath.WalkDir(v.dir, func(_ string, e fs.DirEntry, err error) error {
		onSet = append(onSet, e.Name())
		return err
	}))
	wantEqual(t, "the readable set", wordsIn(strings.Join(onSet, " "), "移交.zip", "b.txt"), "b.txt")
	v.wantRemnantExplained(first.GetNumber(), "data/移交.zip", "未写入本套")
}

func TestAContainerWithADestroyedItemStaysInAlthoughItHasOneInForce(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	v := newVault(t)
	d := newItemDesk(t, v.Centre)
	first := d.Listed("table", servicetest.Zipped(t, amendedTable("J-1,招工,a.txt", "J-2,调资,b.txt")))
	d.Delivered(t, intake.Record{Title: "更正", Form: "table", Amends: first.GetNumber()}, amendedTable("J-1,招工,a.txt"))
	d.ListItems(t)
	d.Catalogued(t)
	d.Destroy(d.idOf("J-1"))

	d.Permit(t, "unit")
	given := &servicetest.Received{Ctx: d.Caller(t, "custodian", identity.Custodian)}
	err := retrieval.UsesServer{Service: d.Retrieval}.Restore(&nodepb.RestoreRequest{Selection: &nodepb.Selection{Numbers: []string{first.GetNumber()}}}, given)
	wantEqual(t, "the way on", wordsIn(fmt.Sprint(err), "dengbei item get"), "dengbei item get")
	wantEqual(t, "what a restore gives", given.Payload(), "no data/移交.zip "+rpc.ReasonOf(rpc.ErrDenied))

	d.Certify(t)
	v.fill("r", 0)
	var members []string
	must(t, filepath.WalkDir(v.dir, func(path string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() && strings.Contains(path, "移交.zip") {
			content, err := os.ReadFile(path)
			members = append(members, string(content))
			return err
		}
		return err
	}))
	wantEqual(t, "what the set has of the container", strings.Join(members, " "), "b.txt的正文")
	v.wantRemnantExplained(first.GetNumber(), "data/移交.zip", `href="members/`)
}

// wantRemnantExplained verifies the folder of a record on the readable set, which lacks one file.
func (v *vault) wantRemnantExplained(number, absent, onPage string) {
	t := v.t
	folders, _ := filepath.Glob(filepath.Join(v.dir, "*/data/records/*", number))
	read := func(name string) []byte {
		content, err := os.ReadFile(filepath.Join(folders[0], name))
		must(t, err)
		return content
	}
	policy, err := v.Ledger.State().Policy()
	must(t, err)
	verified, err := certificate.Verify(read("certificate.txt"), policy)
	must(t, err)
	order, err := certificate.VerifyOrder(read("order.txt"), policy, verified)
	must(t, err)

	bag := filepath.Join(folders[0], "bag")
	report, err := order.VerifyFiles(t.Context(), bag, false)
	must(t, err)
	wantEqual(t, "it holds, with remnants and destroyed files", fmt.Sprint(report.Holds(), report.Remnants, report.Destroyed), "true ["+absent+"] []")
	report, err = certificate.VerifyFiles(t.Context(), verified, bag)
	must(t, err)
	wantEqual(t, "it holds without the order", report.Holds(), false)
	wantEqual(t, "its page", wordsIn(string(read("index.html")), onPage, `href="bag/data/%`), onPage)

	widened := bytes.Replace(read("order.txt"), []byte(`"remnants":[[1,1]]`), []byte(`"remnants":[[1,2]]`), 1)
	wantErrors(t, []refusal{{"an order with a further line", errorOf(certificate.VerifyOrder(widened, policy, verified)), certificate.ErrRefused}})
}
