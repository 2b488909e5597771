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
	"dengbei/node/internal/purge"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
)

func (c *testCentre) block(t *testing.T, number string) *nodepb.RecordPurge {
	t.Helper()
	c.catalogued(t)
	p, err := purge.Server{Service: c.purge}.Block(c.caller(t, "registrar", identity.Registrar), &nodepb.BlockRecordRequest{Number: number, Reason: "涉密"})
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// finishPurge approves a block, has the order issued, and returns the signed report.
func (c *testCentre) finishPurge(t *testing.T, p *nodepb.RecordPurge) *nodepb.PurgeReport {
	t.Helper()
	server, deputy := purge.Server{Service: c.purge}, c.caller(t, "deputy", identity.Registrar)
	if _, err := server.Approve(deputy, &nodepb.ApprovePurgeRequest{Number: p.GetNumber(), Id: p.GetId()}); err != nil {
		t.Fatal(err)
	}
	if _, err := c.purge.Jobs()[0].Run(t.Context()); err != nil {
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
	id := idOf(t, c.submit(t, "不宜公开"))
	c.accept(t, id)
	c.register(t)
	number, earlier := c.recordsOf(t, id)[0].GetNumber(), c.recordsOf(t, id)[0].GetRepository()
	password := datadir.RepositoryPasswordPath(c.cfg, earlier)
	if err := os.Rename(password, password+".closed"); err != nil {
		t.Fatal(err)
	}
	c.emptyQuarantine(t)
	if err := c.restore(t, number); !errors.Is(err, rpc.ErrLost) {
		t.Fatalf("Restore = %v; want ErrLost", err)
	}
	c.submit(t, "不宜公开")
	if err := c.pipeline.Inspect(t.Context(), id); err != nil {
		t.Fatal(err)
	}
	c.register(t)

	p := c.block(t, number)
	if err := c.purge.NotInBackup(earlier, math.MaxUint64); !errors.Is(err, registry.ErrBlocked) {
		t.Errorf("restic's access to the repository with the earlier copy: %v; want ErrBlocked", err)
	}
	report := c.finishPurge(t, p)
	if got := report.GetPurge().GetDamagedRepositories(); !slices.Equal(got, []string{earlier}) || !strings.Contains(string(report.GetFile()), earlier) {
		t.Errorf("damaged repositories are %q; want %s, also in the signed report", got, earlier)
	}
}

func TestPurgeOfARecordWithDestroyedItems(t *testing.T) {
	t.Parallel()
	c := newItemDisposal(t)
	rec := c.listed("table", mixedDelivery())
	c.destroy(itemID(rec, 3))
	if p := c.finishPurge(t, c.block(t, rec.GetNumber())).GetPurge(); p.GetContentUnread() || len(p.GetDamagedRepositories()) > 0 {
		t.Errorf("the purge is %v; want nothing unread or damaged", p)
	}
	own := c.sound(t)
	for path, content := range mixedDelivery() {
		if has(own, content) {
			t.Errorf("the repository still has %s", path)
		}
	}
}
