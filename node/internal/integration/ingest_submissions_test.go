package integration

import (
	"bytes"
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/holdings/scheduling"
	"dengbei/node/internal/people/units"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// Holders keep the reports of others' records with the backups, and cannot read them.
func TestReportsAreSealed(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	id := c.Accepted(t, "one")
	want, err := c.Quarantine.Report(id)
	if err != nil {
		t.Fatal(err)
	}
	c.Register(t)
	rec := c.RecordsOf(t, id)[0]
	sum, err := digest.FromBytes(digest.SHA256, rec.GetContent().GetSealedReport())
	if err != nil {
		t.Fatal(err)
	}
	stored, err := c.Docs.Get(rec.GetRepository(), sum)
	if err != nil || !strings.HasPrefix(string(stored), "age-encryption.org/") {
		t.Errorf("the stored report begins %.30q, %v; want it sealed", stored, err)
	}
	if got, err := c.Ingest.RegisteredReport(t.Context(), id); err != nil || string(got) != string(want) {
		t.Errorf("registeredReport = %d bytes, %v; want the %d that were decided on", len(got), err, len(want))
	}
}

func TestSubmittedAgain(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)

	t.Run("after its bytes were damaged here", func(t *testing.T) {
		id := servicetest.IDOf(t, c.Submit(t, "will rot"))
		c.Accept(t, id)
		servicetest.Rot(t, c.payload(id))
		c.Register(t)
		c.Phase(t, id, intake.Returned)
		if r := c.Submit(t, "will rot"); r.GetExisting() || r.GetReceipt().GetSubmission() != id.Hex() || r.GetSubmission().GetState() != "received" {
			t.Errorf("answer %v; want a receipt for new bytes", r)
		}
		c.Accept(t, id)
		c.Register(t)
		c.Readable(t, id, "will rot")
	})

	t.Run("after an officer returned it", func(t *testing.T) {
		id := servicetest.IDOf(t, c.Submit(t, "whole"))
		if err := c.Pipeline.TurnBack(id, "officer", intake.Reason{Text: "a page is missing"}); err != nil {
			t.Fatal(err)
		}
		if r := c.Submit(t, "whole"); !r.GetExisting() || r.GetReceipt().GetSubmission() != id.Hex() || r.GetSubmission().GetState() != "received" {
			t.Errorf("answer %v; want the first receipt, and the bytes that are here before the desk", r)
		}
	})

	t.Run("after its bytes made room", func(t *testing.T) {
		id := servicetest.IDOf(t, c.Submit(t, "old"))
		if err := c.Pipeline.TurnBack(id, "officer", intake.Reason{Text: "a page is missing"}); err != nil {
			t.Fatal(err)
		}
		c.Ingest.FreeTurnedDown()
		if c.State(t, id).Freed {
			t.Error("its bytes are gone at once")
		}
		c.Config.KeepTurnedDown = 0
		c.RewireServices(t)
		c.Ingest.FreeTurnedDown()
		if s := c.State(t, id); !s.Freed || len(s.Reasons) != 1 {
			t.Errorf("state %+v; want its bytes gone, and the reason kept", s)
		}
		if r := c.Submit(t, "old"); r.GetExisting() || r.GetSubmission().GetState() != "received" {
			t.Errorf("answer %v; want it received anew", r)
		}
	})

	t.Run("after its state was damaged here", func(t *testing.T) {
		id := servicetest.IDOf(t, c.Submit(t, "state"))
		if err := os.WriteFile(c.Config.Path("quarantine", id.Hex(), "state.json"), []byte("rot"), 0o600); err != nil {
			t.Fatal(err)
		}
		list, err := ingest.SubmissionsServer{Service: c.Ingest}.List(c.Caller(t, "registrar", identity.Registrar), &nodepb.ListSubmissionsRequest{})
		if err != nil || len(list.GetSubmissions()) != len(c.Quarantine.List(intake.Filter{})) {
			t.Errorf("List = %d submissions, %v; want all, whatever one of them suffers from", len(list.GetSubmissions()), err)
		}
		for _, s := range list.GetSubmissions() {
			if damaged := s.GetId() == id.Hex(); damaged != strings.Contains(s.GetLastError(), "hand the same content in again") {
				t.Errorf("submission %s says %q; the damaged one is %s", s.GetId(), s.GetLastError(), id.Hex())
			}
		}
		if r := c.Submit(t, "state"); r.GetExisting() || r.GetSubmission().GetState() != "received" {
			t.Errorf("answer %v; want it received anew", r)
		}
	})

	t.Run("after its description was damaged here", func(t *testing.T) {
		id := servicetest.IDOf(t, c.Submit(t, "description"))
		if err := os.WriteFile(c.Config.Path("quarantine", id.Hex(), "submission.json"), []byte("rot"), 0o600); err != nil {
			t.Fatal(err)
		}
		err := c.Pipeline.Inspect(t.Context(), id)
		if err == nil {
			t.Fatal("it is inspected without its description")
		}
		c.Pipeline.Fault(t.Context(), id, err)
		c.Phase(t, id, intake.Returned)
		if r := c.Submit(t, "description"); r.GetExisting() || r.GetSubmission().GetState() != "received" {
			t.Errorf("answer %v; want it received anew", r)
		}
	})

	t.Run("after its signature was damaged here", func(t *testing.T) {
		id := servicetest.IDOf(t, c.Submit(t, "signature"))
		c.Accept(t, id)
		servicetest.Rot(t, c.Config.Path("quarantine", id.Hex(), "signature"))
		c.Register(t)
		if s := c.Phase(t, id, intake.Returned); len(s.Reasons) != 1 || !strings.Contains(s.Reasons[0].Text, "stored signature is damaged") {
			t.Errorf("returned because of %+v; want damage named as a cause", s.Reasons)
		}
		c.Submit(t, "signature")
		c.Accept(t, id)
		c.Register(t)
		c.Readable(t, id, "signature")
	})

	t.Run("with another key", func(t *testing.T) {
		returned, waiting, snapshotted, answered := servicetest.IDOf(t, c.Submit(t, "returned")), servicetest.IDOf(t, c.Submit(t, "waiting")), servicetest.IDOf(t, c.Submit(t, "snapshotted")), servicetest.IDOf(t, c.Submit(t, "answered"))
		for _, id := range []digest.Digest{returned, waiting, snapshotted, answered} {
			c.Accept(t, id)
		}
		c.Snapshotted(t, answered, func(*registrypb.RegisterSubmission) {})
		command, err := c.Pipeline.Proposal(t.Context(), answered)
		if err != nil {
			t.Fatal(err)
		}
		c.Propose(t, command) // whose reply is lost
		c.Snapshotted(t, snapshotted, func(*registrypb.RegisterSubmission) {})

		c.NewUnitKey(t)
		c.Submit(t, "waiting")
		c.Submit(t, "snapshotted")
		c.Register(t)
		c.Readable(t, waiting, "waiting")
		c.Readable(t, snapshotted, "snapshotted")
		c.Readable(t, answered, "answered")
		if s := c.Phase(t, answered, intake.Registered); len(s.Numbers) != 1 {
			t.Errorf("numbers %q; want the one that was given out before", s.Numbers)
		}
		if s := c.Phase(t, returned, intake.Returned); len(s.Reasons) != 1 || !strings.Contains(s.Reasons[0].Text, registry.ErrSignature.Error()) {
			t.Errorf("returned because of %+v; want the signature", s.Reasons)
		}
		c.Submit(t, "returned")
		c.Accept(t, returned)
		c.Register(t)
		c.Readable(t, returned, "returned")
	})

	t.Run("with a key that is not registered", func(t *testing.T) {
		d := c.Deliver(t, "whole")
		d.Messages[0].GetAnnouncement().Signature[0] ^= 1
		if err := (ingest.SubmissionsServer{Service: c.Ingest}).Submit(d); !errors.Is(err, registry.ErrSignature) {
			t.Errorf("Submit = %v; want ErrSignature", err)
		}
	})
}

// reports is the stream of an inspection report.
type reports struct {
	nodepb.Submissions_ReportServer
	ctx    context.Context
	pieces [][]byte
}

func (r *reports) Context() context.Context { return r.ctx }

func (r *reports) Send(m *nodepb.ReportReply) error {
	r.pieces = append(r.pieces, bytes.Clone(m.GetReport()))
	return nil
}

func TestReportIsLongerThanAMessage(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	id := c.Received(t, "content")
	report := bytes.Repeat([]byte("0123456789"), rpc.MaxMessageBytes/8)
	sum, err := c.Quarantine.PutReport(id, report)
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Pipeline.SetState(id, func(s *intake.State) error {
		s.Phase, s.Report = intake.Inspected, sum
		return nil
	}); err != nil {
		t.Fatal(err)
	}

	got := &reports{ctx: c.Caller(t, "registrar", identity.Registrar)}
	if err := (ingest.SubmissionsServer{Service: c.Ingest}).Report(&nodepb.ShowSubmissionRequest{Id: id.Hex()}, got); err != nil {
		t.Fatal(err)
	}
	for _, p := range got.pieces {
		if len(p) > rpc.MaxMessageBytes/2 {
			t.Errorf("a piece has %d bytes", len(p))
		}
	}
	if !bytes.Equal(bytes.Join(got.pieces, nil), report) {
		t.Errorf("%d pieces are not the report", len(got.pieces))
	}
}

func TestPackagesAreToldIfAsked(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	id := c.Received(t, "content")
	for _, asked := range []bool{false, true} {
		v, err := (ingest.SubmissionsServer{Service: c.Ingest}).Show(c.Caller(t, "registrar", identity.Registrar), &nodepb.ShowSubmissionRequest{Id: id.Hex(), Packages: asked})
		if err != nil {
			t.Fatal(err)
		}
		switch p := v.GetPackages(); {
		case !asked && len(p) > 0:
			t.Errorf("nobody asked for %v", p)
		case asked && (len(p) != 1 || p[0].GetFiles() != 1 || p[0].GetSha256() != digest.Of([]byte("content")).Hex()):
			t.Errorf("the packages are %v", p)
		}
	}
}

func TestDamagedReportIsNotShown(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	show := func(id digest.Digest) (string, error) {
		if _, err := c.Quarantine.PutReport(id, []byte(`{"overall":"PASR"}`)); err != nil {
			t.Fatal(err)
		}
		got := &reports{ctx: c.Caller(t, "registrar", identity.Registrar)}
		err := ingest.SubmissionsServer{Service: c.Ingest}.Report(&nodepb.ShowSubmissionRequest{Id: id.Hex()}, got)
		return string(bytes.Join(got.pieces, nil)), err
	}
	registered := c.Accepted(t, "one")
	c.Register(t)
	if got, err := show(registered); err != nil || got != `{"overall":"PASS"}` {
		t.Errorf("report of a registered submission = %s, %v; want that of the backup", got, err)
	}
	if got, err := show(c.Accepted(t, "two")); !errors.Is(err, rpc.ErrState) {
		t.Errorf("report of a waiting submission = %s, %v; want ErrState", got, err)
	}
	if got, err := show(c.Received(t, "three")); !errors.Is(err, rpc.ErrNotFound) {
		t.Errorf("report of a submission whose inspection has not ended = %s, %v; want ErrNotFound", got, err)
	}
}

func TestQueuesGoByPriority(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	s, registrar := units.RegistrantsServer{Service: c.Units}, c.Caller(t, "registrar", identity.Registrar)
	now := time.Now()
	ids, names := map[string]digest.Digest{}, map[string]string{}
	for _, x := range []struct {
		name, scope string
		age         time.Duration
	}{{"old", "voluntary", 96 * time.Hour}, {"late", "voluntary", time.Hour}, {"road", "major-project", 2 * time.Hour}, {"organ", "gov-unit", 3 * time.Hour}, {"pensions", "livelihood", time.Minute}} {
		if _, err := s.Change(registrar, &nodepb.ChangeUnitRequest{Id: "330000/" + x.name, Change: registry.UnitEntered, Name: &x.name, Scope: &x.scope}); err != nil {
			t.Fatal(err)
		}
		ids[x.name] = c.Hand(t, "330000/"+x.name, intake.Record{Title: x.name}, "正文.txt", x.name, now.Add(-x.age))
		names[ids[x.name].Hex()] = x.name
	}
	const want = "old pensions organ road late " // four days ago is before what came today, whatever the scope
	var got string
	for _, sub := range c.Pipeline.Due(intake.Filter{}) {
		got += names[sub.ID.Hex()] + " "
	}
	if got != want {
		t.Errorf("the desk works at %s; want %s", got, want)
	}
	list := func(state string) (got string) {
		t.Helper()
		req := &nodepb.ListSubmissionsRequest{State: state, Limit: 2}
		for range 5 {
			r, err := ingest.SubmissionsServer{Service: c.Ingest}.List(registrar, req)
			if err != nil {
				t.Fatal(err)
			}
			for _, x := range r.GetSubmissions() {
				got += names[x.GetId()] + " "
			}
			if req.After = r.GetNextAfter(); req.After == "" {
				break
			}
		}
		return got
	}
	if got := list("received"); got != want {
		t.Errorf("what waits is listed as %s; want %s", got, want)
	}
	if got := list(""); got != "old organ road late pensions " {
		t.Errorf("all are listed as %s; want them as they came", got)
	}
	if q := c.Pipeline.Queues(now); q[0].GetScope() != "livelihood" || q[0].GetWaiting() != 1 || q[3].GetWaiting() != 2 || q[3].GetOldestMillis() != now.Add(-96*time.Hour).UnixMilli() {
		t.Errorf("queues %v; want one livelihood unit's submission, and two of volunteers since four days", q)
	}
	for name, id := range ids {
		if name != "old" && name != "late" {
			c.Accept(t, id)
		}
	}
	_, ready := c.Pipeline.NextBatch(t.Context())
	if len(ready) != 3 || ready[0].ID != ids["pensions"] || c.Pipeline.ScopeOf(ready) != registry.Livelihood {
		t.Errorf("the next backup has %d submissions; want the pensions first", len(ready))
	}
	if got := scheduling.MostUrgent([]*registrypb.Manifest{{Scope: "voluntary"}, {}, {Scope: "gov-unit"}}); got != registry.GovUnit {
		t.Errorf("most urgent of three backups: %q", got)
	}
}
