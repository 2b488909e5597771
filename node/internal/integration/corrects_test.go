package integration

import (
	"fmt"
	"testing"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/intake"
)

func TestASubmissionCorrectsOnlyItsUnitsReturnedOne(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	returned := func(unit string) digest.Digest {
		sub := fixture.Submission("退回")
		sub.Registrant = unit
		id := c.Receive(t, sub, "退回")
		must(t, c.Pipeline.Inspect(t.Context(), id))
		must(t, c.Pipeline.Decide(id, "return", c.Officer("registrar"), []string{"缺少附件"}))
		return id
	}
	admit := func(corrects digest.Digest) error {
		sub := fixture.Submission("补正")
		sub.Corrects = corrects
		_, signature := c.Sign(t, sub)
		return errorOf(c.Ingest.Admit(c.Caller(t, "unit", identity.Registrant), sub, signature))
	}

	foreign := returned("330000/other")
	must(t, admit(returned("330000/unit")))
	wantErrors(t, []refusal{
		{"another unit's returned submission", admit(foreign), rpc.ErrInvalid},
		{"one that waits for its decision", admit(c.Received(t, "待办")), rpc.ErrInvalid},
		{"one that does not exist", admit(digest.Of([]byte("none"))), rpc.ErrInvalid},
	})

	// Release 0.6 took such a submission, and its unit may still ask for the receipt.
	taken := fixture.Submission("补正")
	taken.Corrects = foreign
	c.Receive(t, taken, "补正")
	must(t, admit(foreign))
}

func TestASubmissionThatComesAgainUnchangedShowsItsReturn(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	sentAgain := func() string {
		s := c.Submit(t, "未改").GetSubmission()
		return fmt.Sprint(s.GetState(), s.GetEarlierReasons())
	}
	id := servicetest.IDOf(t, c.Submit(t, "未改"))
	giveBack := func(reason string) {
		must(t, c.Pipeline.Inspect(t.Context(), id))
		must(t, c.Pipeline.Decide(id, "return", c.Officer("registrar"), []string{reason}))
	}

	must(t, c.Pipeline.TurnBack(id, "system", intake.Reason{Item: "TIME", Record: -1, Text: "too slow"}))
	wantEqual(t, "after a return by the node", sentAgain(), "received[]")
	giveBack("缺少附件")
	wantEqual(t, "after an officer's return", sentAgain(), "received[缺少附件]")

	giveBack("仍缺附件")
	c.Config.KeepTurnedDown = 0
	c.RewireServices(t)
	c.Ingest.FreeTurnedDown()
	wantEqual(t, "after its files were deleted", sentAgain(), "received[仍缺附件]")
}

// The console's form takes its proposals from the package that the unit is shown.
func TestAReturnedAmendmentIsCorrectedAsAnAmendment(t *testing.T) {
	t.Parallel()
	f := newUnitFolder(t)
	f.row("A").title = "简张"
	returned := f.submit()
	must(t, f.Pipeline.Decide(returned, "return", f.Officer("registrar"), []string{"题名有误"}))

	unit := f.Caller(t, "unit", identity.Registrant)
	shown, err := ingest.SubmissionsServer{Service: f.Ingest}.Show(unit, &nodepb.ShowSubmissionRequest{Id: returned.Hex(), Packages: true})
	if err != nil || len(shown.GetPackages()) != 1 || shown.GetPackages()[0].GetAmends() != f.first.GetNumber() {
		t.Fatalf("the unit is shown %v, %v; want the record that it amends", shown, err)
	}

	f.row("A").title = "简章"
	f.amend()
	f.wantItems("A 简章 10 a", untouchedB, untouchedC)
}
