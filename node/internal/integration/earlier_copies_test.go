package integration

import (
	"io"
	"strings"
	"testing"

	"dengbei/node/identity"
	"dengbei/node/internal/access/retrieval"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// convertFirst registers a conversion of the first item of the newest record.
func (h *holdings) convertFirst() *registrypb.Record {
	sub, original := fixture.Submission("转换"), h.newest()
	sub.Registrant, sub.Records[0].Converts = original.GetRegistrant(), original.GetNumber()
	sub.Batch = recordinfo.ConversionBatch(item.ID{Record: original.GetNumber(), Ordinal: 1})
	id, err := h.Ingest.SubmitDerived(h.ctx, sub, func(string) (io.ReadCloser, error) { return io.NopCloser(strings.NewReader("转换")), nil })
	must(h.t, err)

	fixture.Until(h.t, "it is inspected", func() bool { return h.State(h.t, id).Phase == intake.Inspected })
	must(h.t, h.Pipeline.Decide(id, "accept", h.Officer("deputy"), nil))
	fixture.Until(h.t, "it is registered", func() bool { return h.State(h.t, id).Phase == intake.Registered })
	return h.RecordsOf(h.t, id)[0]
}

func TestCancelledImportTakesItsConversionsAndIsBlockedWithItsItems(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := imported(t, 3, (*holdings).changeTerms)
	h.awaitLists()
	first, conversion, c := h.newest(), h.convertFirst(), servicetest.NewItemDisposal(t, h.Centre)
	must(t, h.Units.Permitted([]uint64{conversion.GetSeq()}))

	h.cancel(false)
	wantEqual(t, "the conversion", registry.StateOf(c.Current(conversion)), life.Cancelled)

	h.start()
	h.run()
	h.awaitLists()
	h.FinishPurge(t, h.Block(t, h.newest().GetNumber()))
	for _, rec := range []*registrypb.Record{c.Current(first), c.Current(conversion)} {
		if !registry.Blocked(rec) || rec.GetPurgedAtMillis() != 0 {
			t.Errorf("%s is not blocked, or was purged without its own approval", rec.GetNumber())
		}
	}
}

func TestReplacedPagesStayWithheldAtAnotherCentre(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	from, to := importVolume(t, volumePDF()), newHoldings(t, 0)
	from.awaitLists()
	c := &scanning{ItemDisposal: servicetest.NewItemDisposal(t, from.Centre), rec: from.records()[0]}
	must(t, errorOf(from.Rescan.Register(from.ctx, c.batch("正确"), from.Officer("deputy"))))
	from.awaitLists()

	takeOut(t, from.Centre, &nodepb.Selection{All: true}, to.folder)
	to.register()
	to.importAll()
	to.awaitLists()
	to.Indexed(t, to.Search)

	both := &nodepb.CheckReaderRequest{Items: []string{"J012-001-005-002", "J012-001-005-003"}}
	checked, err := retrieval.ReadersServer{Service: to.Retrieval}.Check(to.Caller(t, "registrar", identity.Registrar), both)
	if err != nil || !checked.GetItems()[0].GetPagesOnly() {
		t.Errorf("a reader of the other items gets %v, %v; want only their pages", checked, err)
	}
}
