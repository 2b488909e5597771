package integration

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"dengbei/chunkstore/digest"
	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/accession/rescan"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/papers/appraisal"
	"dengbei/registry/registrypb"
)

// folderRow is what a unit or a source says of one item of 1990. page has the texts of its files, with | between them.
type folderRow struct{ code, title, term, label, page string }

// currentItem is an item of the holdings as staff see it.
type currentItem struct {
	*nodepb.Item
	pages []string // texts of its present files
}

func (x currentItem) String() string {
	words := []string{x.GetCode(), x.GetTitle(), x.GetRetention()}
	switch {
	case x.GetTradeSecret():
		words = append(words, "secret")
	case x.GetRestricted():
		words = append(words, "internal")
	}
	if x.GetHeld() {
		words = append(words, "held")
	}
	return strings.Join(append(words, x.pages...), " ")
}

// itemDesk lets staff work on items by their archival codes, in whichever record the current version lies.
type itemDesk struct {
	*scanning
	texts map[string]string // of all files so far, by SHA-256
}

func newItemDesk(t *testing.T, c *servicetest.Centre) *itemDesk {
	staff := c.Caller(t, "registrar", identity.Registrar)
	return &itemDesk{&scanning{ItemDisposal: servicetest.NewItemDisposal(t, c), t: t, staff: staff}, map[string]string{}}
}

func (d *itemDesk) noteText(text string) { d.texts[digest.Of([]byte(text)).Hex()] = text }

// currentItems returns the items in force of all records, in the order of their codes.
func (d *itemDesk) currentItems() (all []currentItem) {
	d.t.Helper()
	records, err := d.Ledger.State().Records(0, 1000)
	must(d.t, err)

	for _, rec := range records {
		if rec.GetScanOf() != nil || !registry.MayHaveItemsInForce(rec) {
			continue
		}
		must(d.t, d.Lists.EachCurrent(d.staff, rec, func(c *itemlist.Current) error {
			if !c.InForce() || c.Destroyed() || c.IsRendition() {
				return nil
			}
			x := currentItem{Item: d.show(c.ID.String())}
			for _, f := range c.Description.Files {
				x.pages = append(x.pages, d.texts[f.SHA256])
			}
			all = append(all, x)
			return c.Unread
		}))
	}
	slices.SortStableFunc(all, func(x, y currentItem) int { return strings.Compare(x.GetCode(), y.GetCode()) })
	return all
}

func (d *itemDesk) withCode(code string) []currentItem {
	d.t.Helper()
	return slices.DeleteFunc(d.currentItems(), func(x currentItem) bool { return x.GetCode() != code })
}

// idOf returns the ID of the one current item with a code.
func (d *itemDesk) idOf(code string) string {
	d.t.Helper()
	found := d.withCode(code)
	if len(found) != 1 {
		d.t.Fatalf("the current items with the code %s are %q; want one", code, found)
	}
	return found[0].GetId()
}

// wantItems compares the whole holdings.
func (d *itemDesk) wantItems(want ...string) {
	d.t.Helper()
	wantEqual(d.t, "the holdings", fmt.Sprintf("%q", d.currentItems()), fmt.Sprintf("%q", want))
}

// takeOn returns the ID of an item, once the archive has the custody that corrections, scans and reviews need.
func (d *itemDesk) takeOn(code string) string {
	d.t.Helper()
	id := d.idOf(code)
	if rec, _ := d.placeOf(id); rec.GetTransferredAtMillis() == 0 {
		d.Transferred(d.t, rec.GetNumber())
	}
	return id
}

func (d *itemDesk) placeOf(text string) (_ *registrypb.Record, ordinal int) {
	id, err := item.ParseID(text)
	must(d.t, err)
	rec, err := d.Ledger.State().RecordByNumber(id.Record)
	must(d.t, err)
	return rec, id.Ordinal
}

func (d *itemDesk) correct(code string, changes ...string) {
	d.t.Helper()
	d.Corrected(d.t, d.takeOn(code), changes...)
}

// scanBatch returns one with a page for an item.
func (d *itemDesk) scanBatch(code, text string, replaces bool) rescan.Batch {
	d.t.Helper()
	rec, ordinal := d.placeOf(d.takeOn(code))
	d.noteText(text)

	b := d.batch(text)
	b.Record, b.Scans[0].Ordinal, b.Scans[0].Replaces = rec.GetNumber(), ordinal, replaces
	return b
}

func (d *itemDesk) extend(code string, year int) {
	d.t.Helper()
	must(d.t, errorOf(d.Decide(year, d.idOf(code))))
}

// hold takes the ID of an item or the number of a record, as lift does.
func (d *itemDesk) hold(subject string) {
	d.t.Helper()
	must(d.t, errorOf(d.Server.Hold(d.staff, &nodepb.HoldRecordRequest{Number: subject, Reason: "诉讼"})))
}

// lift has two officers end a hold.
func (d *itemDesk) lift(subject string) error {
	for _, officer := range []string{"registrar", "deputy"} {
		if _, err := d.Server.Lift(d.Caller(d.t, officer, identity.Registrar), &nodepb.HoldRecordRequest{Number: subject, Reason: "结案"}); err != nil {
			return err
		}
	}
	return nil
}

// tryToDestroy returns the first refusal on the way from the appraisal to the release.
func (d *itemDesk) tryToDestroy(ids ...string) error {
	disposal, err := d.Decide(appraisal.Destroy, ids...)
	if err == nil {
		_, err = d.Release(disposal)
	}
	return err
}

func (d *itemDesk) isDestroyed(id string) bool {
	rec, ordinal := d.placeOf(id)
	return rec.GetDestroyedAtMillis() != 0 || registry.ItemDestroyedAt(rec, ordinal) != 0
}

// unitFolder is a centre with one folder of its unit, which the unit amends. No job runs.
type unitFolder struct {
	*itemDesk
	rows     []folderRow // as the unit has them now
	first    *registrypb.Record
	newest   *registrypb.Record
	attempts int
}

// newUnitFolder registers the items A, B and C, whose terms are over.
func newUnitFolder(t *testing.T) *unitFolder { return newUnitFolderAt(t, registry.BuildLevel) }

// newUnitFolderAt founds the network with a build of some level. This build then runs it, but has not reported its own.
func newUnitFolderAt(t *testing.T, level uint32) *unitFolder {
	return newUnitFolderOf(t, level, "a", "b", "c")
}

// newUnitFolderOf takes the pages of each item.
func newUnitFolderOf(t *testing.T, level uint32, a, b, c string) *unitFolder {
	cfg := servicetest.FoundNetwork(t, servicetest.Waiting(0), func(c *config.Config) { c.Level = level })
	cfg.Level = 0

	f := &unitFolder{itemDesk: newItemDesk(t, servicetest.StartCentre(t, cfg))}
	f.rows = []folderRow{{"A", "章程", "10年", "", a}, {"B", "通知", "10年", "", b}, {"C", "名册", "10年", "", c}}
	f.first = f.amend()
	return f
}

func (f *unitFolder) row(code string) *folderRow {
	return &f.rows[slices.IndexFunc(f.rows, func(r folderRow) bool { return r.code == code })]
}

// submit has the rows with some codes, or else all, inspected as an amendment of the newest record.
func (f *unitFolder) submit(codes ...string) digest.Digest {
	f.t.Helper()
	files := map[string]string{"目录.csv": "档号,题名,责任者,日期,保管期限,密级\n"}
	for _, r := range f.rows {
		if len(codes) == 0 || slices.Contains(codes, r.code) {
			files["目录.csv"] += fmt.Sprintf("%s,%s,甲科,19900305,%s,%s\n", r.code, r.title, r.term, r.label)
			pages := strings.Split(r.page, "|")
			for i, text := range pages {
				name := fmt.Sprintf("%s/%d.txt", r.code, i+1)
				if len(pages) == 1 {
					name = r.code + ".txt"
				}
				files[name] = text
				f.noteText(text)
			}
		}
	}

	f.attempts++ // the same rows may come twice
	id := f.Submitted(f.t, intake.Record{Title: "文书" + strconv.Itoa(f.attempts), Form: "table", Amends: f.newest.GetNumber()}, files)
	must(f.t, f.Pipeline.Inspect(f.t.Context(), id))
	return id
}

// accept registers a submission, unless the registrar's acceptance is refused.
func (f *unitFolder) accept(id digest.Digest, sameItems bool) error {
	f.t.Helper()
	req := &nodepb.DecideRequest{Id: id.Hex(), Verdict: "accept", SameItems: sameItems}
	if _, err := (ingest.SubmissionsServer{Service: f.Ingest}).Decide(f.staff, req); err != nil {
		return err
	}

	f.Register(f.t)
	f.Phase(f.t, id, intake.Registered)
	f.newest = f.RecordsOf(f.t, id)[0]
	f.settle()
	return nil
}

func (f *unitFolder) settle() {
	f.ListItems(f.t)
	f.Catalogued(f.t)
}

func (f *unitFolder) amend(codes ...string) *registrypb.Record {
	f.t.Helper()
	must(f.t, f.accept(f.submit(codes...), false))
	return f.newest
}

// addScan registers a page by staff, and returns the ID of its scan.
func (f *unitFolder) addScan(code, text string, replaces bool) string {
	f.t.Helper()
	return f.registerScan(f.scanBatch(code, text, replaces))
}

func (f *unitFolder) registerScan(b rescan.Batch) string {
	f.t.Helper()
	id, err := f.Rescan.Submit(f.staff, b)
	must(f.t, err)

	f.Inspected(f.t, id, "PASS")
	must(f.t, f.Pipeline.Decide(id, "accept", f.Officer("deputy"), nil))
	f.Register(f.t)
	f.settle()
	return servicetest.ItemID(f.RecordsOf(f.t, id)[0], 1)
}
