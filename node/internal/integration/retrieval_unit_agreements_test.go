package integration

import (
	"errors"
	"testing"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/access/retrieval"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/people/units"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
)

func TestArchiveOpensWhatAUnitPermits(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	c.Accepted(t, "deed")
	c.Register(t)
	s, unit := units.RegistrantsServer{Service: c.Units}, c.Caller(t, "unit", identity.Registrant)
	what := &nodepb.Selection{Numbers: []string{registry.Number{Authority: "330000", Year: registry.Year(time.Now().UnixMilli()), Serial: 1}.String()}}
	opens := func(when string, drills, use bool) {
		t.Helper()
		if got, err := c.Units.Permits("330000/unit", true); got != drills {
			t.Errorf("%s, the node's drills open files: %t, %v", when, got, err)
		}
		for _, drill := range []bool{true, false} { // content leaves the node, whatever it is called
			err := retrieval.UsesServer{Service: c.Retrieval}.Restore(&nodepb.RestoreRequest{Selection: what, Drill: drill}, &servicetest.Received{Ctx: c.Caller(t, "keeper", identity.Custodian)})
			if use && err != nil || !use && !errors.Is(err, rpc.ErrDenied) {
				t.Errorf("%s, as a drill: %t: %v", when, drill, err)
			}
		}
	}
	sign := func(signature *nodepb.AgreeRequest, want error) {
		t.Helper()
		if _, err := s.Agree(unit, signature); !errors.Is(err, want) {
			t.Fatalf("Agree = %v; want %v", err, want)
		}
	}
	drills := c.Offer(t, &nodepb.ProposeUnitAgreementRequest{Drills: true})
	opens("before the unit has signed", false, false)
	sign(drills, nil)
	use := c.Offer(t, &nodepb.ProposeUnitAgreementRequest{Use: true, UntilMillis: time.Now().Add(time.Hour).UnixMilli()})
	sign(drills, registry.ErrSignature)
	opens("while an amendment waits", true, false)
	sign(use, nil)
	opens("amended", true, true)
	if due, err := c.Units.DueUnitAgreements(time.Now(), time.Now().Add(2*time.Hour)); len(due) != 1 {
		t.Errorf("before its end %v is due, %v", due, err)
	}
	if _, err := s.Withdraw(unit, &nodepb.ApplicationRequest{}); err != nil {
		t.Fatal(err)
	}
	opens("ended", false, false)
	c.Offer(t, &nodepb.ProposeUnitAgreementRequest{Drills: true})
	sign(drills, registry.ErrSignature) // which the centre has kept
	sign(c.Offer(t, &nodepb.ProposeUnitAgreementRequest{Use: true, UntilMillis: 1}), nil)
	opens("expired", false, false)
	c.Permit(t, "unit")
	c.NewUnitKey(t)
	opens("signed with a key that was replaced", false, false)
}
