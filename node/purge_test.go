package node

import (
	"errors"
	"math"
	"os"
	"slices"
	"strings"
	"testing"

	"dengbei/node/identity"
	"dengbei/node/internal/datadir"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/purge"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
)

func (c *testCentre) block(t *testing.T, number string) *nodepb.RecordPurge {
	t.Helper()
	c.Catalogued(t)
	p, err := purge.Server{Service: c.services.Purge}.Block(c.Caller(t, "registrar", identity.Registrar), &nodepb.BlockRecordRequest{Number: number, Reason: "涉密"})
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// finishPurge approves a block, has the order issued, and returns the signed report.
func (c *testCentre) finishPurge(t *testing.T, p *nodepb.RecordPurge) *nodepb.PurgeReport {
	t.Helper()
	server, deputy := purge.Server{Service: c.services.Purge}, c.Caller(t, "deputy", identity.Registrar)
	if _, err := server.Approve(deputy, &nodepb.ApprovePurgeRequest{Number: p.GetNumber(), Id: p.GetId()}); err != nil {
		t.Fatal(err)
	}
	if _, err := c.services.Purge.Jobs()[0].Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	report, err := server.Report(deputy, &nodepb.ShowPurgeRequest{Number: p.GetNumber()})
	if err != nil || report.GetPurge().GetPurgedAtMillis() == 0 {
		t.Fatalf("the purge is %v, %v; want it ordered", report.GetPurge(), err)
	}
	return report
}

func TestPurgeReportNamesARepositoryThatCannotBeRewritten(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	id := servicetest.IDOf(t, c.Submit(t, "不宜公开"))
	c.Accept(t, id)
	c.Register(t)
	number, earlier := c.RecordsOf(t, id)[0].GetNumber(), c.RecordsOf(t, id)[0].GetRepository()
	password := datadir.RepositoryPasswordPath(c.cfg, earlier)
	if err := os.Rename(password, password+".closed"); err != nil {
		t.Fatal(err)
	}
	c.EmptyQuarantine(t)
	if err := c.Restore(t, number); !errors.Is(err, rpc.ErrLost) {
		t.Fatalf("Restore = %v; want ErrLost", err)
	}
	c.Submit(t, "不宜公开")
	if err := c.services.Pipeline.Inspect(t.Context(), id); err != nil {
		t.Fatal(err)
	}
	c.Register(t)

	p := c.block(t, number)
	if err := c.services.Purge.NotInBackup(earlier, math.MaxUint64); !errors.Is(err, registry.ErrBlocked) {
		t.Errorf("restic's access to the repository with the earlier copy: %v; want ErrBlocked", err)
	}
	report := c.finishPurge(t, p)
	if got := report.GetPurge().GetDamagedRepositories(); !slices.Equal(got, []string{earlier}) || !strings.Contains(string(report.GetFile()), earlier) {
		t.Errorf("damaged repositories are %q; want %s, also in the signed report", got, earlier)
	}
}

func TestPurgeOfARecordWithDestroyedItems(t *testing.T) {
	t.Parallel()
	n := newTestCentre(t, servicetest.Waiting(0))
	c := servicetest.NewItemDisposal(t, n.Centre)
	rec := c.Listed("table", servicetest.MixedDelivery())
	c.Destroy(servicetest.ItemID(rec, 3))
	if p := n.finishPurge(t, n.block(t, rec.GetNumber())).GetPurge(); p.GetContentUnread() || len(p.GetDamagedRepositories()) > 0 {
		t.Errorf("the purge is %v; want nothing unread or damaged", p)
	}
	own := c.Sound(t)
	for path, content := range servicetest.MixedDelivery() {
		if servicetest.Has(own, content) {
			t.Errorf("the repository still has %s", path)
		}
	}
}
