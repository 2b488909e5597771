package integration

import (
	"errors"
	"strings"
	"testing"
	"time"

	"dengbei/node/internal/fixture"
	"dengbei/registry/intake"
)

func TestGateLooksIntoAPlainFolder(t *testing.T) {
	t.Parallel()
	const catalogue = "题名,密级\n通知,机密\n"
	c, sub := newTestCentre(t), fixture.Submission(catalogue)
	sub.Records[0].Files[0].Path = "目录.csv"
	_, signature := c.Sign(t, sub)
	in, err := c.Quarantine.Receive(sub, signature, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	if err := in.Put(t.Context(), 0, "目录.csv", strings.NewReader(catalogue)); err != nil {
		t.Fatal(err)
	}
	var refusal *intake.RuleError
	if err := in.Commit(t.Context()); !errors.As(err, &refusal) || refusal.Rule != intake.RuleSecrecy {
		t.Errorf("Commit = %v; want a refusal for its secrecy", err)
	}
}
