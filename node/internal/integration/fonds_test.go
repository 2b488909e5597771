package integration

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/node/identity"
	"dengbei/node/internal/access/retrieval"
	"dengbei/node/internal/custody/correction"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/holdings/search"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/use"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
)

func twoFonds() map[string]string {
	return map[string]string{
		"目录.csv": "档号,题名,全宗号,全宗名称,责任者,日期,保管期限\nA,招工通知,J001,某县劳动局,某甲,19850305,永久\nB,林权裁决,J002,,某乙,19820306,永久\n",
		"A.txt":  "招工", "B.txt": "林权",
	}
}

func TestARequestForAFondsCoversItsItemsAlone(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	rec := c.Delivered(t, intake.Record{Title: "散件", Form: "table"}, twoFonds())
	packed := c.Delivered(t, intake.Record{Title: "压缩包", Form: "table+zip"}, servicetest.Zipped(t, twoFonds()))
	c.ListItems(t)
	c.Catalogued(t)
	unit := c.Caller(t, "unit", identity.Registrant)
	approved := func() string { return c.Approved(t, unit, c.Asks("330000/unit", &nodepb.Selection{Fonds: "j002"})) }

	for _, when := range []string{"without the index", "with the index"} {
		got := &servicetest.Received{Ctx: unit}
		must(t, retrieval.UsesServer{Service: c.Retrieval}.Restore(&nodepb.RestoreRequest{Use: approved(), Payload: true}, got))
		if got.Payload() != "B.txt=林权 no data/移交.zip DENIED" || got.Start.GetFiles() != 0 {
			t.Errorf("%s: restored is %s without %v; want a part with the file of J002, and the container named", when, got.Payload(), got.Missing)
		}
		c.Indexed(t, c.Search)
	}

	id := approved()
	check := c.Retrieval.Viewing(unit, rec, id, nodepb.ReadLevel_LOCAL)
	for name, want := range map[string]error{"A.txt": rpc.ErrDenied, "目录.csv": rpc.ErrDenied, "B.txt": nil} {
		if _, err := check.File(name, 0); !errors.Is(err, want) {
			t.Errorf("viewing %s: %v; want %v", name, err, want)
		}
	}
	if got, err := c.getItems(unit, id, servicetest.ItemID(rec, 1)); !errors.Is(err, rpc.ErrDenied) {
		t.Errorf("the item of another fonds: %s, %v; want ErrDenied", got, err)
	}
	if got, err := c.getItems(unit, id, servicetest.ItemID(packed, 2)); err != nil || got != "B.txt=林权" {
		t.Errorf("the item in the container: %s, %v; want its file", got, err)
	}
}

func TestAPartOfARecordDoesNotNameItsOtherFiles(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	rec := c.Delivered(t, intake.Record{Title: "散件", Form: "table"}, twoFonds())
	c.ListItems(t)
	c.Catalogued(t)
	officer, unit := c.Caller(t, "registrar", identity.Registrar), c.Caller(t, "unit", identity.Registrant)
	namesOther := func(req *nodepb.RestoreRequest, caller context.Context) bool {
		got := &servicetest.Received{Ctx: caller}
		must(t, retrieval.UsesServer{Service: c.Retrieval}.Restore(req, got))
		wantEqual(t, "the payload", got.Payload(), "B.txt=林权")
		return slices.ContainsFunc(got.Content, func(b bytes.Buffer) bool { return strings.Contains(b.String(), "A.txt") })
	}

	custodian := c.Caller(t, "custodian", identity.Custodian)
	for _, part := range []*nodepb.Selection{{Fonds: "J002"}, {Numbers: []string{rec.GetNumber()}, Files: []string{"B.txt"}}} {
		for _, manifests := range []bool{false, true} {
			id := c.Approved(t, officer, &nodepb.UseRequest{Id: use.NewID(time.Now()), Selection: part, Recipient: "某法院", Purpose: "审理", Basis: "调查函"})
			wantEqual(t, "a court learns of A.txt", namesOther(&nodepb.RestoreRequest{Use: id, Manifests: manifests}, custodian), manifests)
		}
		id := c.Approved(t, unit, c.Asks("330000/unit", part))
		wantEqual(t, "the unit gets its manifests", namesOther(&nodepb.RestoreRequest{Use: id}, unit), true)
	}
}

func TestAUnitGetsAllItsRecordsByItsOwnFonds(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	rec := c.Delivered(t, intake.Record{Title: "散件", Form: "table"}, twoFonds())
	c.ListItems(t)
	c.Catalogued(t)
	entry, err := c.Ledger.State().Unit("330000/unit")
	must(t, err)
	entry = proto.CloneOf(entry)
	entry.Version, entry.Change, entry.Fonds, entry.Sealed = entry.GetVersion()+1, registry.UnitCorrected, "J001", []byte("sealed")
	c.Propose(t, &registrypb.Command{Kind: &registrypb.Command_PutUnit{PutUnit: &registrypb.PutUnit{Unit: entry}}})

	unit := c.Caller(t, "unit", identity.Registrant)
	approved := func() string { return c.Approved(t, unit, c.Asks("330000/unit", &nodepb.Selection{Fonds: "J001"})) }
	got := &servicetest.Received{Ctx: unit}
	must(t, retrieval.UsesServer{Service: c.Retrieval}.Restore(&nodepb.RestoreRequest{Use: approved(), Payload: true}, got))
	if want := "A.txt=招工 B.txt=林权 目录.csv="; !strings.HasPrefix(got.Payload(), want) {
		t.Errorf("restored is %s; want %s", got.Payload(), want)
	}
	if got, err := c.getItems(unit, approved(), servicetest.ItemID(rec, 2)); err != nil || got != "B.txt=林权" {
		t.Errorf("the item that states another fonds: %s, %v; want its file", got, err)
	}
}

func TestAFondsIsNamedByAnOfficerItsCatalogueOrItsUnit(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	c.Delivered(t, intake.Record{Title: "散件", Form: "table"}, twoFonds())
	c.ListItems(t)
	c.Propose(t, &registrypb.Command{Kind: &registrypb.Command_PutUnit{PutUnit: &registrypb.PutUnit{Unit: &registrypb.Unit{
		Id: "330000/linye", Version: 1, Change: registry.UnitEntered, Authority: "330000", Name: "某县林业局", Fonds: "J002", Scope: string(registry.GovUnit),
		FromMillis: time.Now().UnixMilli(), NamedFromMillis: time.Now().UnixMilli(), Sealed: []byte("sealed"),
	}}}})
	c.Indexed(t, c.Search)
	officer := c.Caller(t, "custodian", identity.Custodian)

	for _, tt := range []struct {
		fonds, name, want string
		wantErr           error
	}{
		{"J009", "某局", "某县劳动局 某县林业局", rpc.ErrNotFound},
		{"J001", strings.Repeat("局", 61), "某县劳动局 某县林业局", rpc.ErrInvalid},
		{"ｊ001", " 某县人事局 ", "某县人事局 某县林业局", nil},
		{"J001", "", "某县劳动局 某县林业局", nil},
	} {
		_, refusal := search.FondsServer{Service: c.Search}.Put(officer, &nodepb.FondsName{Fonds: tt.fonds, Name: tt.name})
		all, err := search.Server{Service: c.Search}.Browse(officer, &nodepb.BrowseItemsRequest{})
		must(t, err)

		var names []string
		for _, g := range all.GetGroups() {
			names = append(names, g.GetFondsName())
		}
		if got := strings.Join(names, " "); got != tt.want || !errors.Is(refusal, tt.wantErr) {
			t.Errorf("Put(%q, %q) = %v, and the names are %q; want %v and %q", tt.fonds, tt.name, refusal, got, tt.wantErr, tt.want)
		}
	}
}

func TestLimitsAndFileListsFollowACorrection(t *testing.T) {
	t.Parallel()
	c := servicetest.NewItemDisposal(t, servicetest.NewCentre(t))
	c.RealReports = true // the list of files comes from the report
	rec := c.Listed("table", twoFonds())
	c.Transferred(t, rec.GetNumber())
	c.Indexed(t, c.Search)
	officer := c.Caller(t, "custodian", identity.Custodian)
	listed := func() string {
		files, err := c.Viewer.RecordFiles(officer, &nodepb.RecordFilesRequest{Number: rec.GetNumber()})
		must(t, err)
		return files.GetFiles()[0].GetTitle()
	}
	before := listed()

	metadata := []item.Element{{Name: "题名", Value: "用工通知"}, {Name: "全宗号", Value: "J003"}, {Name: "密级", Value: "内部"}}
	batch := correction.Batch{Reason: "错归", Officers: []string{"a@330000", "b@330000"}}
	for ordinal := range 2 {
		batch.Changes = append(batch.Changes, correction.Change{ID: item.ID{Record: rec.GetNumber(), Ordinal: ordinal + 1}, Metadata: metadata})
	}
	must(t, c.Corrections.Apply(t.Context(), batch))

	if now := listed(); before != "招工通知" || now != "用工通知" {
		t.Errorf("the file list has %q, and then %q; want each title in its time", before, now)
	}
	if !c.Info.MayHaveFonds(t.Context(), "J003")(rec) {
		t.Error("the index rules the record out of its new fonds before it has read the correction")
	}
	_, err := c.Info.FindRecord(withLimits(officer, identity.Limits{PublicOnly: true}), &nodepb.ShowRecordRequest{Number: rec.GetNumber()})
	if !errors.Is(err, rpc.ErrDenied) {
		t.Errorf("a record without a public item, for a public account: %v; want ErrDenied", err)
	}
}
