package node

import (
	"cmp"
	"crypto/ed25519"
	"errors"
	"testing"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/records"
	"dengbei/node/internal/retrieval"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
)

// offer proposes an agreement, and returns the signature that the unit would give.
func (c *testCentre) offer(t *testing.T, req *nodepb.ProposeUnitAgreementRequest) *nodepb.AgreeRequest {
	t.Helper()
	req.Id, req.Agreement = cmp.Or(req.GetId(), "330000/unit"), "协议〔2026〕1号"
	e, err := records.RegistrantsServer{Service: c.Node.records}.Propose(c.caller(t, "registrar", identity.Registrar), req)
	if err != nil {
		t.Fatal(err)
	}
	return &nodepb.AgreeRequest{Signature: ed25519.Sign(c.unit, registry.UnitAgreementStatement(req.GetId(), e.GetUnit().GetProposal()))}
}

// permit has a unit with the key c.unit agree that its records are restored, unless it has.
func (c *testCentre) permit(t *testing.T, unit string) {
	t.Helper()
	ok, err := c.records.Permits("330000/"+unit, false)
	if err == nil && !ok {
		signed := c.offer(t, &nodepb.ProposeUnitAgreementRequest{Id: "330000/" + unit, Use: true})
		_, err = records.RegistrantsServer{Service: c.Node.records}.Agree(c.caller(t, unit, identity.Registrant), signed)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestArchiveOpensWhatAUnitPermits(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	c.accepted(t, "deed")
	c.register(t)
	s, unit := records.RegistrantsServer{Service: c.Node.records}, c.caller(t, "unit", identity.Registrant)
	what := &nodepb.Selection{Numbers: []string{registry.Number{Authority: "330000", Year: registry.Year(time.Now().UnixMilli()), Serial: 1}.String()}}
	opens := func(when string, drills, use bool) {
		t.Helper()
		if got, err := c.records.Permits("330000/unit", true); got != drills {
			t.Errorf("%s, the node's drills open files: %t, %v", when, got, err)
		}
		for _, drill := range []bool{true, false} { // content leaves the node, whatever it is called
			err := retrieval.UsesServer{Service: c.Node.retrieval}.Restore(&nodepb.RestoreRequest{Selection: what, Drill: drill}, &received{ctx: c.caller(t, "keeper", identity.Custodian)})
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
	drills := c.offer(t, &nodepb.ProposeUnitAgreementRequest{Drills: true})
	opens("before the unit has signed", false, false)
	sign(drills, nil)
	use := c.offer(t, &nodepb.ProposeUnitAgreementRequest{Use: true, UntilMillis: time.Now().Add(time.Hour).UnixMilli()})
	sign(drills, registry.ErrSignature)
	opens("while an amendment waits", true, false)
	sign(use, nil)
	opens("amended", true, true)
	if due, err := c.records.DueUnitAgreements(time.Now(), time.Now().Add(2*time.Hour)); len(due) != 1 {
		t.Errorf("before its end %v is due, %v", due, err)
	}
	if _, err := s.Withdraw(unit, &nodepb.ApplicationRequest{}); err != nil {
		t.Fatal(err)
	}
	opens("ended", false, false)
	c.offer(t, &nodepb.ProposeUnitAgreementRequest{Drills: true})
	sign(drills, registry.ErrSignature) // which the centre has kept
	sign(c.offer(t, &nodepb.ProposeUnitAgreementRequest{Use: true, UntilMillis: 1}), nil)
	opens("expired", false, false)
	c.permit(t, "unit")
	c.newUnitKey(t)
	opens("signed with a key that was replaced", false, false)
}
