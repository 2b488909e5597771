package integration

import (
	"encoding/hex"
	"testing"

	"dengbei/node/identity"
	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/fixture"
	"dengbei/node/nodepb"
	"dengbei/registry"
)

func TestOriginalsStayUntilSharesOpenTheirCopy(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	h := newHoldings(t, 2)
	h.register()
	h.plan("")
	h.start()
	h.run()
	c := &testCentre{Centre: h.Centre}
	id := c.Accepted(t, "通知")
	fixture.Until(t, "the submission is registered", func() bool {
		_, err := c.Ledger.State().RecordsBySubmission("330000", id.Bytes())
		return err == nil
	})
	c.Certify(t)

	want := func(when string, mayGo, awaitsShares bool) {
		t.Helper()
		req := &nodepb.ShowSubmissionRequest{Id: hex.EncodeToString(id.Bytes())}
		v, err := ingest.SubmissionsServer{Service: c.Ingest}.Show(c.Caller(t, "unit", identity.Registrant), req)
		must(t, err)
		if v.GetOriginalsMayGo() != mayGo || v.GetAwaitsShares() != awaitsShares {
			t.Errorf("%s the submission is %v", when, v)
		}
		if v := h.show(); v.GetOriginalsMayGo() != mayGo || v.GetAwaitsShares() != awaitsShares {
			t.Errorf("%s the import is %v", when, v)
		}
	}
	want("without a copy", false, false)

	c.AwayHolder(t, "330100")
	holder, err := c.Ledger.State().Member("330100")
	must(t, err)
	newest, err := c.Ledger.State().Manifest(fixture.Owned, c.Manifests(t))
	must(t, err)
	c.confirmCopy(t, registry.ServerID(holder.GetCode(), holder.GetSerial()), newest)
	want("without shares", false, true)

	must(t, c.Recovery.Escrow(t.Context(), identity.Secret{1}, 2, 3))
	want("without shares of the CA", false, true)
}
