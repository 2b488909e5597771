package integration

import (
	"testing"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/rpc"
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
