package integration

import (
	"errors"
	"path"
	"slices"
	"testing"
	"time"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/access/retrieval"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/use"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// givenFiles notes the names of the payload files that a restore gives out.
type givenFiles struct {
	leavingStream
	names []string
}

func (s *givenFiles) Send(m *nodepb.RestoreReply) error {
	if f := m.GetFile(); len(f.GetSha256()) > 0 {
		s.names = append(s.names, path.Base(f.GetPath()))
	}
	return nil
}

func restoredByCustodian(t *testing.T, c *servicetest.Centre, rec *registrypb.Record) []string {
	t.Helper()
	must(t, errorOf(c.Catalogue.CatchUp(t.Context(), c.Ledger.State())))
	s := &givenFiles{leavingStream: leavingStream{ctx: c.Caller(t, "custodian", identity.Custodian)}}
	req := &nodepb.RestoreRequest{Selection: &nodepb.Selection{Numbers: []string{rec.GetNumber()}}}
	must(t, retrieval.UsesServer{Service: c.Retrieval}.Restore(req, s))
	slices.Sort(s.names)
	return s.names
}

func TestATradeSecretStaysClosedWithoutItsItemList(t *testing.T) {
	t.Parallel()
	const open, secret = "Z109-WS·2024·Y-0001.txt", "Z109-WS·2024·D10-0003.txt"
	c := newTestCentre(t)
	c.Permit(t, "unit")
	rec := c.WithoutLists(t, intake.Record{Title: "2024年文书档案", Form: "table"}, servicetest.CataloguedDelivery())
	want := []string{"001.txt", "002.txt", open, "目录.csv"}

	if got := restoredByCustodian(t, c.Centre, rec); !slices.Equal(got, want) {
		t.Errorf("before the list is made, a restore gives %q; want %q", got, want)
	}

	asker := c.Caller(t, "wang", identity.Registrar)
	approved := c.Approved(t, asker, &nodepb.UseRequest{
		Id: use.NewID(time.Now()), Selection: &nodepb.Selection{Numbers: []string{rec.GetNumber()}}, Recipient: "读者", Purpose: "查考", Basis: "介绍信",
	})
	check := c.Retrieval.Viewing(asker, rec, approved, nodepb.ReadLevel_LOCAL)
	must(t, errorOf(check.File(open, 0)))
	if _, err := check.File(secret, 0); !errors.Is(err, rpc.ErrDenied) {
		t.Errorf("the view of the trade secret under a request = %v; want ErrDenied", err)
	}

	c.ListItems(t)
	root, err := c.Ledger.State().ItemRootOf(rec.GetSeq())
	must(t, err)
	snapshot, err := digest.Parse(root.GetSnapshot())
	own := c.Sound(t)
	must(t, err, own.Files.Remove(t.Context(), chunkstore.Name{Kind: chunkstore.Snapshot, ID: snapshot}), c.Repos.Close(own.ID, "a snapshot is lost"))
	c.Repos.Forget(own.ID)
	if _, err := c.Lists.FindCurrent(t.Context(), rec, 1); !errors.Is(err, rpc.ErrLost) {
		t.Fatalf("FindCurrent = %v; want ErrLost", err)
	}
	if got := restoredByCustodian(t, c.Centre, rec); !slices.Equal(got, want) {
		t.Errorf("while the list is lost, a restore gives %q; want %q", got, want)
	}
}
