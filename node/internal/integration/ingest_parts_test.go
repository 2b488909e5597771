package integration

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/intake"
)

// announce hands in the catalogue of records of one file each.
func (c *testCentre) announce(t *testing.T, contents ...string) (digest.Digest, *nodepb.SubmitReply) {
	t.Helper()
	d := c.Deliver(t, contents...)
	d.Messages = d.Messages[:1]
	d.Messages[0].GetAnnouncement().FilesLater = true
	if err := (ingest.SubmissionsServer{Service: c.Ingest}).Submit(d); err != nil {
		t.Fatal(err)
	}
	return servicetest.IDOf(t, d.Reply), d.Reply
}

// supply begins a part of an announced submission.
func (c *testCentre) supply(t *testing.T, ctx context.Context, id digest.Digest, sender string) *fixture.Upload {
	t.Helper()
	return c.goOn(t, ctx, id, &nodepb.Continuation{Sender: []byte(sender)})
}

func (c *testCentre) goOn(t *testing.T, ctx context.Context, id digest.Digest, from *nodepb.Continuation) *fixture.Upload {
	t.Helper()
	from.Submission = id.Hex()
	s := &fixture.Upload{Say: make(chan *nodepb.SubmitRequest, 10), Hear: make(chan *nodepb.SubmitReply, 3), Ended: make(chan error, 1)}
	s.Ctx, s.BreakOff = context.WithCancel(ctx)
	t.Cleanup(s.BreakOff)
	s.Say <- &nodepb.SubmitRequest{Part: &nodepb.SubmitRequest_Continuation{Continuation: from}}
	go func() { s.Ended <- (ingest.SubmissionsServer{Service: c.Ingest}).Supply(s) }()
	return s
}

func TestCatalogueFirstAndFilesInParts(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	unit := c.Caller(t, "unit", identity.Registrant)
	texts := []string{"first", "second", "third"}
	id, r := c.announce(t, texts...)
	if r.GetReceipt() != nil || r.GetSubmission().GetState() != "announced" || r.GetSubmission().GetOutstanding().GetFiles() != 3 {
		t.Fatalf("the catalogue alone is answered with %v", r)
	}

	officer := c.supply(t, c.Caller(t, "custodian", identity.Custodian), id, "") // to whom a disc was brought
	if got := officer.Lacking(t); !slices.Equal(got, []uint32{0, 1, 2}) {
		t.Errorf("records %d lack their files; want all", got)
	}
	officer.Bring(2, "third")
	if r := officer.Answer(t); r.GetReceipt() != nil || r.GetSubmission().GetOutstanding().GetFiles() != 2 {
		t.Errorf("a part is answered with %v", r)
	}
	shown, err := (ingest.SubmissionsServer{Service: c.Ingest}).Show(unit, &nodepb.ShowSubmissionRequest{Id: id.Hex()})
	if first := shown.GetOutstanding().GetFirst(); err != nil || len(first) != 2 || first[0].GetPath() != "正文.txt" || first[1].GetRecord() != 1 {
		t.Errorf("Show = %v, %v; want the two files that are lacking", shown, err)
	}

	for _, until := range []string{"inspected", "decided", "registered"} {
		if done, err := ingest.Reached(&nodepb.WatchSubmissionRequest{Until: until}); err != nil || done(shown) {
			t.Errorf("who waits until it is %s is served, %v", until, err)
		}
	}

	other := c.supply(t, c.Caller(t, "stranger", identity.Registrant), id, "")
	if err := <-other.Ended; err == nil {
		t.Error("another unit hands in a part")
	}
	for _, from := range []*nodepb.Continuation{{Brief: true}, {Record: 1}} {
		s := c.goOn(t, unit, id, from)
		if brief := (<-s.Hear).GetLacking(); from.GetBrief() && !slices.Equal(brief.GetRuns(), []uint32{0, 0, 1, 1, 0, 1}) || !from.GetBrief() && len(brief.GetFiles()) != 1 {
			t.Errorf("asked with %v the centre says %v", from, brief)
		}
		s.Answer(t)
	}
	wrong := c.supply(t, unit, id, "")
	wrong.Lacking(t)
	wrong.Bring(0, "FIRST")
	if err := <-wrong.Ended; !errors.Is(err, intake.ErrRule) {
		t.Errorf("other content than announced: %v; want ErrRule", err)
	}
	twice := c.supply(t, unit, id, "")
	twice.Lacking(t)
	twice.Bring(2, "third")
	if err := <-twice.Ended; !errors.Is(err, rpc.ErrInvalid) {
		t.Errorf("a file that is here comes again: %v; want ErrInvalid", err)
	}

	// Two units' machines at once: one waits for the other, unless it is the same sender over a new line.
	dead := c.supply(t, unit, id, "machine")
	dead.Lacking(t)
	dead.Bring(0, "first")
	next := c.supply(t, unit, id, "machine")
	if err := <-dead.Ended; !errors.Is(err, intake.ErrAborted) {
		t.Errorf("the dead line ends with %v; want ErrAborted", err)
	}
	got := (<-next.Hear).GetLacking().GetFiles()
	waiting := c.supply(t, unit, id, "another machine")
	for _, f := range got { // the dead line may have brought bytes
		next.Bring(f.GetRecord(), texts[f.GetRecord()][f.GetOffset():])
	}
	if r := next.Answer(t); r.GetReceipt().GetFiles() != 3 || r.GetSubmission().GetState() != "received" {
		t.Errorf("the last part is answered with %v; want the receipt for all", r)
	}
	if r := waiting.Answer(t); !r.GetExisting() || r.GetReceipt().GetFiles() != 3 {
		t.Errorf("who waited is answered with %v; want the same receipt", r)
	}
	c.Accept(t, id)
	c.Register(t)
	c.Readable(t, id, texts...)
}

func TestAnnouncedAndNeverWhole(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	id, _ := c.announce(t, "first", "second")
	s := c.supply(t, c.Caller(t, "unit", identity.Registrant), id, "")
	s.Lacking(t)
	s.Bring(0, "first")
	s.Answer(t)

	due := func() (kinds []string) {
		for _, i := range c.Ingest.DueSubmissions(t.Context()) {
			kinds = append(kinds, i.GetKind())
		}
		return kinds
	}
	if got := due(); !slices.Equal(got, []string{"parts"}) {
		t.Errorf("due are %q; want the parts", got)
	}
	c.Ingest.TidyAnnounced(t.Context(), time.Now().Add(c.Config.KeepAnnounced-time.Hour))
	c.Phase(t, id, intake.Announced)
	c.Ingest.TidyAnnounced(t.Context(), time.Now().Add(c.Config.KeepAnnounced+time.Hour))
	st := c.Phase(t, id, intake.Returned)
	if len(st.Reasons) != 1 || !strings.HasPrefix(st.Reasons[0].Text, "1 of 2 files have not come") || !st.Freed {
		t.Errorf("state %+v; want it returned with the reason, and its room given back", st)
	}
	if got := due(); !slices.Equal(got, []string{"correction"}) {
		t.Errorf("due are %q; want the correction", got)
	}
	if err := <-c.supply(t, c.Caller(t, "unit", identity.Registrant), id, "").Ended; !errors.Is(err, intake.ErrState) {
		t.Errorf("a part after that: %v; want ErrState", err)
	}
	if again, _ := c.announce(t, "first", "second"); again != id {
		t.Errorf("announced again it is %s", again.Hex())
	}
	if err := c.Pipeline.Decide(id, "accept", c.Officer("registrar"), nil); !errors.Is(err, rpc.ErrState) {
		t.Errorf("an officer accepts half a delivery: %v", err)
	}
	if err := c.Pipeline.Decide(id, "return", c.Officer("registrar"), []string{"the wrong year"}); err != nil {
		t.Error(err)
	}
	if r := c.Submit(t, "first", "second"); r.GetReceipt().GetFiles() != 2 {
		t.Errorf("handed in whole it is answered with %v", r)
	}
}

// What became whole just before the node stopped is confirmed without its sender.
func TestWholeAnnouncedSubmissionIsConfirmed(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	id, _ := c.announce(t, "first")
	in, err := c.Quarantine.Continue(t.Context(), id, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	if err := in.Put(t.Context(), 0, "正文.txt", strings.NewReader("first")); err != nil {
		t.Fatal(err)
	}
	in.Suspend()
	c.Ingest.TidyAnnounced(t.Context(), time.Now())
	if s := c.Phase(t, id, intake.Received); len(s.Receipt) == 0 {
		t.Error("there is no receipt")
	}
}
