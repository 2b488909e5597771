package integration

import (
	"crypto/ed25519"
	"regexp"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/custody/transfer"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/intake"
)

func TestTransferFormCarriesConfirmationsAndNamesItsReviewer(t *testing.T) {
	t.Parallel()
	c, content := servicetest.NewCentre(t), []byte("通知")
	file := intake.File{Path: "a.txt", SizeBytes: int64(len(content)), SHA256: digest.Of(content), SM3: digest.OfSM3(content)}
	sub := &intake.Submission{Registrant: "330000/unit", Authority: "330000", Records: []intake.Record{{Title: "收文", Files: []intake.File{file}}}}
	id, signature := c.Sign(t, sub)
	in, err := c.Quarantine.Receive(sub, signature, time.Now())
	must(t, err)
	must(t, in.Put(t.Context(), 0, file.Path, strings.NewReader(string(content))))
	must(t, in.Commit(t.Context()))
	must(t, c.Pipeline.Inspect(t.Context(), id))
	for _, item := range []string{"4-1", "4-2"} { // and nobody confirms 4-7
		must(t, c.Pipeline.Confirm(id, item, "pass", c.Officer("registrar"), "已查杀病毒"))
	}
	must(t, c.Pipeline.Decide(id, "accept", c.Officer("registrar"), nil))
	c.Register(t)

	officer, unit := c.Caller(t, "registrar", identity.Registrar), c.Caller(t, "unit", identity.Registrant)
	s := transfer.Server{Service: c.Transfers}
	c.AgreeOnCustody(t, registry.CustodyAtRegistration)
	x, err := s.Open(officer, &nodepb.OpenTransferRequest{Unit: sub.Registrant, Numbers: []string{c.RecordsOf(t, id)[0].GetNumber()}})
	must(t, err)
	must(t, errorOf(s.Opinion(unit, &nodepb.OpeningOpinionRequest{Id: x.GetId()})))
	must(t, errorOf(s.Job().Run(t.Context())))
	x, err = s.Show(unit, &nodepb.ShowTransferRequest{Id: x.GetId()})
	must(t, err)
	signed := ed25519.Sign(c.Unit, registry.TransferStatement(x.GetRegistered()))
	must(t, errorOf(s.Sign(unit, &nodepb.SignTransferRequest{Id: x.GetId(), Signature: signed})))
	accept := &nodepb.AcceptTransferRequest{Id: x.GetId(), Unit: sub.Registrant, Count: 1, Statement: x.GetStatement()}
	must(t, errorOf(s.Accept(call.WithApprover(officer, "liming"), accept)))

	for asked, sheets := range map[string]int{"": 2, "all": 4} {
		r, err := s.Form(officer, &nodepb.TransferFormRequest{Id: x.GetId(), Forms: strings.Fields(asked)})
		must(t, err)
		page := string(r.GetPage())
		if got := strings.Count(page, "<section"); got != sheets || strings.Contains(page, "0.000") {
			t.Errorf("%q: %d sheets, or a size of nothing; want %d", asked, got, sheets)
		}
		for _, want := range []string{"其中 2 项沿用登记时的人工确认；另有 1 项未检", "审核人（签名）：经办人（账户 liming）", "6 B"} {
			if !strings.Contains(page, want) {
				t.Errorf("%q: the form lacks %s:\n%s", asked, want, page)
			}
		}
	}
}

func TestATransferWithABlockedRecordKeepsItsTermsAndSaysWhyItWaits(t *testing.T) {
	t.Parallel()
	c := servicetest.NewItemDisposal(t, servicetest.NewCentre(t, servicetest.Waiting(0)))
	rec, other := c.Listed("table", twoItemsKeptFor("30年")), c.Listed("table", threeItems())
	s, officer := transfer.Server{Service: c.Transfers}, c.Caller(t, "registrar", identity.Registrar)
	signed := c.Transferred(t, rec.GetNumber())
	wantTerm := func(when string) {
		t.Helper()
		r, err := s.Form(officer, &nodepb.TransferFormRequest{Id: signed, Forms: []string{"all"}})
		if err != nil || !regexp.MustCompile("30 ?年").Match(r.GetPage()) {
			t.Errorf("%s, the form lacks the retention term: %v\n%s", when, err, r.GetPage())
		}
	}

	wantTerm("as signed")
	block := c.Block(t, rec.GetNumber())
	wantTerm("during the block")
	c.FinishPurge(t, block)
	wantTerm("after the purge")

	x, err := s.Open(officer, &nodepb.OpenTransferRequest{Unit: "330000/unit", Numbers: []string{other.GetNumber()}})
	must(t, err)
	c.Block(t, other.GetNumber())
	_, err = s.Opinion(c.Caller(t, "unit", identity.Registrant), &nodepb.OpeningOpinionRequest{Id: x.GetId(), Opening: intake.OpeningOpen})
	if err == nil || !strings.Contains(err.Error(), "blocked or purged") {
		t.Errorf("the opinion OPEN: %v; want it refused for the block", err)
	}
}
