package integration

import (
	"testing"

	"dengbei/node/internal/access/papercheck"
	"dengbei/node/internal/custody/opening"
	"dengbei/node/internal/fixture"
	"dengbei/node/nodepb"
	"dengbei/registry/certificate"
)

func TestAnItemsFirstIDServesAfterTwoPurgesOfNeighbours(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	f := newUnitFolder(t)
	id, openings := f.takeOn("C"), opening.Server{Service: f.Openings}
	f.open(id)
	f.Certify(t)
	proof, err := f.Items().Proof(f.staff, &nodepb.ShowItemRequest{Id: id})
	must(t, err)

	for _, code := range []string{"A", "B"} {
		p := f.purgingOf(f.idOf(code))
		must(t, p.block(1), p.approve(false, 1))
		p.finish()
		f.settle()
	}

	texts, err := certificate.LoadTexts("en")
	must(t, err)
	answer, err := paperCentre{f.Centre, t}.checker().Check(t.Context(), papercheck.Question{Number: id, Code: proof.GetCheck().GetCode()}, texts)
	if err != nil || answer.Parts()[0].Tone != "good" {
		t.Errorf("the code of its first proof: %+v, %v", answer, err)
	}

	wantState := func(want string) {
		t.Helper()
		listed, err := openings.List(f.staff, &nodepb.ListOpeningsRequest{Ids: []string{id}})
		if err != nil || len(listed.GetItems()) != 1 || listed.GetItems()[0].GetState() != want {
			t.Errorf("the review lists %v, %v; want it %s", listed, err, want)
		}
	}
	wantState("opened")
	must(t, errorOf(openings.Withdraw(f.staff, &nodepb.WithdrawOpeningRequest{Ids: []string{id}, Reason: "隐私"})))
	wantState("closed")
}
