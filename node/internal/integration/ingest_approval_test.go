package integration

import (
	"testing"
	"time"

	"dengbei/node/internal/trust/approval"
	"dengbei/registry/intake"
)

// Without a scanner nothing passes, and a policy has to say that it takes what nobody has looked at.
func TestPolicyNamesWhatWasNotLookedAt(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	for result, want := range map[string]intake.Phase{"PASS": intake.Inspected, "MANUAL": intake.Accepted, "WARN": intake.Accepted} {
		err := c.Cluster.SignApproval(approval.Policy{Name: "daily", Registrant: "*", Results: []string{result}, ValidUntil: time.Now().Add(time.Hour)})
		if err != nil {
			t.Fatal(err)
		}
		id := c.Received(t, "正文 "+result+"\n")
		err = c.Pipeline.Inspect(t.Context(), id)
		if s := c.State(t, id); err != nil || s.Phase != want || s.Inspection != "MANUAL" {
			t.Errorf("a policy for %s: it is %s with %s, %v; want %s with MANUAL", result, s.Phase, s.Inspection, err, want)
		}
	}
}
