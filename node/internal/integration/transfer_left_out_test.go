package integration

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"dengbei/node/identity"
	"dengbei/node/internal/accession/amendment"
	"dengbei/node/internal/custody/transfer"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/people/units"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/item"
)

func TestLeftOutItemsReachTheArchive(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c := &scanning{ItemDisposal: servicetest.NewItemDisposal(t, servicetest.NewCentre(t)), t: t}
	c.staff = c.Caller(t, "registrar", identity.Registrar)
	files := amendedTable("J-1,招工,a.txt", "J-2,退体,b.txt", "J-3,调资,c.txt")
	files["b.txt"] = "机密★10年\n旧稿" // it would stop the inspection
	c.rec = c.Delivered(t, intake.Record{Title: "文书", Form: "table"}, files)
	c.ListItems(t)
	c.Delivered(t, intake.Record{Title: "更正", Form: "table", Amends: c.rec.GetNumber()}, amendedTable("J-2,退休,b.txt"))
	c.ListItems(t)
	c.Catalogued(t)

	id, transfers := c.Transferred(t), transfer.Server{Service: c.Transfers} // of all that is due
	papers := func() (form, export string) {
		page, err := transfers.Form(c.staff, &nodepb.TransferFormRequest{Id: id, Forms: []string{"all"}})
		out := &receivedExport{receivedFile{ctx: c.staff}}
		must(t, err, transfers.Export(&nodepb.ExportTransferRequest{Id: id, Layout: "bag"}, out))
		return string(page.GetPage()), out.String()
	}
	form, export := papers()
	wantEqual(t, "the form", wordsIn(form, "招工", "退体", "调资", "退休", "未包含的 2 件"), "招工 调资 退休 未包含的 2 件")
	wantEqual(t, "the export", wordsIn(export, "a.txt的正文", "旧稿", "c.txt的正文"), "a.txt的正文 c.txt的正文")
	wantEqual(t, "the old catalogue in the export", wordsIn(export, "退体"), "")
	n, err := c.Transfers.Count(t.Context(), func(int64) bool { return true })
	wantEqual(t, "the transferred items", fmt.Sprint(n.Items, err), "3 <nil>")

	wantEqual(t, "due for review", c.dueForReview(), "招工 调资 退休")
	wantEqual(t, "staff's view of a left-out item", c.show(c.id(1)).GetClosed(), "")
	wantEqual(t, "that of the replaced one", c.show(c.id(2)).GetClosed(), "request")
	correctByHand(t, c.Centre, item.ID{Record: c.rec.GetNumber(), Ordinal: 1}, "题名", "招工表")
	c.open(c.id(1))
	c.open(c.id(3))
	c.wantServed("a.txt=a.txt的正文")

	withdrawal := &nodepb.WithdrawLeftOutRequest{Number: c.rec.GetNumber(), Items: []string{c.id(3)}, Reason: "误收"}
	must(t, errorOf(amendment.Server{Service: c.Amendments}.Withdraw(c.staff, withdrawal)))
	later, export := papers()
	wantEqual(t, "the signed form after a withdrawal", later, form)
	wantEqual(t, "the export after it", wordsIn(export, "a.txt的正文", "c.txt的正文"), "a.txt的正文")
	wantEqual(t, "the public catalogue", c.published(), `addRows([["招工表"]]);`)
}

func TestATransferInspectsOnlyItsItemsInAContainer(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	for marked, want := range map[string]string{"b.txt": registry.TransferInspected, "a.txt": registry.TransferFailed} {
		c := newItemDesk(t, servicetest.NewCentre(t))
		files := amendedTable("J-1,招工,a.txt", "J-2,退体,b.txt")
		files[marked] = "机密★10年\n旧稿"
		old := c.Listed("table", servicetest.Zipped(t, files))
		c.Delivered(t, intake.Record{Title: "更正", Form: "table", Amends: old.GetNumber()}, amendedTable("J-2,退体,b.txt"))
		c.ListItems(t)
		c.AgreeOnCustody(t, registry.CustodyAtRegistration)

		transfers, unit := transfer.Server{Service: c.Transfers}, c.Caller(t, "unit", identity.Registrant)
		x, err := transfers.Open(c.staff, &nodepb.OpenTransferRequest{Unit: old.GetRegistrant(), Numbers: []string{old.GetNumber()}})
		must(t, err)
		must(t, errorOf(transfers.Opinion(unit, &nodepb.OpeningOpinionRequest{Id: x.GetId(), Disclosure: "依申请公开"})))
		must(t, errorOf(transfers.Job().Run(t.Context())))
		x, err = transfers.Show(c.staff, &nodepb.ShowTransferRequest{Id: x.GetId()})
		must(t, err)
		wantEqual(t, "the transfer with a mark in "+marked, x.GetState(), want)
	}
}

func TestALeftOutItemIsConverted(t *testing.T) {
	t.Parallel()
	f := newUnitFolder(t)
	a := f.idOf("A")
	f.amend("B")

	converted := f.convert(a)
	conversions := f.show(a).GetConversions()
	wantEqual(t, "the conversions of A", len(conversions), 1)
	wantEqual(t, "the record that it is converted from", f.ShownItem(t, servicetest.ItemID(converted, 1)).GetConverts(), a)
}

func TestLeftOutItemsOfADissolvedUnitComeWithTheAmendment(t *testing.T) {
	t.Parallel()
	c := &scanning{ItemDisposal: servicetest.NewItemDisposal(t, servicetest.NewCentre(t)), t: t}
	c.staff = c.Caller(t, "registrar", identity.Registrar)
	old := c.Current(amendOneOfThree(t, c.Centre))
	unit, transfers := old.GetRegistrant(), transfer.Server{Service: c.Transfers}
	must(t, errorOf(units.RegistrantsServer{Service: c.Units}.Change(c.staff, &nodepb.ChangeUnitRequest{Id: unit, Change: registry.UnitEnded})))

	x, err := transfers.Open(c.staff, &nodepb.OpenTransferRequest{Unit: unit, Numbers: []string{old.GetEnded().GetSuccessor()}})
	must(t, err, errorOf(transfers.Job().Run(t.Context())))
	x, err = transfers.Show(c.staff, &nodepb.ShowTransferRequest{Id: x.GetId()})
	must(t, err, errorOf(transfers.Accept(c.staff, &nodepb.AcceptTransferRequest{Id: x.GetId(), Unit: unit, Count: 1, Statement: x.GetStatement()})))
	wantEqual(t, "due for review", c.dueForReview(), "招工 调资 退休")
}

// wordsIn returns those of some words that a text has.
func wordsIn(text string, words ...string) string {
	return strings.Join(slices.DeleteFunc(words, func(word string) bool { return !strings.Contains(text, word) }), " ")
}
