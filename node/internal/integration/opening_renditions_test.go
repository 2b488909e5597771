package integration

import (
	"strings"
	"testing"

	"dengbei/node/identity"
	"dengbei/node/internal/custody/opening"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/nodepb"
	"dengbei/registry/item"
)

func (c *scanning) dueForReview() string {
	due, err := opening.Server{Service: c.Openings}.List(c.staff, &nodepb.ListOpeningsRequest{State: "due"})
	must(c.t, err)
	var titles []string
	for _, x := range due.GetItems() {
		titles = append(titles, x.GetItem().GetTitle())
	}
	return strings.Join(titles, " ")
}

// published returns the script with the titles of the public catalogue.
func (c *scanning) published() string {
	out := &receivedFile{ctx: c.staff}
	must(c.t, opening.Server{Service: c.Openings}.Publish(&nodepb.PublishCatalogueRequest{Fields: []string{"title"}, Lang: "zh-CN"}, out))
	return strings.TrimSpace(unzipped(c.t, out.Bytes(), "rows.js"))
}

func TestOnlyThePresentScanIsReviewed(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := importVolume(t, volumePDF())
	h.ListItems(t)
	h.Indexed(t, h.Search)
	ids, err := h.Search.ByCode(h.ctx, "J012-001-006-001")
	must(t, err)
	id, err := item.ParseID(ids[0])
	must(t, err)
	c := &scanning{ItemDisposal: servicetest.NewItemDisposal(t, h.Centre), t: t, staff: h.Caller(t, "registrar", identity.Registrar)}
	c.rec, err = c.Ledger.State().RecordByNumber(id.Record)
	must(t, err)
	scan := func(text string) string {
		return servicetest.ItemID(c.scan(append(make([]string, id.Ordinal-1), text)...), 1)
	}

	c.open(ids[0])
	scan("又错")
	c.open(scan("正确"))
	wantEqual(t, "due for review", c.dueForReview(), "A B C")
	wantEqual(t, "the catalogue", c.published(), `addRows([["D"]]);`)
}
