package node

import (
	"bytes"
	"crypto/ed25519"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/node/client/handover"
	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/custody/preservation"
	"dengbei/node/internal/custody/purge"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/fixture/storagetest"
	"dengbei/node/internal/host/beijing"
	"dengbei/node/internal/network/offsite"
	"dengbei/node/internal/people/units"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/store/volumes"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/life"
	"dengbei/registry/papers/appraisal"
	"dengbei/registry/registrypb"
	"dengbei/replication/manifest"
)

const doomedText = "the text that has to go"

// deletionPaper is what a purge report or a certificate of destruction says.
type deletionPaper struct {
	open    map[string]bool // by server ID: it is named as one that may still have the content
	deleted map[string]bool // by server ID: it is named as one that has deleted it
	places  []string        // kind and subject
	page    string          // in Chinese
}

// deletionKind takes a record out of the network, and returns a function that reads the paper about it.
type deletionKind func(t *testing.T, w *orderNetwork, rec *registrypb.Record) func() deletionPaper

func forEachDeletion(t *testing.T, test func(*testing.T, deletionKind)) {
	t.Parallel()
	for name, kind := range map[string]deletionKind{"purge": byPurge, "disposal": byDisposal} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, kind)
		})
	}
}

func newDeletionPaper(places []*nodepb.OtherCopy, page string) deletionPaper {
	p := deletionPaper{open: map[string]bool{}, deleted: map[string]bool{}, page: page}
	for _, c := range places {
		p.places = append(p.places, c.GetKind()+" "+c.GetSubject())
	}
	return p
}

// discover registers what has become known of the machines and media of all orders.
func (w *orderNetwork) discover(t *testing.T) {
	t.Helper()
	_, err := w.services.Whereabouts.Job().Run(t.Context())
	fixture.Must(t, errors.Join(err, w.services.Preservation.NoteReturns(t.Context())))
}

func byPurge(t *testing.T, w *orderNetwork, rec *registrypb.Record) func() deletionPaper {
	server, deputy := purge.Server{Service: w.Purge}, w.Caller(t, "deputy", identity.Registrar)
	_, err := server.Approve(deputy, &nodepb.ApprovePurgeRequest{Number: rec.GetNumber(), Id: w.Block(t, rec.GetNumber()).GetId()})
	fixture.Must(t, err)
	for range 2 { // the first attempt may wait for a holder
		_, err := w.Purge.Jobs()[0].Run(t.Context())
		fixture.Must(t, err)
		w.settle(t)
	}

	return func() deletionPaper {
		w.discover(t)
		report, err := server.Report(deputy, &nodepb.ShowPurgeRequest{Number: rec.GetNumber()})
		if err != nil || report.GetPurge().GetPurgedAtMillis() == 0 {
			t.Fatalf("the purge is %v, %v; want it ordered", report.GetPurge(), err)
		}
		p := newDeletionPaper(report.GetPurge().GetOpenPlaces(), string(report.GetFile()))
		for _, c := range report.GetPurge().GetCentres() {
			p.deleted[c.GetCentre()], p.open[c.GetCentre()] = c.GetDeletedAtMillis() != 0, c.GetHadFiles() && c.GetDeletedAtMillis() == 0
		}
		return p
	}
}

func byDisposal(t *testing.T, w *orderNetwork, rec *registrypb.Record) func() deletionPaper {
	server, deputy := preservation.DisposalsServer{Service: w.services.Preservation}, w.Caller(t, "deputy", identity.Registrar)
	x, _ := w.DestructionOf(t, rec)
	id := fmt.Sprintf("%x", x.ID)
	for range 2 {
		_, err := server.Release(deputy, &nodepb.ReleaseDisposalRequest{Id: id, Witnesses: []string{"甲", "乙"}})
		fixture.Must(t, err)
		w.settle(t)
	}

	return func() deletionPaper {
		w.discover(t)
		d, err := server.Show(deputy, &nodepb.ShowDisposalRequest{Id: id})
		if err != nil || len(d.GetReleases()) == 0 {
			t.Fatalf("the disposal is %v, %v; want an order", d, err)
		}
		papers, err := handover.DisposalPapers(w.ledger.State().Divisions(), d)
		fixture.Must(t, err)
		var page strings.Builder
		fixture.Must(t, appraisal.Render(&page, papers, "zh-CN", appraisal.PaperCertificate))

		order := d.GetReleases()[len(d.GetReleases())-1]
		p := newDeletionPaper(order.GetOtherCopies(), page.String())
		for _, c := range order.GetCopies() {
			p.deleted[c.GetCentre()], p.open[c.GetCentre()] = c.GetDeletedAtMillis() != 0, c.GetDeletedAtMillis() == 0
		}
		return p
	}
}

// names fails unless the paper has these open places and no others, and prints them.
func (p deletionPaper) names(t *testing.T, places ...string) {
	t.Helper()
	if !slices.Equal(p.places, places) {
		t.Errorf("the open places are %q; want %q", p.places, places)
	}
	for _, place := range places {
		if _, subject, _ := strings.Cut(place, " "); !strings.Contains(p.page, ">"+subject+"<") || !strings.Contains(p.page, "可能仍有残留") {
			t.Errorf("the page does not print %s as open", subject)
		}
	}
}

// dates fails unless the paper has one later event of each kind.
func (p deletionPaper) dates(t *testing.T, kinds ...string) {
	t.Helper()
	for _, kind := range kinds {
		if n := strings.Count(p.page, `<li data-kind="`+kind+`">20`); n != 1 {
			t.Errorf("the paper dates %s %d times; want once", kind, n)
		}
	}
}

// keepsRows fails unless the paper has all times in the rows of an earlier print.
func (p deletionPaper) keepsRows(t *testing.T, earlier deletionPaper) {
	t.Helper()
	rows := regexp.MustCompile(`<td>\d{4}-\d\d-\d\d [^<]*</td>.*`).FindAllString(earlier.page, -1)
	if len(rows) == 0 {
		t.Error("the earlier paper has no time")
	}
	for _, row := range rows {
		if strings.Count(p.page, row) < strings.Count(earlier.page, row) {
			t.Errorf("the paper has lost %s", row)
		}
	}
}

// hasText decrypts every pack in the directory of a repository, whatever index or snapshot it has, and searches it.
func (w *orderNetwork) hasText(t *testing.T, dir, text string) bool {
	t.Helper()
	own, err := w.base.Repos.Registered(t.Context(), filepath.Base(dir))
	fixture.Must(t, err)
	packs, err := filepath.Glob(filepath.Join(dir, "data", "*", "*"))
	fixture.Must(t, err)

	for _, path := range packs {
		b, err := os.ReadFile(path)
		fixture.Must(t, err)
		end := len(b) - 4
		blobs, err := own.Repo.OpenHeader(b[end-int(binary.LittleEndian.Uint32(b[end:])):end], int64(len(b)))
		fixture.Must(t, err)
		for _, blob := range blobs {
			plain, err := own.Repo.DecodeBlob(nil, b[blob.Offset:][:blob.Length], blob)
			if err == nil && bytes.Contains(plain, []byte(text)) { // nobody reads a blob that has rotted
				return true
			}
		}
	}
	return false
}

func (n *Node) repositoryDir() string {
	return n.base.Holdings.Volumes.Location(fixture.Owned, n.cfg.Centre != "330000")
}

// wantAt fails unless a centre has the text and is open on the paper, or has it not and is named as having deleted it.
func (w *orderNetwork) wantAt(t *testing.T, p deletionPaper, n *Node, stays bool) {
	t.Helper()
	if has := w.hasText(t, n.repositoryDir(), doomedText); has != stays || p.open[n.serverID] != stays || p.deleted[n.serverID] == stays {
		t.Errorf("%s has the text: %t, is open: %t, has deleted: %t; want it to stay: %t", n.serverID, has, p.open[n.serverID], p.deleted[n.serverID], stays)
	}
}

// givePacks puts the packs in a directory on a holder's disk, without a receipt.
func givePacks(t *testing.T, dir string, n *Node) {
	t.Helper()
	_, err := n.base.Holdings.Store(fixture.Owned, true)
	fixture.Must(t, err)
	servicetest.CopyInto(t, filepath.Join(dir, "data"), filepath.Join(n.repositoryDir(), "data"))
}

// declareLost registers a loss of a centre that has no holder.
func (w *orderNetwork) declareLost(t *testing.T, id string, files []string, records ...uint64) {
	t.Helper()
	w.declare(t, &registrypb.DeclareLoss{Repository: id, LostFiles: files, LostRecords: records})
}

func (w *orderNetwork) declare(t *testing.T, c *registrypb.DeclareLoss) {
	t.Helper()
	keys, err := w.keys.Signing()
	fixture.Must(t, err)
	fixture.Must(t, w.base.Storage.Rewrite(t.Context(), c.GetRepository(), func(r *storage.Rewriter) error {
		return r.Release(nil, func(m *registrypb.Manifest) error {
			c.Authority, c.Head, c.Manifest = "330000", m.GetParent(), m
			c.Signature = ed25519.Sign(keys.Receipt, registry.DataLossStatement(fixture.Origin, c))
			_, err := w.ledger.ProposeOne(t.Context(), &registrypb.Command{Kind: &registrypb.Command_DeclareLoss{DeclareLoss: c}})
			return err
		})
	}))
}

func TestHolderInItsFirstCopyDeletesAndStaysOpen(t *testing.T) {
	t.Parallel()
	w := newOrderNetwork(t)
	rec := w.Expired(t, doomedText, "stays")[0]
	first := w.addHolder(t, "330100", oneDay)
	w.settle(t)
	late := w.enrolHolder(t, "330200", oneDay)
	givePacks(t, w.repositoryDir(), late)

	paper := byPurge(t, w, rec)
	w.wantAt(t, paper(), first, false)
	w.wantAt(t, paper(), late, true)
	fixture.Must(t, late.base.Storage.FollowAll(t.Context()))
	if has := w.hasText(t, late.repositoryDir(), doomedText); has || !paper().open[late.serverID] {
		t.Errorf("it has the text: %t, the paper is %v; want the text gone, and no confirmation while files may still come", has, paper().open)
	}

	w.startHolder(t, late)
	w.settle(t)
	w.wantAt(t, paper(), late, false)
	paper().names(t)
}

func TestCentreThatIsNoHolderAnswersForWhatItHasFetched(t *testing.T) {
	forEachDeletion(t, func(t *testing.T, destroy deletionKind) {
		w := newOrderNetwork(t)
		rec := w.Expired(t, doomedText, "stays")[0]
		w.addHolder(t, "330100", oneDay)
		w.addHolder(t, "330200", oneDay)
		w.settle(t)
		spare, empty, ended := w.enrolHolder(t, "330102", oneDay), w.enrolHolder(t, "330105", oneDay), w.enrolHolder(t, "330106", oneDay)
		givePacks(t, w.repositoryDir(), spare)
		givePacks(t, w.repositoryDir(), ended)
		w.Propose(t, &registrypb.Command{Kind: &registrypb.Command_PutAgreement{PutAgreement: &registrypb.PutAgreement{By: "330000",
			Agreement: &registrypb.Agreement{Id: "330106", Owner: "330000", Holder: "330106", Ended: true}}}})

		paper := destroy(t, w, rec)
		w.wantAt(t, paper(), spare, true)
		for _, n := range []*Node{spare, empty, ended} {
			fixture.Must(t, n.base.Storage.FollowAll(t.Context()))
		}
		p := paper()
		w.wantAt(t, p, spare, false)
		w.wantAt(t, p, ended, false)
		if p.open[empty.serverID] || p.deleted[empty.serverID] {
			t.Errorf("the paper is %v, %v; want it silent about %s, which had nothing", p.open, p.deleted, empty.serverID)
		}
	})
}

// A revert leaves a holder the packs of a backup that the registry has forgotten.
func TestUnlistedPacksStayAndKeepThePaperOpen(t *testing.T) {
	fixture.Slow(t)
	forEachDeletion(t, func(t *testing.T, destroy deletionKind) {
		w := newOrderNetwork(t)
		rec := w.Expired(t, doomedText, "stays")[0]
		keeper, other := w.addHolder(t, "330100", oneDay), w.addHolder(t, "330200", oneDay)
		w.settle(t)

		own, err := w.base.Repos.Registered(t.Context(), fixture.Owned)
		fixture.Must(t, err)
		registered, _ := w.onDisk(t, fixture.Owned)
		text := doomedText + ", and a genuine delivery"
		batch := storage.Batch{Files: []storage.File{{Path: "/reverted", Content: io.NewSectionReader(strings.NewReader(text), 0, int64(len(text)))}}}
		_, err = storagetest.SnapshotInto(t, w.base.Repos, own, batch, nil)
		fixture.Must(t, err)
		givePacks(t, w.repositoryDir(), keeper)
		all, _ := w.onDisk(t, fixture.Owned)
		for _, file := range slices.DeleteFunc(all, func(f string) bool { return slices.Contains(registered, f) }) {
			name, _ := chunkstore.ParseName(file)
			fixture.Must(t, own.Files.Remove(t.Context(), name))
		}
		w.base.Repos.Forget(fixture.Owned)

		p := destroy(t, w, rec)()
		w.wantAt(t, p, w.Node, false)
		w.wantAt(t, p, other, false)
		w.wantAt(t, p, keeper, true)
		p.names(t, "unlisted_packs "+keeper.serverID+" "+fixture.Owned)
	})
}

func TestVolumeThatWasGivenUpKeepsThePaperOpen(t *testing.T) {
	forEachDeletion(t, func(t *testing.T, destroy deletionKind) {
		nas := config.Volume{Name: "nas", Path: filepath.Join(t.TempDir(), "nas")}
		fixture.Must(t, os.Mkdir(nas.Path, 0o700))
		w := newOrderNetwork(t)
		rec := w.Expired(t, doomedText, "stays")[0]
		holder := w.enrolHolder(t, "330100", oneDay)
		service := volumes.NewService(holder.base.Holdings.Volumes, holder.base.Storage)
		fixture.Must(t, errors.Join(service.Add(t.Context(), nas), service.Drain(config.DataVolume, false)))
		givePacks(t, w.repositoryDir(), holder)

		gone := strings.Replace(holder.repositoryDir(), nas.Path, nas.Path+".away", 1)
		fixture.Must(t, errors.Join(os.Rename(nas.Path, nas.Path+".away"), service.Drain(config.DataVolume, true), service.GiveUp(nas.Name, false)))
		w.startHolder(t, holder)
		w.settle(t)

		p := destroy(t, w, rec)()
		if !w.hasText(t, gone, doomedText) || w.hasText(t, holder.repositoryDir(), doomedText) || !p.open[holder.serverID] {
			t.Errorf("the paper is %v; want the text only on the volume, and %s open", p.open, holder.serverID)
		}
		w.wantAt(t, p, w.Node, false)
		p.names(t, "volume "+holder.serverID+" nas")
	})
}

// newLostSnapshot returns a centre with a sound record, and one whose snapshot is lost. The text is in the lost one, or else in the other.
func newLostSnapshot(t *testing.T, textIsLost bool) (w *orderNetwork, sound, lost *registrypb.Record) {
	w = newOrderNetwork(t)
	texts := map[bool]string{textIsLost: doomedText, !textIsLost: "stays"}
	sound, lost = w.Expired(t, texts[false])[0], w.Expired(t, texts[true])[0]
	w.Catalogued(t)
	w.EmptyQuarantine(t)

	name := "snapshots/" + lost.GetSnapshot()
	fixture.Must(t, os.Remove(filepath.Join(w.repositoryDir(), name)))
	w.declareLost(t, fixture.Owned, []string{name}, lost.GetSeq())
	return w, sound, lost
}

func TestPurgeOfARecordWithoutItsSnapshotStaysOpen(t *testing.T) {
	t.Parallel()
	w, sound, lost := newLostSnapshot(t, true)
	p := byPurge(t, w, lost)()
	if !p.open[w.serverID] {
		t.Errorf("the paper is %v; want the owner open", p.open)
	}
	p.names(t, "untraced "+fixture.Owned)
	fixture.Must(t, w.Restore(t, sound.GetNumber()))

	_, err := w.Purge.Jobs()[1].Run(t.Context())
	fixture.Must(t, err)
	officer := w.Caller(t, "deputy", identity.Registrar)
	shown, err := purge.Server{Service: w.Purge}.Show(officer, &nodepb.ShowPurgeRequest{Number: lost.GetNumber()})
	due, errDue := w.Purge.Due(officer)
	if err != nil || errDue != nil || shown.GetState() != "open" || len(due) != 1 {
		t.Errorf("the purge is %v, %v, and due is %v, %v; want it open, and in the inbox", shown, err, due, errDue)
	}
}

// putUnreadableReport registers a report on a carrier that no key of the centre opens, and returns its day.
func putUnreadableReport(t *testing.T, w *orderNetwork, at time.Time) (day string) {
	e := &registrypb.Event{Repository: fixture.Owned}
	fixture.Must(t, w.Outbox.Fill(e, life.Carried, map[string]string{ledger.EventCarrier: "{}"}))
	e.AtMillis = at.UnixMilli()
	e.Sealed[len(e.Sealed)-1]++

	_, err := w.ledger.ProposeOne(t.Context(), &registrypb.Command{Kind: &registrypb.Command_PutEvent{PutEvent: e}})
	fixture.Must(t, err)
	return at.In(beijing.Zone).Format(time.DateOnly)
}

// A centre that is recovered with older shares cannot read what it has registered since.
func TestPapersSayThatMediaCannotBeListed(t *testing.T) {
	forEachDeletion(t, func(t *testing.T, remove deletionKind) {
		w := newOrderNetwork(t)
		rec := w.Expired(t, doomedText)[0]
		w.Catalogued(t)
		paper := remove(t, w, rec)
		_, err := w.Purge.Jobs()[1].Run(t.Context())
		fixture.Must(t, err)

		putUnreadableReport(t, w, time.UnixMilli(rec.GetReceivedAtMillis()).Add(-time.Hour))
		before := paper()
		before.names(t)

		day := putUnreadableReport(t, w, time.Now())
		after := paper()
		if !slices.Equal(after.places, []string{"unknown_media " + day}) || !strings.Contains(after.page, "无法读取这期间的载体登记") {
			t.Errorf("the open places are %q; want the media of %s, on the page too", after.places, day)
		}

		open := regexp.MustCompile("清除尚不彻底|尚有副本未确认销毁")
		if open.MatchString(before.page) || !open.MatchString(after.page) || strings.Contains(after.page, "离线载体</th><td>无<") {
			t.Errorf("the paper must change from complete to open, and not say that no medium has the record: %s", after.page)
		}
	})
}

func TestDisposalOfARecordWithoutItsSnapshotStaysOpen(t *testing.T) {
	t.Parallel()
	w, sound, lost := newLostSnapshot(t, true)
	p := byDisposal(t, w, lost)()
	if !p.open[w.serverID] {
		t.Errorf("the paper is %v; want the owner open", p.open)
	}
	p.names(t, "untraced "+fixture.Owned)
	fixture.Must(t, w.Restore(t, sound.GetNumber()))
}

func TestALaterHolderGetsNoRowOnAnOpenPaper(t *testing.T) {
	forEachDeletion(t, func(t *testing.T, destroy deletionKind) {
		w, _, lost := newLostSnapshot(t, true)
		paper := destroy(t, w, lost)
		signed := paper()

		w.pass(t, 2*oneDay)
		later := w.addHolder(t, "330100", oneDay)
		w.settle(t)
		if p := paper(); !maps.Equal(p.open, signed.open) {
			t.Errorf("the paper was %v, and is %v; want no row for %s", signed.open, p.open, later.serverID)
		}
		paper().names(t, "untraced "+fixture.Owned)
	})
}

func TestDeletionBesideALossLeavesItsRemains(t *testing.T) {
	forEachDeletion(t, func(t *testing.T, destroy deletionKind) {
		w, sound, _ := newLostSnapshot(t, false)
		p := destroy(t, w, sound)()
		w.reclaim(t)
		w.wantAt(t, p, w.Node, false)
		p.names(t)
		if !w.hasText(t, w.repositoryDir(), "stays") {
			t.Error("what was left of the lost record is gone")
		}
	})
}

func TestAutomaticOrderLeavesAFileThatWasDeclaredLost(t *testing.T) {
	t.Parallel()
	w := newOrderNetwork(t)
	w.Expired(t, "a record")
	all, _ := w.onDisk(t, fixture.Owned)
	w.declareLost(t, fixture.Owned, all[:1])

	fixture.Must(t, (&guardedNetwork{orderNetwork: w, t: t}).order(unusedOrder(), all, nil))
	if left, _ := w.onDisk(t, fixture.Owned); !slices.Equal(left, all[:1]) {
		t.Errorf("%v is left; want %v", left, all[:1])
	}
}

// An expiry leaves a version's chunks in the packs that other versions need.
func TestPurgeOfAnExpiredVersion(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	for name, besideLoss := range map[string]bool{"sound": false, "beside a loss": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newOrderNetwork(t)
			signed := w.Offer(t, &nodepb.ProposeUnitAgreementRequest{Use: true, Retention: &registrypb.RetentionRule{Daily: 1}})
			_, err := units.RegistrantsServer{Service: w.services.Units}.Agree(w.Caller(t, "unit", identity.Registrant), signed)
			fixture.Must(t, err)

			var versions []*registrypb.Record
			for _, end := range []string{doomedText, "the text that stays for now"} {
				v := w.Version(t, "db", string(noise(0, 3<<20))+end)
				fixture.Must(t, w.services.Series.Submit(v))
				id := servicetest.IDOf(t, v.Reply)
				w.Accept(t, id)
				w.Register(t)
				w.ListItems(t)
				versions = append(versions, w.RecordsOf(t, id)[0])
			}
			w.pass(t, 3*oneDay)
			w.reclaim(t)
			id := versions[0].GetRepository()
			dir := w.base.Holdings.Volumes.Location(id, false)
			if rec, _ := w.ledger.State().RecordBySeq(versions[0].GetSeq()); !rec.GetExpired() || !w.hasText(t, dir, doomedText) {
				t.Fatalf("the first version is %v; want it expired, and its end left in a pack", rec)
			}

			var open []string
			if besideLoss {
				snapshot := "snapshots/" + versions[1].GetSnapshot()
				fixture.Must(t, os.Remove(filepath.Join(dir, snapshot)))
				w.declareLost(t, id, []string{snapshot}, versions[1].GetSeq())
				open = []string{"untraced " + id}
			}
			byPurge(t, w, versions[0])().names(t, open...)
			if !w.hasText(t, dir, "the text that stays") || !besideLoss && w.hasText(t, dir, doomedText) {
				t.Error("want the packs to have the second version, and without a loss not the first")
			}
		})
	}
}

// submitExpired submits a record whose retention term has ended, as its unit does.
func (w *orderNetwork) submitExpired(t *testing.T, text string) digest.Digest {
	t.Helper()
	sub := fixture.Submission(text)
	sub.Records[0].Metadata = []intake.Element{{Name: "年度", Value: "2001"}, {Name: "保管期限", Value: "10年"}}
	id, signature := w.Sign(t, sub)
	description, err := intake.Encode(sub)
	fixture.Must(t, err)

	stream := w.Deliver(t, text)
	announcement := stream.Messages[0].GetAnnouncement()
	announcement.Submission, announcement.Signature = description, signature
	fixture.Must(t, ingest.SubmissionsServer{Service: w.Ingest}.Submit(stream))
	return id
}

// The order cannot name the files of a lost record, by which carriers are found otherwise.
func TestCarrierWithALostRecordIsNamed(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	for name, storedAgain := range map[string]bool{"lost": false, "stored again": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newOrderNetwork(t)
			server, custodian := offsite.CarriersServer{Service: w.Offsite}, w.Caller(t, "wang", identity.Custodian)
			var id digest.Digest
			for i, text := range []string{"stays", doomedText} {
				id = w.submitExpired(t, text)
				w.Accept(t, id)
				w.Register(t)
				l := &servicetest.LoadStream{Ctx: custodian, Dir: t.TempDir(), Number: fmt.Sprint("K-", i)}
				fixture.Must(t, server.Load(&nodepb.LoadRequest{Set: "sealed", SizeBytes: 1 << 30, Number: l.Number}, l))
				description, err := l.Written.Encode()
				fixture.Must(t, err)
				_, err = server.Report(custodian, &nodepb.ReportCarrierRequest{Description: description})
				fixture.Must(t, err)
			}

			rec := w.RecordsOf(t, id)[0]
			w.Catalogued(t)
			w.EmptyQuarantine(t)
			m, err := w.ledger.State().Manifest(fixture.Owned, rec.GetManifestSequence())
			fixture.Must(t, err)
			text, err := w.base.Repos.Document(t.Context(), fixture.Owned, m.GetDigest())
			fixture.Must(t, err)
			doc, err := manifest.Parse(text)
			fixture.Must(t, err)
			var files []string
			for _, f := range doc.Added {
				if name, err := chunkstore.ParseName(f.Name); err == nil {
					store, err := w.base.Holdings.Store(fixture.Owned, false)
					fixture.Must(t, errors.Join(err, store.Files.Remove(t.Context(), name)))
					files = append(files, f.Name)
				}
			}
			w.declareLost(t, fixture.Owned, files, rec.GetSeq())

			if storedAgain {
				fixture.Must(t, w.base.Repos.Close(fixture.Owned, "a loss"))
				w.submitExpired(t, doomedText)
				fixture.Must(t, w.Pipeline.Inspect(t.Context(), id))
				w.Register(t)
				if now := w.RecordsOf(t, id)[0]; now.GetRelocatedAtMillis() == 0 {
					t.Fatalf("the record is %v; want it stored again", now)
				}
			}
			if p := byDisposal(t, w, rec)(); !strings.Contains(p.page, "K-1<") || strings.Contains(p.page, "K-0<") {
				t.Error("want the certificate to name the carrier with the record, and not the other")
			}
		})
	}
}
