package node

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/approval"
	"dengbei/node/rpc"
	"dengbei/registry/fournature"
	"dengbei/registry/intake"
)

// An officer decides by the table of package life.
func TestDecideHoldsTheGuards(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	id := c.received(t, "one")
	registrar, unit := c.officer("registrar"), c.officer("unit")
	for _, tt := range []struct {
		name    string
		verdict string
		by      identity.Subject
		reasons []string
		want    string
	}{
		{"before the inspection", "accept", registrar, nil, "it is RECEIVED"},
		{"what failed the inspection", "accept", registrar, nil, "the inspection failed"},
		{"a return without a reason", "return", registrar, nil, "no reason is given"},
		{"by who handed it in", "refuse", unit, []string{"x"}, "who hands in does not decide"},
		{"no verdict", "forget", registrar, nil, "want accept, return or refuse"},
		{"a return with a reason", "return", registrar, []string{"附件缺第3页"}, ""},
	} {
		err := c.pipeline.Decide(id, tt.verdict, tt.by, tt.reasons)
		if tt.want == "" && err != nil || tt.want != "" && !strings.Contains(fmt.Sprint(err), tt.want) {
			t.Errorf("%s: Decide = %v; want %q", tt.name, err, tt.want)
		}
		if tt.name == "before the inspection" {
			c.inspected(t, id, "FAIL")
		}
	}
	if s := c.phase(t, id, intake.Returned); s.DecidedBy != "registrar@330000-1" {
		t.Errorf("decided by %q", s.DecidedBy)
	}
}

// What only a person can judge holds a submission up until an officer has said so, in the report.
func TestConfirmedItemsBecomePartOfTheReport(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	id := c.received(t, "one")
	registrar, unit := c.officer("registrar"), c.officer("unit")
	sub, _, err := c.quarantine.Submission(id)
	if err != nil {
		t.Fatal(err)
	}
	scheme, err := fournature.ParseScheme([]byte("link: YJ\nversion: desk\nblocking: [1-1a, 4-7]\n"))
	if err != nil {
		t.Fatal(err)
	}
	report, err := fournature.Inspect(t.Context(), fournature.Package{ID: id, Submission: sub,
		Open: func(record int, path string) (io.ReadCloser, error) { return c.quarantine.Open(id, record, path) }}, scheme, fournature.Options{Now: time.Now()})
	if err != nil {
		t.Fatal(err)
	}
	text, err := report.Encode()
	if err != nil {
		t.Fatal(err)
	}
	sum, err := c.quarantine.PutReport(id, text)
	if err != nil {
		t.Fatal(err)
	}
	if err := c.pipeline.SetState(id, func(s *intake.State) error {
		s.Phase, s.Report, s.Inspection = intake.Inspected, sum, string(report.Overall)
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	if err := c.pipeline.Decide(id, "accept", registrar, nil); !errors.Is(err, rpc.ErrState) {
		t.Errorf("accepted while an item waits for a person: %v", err)
	}
	for name, row := range map[string]struct {
		item, result, reason string
		officer              identity.Subject
		want                 error
	}{
		"by who handed it in":         {"4-7", "pass", "x", unit, rpc.ErrDenied},
		"an item that has its result": {"1-1a", "pass", "x", registrar, rpc.ErrInvalid},
		"no reason":                   {"4-7", "pass", " ", registrar, rpc.ErrInvalid},
		"no result":                   {"4-7", "", "x", registrar, rpc.ErrInvalid},
	} {
		if err := c.pipeline.Confirm(id, row.item, row.result, row.officer, row.reason); !errors.Is(err, row.want) {
			t.Errorf("%s: Confirm = %v; want %v", name, err, row.want)
		}
	}
	if err := c.pipeline.Confirm(id, "4-7", "pass", registrar, "两人经办"); err != nil {
		t.Fatal(err)
	}
	s, err := c.quarantine.Load(id)
	if err != nil {
		t.Fatal(err)
	}
	kept, err := c.quarantine.Report(id)
	if err != nil || digest.Of(kept) != s.Report || s.Inspection != string(fournature.Pass) || !strings.Contains(string(kept), "两人经办") {
		t.Fatalf("inspection %s, report %s, %v; want PASS and the officer's reason", s.Inspection, kept, err)
	}
	if err := c.pipeline.Decide(id, "accept", registrar, nil); err != nil {
		t.Errorf("Decide = %v after the item was confirmed", err)
	}
	if err := c.pipeline.Confirm(id, "4-7", "fail", registrar, "x"); !errors.Is(err, rpc.ErrState) {
		t.Errorf("Confirm after the decision = %v; want %v", err, rpc.ErrState)
	}

	// A crash came between the report and the state.
	torn := c.received(t, "two")
	c.inspected(t, torn, "PENDING")
	if _, err := c.quarantine.PutReport(torn, text); err != nil {
		t.Fatal(err)
	}
	if err := c.pipeline.Confirm(torn, "4-7", "pass", registrar, "x"); !errors.Is(err, rpc.ErrState) {
		t.Errorf("Confirm of a report that the state does not name = %v; want %v", err, rpc.ErrState)
	}
	c.phase(t, torn, intake.Received)
}

func TestPolicyOverrulesNoOfficer(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	policy := approval.Policy{Name: "daily", Registrant: "*", Results: []string{"PASS"}, ValidUntil: time.Now().Add(time.Hour)}
	if err := c.cluster.SignApproval(policy); err != nil {
		t.Fatal(err)
	}
	decide := func(id digest.Digest, s intake.State) {
		t.Helper()
		sub, _, err := c.quarantine.Submission(id)
		if err == nil {
			err = c.pipeline.DecideByPolicy(id, sub, s)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	ordinary := c.received(t, "ordinary")
	decide(ordinary, c.inspected(t, ordinary, "PASS"))
	c.phase(t, ordinary, intake.Accepted)

	id := idOf(t, c.submit(t, "one"))
	before := c.inspected(t, id, "PASS")
	c.inspected(t, id, "FAIL") // by an officer's word, while the policy is read
	decide(id, before)
	c.phase(t, id, intake.Inspected)

	if err := c.pipeline.Decide(id, "return", c.officer("registrar"), []string{"4-2"}); err != nil {
		t.Fatal(err)
	}
	c.submit(t, "one")
	decide(id, c.inspected(t, id, "PASS"))
	c.phase(t, id, intake.Inspected)
}

func TestInspectionEndsInTime(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	id := c.received(t, "slow")
	c.pipeline.InspectionTime = 0 // after the gate, which has the same time
	if err := c.pipeline.Inspect(t.Context(), id); err != nil {
		t.Fatal(err)
	}
	if s := c.phase(t, id, intake.Returned); s.Reasons[0].Item != "TIME" {
		t.Errorf("returned because of %+v; want the time", s.Reasons)
	}
}
