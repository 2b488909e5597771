package integration

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"dengbei/node/identity"
	"dengbei/node/internal/disaster/recovery"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

func TestAWrongKeyFileGivesNoShares(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	secret, _, err := identity.Split("test", c.Config.Centre, 3, 2)
	must(t, err, c.Recovery.Escrow(t.Context(), secret, 2, 3))
	must(t, os.Remove(c.Config.Path("keys", "sealing.key")))
	c.ReloadKeys(t)

	req := &nodepb.SplitRequest{Threshold: 2}
	for range 2 {
		key, err := identity.LoadOrCreateSealingKey(filepath.Join(t.TempDir(), "officer.key"))
		must(t, err)
		req.Officers = append(req.Officers, key.Recipient().String())
	}
	reply, err := recovery.EscrowServer{Service: c.Recovery}.Split(c.Caller(t, "operator", identity.Operator), req)
	if !errors.Is(err, rpc.ErrState) || len(reply.GetShares()) > 0 {
		t.Errorf("Split gives %d shares, %v; want none, and ErrState", len(reply.GetShares()), err)
	}

	must(t, c.Integrity.Check(t.Context()))
	problems := c.Readiness.Assess(t.Context()).GetProblems()
	says := func(code message.Code) bool {
		return slices.ContainsFunc(problems, func(n *nodepb.RecoveryNote) bool { return n.GetText() == message.New(code).Text })
	}
	if !says("recoverable.key_file") || says("recoverable.new_keys") {
		t.Errorf("the safety page has %v; want the key file named, and no advice to split", problems)
	}
}
