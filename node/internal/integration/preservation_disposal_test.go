package integration

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/check"
	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/custody/preservation"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/network/checkpoint"
	"dengbei/node/internal/network/offsite"
	"dengbei/node/internal/store/storage"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/certificate"
	"dengbei/registry/intake"
	"dengbei/registry/life"
	"dengbei/registry/papers/appraisal"
	"dengbei/registry/registrypb"
)

// carry writes all backups to a carrier of a set of its own, without what was destroyed.
func (c *testCentre) carry(t *testing.T, number string) {
	t.Helper()
	l := &servicetest.LoadStream{Ctx: c.Caller(t, "archivist", identity.Custodian), Dir: t.TempDir(), Number: number}
	s := offsite.CarriersServer{Service: c.Offsite}
	if err := s.Load(&nodepb.LoadRequest{Set: number, SizeBytes: 1 << 30, Number: number}, l); err != nil {
		t.Fatalf("carrier %s: %v", number, err)
	}
	description, err := l.Written.Encode()
	if err == nil {
		_, err = s.Report(l.Ctx, &nodepb.ReportCarrierRequest{Description: description})
	}
	if err != nil {
		t.Fatalf("carrier %s: %v", number, err)
	}
}

func TestOnlyWhatIsOnTheOrderIsDestroyed(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t, servicetest.Waiting(0))
	records := c.Expired(t, "only one has this", "two have this", "two have this", "stays")
	later := c.Expired(t, "two have this", "later")
	gone, stays := records[:2], append(slices.Clone(records[2:]), later...)
	c.Certify(t)
	c.carry(t, "K-01")

	d := c.Destroyed(t, gone...)
	if due, err := c.Preservation.DueDisposals(time.Now(), time.Time{}); err != nil || len(due) != 1 || !strings.Contains(due[0].GetText(), "K-01") ||
		!slices.Equal(d.GetReleases()[0].GetCarriers(), []string{"K-01"}) {
		t.Errorf("due are %v, %v; want the carrier, which nobody but people can destroy", due, err)
	}
	c.carry(t, "K-02")
	if d.GetState() != preservation.DisposalDone || len(d.GetReleases()) != 1 || len(d.GetReleases()[0].GetCopies()) != 1 ||
		d.GetReleases()[0].GetCopies()[0].GetDeletedAtMillis() == 0 ||
		!slices.Equal(d.GetReleases()[0].GetWitnesses(), []string{"监销员甲", "监销员乙"}) {
		t.Errorf("released: %v; want it done, witnessed, and signed for by the centre", d)
	}
	own := c.Sound(t)
	for content, want := range map[string]bool{"only one has this": false, "two have this": true, "stays": true, "later": true} {
		if got := servicetest.Has(own, content); got != want {
			t.Errorf("the repository has %q: %t; want %t", content, got, want)
		}
	}
	for _, r := range stays {
		if err := c.Restore(t, r.GetNumber()); err != nil {
			t.Errorf("record %s does not come back: %v", r.GetNumber(), err)
		}
	}
	for _, r := range gone {
		if err := c.Restore(t, r.GetNumber()); !errors.Is(err, registry.ErrDestroyed) {
			t.Errorf("restore of a destroyed record = %v; want ErrDestroyed", err)
		}
	}

	// Neither that attempt nor one beside a kept record counts as a restore of it.
	c.Restored(t, c.Caller(t, "custodian", identity.Custodian), &nodepb.RestoreRequest{
		Selection: &nodepb.Selection{Numbers: []string{stays[0].GetNumber(), gone[0].GetNumber()}},
	})
	_, err := c.Outbox.Some(t.Context())
	must(t, err)
	must(t, c.Ledger.State().RecordEvents(gone[0].GetSeq(), []life.Event{life.Restored}, func(e *registrypb.Event) {
		t.Errorf("a destroyed record is called restored: %v", e)
	}))

	// Record and certificate stay, and anybody can be shown what became of it.
	c.Certify(t)
	show := &nodepb.ShowRecordRequest{Number: gone[0].GetNumber(), Events: 100}
	service, reader := c.RecordsServer(), c.Caller(t, "unit", identity.Registrant)
	v, err := service.Show(reader, show)
	if err != nil || v.GetState() != "destroyed" || v.GetTitle() != "a record" ||
		!slices.ContainsFunc(v.GetEvents(), func(e *nodepb.RecordEvent) bool { return e.GetKind() == string(life.Destroy) }) {
		t.Errorf("Show = %v, %v; want it destroyed, with title and history", v, err)
	}
	raw, err := c.Certificates.Certificate(reader, show)
	if err != nil {
		t.Fatal(err)
	}
	status, err := c.Certificates.Status(reader, show)
	if err != nil {
		t.Fatal(err)
	}
	policy, err := c.Ledger.State().Policy()
	if err != nil {
		t.Fatal(err)
	}
	held, err := certificate.Verify(raw.GetCertificate(), policy)
	if err != nil {
		t.Fatal(err)
	}
	if e, err := certificate.VerifyStatus(status.GetFile(), policy); err != nil || !e.Concerns(held) ||
		!strings.Contains(e.Refusal().Error(), "destroyed by order") {
		t.Errorf("VerifyStatus = %+v, %v; want the destruction of that record", e, err)
	}
	if err := checkpoint.RecheckLog(t.Context(), c.Ledger.State(), 0); err != nil {
		t.Errorf("the log is no longer what its records give: %v", err)
	}

	// The same content again is a new record, and the repository goes on.
	again := c.Expired(t, "only one has this", "new")
	if err := c.Restore(t, again[0].GetNumber()); err != nil {
		t.Errorf("content that was destroyed, registered again: %v", err)
	}
	c.Sound(t)
}

func TestDisposalTakesTwoAndTime(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t, servicetest.Waiting(time.Hour))
	records := c.Expired(t, "one", "two")
	s, first, second := preservation.DisposalsServer{Service: c.Preservation}, c.Caller(t, "registrar", identity.Registrar), c.Caller(t, "deputy", identity.Registrar)
	impatient, cancel := context.WithTimeout(first, 200*time.Millisecond)
	defer cancel()
	if due, err := s.Due(impatient, &nodepb.DueRecordsRequest{}); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("Due = %v, %v while the catalogue is behind; want it to wait", due, err)
	}
	c.Catalogued(t)
	if due, err := s.Due(first, &nodepb.DueRecordsRequest{}); err != nil || len(due.GetRecords()) != 2 || due.GetRecords()[0].GetFormed() != 2001 {
		t.Errorf("Due = %v, %v; want the two whose term has ended", due, err)
	}
	d := c.Appraised(t, records...)
	c.Catalogued(t)
	if due, err := s.Due(first, &nodepb.DueRecordsRequest{}); err != nil || len(due.GetRecords()) != 0 {
		t.Errorf("Due of what is appraised = %v, %v", due, err)
	}
	decide := &nodepb.DecideDisposalRequest{Id: d.GetId()}
	if _, err := s.Approve(first, decide); !errors.Is(err, registry.ErrSameAppraiser) {
		t.Errorf("Approve by who prepared it = %v; want ErrSameAppraiser", err)
	}
	release := &nodepb.ReleaseDisposalRequest{Id: d.GetId(), Witnesses: []string{"甲", "乙"}}
	if _, err := s.Release(second, release); !errors.Is(err, registry.ErrNotAppraised) {
		t.Errorf("Release before an approval = %v", err)
	}
	if d, err := s.Approve(second, decide); err != nil || d.GetState() != preservation.DisposalApproved ||
		time.Until(time.UnixMilli(d.GetReleasableAtMillis())) < 50*time.Minute {
		t.Fatalf("Approve = %v, %v; want it approved, and an hour to wait", d, err)
	}
	if _, err := s.Release(second, release); !errors.Is(err, registry.ErrDisposalWaits) {
		t.Errorf("Release before its time = %v; want ErrDisposalWaits", err)
	}
	if _, err := s.Stop(first, decide); !errors.Is(err, rpc.ErrInvalid) {
		t.Errorf("Stop without a reason = %v", err)
	}
	decide.Reason = "名单有误"
	if d, err := s.Stop(first, decide); err != nil || d.GetState() != preservation.DisposalStopped || d.GetStoppedWhy() != "名单有误" {
		t.Errorf("Stop = %v, %v", d, err)
	}
	for _, r := range records {
		if err := c.Restore(t, r.GetNumber()); err != nil {
			t.Errorf("record %s: %v", r.GetNumber(), err)
		}
	}
	c.tooEarly(t)
}

// What happens to a record between its appraisal and the order counts.
func TestARecordThatHasToStayAfterAllIsNotDestroyed(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t, servicetest.Waiting(0))
	records := c.Expired(t, "kept", "converted")
	s, first, second := preservation.DisposalsServer{Service: c.Preservation}, c.Caller(t, "registrar", identity.Registrar), c.Caller(t, "deputy", identity.Registrar)
	approved := func(year int, rec *registrypb.Record) (string, error) {
		d, err := s.Appraise(first, &nodepb.AppraiseRequest{Report: servicetest.ReportUntil(t, year, rec)})
		if err == nil {
			_, err = s.Approve(second, &nodepb.DecideDisposalRequest{Id: d.GetId()})
		}
		return d.GetId(), err
	}
	next := registry.Year(time.Now().UnixMilli()) + 1
	for i, meanwhile := range []func() error{
		func() error { _, err := approved(next+1, records[0]); return err },
		func() error {
			c.Pipeline.NoteConversion(records[1].GetNumber(), "another", "330000/unit", time.Now())
			_, err := c.Outbox.Some(t.Context())
			return err
		},
	} {
		id, err := approved(appraisal.Destroy, records[i])
		if err := errors.Join(err, meanwhile()); err != nil {
			t.Fatal(err)
		}
		if _, err := s.Release(second, &nodepb.ReleaseDisposalRequest{Id: id, Witnesses: []string{"甲", "乙"}}); !errors.Is(err, rpc.ErrState) {
			t.Errorf("Release of record %d = %v; want ErrState", i, err)
		}
	}
	for _, tt := range []struct {
		year int
		want error
	}{{next, rpc.ErrState}, {appraisal.Permanent, nil}, {next + 50, rpc.ErrState}} {
		if _, err := approved(tt.year, records[0]); !errors.Is(err, tt.want) {
			t.Errorf("then a term until %d = %v; want %v", tt.year, err, tt.want)
		}
	}
}

// One officer holds a record, two let it go, and nothing of it is destroyed in between, whatever else is.
func TestHeldRecordStays(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t, servicetest.Waiting(0))
	records := c.Expired(t, "wanted by a court", "nobody wants this")
	s, first, second := preservation.DisposalsServer{Service: c.Preservation}, c.Caller(t, "registrar", identity.Registrar), c.Caller(t, "deputy", identity.Registrar)
	d := c.Appraised(t, records...)
	if _, err := s.Approve(second, &nodepb.DecideDisposalRequest{Id: d.GetId()}); err != nil {
		t.Fatal(err)
	}
	release := &nodepb.ReleaseDisposalRequest{Id: d.GetId(), Witnesses: []string{"甲", "乙"}}
	// What is in a snapshot may be registered, with the reply on its way: its files must stay.
	pending := c.Accepted(t, "being registered")
	c.Snapshotted(t, pending, func(*registrypb.RegisterSubmission) {})
	if _, err := s.Release(second, release); !errors.Is(err, rpc.ErrState) {
		t.Errorf("Release while a submission is being registered = %v; want ErrState", err)
	}
	c.Register(t)
	if err := c.Restore(t, c.RecordsOf(t, pending)[0].GetNumber()); err != nil {
		t.Errorf("the submission that was being registered: %v", err)
	}
	hold := &nodepb.HoldRecordRequest{Number: records[0].GetNumber(), Reason: "法院调查"}
	if h, err := s.Hold(c.Caller(t, "archivist", identity.Custodian), hold); err != nil || len(h.GetHolds()) != 1 ||
		h.GetHolds()[0].GetReason() != "法院调查" {
		t.Fatalf("Hold = %v, %v", h, err)
	}
	if d, err := s.Release(second, release); err != nil || d.GetState() != preservation.DisposalApproved || d.GetDestroyed() != 1 {
		t.Fatalf("Release = %v, %v; want one of two destroyed", d, err)
	}
	if err := c.Restore(t, records[0].GetNumber()); err != nil {
		t.Errorf("the held record: %v", err)
	}
	if _, err := s.Release(second, release); !errors.Is(err, registry.ErrHeld) {
		t.Errorf("Release of what is held = %v; want ErrHeld", err)
	}
	if _, err := s.Appraise(first, &nodepb.AppraiseRequest{Report: servicetest.ReportOn(t, records[0])}); !errors.Is(err, registry.ErrHeld) {
		t.Errorf("Appraise of what is held = %v; want ErrHeld", err)
	}
	if _, err := s.Lift(first, hold); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Lift(first, hold); !errors.Is(err, rpc.ErrState) {
		t.Errorf("Lift by one officer twice = %v", err)
	}
	if _, err := s.Release(second, release); !errors.Is(err, registry.ErrHeld) {
		t.Errorf("Release after one officer's word = %v; want ErrHeld", err)
	}
	if _, err := s.Lift(second, hold); err != nil {
		t.Fatal(err)
	}
	if d, err := s.Release(second, release); err != nil || d.GetState() != preservation.DisposalDone {
		t.Errorf("Release after two = %v, %v; want it done", d, err)
	}
	c.Sound(t)
}

// What an order has released goes, whatever comes between it and the deletion, and does not come back with the next backup.
func TestCrashBetweenOrderAndDeletion(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	for _, mishap := range []string{"the process ends", "the deletion fails", "the reply is lost"} {
		t.Run(mishap, func(t *testing.T) {
			t.Parallel()
			c := newTestCentre(t, servicetest.Waiting(0))
			records := c.Expired(t, "doomed", "stays")
			x, r := c.DestructionOf(t, records[0])
			var reply error // to the order, which is registered all the same
			if mishap == "the reply is lost" {
				reply = rpc.ErrOutcomeUnknown
			}
			ordered := false
			err := c.Storage.Rewrite(t.Context(), r.GetId(), func(w *storage.Rewriter) error {
				order, surplus, err := x.OrderFor(t.Context(), r, w)
				if err != nil || order == nil {
					return err
				}
				return w.Release(surplus, func(m *registrypb.Manifest) error {
					err := x.Register(t.Context(), order, m)
					ordered = err == nil
					return cmp.Or(err, reply)
				})
			})
			if !errors.Is(err, reply) || !ordered {
				t.Fatalf("the order is registered: %t, %v", ordered, err)
			}
			switch mishap {
			case "the process ends":
				c.Repos.Forget(r.GetId())
				fallthrough
			case "the deletion fails":
				records = append(records, c.Expired(t, "comes later")...)
			}
			if err := c.Storage.FollowAll(t.Context()); err != nil {
				t.Fatal(err)
			}
			show := &nodepb.ShowDisposalRequest{Id: hex.EncodeToString(x.ID)[:8]}
			v, err := preservation.DisposalsServer{Service: c.Preservation}.Show(c.Caller(t, "deputy", identity.Registrar), show)
			if err != nil || v.GetReleases()[0].GetCopies()[0].GetDeletedAtMillis() == 0 {
				t.Errorf("Show = %v, %v; want the centre's word for the deletion", v, err)
			}
			if servicetest.Has(c.Sound(t), "doomed") {
				t.Error("the next backup brought back what was to be destroyed")
			}
			for _, rec := range records[1:] {
				if err := c.Restore(t, rec.GetNumber()); err != nil {
					t.Error(err)
				}
			}
		})
	}
}

// A rewrite without an answer may still be committed, so the next backup must not drop its snapshot as an orphan.
func TestUnansweredRewriteIsDecidedBeforeTheNextBackup(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t, servicetest.Waiting(0))
	x, r := c.DestructionOf(t, c.Expired(t, "doomed", "stays")[0])
	dir := c.Config.Path("repositories", r.GetId(), "snapshots")
	before := namesIn(t, dir)
	c.FailProposals(rpc.ErrOutcomeUnknown)
	if _, err := x.Prepare(t.Context(), r); !errors.Is(err, rpc.ErrOutcomeUnknown) {
		t.Fatalf("prepare = %v; want no answer", err)
	}
	c.FailProposals(nil)
	added := slices.DeleteFunc(namesIn(t, dir), func(name string) bool { return slices.Contains(before, name) })
	if len(added) != 1 {
		t.Fatalf("the rewrite has added the snapshots %q; want one", added)
	}
	rewritten, err := digest.Parse(added[0])
	if err != nil {
		t.Fatal(err)
	}

	c.Expired(t, "comes later")
	// Until the order the old index is there beside the new one, and chance may have put all that stays of a pack into it alone.
	if _, err := c.Sound(t, check.ErrRepeated).Repo.LoadSnapshot(t.Context(), rewritten); err != nil {
		t.Errorf("the rewritten snapshot: %v; want it there", err)
	}
	set, gap, err := c.Repos.RegisteredSet(t.Context(), r.GetId())
	if _, registered := set.File("snapshots/" + added[0]); !registered || errors.Join(gap, err) != nil {
		t.Errorf("the rewritten snapshot is registered: %t, %v, %v; want it registered", registered, gap, err)
	}
	c.FailProposals(rpc.ErrOutcomeUnknown)
	if err := c.Repos.CatchUp(t.Context()); err != nil {
		t.Errorf("CatchUp = %v; want the rewrite answered, and not proposed again", err)
	}
}

func namesIn(t *testing.T, dir string) (names []string) {
	t.Helper()
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}

// tooEarly puts records on a list that have to be kept.
func (c *testCentre) tooEarly(t *testing.T) {
	t.Helper()
	s, ctx := preservation.DisposalsServer{Service: c.Preservation}, c.Caller(t, "registrar", identity.Registrar)
	for _, tt := range []struct{ formed, retention, want string }{
		{"2020", "永久", "kept for ever"}, {"2020", "30年", "2050-12-31"}, {"2020", "", "give it one first"},
	} {
		sub := fixture.Submission(tt.retention + tt.formed)
		sub.Records[0].Metadata = []intake.Element{{Name: "年度", Value: tt.formed}, {Name: "保管期限", Value: tt.retention}}
		if tt.retention == "" {
			sub.Records[0].Metadata = sub.Records[0].Metadata[:1]
		}
		id := c.Receive(t, sub, tt.retention+tt.formed)
		c.Accept(t, id)
		c.Register(t)
		if _, err := s.Appraise(ctx, &nodepb.AppraiseRequest{Report: servicetest.ReportOn(t, c.RecordsOf(t, id)[0])}); !errors.Is(err, rpc.ErrState) ||
			!strings.Contains(err.Error(), tt.want) {
			t.Errorf("retention %q: %v; want it refused, saying %q", tt.retention, err, tt.want)
		}
	}
}
