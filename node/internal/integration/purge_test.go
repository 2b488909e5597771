package integration

import (
	"encoding/hex"
	"errors"
	"math"
	"os"
	"slices"
	"strings"
	"testing"

	"dengbei/node/identity"
	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/custody/purge"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

func TestPurgeReportNamesARepositoryThatCannotBeRewritten(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	id := servicetest.IDOf(t, c.Submit(t, "不宜公开"))
	c.Accept(t, id)
	c.Register(t)
	number, earlier := c.RecordsOf(t, id)[0].GetNumber(), c.RecordsOf(t, id)[0].GetRepository()
	password := datadir.RepositoryPasswordPath(c.Config, earlier)
	if err := os.Rename(password, password+".closed"); err != nil {
		t.Fatal(err)
	}
	c.EmptyQuarantine(t)
	if err := c.Restore(t, number); !errors.Is(err, rpc.ErrLost) {
		t.Fatalf("Restore = %v; want ErrLost", err)
	}
	c.Submit(t, "不宜公开")
	if err := c.Pipeline.Inspect(t.Context(), id); err != nil {
		t.Fatal(err)
	}
	c.Register(t)

	p := c.Block(t, number)
	if err := c.Purge.NotInBackup(earlier, math.MaxUint64); !errors.Is(err, registry.ErrBlocked) {
		t.Errorf("restic's access to the repository with the earlier copy: %v; want ErrBlocked", err)
	}
	report := c.FinishPurge(t, p)
	if got := report.GetPurge().GetDamagedRepositories(); !slices.Equal(got, []string{earlier}) || !strings.Contains(string(report.GetFile()), earlier) {
		t.Errorf("damaged repositories are %q; want %s, also in the signed report", got, earlier)
	}
}

func TestPurgeOfARecordWithDestroyedItems(t *testing.T) {
	t.Parallel()
	c := servicetest.NewItemDisposal(t, servicetest.NewCentre(t, servicetest.Waiting(0)))
	rec := c.Listed("table", servicetest.MixedDelivery())
	c.Destroy(servicetest.ItemID(rec, 3))
	if p := c.FinishPurge(t, c.Block(t, rec.GetNumber())).GetPurge(); p.GetContentUnread() || len(p.GetDamagedRepositories()) > 0 {
		t.Errorf("the purge is %v; want nothing unread or damaged", p)
	}
	own := c.Sound(t)
	for path, content := range servicetest.MixedDelivery() {
		if servicetest.Has(own, content) {
			t.Errorf("the repository still has %s", path)
		}
	}
}

func TestPurgeReportNamesARepositoryThatCannotBeSearched(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	all := []*registrypb.Record{c.Delivered(t, intake.Record{Title: "一"}, map[string]string{"a.txt": "一"}),
		c.Delivered(t, intake.Record{Title: "二"}, map[string]string{"a.txt": "二"})}
	_, err := c.Catalogue.CatchUp(t.Context(), c.Ledger.State())
	fixture.Must(t, err)
	_, err = purge.Server{Service: c.Purge}.Block(c.Caller(t, "registrar", identity.Registrar), &nodepb.BlockRecordRequest{Number: all[0].GetNumber(), Reason: "涉密"})
	fixture.Must(t, err) // its files cannot be listed any more
	report := c.FinishPurge(t, c.Block(t, all[1].GetNumber()))
	if want := all[0].GetRepository(); !slices.Equal(report.GetPurge().GetUnsearchedRepositories(), []string{want}) || !strings.Contains(string(report.GetFile()), want) {
		t.Errorf("the purge is %v; want %s named as not searched, also in the report", report.GetPurge(), want)
	}
}

func TestBlockClosesEveryWayToARecord(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	c.RealReports = true
	const title = "不宜公开的通知"
	rec := c.Delivered(t, intake.Record{Title: title}, map[string]string{"正文.txt": "正文"})
	c.ListItems(t)
	c.Catalogued(t)
	s, number, submission := purge.Server{Service: c.Purge}, rec.GetNumber(), hex.EncodeToString(rec.GetSubmission())
	officer, deputy := c.Caller(t, "registrar", identity.Registrar), c.Caller(t, "deputy", identity.Registrar)
	because := func(reason string) *nodepb.BlockRecordRequest {
		return &nodepb.BlockRecordRequest{Number: number, Reason: reason}
	}
	ways := func(want error) []refusal {
		return []refusal{
			{"a restore", c.Restore(t, number), want},
			{"its item", errorOf(c.Items().Show(officer, &nodepb.ShowItemRequest{Id: servicetest.ItemID(rec, 1)})), want},
			{"its files", errorOf(c.Viewer.RecordFiles(officer, &nodepb.RecordFilesRequest{Number: number})), want},
		}
	}
	wantErrors(t, []refusal{
		{"a block without a reason", errorOf(s.Block(officer, because(" "))), rpc.ErrInvalid},
		{"a block by another centre", errorOf(s.Block(officerOf(t, "330100"), because("涉密"))), rpc.ErrDenied},
		{"an approval without a block", errorOf(s.Approve(deputy, &nodepb.ApprovePurgeRequest{Number: number})), registry.ErrNotBlocked},
		{"the end of no block", errorOf(s.Unblock(officer, because("不涉密"))), rpc.ErrState},
	})

	first, err := s.Block(officer, because("《"+title+"》涉密"))
	if err != nil || first.GetState() != "blocked" || strings.Contains(first.GetReason(), title) {
		t.Fatalf("Block = %v, %v; want it blocked, without the title in the reason", first, err)
	}
	_, err = c.Viewer.SubmissionFiles(officer, &nodepb.SubmissionFilesRequest{Id: submission})
	wantErrors(t, append(ways(registry.ErrBlocked), refusal{"the files of its submission", err, registry.ErrBlocked}))
	wantSaid(t, c.Restore(t, number), "may be classified")
	shown, err := ingest.SubmissionsServer{Service: c.Ingest}.Show(officer, &nodepb.ShowSubmissionRequest{Id: submission, Packages: true})
	if must(t, err); strings.Contains(shown.String(), title) {
		t.Errorf("its submission is shown as %v", shown)
	}
	approval := &nodepb.ApprovePurgeRequest{Number: number, Id: first.GetId()}
	wantSaid(t, errorOf(s.Approve(officer, approval)), "cannot approve")

	must(t, errorOf(s.Unblock(officer, because("不涉密"))))
	wantErrors(t, ways(nil))
	second := c.Block(t, number)
	wantErrors(t, []refusal{{"the approval of an earlier block", errorOf(s.Approve(deputy, approval)), registry.ErrNotBlocked}})
	c.FinishPurge(t, second)
	wantErrors(t, ways(registry.ErrDestroyed))
	wantSaid(t, errorOf(s.Unblock(officer, because("不涉密"))), "is purged already")
}
