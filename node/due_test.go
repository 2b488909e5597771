package node

import (
	"fmt"
	"os"
	"testing"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/people/units"
	"dengbei/node/internal/trust/approval"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

func TestDue(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	ctx := c.Caller(t, "operator", identity.Operator)
	due := func(days uint32) string {
		t.Helper()
		r, err := c.Node.networkService().Due(ctx, &nodepb.DueRequest{Days: days})
		if err != nil {
			t.Fatal(err)
		}
		all := ""
		for _, i := range r.GetItems() {
			all += fmt.Sprintf("%s %s %d; ", i.GetKind(), i.GetSubject(), i.GetCount())
			if timeless := i.GetKind() == "copies" || i.GetKind() == "failure"; !timeless && (i.GetSinceMillis() == 0) == (i.GetUntilMillis() == 0) ||
				i.GetText() == "" {
				t.Errorf("%v: want one instant and a text", i)
			}
		}
		return all
	}
	want := func(days uint32, want string) {
		t.Helper()
		if got := due(days); got != want {
			t.Errorf("due within %d days: %q; want %q", days, got, want)
		}
	}
	want(0, "")

	// Submissions wait for an officer, then for their registrant.
	a, b := c.Received(t, "one"), c.Received(t, "two")
	if err := c.services.Pipeline.Inspect(t.Context(), a); err != nil {
		t.Fatal(err)
	}
	if err := c.services.Pipeline.Inspect(t.Context(), b); err != nil {
		t.Fatal(err)
	}
	want(0, "decision 330000/unit 2; ")
	if err := c.services.Pipeline.Decide(a, "return", c.Officer("registrar"), []string{"2-1 number missing"}); err != nil {
		t.Fatal(err)
	}
	want(0, "decision 330000/unit 1; correction 330000/unit 1; ")
	corrected := fixture.Submission("three")
	corrected.Corrects = a
	c.Receive(t, corrected, "three")
	want(0, "decision 330000/unit 1; ")

	// A registered record that only this centre has; an agreement that ends; a proposal.
	c.Accept(t, b)
	c.Register(t)
	want(0, "copies 330000-standard-1 0; ")
	c.Enrol(t, fixture.MemberOf(t, "330100"))
	now := time.Now()
	agree := func(id string, until time.Duration, by ...string) {
		t.Helper()
		for _, code := range by {
			c.Propose(t, &registrypb.Command{Kind: &registrypb.Command_PutAgreement{PutAgreement: &registrypb.PutAgreement{By: code, Agreement: &registrypb.Agreement{
				Id: id, Owner: "330000", Holder: "330100", Class: "standard", FromMillis: 1, UntilMillis: now.Add(until).UnixMilli(),
			}}}})
		}
	}
	agree("first", 30*24*time.Hour, "330000", "330100")
	c.Enrol(t, fixture.MemberOf(t, "330200"))
	want(7, "copies 330000-standard-1 0; ") // one holder is not enough
	c.Rule(t, func(p *registrypb.Protection) {
		p.Classes = []*registrypb.ProtectionClass{{Name: "standard", Copies: 2}}
	})
	want(0, "agreement first 0; ")
	want(7, "")
	agree("second", 300*24*time.Hour, "330100")
	want(0, "agreement second 0; agreement first 0; ")
	agree("second", 300*24*time.Hour, "330000")
	want(0, "")

	err := c.services.Cluster.SignApproval(approval.Policy{Name: "summer", Authority: "330000", Registrant: "*", Results: []string{"PASS"}, ValidUntil: time.Now().Add(time.Hour)})
	if err != nil {
		t.Fatal(err)
	}
	want(0, "policy summer 0; ")

	// What cannot be read hides nothing else.
	agree("third", 300*24*time.Hour, "330100")
	if err := os.WriteFile(approval.Path(c.cfg), []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	want(0, "failure 330000 0; agreement third 0; ")
}

func TestDueGoesByPriority(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	registrar := c.Caller(t, "registrar", identity.Registrar)
	for _, scope := range []string{"major-project", "gov-unit", "livelihood"} {
		unit := &nodepb.ChangeUnitRequest{Id: "330000/" + scope, Change: registry.UnitEntered, Name: &scope, Scope: &scope}
		if _, err := (units.RegistrantsServer{Service: c.services.Units}).Change(registrar, unit); err != nil {
			t.Fatal(err)
		}
		if err := c.services.Pipeline.Inspect(t.Context(), c.Hand(t, unit.GetId(), intake.Record{Title: scope}, "正文.txt", scope, time.Now())); err != nil {
			t.Fatal(err)
		}
	}
	r, err := c.Node.networkService().Due(registrar, &nodepb.DueRequest{})
	got := ""
	for _, i := range r.GetItems() {
		if i.GetKind() == "decision" {
			got += i.GetSubject() + " "
		}
	}
	if want := "330000/livelihood 330000/gov-unit 330000/major-project "; err != nil || got != want {
		t.Errorf("decisions %q, %v; want %q", got, err, want)
	}
}
