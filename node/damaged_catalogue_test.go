package node

import (
	"bytes"
	"errors"
	"os"
	"strings"
	"testing"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/nodepb"
	"dengbei/registry/inspection/fournature"
)

func TestDamagedCatalogueDeniesNoFile(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	id := c.Accepted(t, "one")
	c.Register(t)
	c.Catalogued(t)
	if err := c.services.Catalogue.Close(); err != nil {
		t.Fatal(err)
	}
	file, path := digest.Of([]byte("one")), c.cfg.Path("catalogue.db")
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	b[bytes.LastIndex(b, file.Bytes()[:8])+7] ^= 1
	if err := errors.Join(os.WriteFile(path, b, 0o600), c.services.OpenStores(c.parts(), fixture.CloseWith(t))); err != nil {
		t.Fatal(err)
	}
	c.rewire(t)
	find := func() *nodepb.FindRecordsReply {
		t.Helper()
		reply, err := c.recordsService().Find(c.Caller(t, "registrar", identity.Registrar), &nodepb.FindRecordsRequest{Digest: file.String()})
		if err != nil {
			t.Fatal(err)
		}
		return reply
	}
	if reply := find(); reply.GetSearched()[0].GetUnread() == 0 {
		t.Errorf("Find = %v; want it to say that records were not looked through", reply)
	}
	if _, err := c.services.FileLists.Registered(t.Context(), fixture.Submission("two"))(0, "J001-1"); !errors.Is(err, fournature.ErrUnread) {
		t.Errorf("look-up of an archival code: %v; want ErrUnread", err)
	}
	if got := strings.Join(c.incidentTexts(), "\n"); !strings.Contains(got, "catalogue.db") {
		t.Errorf("alarms: %q; want one that names catalogue.db", got)
	}
	c.Catalogued(t)
	if got, want := servicetest.FoundNumbers(find()), c.State(t, id).Numbers[0]; got != want {
		t.Errorf("after the rebuild the file is found in %q; want %s", got, want)
	}
}
