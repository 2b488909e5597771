package integration

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/custody/preservation"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/holdings/records"
	"dengbei/node/internal/holdings/search"
	"dengbei/node/nodepb"
	"dengbei/registry/catalogue"
	"dengbei/registry/intake"
	"dengbei/registry/item"
)

func wantUnappraised(t *testing.T, c *servicetest.ItemDisposal, when string, want int) {
	t.Helper()
	got, err := c.Preservation.Unappraised(t.Context(), time.Now())
	must(t, err)
	wantEqual(t, "records without an appraisal "+when, got, want)
}

func TestOnlyAnApprovedAppraisalOrALongerTermEndsABacklog(t *testing.T) {
	t.Parallel()
	c := servicetest.NewItemDisposal(t, servicetest.NewCentre(t, servicetest.Waiting(0)))
	listed, corrected := c.Listed("table", amendedTable("J-1,招工,a.txt")), c.Listed("table", amendedTable("J-2,调资,b.txt"))

	d, err := c.Server.Appraise(c.Caller(t, "registrar", identity.Registrar), &nodepb.AppraiseRequest{Report: servicetest.ReportOn(t, listed)})
	must(t, err)
	wantUnappraised(t, c, "before the approval", 2)
	must(t, errorOf(c.Server.Approve(c.Caller(t, "deputy", identity.Registrar), &nodepb.DecideDisposalRequest{Id: d.GetId()})))
	wantUnappraised(t, c, "after it", 1)

	c.Transferred(t, corrected.GetNumber())
	c.Corrected(t, servicetest.ItemID(corrected, 1), "保管期限=永久")
	wantUnappraised(t, c, "after the correction", 0)

	c.Listed("table", amendedTable("J-3,退休,c.txt"))
	c.FinishPurge(t, c.Block(t, c.Listed("table", amendedTable("J-4,布防,d.txt")).GetNumber()))
	c.Catalogued(t)
	must(t, errorOf(c.Preservation.ReadTerms(t.Context(), time.Now())))
	wantUnappraised(t, c, "after the purge of one of two more", 1)
}

func TestALongerTermReachesAConversionWhoseListIsArriving(t *testing.T) {
	t.Parallel()
	c := servicetest.NewItemDisposal(t, servicetest.NewCentre(t, servicetest.Waiting(0)))
	original := item.ID{Record: c.Listed("table", amendedTable("J-1,招工,a.txt")).GetNumber(), Ordinal: 1}
	c.Transferred(t, original.Record)

	sub := fixture.Submission("converted")
	sub.Batch = recordinfo.ConversionBatch(original)
	r := &sub.Records[0]
	r.Converts, r.Metadata = original.Record, []intake.Element{{Name: "年度", Value: "1990"}, {Name: "保管期限", Value: "10年"}}
	open := func(string) (io.ReadCloser, error) { return io.NopCloser(strings.NewReader("converted")), nil }
	id, err := c.Ingest.SubmitDerived(t.Context(), sub, open)
	must(t, err)
	c.Accept(t, id)
	c.Register(t)
	c.Catalogued(t)
	wantUnappraised(t, c, "before the correction", 2)

	listed := make(chan error, 1)
	time.AfterFunc(500*time.Millisecond, func() { listed <- errorOf(c.Lister.RegisterSome(t.Context())) })
	c.Corrected(t, original.String(), "保管期限=永久")
	must(t, <-listed)
	wantUnappraised(t, c, "after it", 0)
}

func TestDossierDoesNotTakeUnreadTermsForMet(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	wantArticle := func(when, want string) {
		t.Helper()
		d, err := c.Dossiers.Write(c.Caller(t, "registrar", identity.Registrar), nil)
		must(t, err)
		i := slices.IndexFunc(d.GetRows(), func(row *nodepb.DossierRow) bool { return row.GetId() == "article-29" })
		wantEqual(t, "article 29 "+when, d.GetRows()[i].GetVerdict(), want)
	}
	readTerms := func() {
		c.Catalogued(t)
		must(t, errorOf(c.Preservation.ReadTerms(t.Context(), time.Now())))
	}

	c.RegisteredRecords(t, "without a term")
	readTerms()
	wantArticle("while nothing is due", "met")
	c.Expired(t, "overdue")
	readTerms()
	wantArticle("with an overdue record", "not_met")

	// A new server has neither the key nor the catalogue.
	must(t, os.Remove(c.Config.Path("keys", "sealing.key")))
	c.ReloadKeys(t)
	options := records.CatalogueOptions(c.Ledger.State, c.Config.Centre, c.Keys, nil, preservation.HasUnreadTerms)
	empty, err := catalogue.Open(filepath.Join(t.TempDir(), "catalogue.db"), options)
	must(t, err)
	fixture.CloseWith(t)(empty.Close)
	c.Catalogue = empty
	c.Rewire(t)

	readTerms()
	wantArticle("without the sealing key", "not_measured")
}

func TestUnitsConversionFollowsTheItemWithItsCode(t *testing.T) {
	t.Parallel()
	c := servicetest.NewItemDisposal(t, servicetest.NewCentre(t, servicetest.Waiting(0)))
	original := c.Listed("table", amendedTable("J-1,招工,a.txt", "J-2,调资,b.txt"))
	converted := c.Delivered(t, intake.Record{Title: "转换", Form: "table", Converts: original.GetNumber()},
		amendedTable("J-2,调资,b2.txt", "J-1,招工,a2.txt", "J-9,汇编,all.txt"))
	c.ListItems(t)
	c.Catalogued(t)
	c.Transferred(t, original.GetNumber())
	c.Corrected(t, servicetest.ItemID(original, 1), "保管期限=永久", "密级=商业秘密")

	for i, want := range []bool{false, true, true} {
		wantEqual(t, "a trade secret", c.ShownItem(t, servicetest.ItemID(converted, i+1)).GetTradeSecret(), want)
	}
	wantEqual(t, "the term", c.ShownItem(t, servicetest.ItemID(converted, 2)).GetRetention(), item.Permanent)
	if due := strings.Join(c.Due(0), " "); strings.Contains(due, "招工") || strings.Contains(due, "汇编") || !strings.Contains(due, "调资") {
		t.Errorf("due are %q; want only 调资", due)
	}

	c.Indexed(t, c.Search)
	found, err := search.Server{Service: c.Search}.List(c.Caller(t, "registrar", identity.Registrar), &nodepb.ListItemsRequest{})
	must(t, err)
	wantEqual(t, "items", found.GetCount(), 3)
}
