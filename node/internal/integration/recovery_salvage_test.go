package integration

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/network/offsite"
	"dengbei/node/nodepb"
)

// A record was repacked after its carrier was written, and the new packs are lost.
func TestRecoveryUsesPacksFromBeforeARewrite(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	for name, tt := range map[string]struct{ late, snapshots bool }{
		"the carrier comes first":                       {},
		"the carrier comes after the recovery":          {late: true},
		"the new snapshot is lost too":                  {snapshots: true},
		"the same, with the carrier after the recovery": {late: true, snapshots: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newTestCentre(t, servicetest.Waiting(0))
			reportLevel(t, c.Centre)
			records := c.Expired(t, "destroyed", "kept")
			c.Certify(t)
			secret := identity.Secret{1}
			must(t, c.Recovery.Escrow(t.Context(), secret, 2, 3))
			disc := &servicetest.LoadStream{Ctx: c.Caller(t, "wang", identity.Custodian), Dir: t.TempDir(), Number: "K-1"}
			must(t, offsite.CarriersServer{Service: c.Offsite}.Load(&nodepb.LoadRequest{Set: "sealed", SizeBytes: 1 << 30, Number: disc.Number}, disc))
			c.Destroyed(t, records[0])
			c.Permit(t, "unit")

			// The holders have kept all but the packs.
			held, dirs := t.TempDir(), []string{"repositories", "documents"}
			c.LosePacks(t)
			if tt.snapshots {
				must(t, os.RemoveAll(c.Config.Path("repositories", fixture.Owned, "snapshots")))
			}
			for _, dir := range dirs {
				must(t, os.CopyFS(filepath.Join(held, dir), os.DirFS(c.Config.Path(dir))))
			}
			c.Burn(t)
			for _, dir := range dirs {
				must(t, os.CopyFS(c.Config.Path(dir), os.DirFS(filepath.Join(held, dir))))
			}

			recoverAll := func() *nodepb.RecoveryReport {
				report, err := c.Recovery.Recover(c.Caller(t, "operator", identity.Operator), &secret, nil, servicetest.Quiet)
				must(t, err)
				return report
			}
			if tt.late && len(recoverAll().GetMismatches()) == 0 && c.Restore(t, records[1].GetNumber()) == nil {
				t.Fatal("the record is there without its packs")
			}
			c.bring(t, disc.Dir)
			if report := recoverAll(); len(report.GetMismatches()) > 0 || strings.Contains(strings.Join(report.GetLost(), " "), records[1].GetNumber()) {
				t.Errorf("Recover = %v; want the kept record whole", report)
			}
			must(t, c.Restore(t, records[1].GetNumber()))
			if lost, err := c.Ledger.State().LostRecords("330000"); err != nil || len(lost) > 0 {
				t.Errorf("lost are %v, %v; want none", lost, err)
			}

			own, err := c.Repos.Registered(t.Context(), fixture.Owned)
			must(t, err)
			set := c.RegisteredFiles(t, own)
			for e, err := range own.Files.List(t.Context(), chunkstore.Pack) {
				must(t, err)
				if _, ok := set.File(e.Name.String()); !ok {
					t.Errorf("%s is not registered", e.Name)
				}
				blobs, err := own.Repo.PackHeader(t.Context(), e.Name, e.SizeBytes)
				must(t, err)
				for _, b := range blobs {
					if b.ID == repository.IDOf(digest.Of([]byte("destroyed"))) {
						t.Errorf("%s has the destroyed record", e.Name)
					}
				}
			}
		})
	}
}

// A disposal of items is not repeated, and the record beside them must not be lost with its files.
func TestRecordOutlivesALostDisposalOfAnothersItems(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	c, secret := newTestCentre(t, servicetest.Waiting(0)), identity.Secret{1}
	reportLevel(t, c.Centre)
	items := servicetest.NewItemDisposal(t, c.Centre)
	id := c.Accepted(t, "kept")
	cut := items.Listed("table", map[string]string{
		"目录.csv": "档号,题名,日期,保管期限\nA1,甲,20010305,10年\nA2,乙,20010305,永久\n", "A1.txt": "期满", "A2.txt": "长存",
	})
	kept := c.RecordsOf(t, id)[0]
	if kept.GetSnapshot() != cut.GetSnapshot() {
		t.Fatal("the records share no snapshot")
	}
	c.Certify(t)
	must(t, c.Recovery.Escrow(t.Context(), secret, 2, 3))
	disc := c.writeDisc(t)
	items.Destroy(servicetest.ItemID(cut, 1))

	c.Burn(t)
	c.bring(t, disc)
	must(t, errorOf(c.Recovery.Recover(c.Caller(t, "operator", identity.Operator), &secret, nil, servicetest.Quiet)))
	must(t, c.Restore(t, kept.GetNumber()))
	if c.Losses.Has(kept.GetNumber()) {
		t.Error("the kept record counts as lost")
	}
	bag, err := c.Repos.OpenBag(t.Context(), items.Current(cut))
	must(t, err)
	snapshot, err := digest.Parse(items.Current(cut).GetSnapshot())
	must(t, err)
	if files, _, err := bag.Check.Run(t.Context(), snapshot, "/"+cut.GetContent().GetPath(), bag.Want); files != 2 || err != nil {
		t.Errorf("the other record has %d files, %v; want it without its destroyed item", files, err)
	}
}
