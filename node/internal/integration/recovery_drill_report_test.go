package integration

import (
	"crypto/ed25519"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"

	"dengbei/chunkstore"
	"dengbei/node/identity"
	"dengbei/node/internal/disaster/recovery"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/fixture/storagetest"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/store/filestore"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/papers/drill"
	"dengbei/registry/registrypb"
)

// copyHolder enrols a centre that has a copy of the repository as it is now, and returns the directory of the copy.
func (c *testCentre) copyHolder(t *testing.T, code string) string {
	t.Helper()
	id := c.Enrol(t, fixture.MemberOf(t, code))
	c.agreeWithHolder(t, code)
	own, err := c.Holdings.Store(fixture.Owned, false)
	if err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(t.TempDir(), fixture.Owned)
	servicetest.CopyInto(t, own.Files.Dir(), dir)
	files, err := chunkstore.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	h := &storagetest.Holder{ID: id, Store: &filestore.Store{ID: fixture.Owned, Files: files, Docs: c.Docs, Config: own.Config}}
	h.Serve(t)
	conn := c.Dial
	c.Dial = func(server string) (grpc.ClientConnInterface, error) {
		if server == id {
			return h.Conn, nil
		}
		return conn(server)
	}
	c.Rewire(t)
	m, err := c.Ledger.State().Head(fixture.Owned)
	if err != nil {
		t.Fatal(err)
	}
	c.confirmCopy(t, id, m)
	return dir
}

func (c *testCentre) agreeWithHolder(t *testing.T, code string) {
	t.Helper()
	for _, by := range []string{"330000", code} {
		c.Propose(t, &registrypb.Command{Kind: &registrypb.Command_PutAgreement{PutAgreement: &registrypb.PutAgreement{
			Agreement: &registrypb.Agreement{Id: code, Owner: "330000", Holder: code}, By: by,
		}}})
	}
}

// confirmCopy registers a member's receipt for a manifest.
func (c *testCentre) confirmCopy(t *testing.T, id string, m *registrypb.Manifest) {
	t.Helper()
	code, serial, err := registry.ParseServerID(id)
	if err != nil {
		t.Fatal(err)
	}
	r := &registrypb.Receipt{Repository: fixture.Owned, Manifest: m.GetDigest(), ManifestSequence: m.GetSequence(), Holder: code, HolderSerial: serial,
		SetRoot: m.GetSetRoot(), Files: m.GetFiles(), SizeBytes: m.GetSizeBytes(), VerifiedAtMillis: time.Now().UnixMilli()}
	r.Signature = ed25519.Sign(fixture.ReceiptKeyOf(code), registry.ReceiptStatement(r))
	c.Propose(t, &registrypb.Command{Kind: &registrypb.Command_PutReceipt{PutReceipt: &registrypb.PutReceipt{Receipt: r}}})
}

func TestADisposalDoesNotMakeWhatStaysUncopied(t *testing.T) {
	t.Parallel()
	c := &testCentre{servicetest.NewCentre(t, servicetest.Waiting(0))}
	d := servicetest.NewItemDisposal(t, c.Centre)
	rec := d.Listed("table", map[string]string{
		"1.txt": "到期", "2.txt": "保留", "目录.csv": "档号,题名,日期,保管期限\n1,通知,20010305,10年\n2,章程,20010305,永久\n",
	})
	first, err := c.Ledger.State().Manifest(rec.GetRepository(), rec.GetManifestSequence())
	must(t, err)
	d.Destroy(servicetest.ItemID(rec, 1))
	if d.Current(rec).GetManifestSequence() == first.GetSequence() {
		t.Fatal("the disposal has not moved the record")
	}

	id := c.Enrol(t, fixture.MemberOf(t, "330100"))
	c.agreeWithHolder(t, "330100")
	c.confirmCopy(t, id, first)
	if x, err := c.Recovery.Exposure(t.Context(), time.Time{}, time.Time{}, time.Now()); err != nil || x.Backups != 1 || x.Uncopied != 0 {
		t.Errorf("with a receipt for the backup that brought the record: %+v, %v", x, err)
	}
}

// A drill says of each copy what came of it, and the report of one that failed names the copy.
func TestDrillReports(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	for _, text := range []string{"one", "two"} {
		c.Accepted(t, text)
		c.Register(t)
	}
	c.Certify(t)
	r := c.DrillReport(t, false)
	if r.Result() != drill.NotRun || len(r.Trials) != 1 || r.Trials[0].Cause != drill.NoCopy || r.Exposed.Backups != 2 || r.Exposed.Uncopied != 2 {
		t.Errorf("without any copy: %+v, exposed %+v", r, r.Exposed)
	}

	dir := c.copyHolder(t, "330100")
	r = c.DrillReport(t, false)
	if x := r.Trials[0]; r.Result() != drill.Back || x.Records != 1 || x.Files == 0 || x.Record == "" || r.By != "wang@330000" || r.Exposed.Uncopied != 0 {
		t.Errorf("with a copy: %+v, exposed %+v", r, r.Exposed)
	}
	if _, _, ok := r.RTO(); ok {
		t.Error("one record measures how long all take")
	}
	r = c.DrillReport(t, true)
	if _, back, ok := r.RTO(); r.Result() != drill.Back || r.Trials[0].Records != 2 || !back || !ok {
		t.Errorf("all records: %+v", r)
	}
	wantOffsite := func(verdict drill.Verdict) {
		t.Helper()
		d, err := c.Dossiers.Write(c.Caller(t, "registrar", identity.Registrar), nil)
		must(t, err)
		for _, row := range d.GetRows() {
			if id := row.GetId(); (id == "offsite" || id == "article-27") && row.GetVerdict() != string(verdict) {
				t.Errorf("the dossier's %s is %s (%s); want %s", id, row.GetVerdict(), row.GetEvidence(), verdict)
			}
		}
	}
	wantOffsite(drill.Met)

	packs, err := filepath.Glob(filepath.Join(dir, "data", "*", "*"))
	if err != nil || len(packs) == 0 {
		t.Fatal("no packs", err)
	}
	for _, p := range packs {
		if err := os.Remove(p); err != nil {
			t.Fatal(err)
		}
	}
	r = c.DrillReport(t, true)
	if x := r.Trials[0]; r.Result() != drill.Failed || x.Cause != drill.Absent || !strings.HasPrefix(x.Holder, "330100-") || x.Detail == "" {
		t.Errorf("with a sabotaged copy: %+v", r)
	}
	if _, back, ok := r.RTO(); back || !ok {
		t.Error("a recovery that does not end has a time")
	}
	wantOffsite(drill.NotMet)

	// One that is due does the same by itself, once.
	c.Config.DrillEvery = time.Hour
	c.RewireServices(t)
	due := time.Now().Add(2 * time.Hour)
	for range 2 {
		if err := c.Recovery.DrillDue(t.Context(), due); err != nil {
			t.Fatal(err)
		}
	}
	ctx := c.Caller(t, "wang", identity.Custodian)
	list, err := recovery.DrillsServer{Service: c.Recovery}.List(ctx, &nodepb.ListDrillsRequest{})
	if err != nil || len(list.GetDrills()) != 5 {
		t.Fatalf("%d drills are registered, %v; want 5", len(list.GetDrills()), err)
	}
	if r := c.Verified(t, list.GetDrills()[0]); r.By != drill.System || r.Result() != drill.Failed {
		t.Errorf("the one that was due: %+v", r)
	}
	if _, err := (recovery.DrillsServer{Service: c.Recovery}).List(ctx, &nodepb.ListDrillsRequest{Centre: "440000"}); !errors.Is(err, rpc.ErrElsewhere) {
		t.Errorf("drills of a centre that is not below this one: %v; want ErrElsewhere", err)
	}
}

func TestOfficersShowThatTheirSharesOpenTheKeys(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	c.Accepted(t, "one")
	c.Register(t)
	c.Certify(t)
	due := func(in time.Duration) string {
		t.Helper()
		items, err := c.Recovery.DueKeys(time.Now(), time.Now().Add(in))
		if err != nil {
			t.Fatal(err)
		}
		if len(items) == 0 {
			return ""
		}
		return items[0].GetText()
	}
	try := func(secret identity.Secret) (*drill.Report, error) {
		d, err := c.Recovery.TryKeys(c.Caller(t, "operator", identity.Operator), secret)
		if err != nil {
			return nil, err
		}
		return c.Verified(t, d), nil
	}
	if _, err := try(identity.Secret{1}); !errors.Is(err, rpc.ErrState) || due(1000*24*time.Hour) != "" {
		t.Errorf("without a split: %v, due %q", err, due(0))
	}
	if err := c.Recovery.Escrow(t.Context(), identity.Secret{1}, 2, 3); err != nil {
		t.Fatal(err)
	}
	if due(24*time.Hour) != "" || !strings.Contains(due(366*24*time.Hour), "never been tried") {
		t.Errorf("after the split %q is due today, %q within a year", due(24*time.Hour), due(366*24*time.Hour))
	}
	if _, err := try(identity.Secret{2}); !errors.Is(err, rpc.ErrInvalid) {
		t.Errorf("with other shares: %v; want ErrInvalid", err)
	}
	r, err := try(identity.Secret{1})
	if err != nil || r.Result() != drill.Back || len(r.Trials) != 2 || *r.Split != (drill.Split{Number: 1, Newest: 1, Threshold: 2, Shares: 3}) {
		t.Errorf("with the shares: %+v, %v", r, err)
	}
	if !strings.Contains(due(366*24*time.Hour), "last tried on 2") {
		t.Errorf("after that %q is due within a year", due(366*24*time.Hour))
	}
	// A random password, as the release makes them, lies in no earlier share.
	if err := datadir.WriteFile(datadir.RepositoryPasswordPath(c.Config, "330000-permanent-1"), []byte("random\n")); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Repos.Class(t.Context(), "permanent"); err != nil {
		t.Fatal(err)
	}
	if r, err = try(identity.Secret{1}); err != nil || r.Result() != drill.Failed || r.Count(drill.Failed) != 1 {
		t.Errorf("with a repository that was made since: %+v, %v", r, err)
	}
}

func TestDamagedDrillProgressIsFoundWhenNoDrillIsDue(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	c.Config.DrillEvery = time.Hour
	c.RewireServices(t)
	path := c.Config.Path("drills", "round.json")
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte("rot"), 0o600)); err != nil {
		t.Fatal(err)
	}
	beforeTheFirstCheckpoint := time.Now().AddDate(-1, 0, 0)
	if err := c.Recovery.DrillDue(t.Context(), beforeTheFirstCheckpoint); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(path); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the damaged file: %v; want it removed", err)
	}
}
