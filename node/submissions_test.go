package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/call"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/ingest"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// caller returns a context of a call by somebody with an account at the centre.
func (c *testCentre) caller(t *testing.T, account string, role identity.Role) context.Context {
	t.Helper()
	return rpc.WithCaller(t.Context(), identity.Peer{Subject: c.cluster.AccountSubject(c.serverID, account, role), Verified: true})
}

// submitStream is a delivery of the unit: what it sends, and the answer.
type submitStream struct {
	nodepb.Submissions_SubmitServer
	ctx   context.Context
	send  []*nodepb.SubmitRequest
	reply *nodepb.SubmitReply
}

func (d *submitStream) Context() context.Context { return d.ctx }

func (d *submitStream) Recv() (*nodepb.SubmitRequest, error) {
	if len(d.send) == 0 {
		return nil, io.EOF
	}
	m := d.send[0]
	d.send = d.send[1:]
	return m, nil
}

func (d *submitStream) Send(r *nodepb.SubmitReply) error {
	d.reply = r
	return nil
}

// deliver makes the delivery of records of one file each.
func (c *testCentre) deliver(t *testing.T, contents ...string) *submitStream {
	t.Helper()
	sub := fixture.Submission(contents...)
	_, signature := c.sign(t, sub)
	description, err := intake.Encode(sub)
	if err != nil {
		t.Fatal(err)
	}
	d := &submitStream{ctx: c.caller(t, "unit", identity.Registrant), send: []*nodepb.SubmitRequest{
		{Part: &nodepb.SubmitRequest_Announcement{Announcement: &nodepb.Announcement{Submission: description, Signature: signature}}},
	}}
	for i, text := range contents {
		d.send = append(d.send, &nodepb.SubmitRequest{Part: &nodepb.SubmitRequest_File{File: &nodepb.FileData{Record: uint32(i), Data: []byte(text), Last: true}}})
	}
	return d
}

// submit hands records in as the unit does, and returns the answer.
func (c *testCentre) submit(t *testing.T, contents ...string) *nodepb.SubmitReply {
	t.Helper()
	d := c.deliver(t, contents...)
	if err := (ingest.SubmissionsServer{Service: c.Node.ingest}).Submit(d); err != nil {
		t.Fatal(err)
	}
	return d.reply
}

func idOf(t *testing.T, r *nodepb.SubmitReply) digest.Digest {
	t.Helper()
	id, err := digest.Parse(r.GetId())
	if err != nil {
		t.Fatal(err)
	}
	return id
}

func TestSubmittedAgain(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)

	t.Run("after its bytes were damaged here", func(t *testing.T) {
		id := idOf(t, c.submit(t, "will rot"))
		c.accept(t, id)
		rot(t, c.payload(id))
		c.register(t)
		c.phase(t, id, intake.Returned)
		if r := c.submit(t, "will rot"); r.GetExisting() || r.GetReceipt().GetSubmission() != id.Hex() || r.GetSubmission().GetState() != "received" {
			t.Errorf("answer %v; want a receipt for new bytes", r)
		}
		c.accept(t, id)
		c.register(t)
		c.readable(t, id, "will rot")
	})

	t.Run("after an officer returned it", func(t *testing.T) {
		id := idOf(t, c.submit(t, "whole"))
		if err := c.pipeline.TurnBack(id, "officer", intake.Reason{Text: "a page is missing"}); err != nil {
			t.Fatal(err)
		}
		if r := c.submit(t, "whole"); !r.GetExisting() || r.GetReceipt().GetSubmission() != id.Hex() || r.GetSubmission().GetState() != "received" {
			t.Errorf("answer %v; want the first receipt, and the bytes that are here before the desk", r)
		}
	})

	t.Run("after its bytes made room", func(t *testing.T) {
		id := idOf(t, c.submit(t, "old"))
		if err := c.pipeline.TurnBack(id, "officer", intake.Reason{Text: "a page is missing"}); err != nil {
			t.Fatal(err)
		}
		c.ingest.FreeTurnedDown()
		if c.state(t, id).Freed {
			t.Error("its bytes are gone at once")
		}
		c.cfg.KeepTurnedDown = 0
		c.rewireServices(t)
		c.ingest.FreeTurnedDown()
		if s := c.state(t, id); !s.Freed || len(s.Reasons) != 1 {
			t.Errorf("state %+v; want its bytes gone, and the reason kept", s)
		}
		if r := c.submit(t, "old"); r.GetExisting() || r.GetSubmission().GetState() != "received" {
			t.Errorf("answer %v; want it received anew", r)
		}
	})

	t.Run("after its state was damaged here", func(t *testing.T) {
		id := idOf(t, c.submit(t, "state"))
		if err := os.WriteFile(c.cfg.Path("quarantine", id.Hex(), "state.json"), []byte("rot"), 0o600); err != nil {
			t.Fatal(err)
		}
		list, err := ingest.SubmissionsServer{Service: c.Node.ingest}.List(c.caller(t, "registrar", identity.Registrar), &nodepb.ListSubmissionsRequest{})
		if err != nil || len(list.GetSubmissions()) != len(c.quarantine.List(intake.Filter{})) {
			t.Errorf("List = %d submissions, %v; want all, whatever one of them suffers from", len(list.GetSubmissions()), err)
		}
		for _, s := range list.GetSubmissions() {
			if damaged := s.GetId() == id.Hex(); damaged != strings.Contains(s.GetLastError(), "hand the same content in again") {
				t.Errorf("submission %s says %q; the damaged one is %s", s.GetId(), s.GetLastError(), id.Hex())
			}
		}
		if r := c.submit(t, "state"); r.GetExisting() || r.GetSubmission().GetState() != "received" {
			t.Errorf("answer %v; want it received anew", r)
		}
	})

	t.Run("after its description was damaged here", func(t *testing.T) {
		id := idOf(t, c.submit(t, "description"))
		if err := os.WriteFile(c.cfg.Path("quarantine", id.Hex(), "submission.json"), []byte("rot"), 0o600); err != nil {
			t.Fatal(err)
		}
		err := c.pipeline.Inspect(t.Context(), id)
		if err == nil {
			t.Fatal("it is inspected without its description")
		}
		c.pipeline.Fault(t.Context(), id, err)
		c.phase(t, id, intake.Returned)
		if r := c.submit(t, "description"); r.GetExisting() || r.GetSubmission().GetState() != "received" {
			t.Errorf("answer %v; want it received anew", r)
		}
	})

	t.Run("after its signature was damaged here", func(t *testing.T) {
		id := idOf(t, c.submit(t, "signature"))
		c.accept(t, id)
		rot(t, c.cfg.Path("quarantine", id.Hex(), "signature"))
		c.register(t)
		if s := c.phase(t, id, intake.Returned); len(s.Reasons) != 1 || !strings.Contains(s.Reasons[0].Text, "stored signature is damaged") {
			t.Errorf("returned because of %+v; want damage named as a cause", s.Reasons)
		}
		c.submit(t, "signature")
		c.accept(t, id)
		c.register(t)
		c.readable(t, id, "signature")
	})

	t.Run("with another key", func(t *testing.T) {
		returned, waiting, snapshotted, answered := idOf(t, c.submit(t, "returned")), idOf(t, c.submit(t, "waiting")), idOf(t, c.submit(t, "snapshotted")), idOf(t, c.submit(t, "answered"))
		for _, id := range []digest.Digest{returned, waiting, snapshotted, answered} {
			c.accept(t, id)
		}
		c.snapshotted(t, answered, func(*registrypb.RegisterSubmission) {})
		command, err := c.pipeline.Proposal(t.Context(), answered)
		if err != nil {
			t.Fatal(err)
		}
		c.propose(t, command) // whose reply is lost
		c.snapshotted(t, snapshotted, func(*registrypb.RegisterSubmission) {})

		c.newUnitKey(t)
		c.submit(t, "waiting")
		c.submit(t, "snapshotted")
		c.register(t)
		c.readable(t, waiting, "waiting")
		c.readable(t, snapshotted, "snapshotted")
		c.readable(t, answered, "answered")
		if s := c.phase(t, answered, intake.Registered); len(s.Numbers) != 1 {
			t.Errorf("numbers %q; want the one that was given out before", s.Numbers)
		}
		if s := c.phase(t, returned, intake.Returned); len(s.Reasons) != 1 || !strings.Contains(s.Reasons[0].Text, registry.ErrSignature.Error()) {
			t.Errorf("returned because of %+v; want the signature", s.Reasons)
		}
		c.submit(t, "returned")
		c.accept(t, returned)
		c.register(t)
		c.readable(t, returned, "returned")
	})

	t.Run("with a key that is not registered", func(t *testing.T) {
		d := c.deliver(t, "whole")
		d.send[0].GetAnnouncement().Signature[0] ^= 1
		if err := (ingest.SubmissionsServer{Service: c.Node.ingest}).Submit(d); !errors.Is(err, registry.ErrSignature) {
			t.Errorf("Submit = %v; want ErrSignature", err)
		}
	})
}

func TestListSubmissions(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	service, officer := ingest.SubmissionsServer{Service: c.Node.ingest}, c.caller(t, "registrar", identity.Registrar)
	list := func(q *nodepb.ListSubmissionsRequest) *nodepb.ListSubmissionsReply {
		t.Helper()
		r, err := service.List(officer, q)
		if err != nil {
			t.Fatal(err)
		}
		if size := proto.Size(r); size > rpc.MaxMessageBytes {
			t.Errorf("%d submissions have %d bytes; one message holds %d", len(r.GetSubmissions()), size, rpc.MaxMessageBytes)
		}
		return r
	}
	pages := func(limit uint32, between func()) (ids []string) {
		t.Helper()
		for q := (&nodepb.ListSubmissionsRequest{Limit: limit}); ; between() {
			r := list(q)
			for _, s := range r.GetSubmissions() {
				ids = append(ids, s.GetId())
			}
			if q.After = r.GetNextAfter(); q.After == "" {
				return ids
			}
		}
	}

	var all []string
	for i := range 5 { // with more to say than fits in one message
		id := c.received(t, fmt.Sprint(i))
		all = append(all, id.Hex())
		if err := c.pipeline.TurnBack(id, "officer", intake.Reason{Text: strings.Repeat("x", 1<<20)}); err != nil {
			t.Fatal(err)
		}
	}
	if got := pages(0, func() {}); !slices.Equal(got, all) {
		t.Errorf("pages list %q; want each once, oldest first: %q", got, all)
	}
	late := 5
	got := pages(2, func() {
		if late == 5 {
			all = append(all, c.accepted(t, fmt.Sprint(late)).Hex())
			late++
		}
	})
	if !slices.Equal(got, all) {
		t.Errorf("pages list %q while another arrives; want %q", got, all)
	}
	c.register(t)
	backups, err := c.Node.backupsService().List(officer, &nodepb.ListBackupsRequest{})
	if err != nil || len(backups.GetRepositories()) != 1 || backups.GetRepositories()[0].GetSnapshots() != 1 {
		t.Errorf("backups are %v, %v; want a repository that counts one snapshot", backups, err)
	}

	for _, tt := range []struct {
		give *nodepb.ListSubmissionsRequest
		want []string
	}{
		{&nodepb.ListSubmissionsRequest{State: "registered"}, all[5:]},
		{&nodepb.ListSubmissionsRequest{State: "accepted"}, nil},
		{&nodepb.ListSubmissionsRequest{IdPrefix: all[3][:12]}, all[3:4]},
		{&nodepb.ListSubmissionsRequest{Registrant: "330000/other"}, nil},
	} {
		var got []string
		for _, s := range list(tt.give).GetSubmissions() {
			got = append(got, s.GetId())
			if len(s.GetPaths()) > 0 {
				t.Errorf("a list has the paths %q", s.GetPaths())
			}
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("List(%v) = %q; want %q", tt.give, got, tt.want)
		}
	}
	for _, q := range []*nodepb.ListSubmissionsRequest{{Limit: call.MaxPageSize + 1}, {State: "certified"}, {After: all[0]}, {After: "2026-12-17T08:00:00Z/ab"}} {
		if _, err := service.List(officer, q); !errors.Is(err, rpc.ErrInvalid) {
			t.Errorf("List(%v): %v; want ErrInvalid", q, err)
		}
	}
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
	id := c.received(t, "content")
	report := bytes.Repeat([]byte("0123456789"), rpc.MaxMessageBytes/8)
	if _, err := c.quarantine.PutReport(id, report); err != nil {
		t.Fatal(err)
	}
	got := &reports{ctx: c.caller(t, "registrar", identity.Registrar)}
	if err := (ingest.SubmissionsServer{Service: c.Node.ingest}).Report(&nodepb.ShowSubmissionRequest{Id: id.Hex()}, got); err != nil {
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
	id := c.received(t, "content")
	for _, asked := range []bool{false, true} {
		v, err := (ingest.SubmissionsServer{Service: c.Node.ingest}).Show(c.caller(t, "registrar", identity.Registrar), &nodepb.ShowSubmissionRequest{Id: id.Hex(), Packages: asked})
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
		if _, err := c.quarantine.PutReport(id, []byte(`{"overall":"PASR"}`)); err != nil {
			t.Fatal(err)
		}
		got := &reports{ctx: c.caller(t, "registrar", identity.Registrar)}
		err := ingest.SubmissionsServer{Service: c.Node.ingest}.Report(&nodepb.ShowSubmissionRequest{Id: id.Hex()}, got)
		return string(bytes.Join(got.pieces, nil)), err
	}
	registered := c.accepted(t, "one")
	c.register(t)
	if got, err := show(registered); err != nil || got != `{"overall":"PASS"}` {
		t.Errorf("report of a registered submission = %s, %v; want that of the backup", got, err)
	}
	if got, err := show(c.accepted(t, "two")); !errors.Is(err, rpc.ErrState) {
		t.Errorf("report of a waiting submission = %s, %v; want ErrState", got, err)
	}
}
