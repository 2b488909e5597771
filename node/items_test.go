package node

import (
	"testing"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/restore"
	"dengbei/node/identity"
	"dengbei/node/internal/access/verification"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/network/checkpoint"
	"dengbei/node/internal/store/snapshotpath"
	"dengbei/node/nodepb"
	"dengbei/registry/certificate"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

func TestAnOlderRecordIsReadAgainForItsItems(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t, servicetest.Waiting(0))
	expired := []intake.Element{{Name: "年度", Value: "2001"}, {Name: "保管期限", Value: "10年"}}
	kept := c.WithoutLists(t, intake.Record{Title: "kept", Form: "table+zip"}, servicetest.Zipped(t, servicetest.CataloguedDelivery()))
	old := c.WithoutLists(t, intake.Record{Title: "old", Metadata: expired}, map[string]string{"a.txt": "old"})
	recent := c.Delivered(t, intake.Record{Title: "recent", Metadata: expired}, map[string]string{"b.txt": "recent"})
	manifests := c.Manifests(t)
	c.ListItems(t)
	if now := c.Manifests(t); now != manifests+1 {
		t.Errorf("%d backups more; want one for both lists", now-manifests)
	}
	custodian := c.Caller(t, "custodian", identity.Custodian)
	before := c.ProvedItem(t, custodian, servicetest.ItemID(kept, 2))
	if before.Record.RegisteredAt.UnixMilli() != kept.GetRegisteredAtMillis() || !before.ListedAt.After(before.Record.RegisteredAt) {
		t.Errorf("registered at %v, listed at %v", before.Record.RegisteredAt, before.ListedAt)
	}

	// A list names every file, so it goes with its record. The one that shared its snapshot stays.
	c.Catalogued(t)
	c.Destroyed(t, old, recent)
	own := c.Sound(t)
	for e, err := range own.Files.List(t.Context(), chunkstore.Snapshot) {
		if err != nil {
			t.Fatal(err)
		}
		for _, rec := range []*registrypb.Record{old, recent} {
			if _, err := restore.Find(t.Context(), own.Repo, e.Name.ID, snapshotpath.ItemListOf(rec)); err == nil {
				t.Errorf("snapshot %s has the list of destroyed record %s", e.Name.ID, rec.GetNumber())
			}
		}
	}
	if after := c.ProvedItem(t, custodian, servicetest.ItemID(kept, 2)); after.Seq != before.Seq || after.Item.Title != "土地登记申请" {
		t.Errorf("after the destruction of others: %+v", after)
	}
	if err := checkpoint.RecheckLog(t.Context(), c.ledger.State(), 0); err != nil {
		t.Error(err)
	}
}

func TestFilesInsideAContainerAreFound(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	recent := c.Delivered(t, intake.Record{Title: "recent", Form: "table+zip"}, servicetest.Zipped(t, servicetest.CataloguedDelivery()))
	old := c.WithoutLists(t, intake.Record{Title: "old", Form: "zip"}, servicetest.Zipped(t, map[string]string{"a.txt": "甲", "b.txt": "乙"}))
	c.Catalogued(t) // before their lists are registered
	c.ListItems(t)
	c.Catalogued(t)
	unit := c.Caller(t, "unit", identity.Registrant)
	for content, want := range map[string]string{
		"权属证明": servicetest.ItemID(recent, 2) + " data/移交.zip/Z109-WS·2024·D30-0002/002.txt",
		servicetest.CataloguedDelivery()["目录.csv"]: servicetest.ItemID(recent, 4) + " data/移交.zip/目录.csv",
		"乙": servicetest.ItemID(old, 2) + " data/移交.zip/b.txt",
	} {
		for _, sum := range []digest.Digest{digest.Of([]byte(content)), digest.OfSM3([]byte(content))} {
			r, err := c.recordsService().Find(unit, &nodepb.FindRecordsRequest{Digest: sum.String()})
			if err != nil || len(r.GetFound()) != 1 {
				t.Fatalf("Find(%s) = %v, %v", sum, r, err)
			}
			if x := r.GetFound()[0]; x.GetItem()+" "+x.GetPath() != want || !certificate.IsItemProof(x.GetItemProof()) {
				t.Errorf("found %s %s with a proof of %d bytes; want %s", x.GetItem(), x.GetPath(), len(x.GetItemProof()), want)
			}
		}
	}
	question := &nodepb.Question{Files: []string{fixture.SHA256("乙"), fixture.SHA256("丙")}, Purpose: "诉讼"}
	v, err := verification.VerificationsServer{Service: c.services.Verifications}.Ask(c.Caller(t, "registrar", identity.Registrar), &nodepb.AskRequest{Question: question})
	if err != nil {
		t.Fatal(err)
	}
	if findings := c.Held(t, v.GetReport()).Findings; findings[0].Result != certificate.Yes || findings[1].Result != certificate.No {
		t.Errorf("a verification finds %+v; want yes and no", findings)
	}
}
