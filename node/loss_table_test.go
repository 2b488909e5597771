package node

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/disaster/offline"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/network/offsite"
	"dengbei/node/internal/people/units"
	"dengbei/node/internal/store/snapshotpath"
	"dengbei/node/internal/store/storage"
	"dengbei/node/nodepb"
	"dengbei/registry/papers/drill"
	"dengbei/registry/registrypb"
	"dengbei/replication/carrier"
)

// damagedNetwork has one repository of four backups, of which the second has lost a file.
type damagedNetwork struct {
	*orderNetwork
	media                       string
	purged, hit, disposed, kept *registrypb.Record
	lost                        bool // the record hit is
}

func newDamagedNetwork(t *testing.T, kind lossKind, everywhere bool) *damagedNetwork {
	d := &damagedNetwork{media: t.TempDir(), lost: kind.needed && everywhere}
	d.orderNetwork = newOrderNetwork(t, func(c *config.Config) { c.Carriers.Folders = []string{d.media} })
	centres := []*Node{d.Node, d.addHolder(t, "330100", 0)}

	d.purged, d.hit = d.Expired(t, "classified text")[0], d.Expired(t, largeText(1, "text of the damaged backup"))[0]
	d.disposed, d.kept = d.Expired(t, "expired text")[0], d.Expired(t, "kept text")[0]
	d.ListItems(t)
	d.settle(t)

	if !everywhere {
		centres = centres[:1]
	}
	spoil(t, d.hit, kind, centres...)
	d.notice(t, d.hit)
	return d
}

// sound returns the records that are kept and not lost.
func (d *damagedNetwork) sound(t *testing.T) (records []*registrypb.Record) {
	for _, rec := range []*registrypb.Record{d.purged, d.hit, d.disposed, d.kept} {
		if now := d.current(t, rec); storage.NotDestroyed(now) == nil && !(rec == d.hit && d.lost) {
			records = append(records, now)
		}
	}
	return records
}

func TestEverythingWorksOnTheRestAfterALoss(t *testing.T) {
	fixture.Slow(t)
	forEachLoss(t, func(t *testing.T, kind lossKind, everywhere bool) {
		d := newDamagedNetwork(t, kind, everywhere)
		for _, step := range []struct {
			name string
			run  func(*testing.T)
		}{
			{"receipts", d.countsCopies},
			{"new holder", func(t *testing.T) {
				d.addHolder(t, "330200", 0)
				d.settle(t)
				d.countsCopies(t)
			}},
			{"audits", d.audits}, {"check", d.checks}, {"drill", d.drills}, {"carrier", d.writesCarrier}, {"set", d.writesSet},
			{"giving up", func(t *testing.T) {
				if d.lost && kind.name == "tree pack" { // a destruction waits for no other kind
					d.giveUpRecords(t, d.hit)
				}
			}},
			{"purge", func(t *testing.T) { d.destroys(t, byPurge, d.purged, "classified text", true) }},
			{"disposal", func(t *testing.T) { d.destroys(t, byDisposal, d.disposed, "expired text", true) }},
			{"carrier after the orders", d.writesCarrier},
			{"purge of the damaged backup", func(t *testing.T) { d.destroys(t, byPurge, d.hit, "text of the damaged backup", !d.lost) }},
			{"audits at the end", d.audits},
		} {
			t.Log(step.name) // no subtest: what a step starts has to outlive it
			if step.run(t); t.Failed() {
				return
			}
		}
	})
}

func (d *damagedNetwork) countsCopies(t *testing.T) {
	for _, rec := range d.sound(t) {
		d.wantCopies(t, rec, len(d.holders))
	}
	if d.lost && storage.NotDestroyed(d.current(t, d.hit)) == nil {
		d.wantCopies(t, d.hit, -1)
	}

	safety, err := d.services.Offsite.Safety(t.Context())
	fixture.Must(t, err)
	r, hit := safety.GetRepositories()[0], d.current(t, d.hit)
	missed := d.lost && storage.NotDestroyed(hit) == nil && hit.GetGivenUpAtMillis() == 0
	if ownCounts := r.GetStandings()[0].GetObstacle() == ""; int(r.GetCopies()) != len(d.holders) || ownCounts == missed {
		t.Errorf("the safety page has %v; want %d other copies, and the own one only while no record is missed", r, len(d.holders))
	}
}

func (d *damagedNetwork) audits(t *testing.T) {
	for i := range 4 { // together they ask for nearly every piece
		fixture.Must(t, d.services.Offsite.AuditRound(t.Context(), time.Now(), []byte{byte(i)}))
	}
	holders, err := offsite.BackupsServer{Service: d.services.Offsite}.Holders(d.Caller(t, "wang", identity.Custodian), nil)
	fixture.Must(t, err)
	if all := holders.GetHolders(); len(all) != len(d.holders) ||
		slices.ContainsFunc(all, func(h *nodepb.Holder) bool { return h.GetFault() != "" || h.GetProvenAtMillis() == 0 }) {
		t.Errorf("the audits found %v; want every copy proven", all)
	}
}

type checkFindings struct {
	servicetest.Checks
	all []string
}

func (f *checkFindings) Send(r *nodepb.CheckReply) error {
	if r.GetFinding() != "" {
		f.all = append(f.all, r.GetFinding())
	}
	return nil
}

func (d *damagedNetwork) checks(t *testing.T) { d.wantCleanCheck(t) }

func (w *orderNetwork) wantCleanCheck(t *testing.T) {
	t.Helper()
	found := &checkFindings{Checks: servicetest.Checks{Ctx: w.Caller(t, "wang", identity.Custodian)}}
	if err := (offsite.BackupsServer{Service: w.services.Offsite}).Check(&nodepb.CheckRequest{ReadData: true}, found); err != nil || len(found.all) > 0 {
		t.Errorf("the check finds %q, %v; want nothing new", found.all, err)
	}
}

func (d *damagedNetwork) drills(t *testing.T) {
	d.Certify(t)
	trials := d.DrillReport(t, true).Trials
	if len(trials) != len(d.holders) || slices.ContainsFunc(trials, func(x drill.Trial) bool {
		return x.Result != drill.Back || int(x.Records) != len(d.sound(t))
	}) {
		t.Errorf("the drill has %+v; want %d records back from each holder", trials, len(d.sound(t)))
	}
}

// wantOnCarriers joins carriers, and reads every sound record from the result.
func (d *damagedNetwork) wantOnCarriers(t *testing.T, dirs ...string) {
	j, err := carrier.NewJoin(t.TempDir())
	fixture.Must(t, err)
	for _, dir := range dirs {
		o, err := carrier.Open(dir)
		fixture.Must(t, err)
		_, err = j.Add(t.Context(), o, func(int) {})
		fixture.Must(t, errors.Join(err, o.Close()))
	}
	settled, errSettle := j.Settle()
	joined, err := j.Repositories()
	if err = errors.Join(err, errSettle); err != nil || settled.Kept+len(settled.Missing) > 0 || len(joined) != 1 || !joined[0].Whole() {
		t.Fatalf("the join is %+v, %+v, %v; want the repository whole", settled, joined, err)
	}

	files, err := chunkstore.Open(j.Path(fixture.Owned))
	fixture.Must(t, err)
	repo, err := d.base.Repos.OpenThrough(t.Context(), fixture.Owned, files)
	fixture.Must(t, err)
	for _, rec := range d.sound(t) {
		fixture.Must(t, d.readFrom(t.Context(), repo, rec))
	}
}

func (d *damagedNetwork) readFrom(ctx context.Context, repo *repository.Repository, rec *registrypb.Record) error {
	bag, err := d.base.Repos.OpenBagIn(ctx, rec, repo)
	if err != nil {
		return err
	}
	snapshot, err := digest.Parse(rec.GetSnapshot())
	if err == nil {
		_, _, err = bag.Check.Run(ctx, snapshot, snapshotpath.BagOf(rec), bag.Want)
	}
	return err
}

func (d *damagedNetwork) writesCarrier(t *testing.T) { d.wantOnCarriers(t, d.loadCarrier(t)) }

func (d *damagedNetwork) loadCarrier(t *testing.T) (dir string) {
	l := &servicetest.LoadStream{Ctx: d.Caller(t, "wang", identity.Custodian), Dir: t.TempDir(), Number: "K-1"} // never reported, so each has everything
	fixture.Must(t, offsite.CarriersServer{Service: d.services.Offsite}.Load(&nodepb.LoadRequest{Set: "sealed", SizeBytes: 1 << 30, Number: l.Number}, l))
	return l.Dir
}

func (d *damagedNetwork) writesSet(t *testing.T) {
	ctx, cancel := context.WithCancel(d.Caller(t, "wang", identity.Custodian))
	defer cancel()
	fixture.RunUntilEnd(t, func(context.Context) { _, _ = d.services.Offline.Job().Run(ctx) })

	server := offline.Server{Service: d.services.Offline}
	run, err := server.Write(ctx, &nodepb.WriteSetRequest{Set: "a", Medium: "drive", Folder: d.media, OwnDisk: true, WithoutEscrow: true})
	await(t, "the set", func() bool {
		if err == nil {
			run, err = server.Run(ctx, nil)
		}
		return err != nil || !strings.HasSuffix(run.GetState(), "ing")
	})
	if left := run.GetIncomplete(); err != nil || run.GetState() != "done" || len(left) != int(left["lost"]) || (len(left) == 1) != d.lost {
		t.Fatalf("the set is %v, %v; want it done, and to leave out only what is lost", run, err)
	}
	d.wantOnCarriers(t, carrier.WithParts(filepath.Join(d.media, run.GetMedia()[0]))...)
}

// destroys takes a record out. Its text is then at no centre, or the paper names that centre as open.
func (d *damagedNetwork) destroys(t *testing.T, destroy deletionKind, rec *registrypb.Record, text string, closes bool) {
	paper := destroy(t, d.orderNetwork, d.current(t, rec))()
	for _, n := range append([]*Node{d.Node}, d.holders...) {
		if has := d.hasText(t, n.repositoryDir(), text); has && !paper.open[n.serverID] || closes && !paper.deleted[n.serverID] {
			t.Errorf("%s has the text: %t, and the paper has %+v, %v", n.serverID, has, paper.deleted, paper.places)
		}
	}
	d.countsCopies(t)
}

func TestVersionsExpireAfterALoss(t *testing.T) {
	fixture.Slow(t)
	forEachLoss(t, func(t *testing.T, kind lossKind, everywhere bool) {
		w := newOrderNetwork(t)
		centres := []*Node{w.Node, w.addHolder(t, "330100", 0)}
		signed := w.Offer(t, &nodepb.ProposeUnitAgreementRequest{Use: true, Retention: &registrypb.RetentionRule{Daily: 1}})
		_, err := units.RegistrantsServer{Service: w.services.Units}.Agree(w.Caller(t, "unit", identity.Registrant), signed)
		fixture.Must(t, err)

		var versions []*registrypb.Record
		for i := range byte(3) {
			v := w.Version(t, "db", largeText(i, "version"))
			fixture.Must(t, w.services.Series.Submit(v))
			id := servicetest.IDOf(t, v.Reply)
			w.Accept(t, id)
			w.Register(t)
			w.ListItems(t)
			versions = append(versions, w.RecordsOf(t, id)[0])
		}
		w.settle(t)
		if !everywhere {
			centres = centres[:1]
		}
		spoil(t, versions[1], kind, centres...)
		w.notice(t, versions[1])

		w.pass(t, 3*oneDay)
		w.reclaim(t)
		lost := kind.needed && everywhere
		if first, second := w.current(t, versions[0]), w.current(t, versions[1]); !first.GetExpired() || second.GetExpired() == lost {
			t.Errorf("expired: the first %t, the second %t; want all but a lost one", first.GetExpired(), second.GetExpired())
		}
		if _, err := os.Stat(centres[0].pathOf(t, versions[0].GetRepository(), "snapshots/"+versions[0].GetSnapshot())); err == nil {
			t.Error("the snapshot of the expired version is still there")
		}
		w.wantCopies(t, versions[2], 1)
	})
}
