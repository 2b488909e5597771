package integration

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/trust/approval"
	"dengbei/node/rpc"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
)

// An officer decides by the table of package life.
func TestDecideHoldsTheGuards(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	id := c.Received(t, "one")
	registrar, unit := c.Officer("registrar"), c.Officer("unit")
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
		err := c.Pipeline.Decide(id, tt.verdict, tt.by, tt.reasons)
		if tt.want == "" && err != nil || tt.want != "" && !strings.Contains(fmt.Sprint(err), tt.want) {
			t.Errorf("%s: Decide = %v; want %q", tt.name, err, tt.want)
		}
		if tt.name == "before the inspection" {
			c.Inspected(t, id, "FAIL")
		}
	}
	if s := c.Phase(t, id, intake.Returned); s.DecidedBy != "registrar@330000-1" {
		t.Errorf("decided by %q", s.DecidedBy)
	}
}

// A status shows a new state as soon as its file is renamed. The quarantine's summaries follow after the sync.
func TestWhatShowsAsInspectedCanBeAccepted(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	id := c.Received(t, "one")
	c.Inspected(t, id, "PASS")

	path := c.Config.Path("quarantine", id.Hex(), "state.json")
	inspected, err := os.ReadFile(path)
	must(t, err)
	must(t, c.Quarantine.SetState(id, func(s *intake.State) error {
		s.Phase, s.Report, s.Inspection = intake.Received, digest.Digest{}, ""
		return nil
	}))
	must(t, os.WriteFile(path, inspected, 0o600))

	c.Phase(t, id, intake.Inspected)
	must(t, c.Pipeline.Decide(id, "accept", c.Officer("registrar"), nil))
	c.Phase(t, id, intake.Accepted)
}

// What only a person can judge holds a submission up until an officer has said so, in the report.
func TestConfirmedItemsBecomePartOfTheReport(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	id := c.Received(t, "one")
	registrar, unit := c.Officer("registrar"), c.Officer("unit")
	sub, _, err := c.Quarantine.Submission(id)
	if err != nil {
		t.Fatal(err)
	}
	scheme, err := fournature.ParseScheme([]byte("link: YJ\nversion: desk\nblocking: [1-1a, 4-7]\n"))
	if err != nil {
		t.Fatal(err)
	}
	report, err := fournature.Inspect(t.Context(), fournature.Package{ID: id, Submission: sub,
		Open: func(record int, path string) (io.ReadCloser, error) { return c.Quarantine.Open(id, record, path) }}, scheme, fournature.Options{Now: time.Now()})
	if err != nil {
		t.Fatal(err)
	}
	text, err := report.Encode()
	if err != nil {
		t.Fatal(err)
	}
	sum, err := c.Quarantine.PutReport(id, text)
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Pipeline.SetState(id, func(s *intake.State) error {
		s.Phase, s.Report, s.Inspection = intake.Inspected, sum, string(report.Overall)
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	if err := c.Pipeline.Decide(id, "accept", registrar, nil); !errors.Is(err, rpc.ErrState) {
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
		if err := c.Pipeline.Confirm(id, row.item, row.result, row.officer, row.reason); !errors.Is(err, row.want) {
			t.Errorf("%s: Confirm = %v; want %v", name, err, row.want)
		}
	}
	if err := c.Pipeline.Confirm(id, "4-7", "pass", registrar, "两人经办"); err != nil {
		t.Fatal(err)
	}
	s, err := c.Quarantine.Load(id)
	if err != nil {
		t.Fatal(err)
	}
	kept, err := c.Quarantine.Report(id)
	if err != nil || digest.Of(kept) != s.Report || s.Inspection != string(fournature.Pass) || !strings.Contains(string(kept), "两人经办") {
		t.Fatalf("inspection %s, report %s, %v; want PASS and the officer's reason", s.Inspection, kept, err)
	}
	if err := c.Pipeline.Decide(id, "accept", registrar, nil); err != nil {
		t.Errorf("Decide = %v after the item was confirmed", err)
	}
	if err := c.Pipeline.Confirm(id, "4-7", "fail", registrar, "x"); !errors.Is(err, rpc.ErrState) {
		t.Errorf("Confirm after the decision = %v; want %v", err, rpc.ErrState)
	}

	// A crash came between the report and the state.
	torn := c.Received(t, "two")
	c.Inspected(t, torn, "PENDING")
	if _, err := c.Quarantine.PutReport(torn, text); err != nil {
		t.Fatal(err)
	}
	if err := c.Pipeline.Confirm(torn, "4-7", "pass", registrar, "x"); !errors.Is(err, rpc.ErrState) {
		t.Errorf("Confirm of a report that the state does not name = %v; want %v", err, rpc.ErrState)
	}
	c.Phase(t, torn, intake.Received)
}

func TestPolicyOverrulesNoOfficer(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	policy := approval.Policy{Name: "daily", Registrant: "*", Results: []string{"PASS"}, ValidUntil: time.Now().Add(time.Hour)}
	if err := c.Cluster.SignApproval(policy); err != nil {
		t.Fatal(err)
	}
	decide := func(id digest.Digest, s intake.State) {
		t.Helper()
		sub, _, err := c.Quarantine.Submission(id)
		if err == nil {
			err = c.Pipeline.DecideByPolicy(id, sub, s)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	ordinary := c.Received(t, "ordinary")
	decide(ordinary, c.Inspected(t, ordinary, "PASS"))
	c.Phase(t, ordinary, intake.Accepted)

	id := servicetest.IDOf(t, c.Submit(t, "one"))
	before := c.Inspected(t, id, "PASS")
	c.Inspected(t, id, "FAIL") // by an officer's word, while the policy is read
	decide(id, before)
	c.Phase(t, id, intake.Inspected)

	if err := c.Pipeline.Decide(id, "return", c.Officer("registrar"), []string{"4-2"}); err != nil {
		t.Fatal(err)
	}
	c.Submit(t, "one")
	decide(id, c.Inspected(t, id, "PASS"))
	c.Phase(t, id, intake.Inspected)
}

func TestInspectionEndsInTime(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	id := c.Received(t, "slow")
	c.Pipeline.InspectionTime = 0 // after the gate, which has the same time
	if err := c.Pipeline.Inspect(t.Context(), id); err != nil {
		t.Fatal(err)
	}
	if s := c.Phase(t, id, intake.Returned); s.Reasons[0].Item != "TIME" {
		t.Errorf("returned because of %+v; want the time", s.Reasons)
	}
}
