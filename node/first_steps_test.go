package node

import (
	"path/filepath"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/node/identity"
	"dengbei/node/internal/access/retrieval"
	"dengbei/node/internal/custody/preservation"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/holdings/records"
	"dengbei/node/internal/network/offsite"
	"dengbei/node/internal/people/units"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/rpc"
	"dengbei/registry"
)

func (c *testCentre) employ(t *testing.T, fullNames map[string]string) {
	t.Helper()
	for name, fullName := range fullNames {
		a := account.Assignment{Name: name, FullName: fullName, Role: identity.Registrar}
		fixture.Must(t, errorOf(c.accounts.Assign(a, time.Now())))
	}
}

// takeFirstSteps has the account "registrar" begin several procedures, and returns the requests of their second steps by method.
func (c *testCentre) takeFirstSteps(t *testing.T) map[string]proto.Message {
	ctx, all := c.Caller(t, "registrar", identity.Registrar), c.Expired(t, "appraised", "blocked", "cancelled", "held")
	c.Certify(t)
	steps := map[string]proto.Message{
		nodepb.Disposals_Approve_FullMethodName: &nodepb.DecideDisposalRequest{Id: c.Appraised(t, all[0]).GetId()},
		nodepb.Purges_Approve_FullMethodName:    &nodepb.ApprovePurgeRequest{Number: all[1].GetNumber(), Id: c.Block(t, all[1].GetNumber()).GetId()},
	}

	cancellation := &nodepb.PrepareCancellationRequest{Number: all[2].GetNumber(), Reason: "重复"}
	fixture.Must(t, errorOf(records.RecordsServer{Service: c.services.Records}.PrepareCancellation(ctx, cancellation)))
	steps[nodepb.Records_Cancel_FullMethodName] = &nodepb.CancelRequest{Number: all[2].GetNumber()}

	disposals, hold := preservation.DisposalsServer{Service: c.services.Preservation}, &nodepb.HoldRecordRequest{Number: all[3].GetNumber(), Reason: "诉讼"}
	fixture.Must(t, errorOf(disposals.Hold(ctx, hold)))
	fixture.Must(t, errorOf(disposals.Lift(ctx, hold)))
	steps[nodepb.Disposals_Lift_FullMethodName] = hold

	asked := c.Asks("", &nodepb.Selection{Numbers: []string{all[3].GetNumber()}})
	asked.Signature, asked.Basis, asked.Recipient = nil, "单位的书面申请", "某单位"
	fixture.Must(t, errorOf(retrieval.UsesServer{Service: c.services.Retrieval}.Request(c.Caller(t, "registrar", identity.Custodian), asked)))
	steps[nodepb.Uses_Decide_FullMethodName] = &nodepb.DecideUseRequest{Id: asked.GetId(), Approve: true}

	placement := offsite.PlacementServer{Service: c.services.Offsite}
	rules, err := placement.Protection(ctx, &nodepb.ProtectionRequest{})
	fixture.Must(t, err)
	fixture.Must(t, errorOf(placement.Prepare(ctx, &nodepb.PrepareProtectionRequest{Protection: rules.GetProtection(), Reason: "调整"})))
	steps[nodepb.Placement_Decide_FullMethodName] = &nodepb.DecideProtectionRequest{}
	return steps
}

func TestNobodyApprovesHerOwnStepUnderAnotherAccountAfterARecovery(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	const unit = "330000/water"
	secret := identity.Secret{1}
	var steps map[string]proto.Message
	old := stoppedCentre(t, func(t *testing.T, c *testCentre) {
		fixture.Must(t, c.accounts.SetStaffing(account.Small))
		c.employ(t, map[string]string{"registrar": "张敏", "deputy": "李明"})
		steps = c.takeFirstSteps(t)

		entry := &nodepb.ChangeUnitRequest{Id: unit, Change: registry.UnitEntered, Name: new("水利局")}
		fixture.Must(t, errorOf(units.RegistrantsServer{Service: c.services.Units}.Change(c.Caller(t, "registrar", identity.Registrar), entry)))
		fixture.Must(t, c.services.Recovery.Escrow(t.Context(), secret, 2, 3))
		c.services.Reinstate.Changed(nodepb.Accounts_Add_FullMethodName)
	})

	cfg := old
	cfg.DataDir = filepath.Join(t.TempDir(), "data")
	fixture.Must(t, errorOf(BeginAgain(t.Context(), cfg, exportOf(t, old), BeginOptions{CA: old.Path("ca"), Secret: secret, Reason: "flood"})))
	c := startTestCentre(t, cfg)
	fixture.Must(t, c.accounts.SetStaffing(account.Small))
	c.employ(t, map[string]string{"deputy": "张敏", "liming": "李明"})

	for method, request := range steps {
		admit := func(name string) error {
			caller := rpc.CallerOf(c.Caller(t, name, identity.Registrar))
			return errorOf(c.oversee(rpc.Call{Method: method, Caller: caller, Request: request}, nil))
		}
		wantRefusal(t, method, admit("deputy"), "colleague.same_person")
		if err := admit("liming"); err != nil {
			t.Errorf("%s by her colleague: %v", method, err)
		}
	}
	if issuer, err := c.services.Units.Issuer(unit); issuer != "deputy@330000" {
		t.Errorf("the unit's issuer is %q, %v; want her new account", issuer, err)
	}
}
