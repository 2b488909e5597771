package integration

import (
	"errors"
	"os"
	"testing"

	"dengbei/node/identity"
	"dengbei/node/internal/access/retrieval"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/nodepb"
	"dengbei/registry"
)

func TestFailedRestoreDoesNotCount(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	number := c.RegisteredRecords(t, "deed")[0].GetNumber()
	unit, s := c.Caller(t, "unit", identity.Registrant), retrieval.UsesServer{Service: c.Retrieval}
	req := &nodepb.RestoreRequest{Use: c.Approved(t, unit, c.Asks("330000/unit", &nodepb.Selection{Numbers: []string{number}}))}
	packs := c.Config.Path("repositories", fixture.Owned, "data")
	fixture.Must(t, os.Rename(packs, packs+".away"))
	c.Repos.Forget(fixture.Owned)
	failed := &servicetest.Received{Ctx: unit}
	if err := s.Restore(req, failed); err == nil || failed.Start == nil {
		t.Fatalf("without packs: %v; want it to begin and fail", err)
	}
	if v, err := s.Show(unit, &nodepb.ShowUseRequest{Id: req.GetUse()}); err != nil || v.GetState() != "approved" || len(v.GetRestores()) != 1 {
		t.Errorf("Show = %v, %v; want it approved, with the failed restore", v, err)
	}
	fixture.Must(t, errors.Join(os.RemoveAll(packs), os.Rename(packs+".away", packs)))
	req.Restore = failed.Start.GetRestore()
	if got := c.Restored(t, unit, req).Payload(); got != "正文.txt=deed" {
		t.Errorf("continued: %s", got)
	}
	if err := s.Restore(req, &servicetest.Received{Ctx: unit}); !errors.Is(err, registry.ErrUseSpent) {
		t.Errorf("the failed restore continued twice: %v; want ErrUseSpent", err)
	}
}
