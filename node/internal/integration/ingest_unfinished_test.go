package integration

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/intake"
)

// talk begins to hand d in.
func (c *testCentre) talk(t *testing.T, d *servicetest.SubmitStream) *fixture.Upload {
	t.Helper()
	s := &fixture.Upload{Say: make(chan *nodepb.SubmitRequest, len(d.Messages)+10), Hear: make(chan *nodepb.SubmitReply, 3), Ended: make(chan error, 1)}
	s.Ctx, s.BreakOff = context.WithCancel(d.Ctx)
	t.Cleanup(s.BreakOff)
	go func() { s.Ended <- (ingest.SubmissionsServer{Service: c.Ingest}).Submit(s) }()
	sum := digest.Of(d.Messages[0].GetAnnouncement().GetSubmission())
	s.Say <- &nodepb.SubmitRequest{Part: &nodepb.SubmitRequest_Announcement{Announcement: &nodepb.Announcement{Digest: sum.Bytes()}}}
	return s
}

func TestDeliveryGoesOnAfterABreak(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	const count = 1000 // files, so that the description is worth keeping
	sub := fixture.Submission("first")
	file := sub.Records[0].Files[0]
	sub.Records[0].Files = nil
	d := &servicetest.SubmitStream{Ctx: c.Caller(t, "unit", identity.Registrant), Messages: make([]*nodepb.SubmitRequest, 1)}
	for i := range uint32(count) {
		file.Path = fmt.Sprintf("%03d.txt", i)
		sub.Records[0].Files = append(sub.Records[0].Files, file)
		d.Messages = append(d.Messages, &nodepb.SubmitRequest{Part: &nodepb.SubmitRequest_File{File: &nodepb.FileData{File: i, Data: []byte("first"), Last: true}}})
	}
	id, signature := c.Sign(t, sub)
	encoded, err := intake.Encode(sub)
	if err != nil {
		t.Fatal(err)
	}
	description := &nodepb.Announcement{Submission: encoded, Signature: signature}
	d.Messages[0] = &nodepb.SubmitRequest{Part: &nodepb.SubmitRequest_Announcement{Announcement: description}}
	half := len(description.GetSubmission()) / 2
	part := func(from, to int, more bool) *nodepb.SubmitRequest {
		return &nodepb.SubmitRequest{Part: &nodepb.SubmitRequest_Announcement{Announcement: &nodepb.Announcement{
			Submission: description.GetSubmission()[from:to], Signature: description.GetSignature(), More: more}}}
	}

	s := c.talk(t, d)
	if w := s.Wanted(t); w.GetDescription() != 0 {
		t.Errorf("of a new delivery the centre has %v", w)
	}
	s.Say <- part(0, half, true)
	close(s.Say) // the line breaks in the description
	if err := <-s.Ended; err == nil {
		t.Fatal("half a description is taken")
	}

	s = c.talk(t, d)
	if w := s.Wanted(t); w.GetDescription() != uint64(half) {
		t.Fatalf("the centre has %d bytes of the description; want %d", w.GetDescription(), half)
	}
	s.Say <- part(half, len(description.GetSubmission()), false)
	if w := s.Wanted(t); w.GetRecord()+w.GetFile() != 0 || w.GetOffset() != 0 {
		t.Errorf("of the files the centre has %v", w)
	}
	s.Say <- d.Messages[1]
	s.Say <- &nodepb.SubmitRequest{Part: &nodepb.SubmitRequest_File{File: &nodepb.FileData{File: 1, Data: []byte("fir")}}}

	// The line is dead, but the centre has not noticed. The unit's next stream takes the place of this one.
	arrived := filepath.Join(c.Config.Path("quarantine"), id.Hex()+".part", "records", "0", "data", "001.txt")
	for info, err := os.Stat(arrived); err != nil || info.Size() < int64(len("fir")); info, err = os.Stat(arrived) {
		if t.Context().Err() != nil {
			t.Fatal("the bytes do not arrive")
		}
		runtime.Gosched()
	}
	next := c.talk(t, d)
	if err := <-s.Ended; !errors.Is(err, intake.ErrAborted) {
		t.Errorf("the dead stream ends with %v; want ErrAborted", err)
	}
	if w := next.Wanted(t); w.GetDescription() != uint64(len(description.GetSubmission())) {
		t.Errorf("the centre has %d bytes of the description; want all", w.GetDescription())
	}
	next.Say <- part(0, 0, false)
	if w := next.Wanted(t); w.GetFile() != 1 || w.GetOffset() != uint64(len("fir")) {
		t.Fatalf("the centre wants %v; want the rest of file 1", w)
	}

	// Somebody else learns nothing about it, even with the same description.
	other := *d
	other.Ctx = c.Caller(t, "stranger", identity.Registrant)
	if err := <-c.talk(t, &other).Ended; err == nil {
		t.Error("a stranger is answered")
	}

	next.Say <- &nodepb.SubmitRequest{Part: &nodepb.SubmitRequest_File{File: &nodepb.FileData{File: 1, Data: []byte("st"), Last: true}}}
	for _, m := range d.Messages[3:] {
		next.Say <- m
	}
	close(next.Say)
	if err := <-next.Ended; err != nil {
		t.Fatal(err)
	}
	if r := <-next.Hear; r.GetReceipt().GetFiles() != count {
		t.Errorf("the answer is %v; want a receipt", r)
	}
	again := c.talk(t, d)
	again.Wanted(t)
	again.Say <- part(0, 0, false)
	if r := <-again.Hear; !r.GetExisting() || r.GetReceipt() == nil {
		t.Errorf("asked again the centre answers %v; want the same receipt", r)
	}
}

// A node that stops while it confirms a delivery keeps it, and tells the sender to come back, not that it was given up.
func TestStoppingNodeSendsForTheDeliveryAgain(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	d := c.Deliver(t, "first")
	s := c.talk(t, d)
	s.Wanted(t)
	s.Say <- d.Messages[0]
	s.Wanted(t)
	c.Ingest.StopAdmission()
	s.Say <- d.Messages[1]
	close(s.Say)
	if err := <-s.Ended; status.Code(rpc.ToStatus(err)) != codes.Unavailable {
		t.Errorf("Submit = %v; want what a client tries again after", err)
	}
	if left, err := c.Quarantine.Unfinished(); err != nil || len(left) != 1 {
		t.Errorf("%d deliveries can go on, %v; want this one", len(left), err)
	}
}

// What a unit has left behind and never goes on with must not keep everybody out for a week.
func TestWhatBrokeOffMakesRoom(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	d := c.Deliver(t, strings.Repeat("larger than all others", 1<<18)) // of which a word arrives
	s := c.talk(t, d)
	s.Wanted(t)
	s.Say <- d.Messages[0]
	s.Wanted(t)
	s.Say <- &nodepb.SubmitRequest{Part: &nodepb.SubmitRequest_File{File: &nodepb.FileData{Data: []byte("larger")}}}
	close(s.Say)
	if err := <-s.Ended; err == nil {
		t.Fatal("half a delivery is taken")
	}
	left := func() int {
		t.Helper()
		all, err := c.Quarantine.Unfinished()
		if err != nil {
			t.Fatal(err)
		}
		return len(all)
	}
	if n := left(); n != 1 {
		t.Fatalf("%d deliveries broke off; want one", n)
	}
	c.withRoom(t, 0, func() (int64, error) { return int64(1-left()) << 20, nil })
	if err := (ingest.SubmissionsServer{Service: c.Ingest}).Submit(c.Deliver(t, strings.Repeat("too large", 1<<18))); !errors.Is(err, intake.ErrFull) || left() != 1 {
		t.Errorf("a delivery that never fits: %v, and %d that broke off are left; want ErrFull, and nothing given up for it", err, left())
	}
	c.Submit(t, "next")
	if n := left(); n != 0 {
		t.Errorf("%d deliveries that broke off are left", n)
	}
}
