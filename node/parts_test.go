package node

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/intake"
)

// announce hands in the catalogue of records of one file each.
func (c *testCentre) announce(t *testing.T, contents ...string) (digest.Digest, *nodepb.SubmitReply) {
	t.Helper()
	d := c.deliver(t, contents...)
	d.send = d.send[:1]
	d.send[0].GetAnnouncement().FilesLater = true
	if err := (submissionsService{n: c.Node}).Submit(d); err != nil {
		t.Fatal(err)
	}
	return idOf(t, d.reply), d.reply
}

// supply begins a part of an announced submission.
func (c *testCentre) supply(t *testing.T, ctx context.Context, id digest.Digest, sender string) *talk {
	t.Helper()
	return c.goOn(t, ctx, id, &nodepb.Continuation{Sender: []byte(sender)})
}

func (c *testCentre) goOn(t *testing.T, ctx context.Context, id digest.Digest, from *nodepb.Continuation) *talk {
	t.Helper()
	from.Submission = id.Hex()
	s := &talk{say: make(chan *nodepb.SubmitRequest, 10), hear: make(chan *nodepb.SubmitReply, 3), ended: make(chan error, 1)}
	s.ctx, s.breakOff = context.WithCancel(ctx)
	t.Cleanup(s.breakOff)
	s.say <- &nodepb.SubmitRequest{Part: &nodepb.SubmitRequest_Continuation{Continuation: from}}
	go func() { s.ended <- (submissionsService{n: c.Node}).Supply(s) }()
	return s
}

// lacking returns the ordinals of the records whose file is lacking.
func (s *talk) lacking(t *testing.T) (records []uint32) {
	t.Helper()
	select {
	case r := <-s.hear:
		for _, f := range r.GetLacking().GetFiles() {
			records = append(records, f.GetRecord())
		}
	case err := <-s.ended:
		t.Fatalf("Supply = %v; want what is lacking", err)
	}
	return records
}

func (s *talk) bring(record uint32, text string) {
	s.say <- &nodepb.SubmitRequest{Part: &nodepb.SubmitRequest_File{File: &nodepb.FileData{Record: record, Data: []byte(text), Last: true}}}
}

// answer ends the part and returns the answer.
func (s *talk) answer(t *testing.T) *nodepb.SubmitReply {
	t.Helper()
	close(s.say)
	if err := <-s.ended; err != nil {
		t.Fatal(err)
	}
	return <-s.hear
}

func TestCatalogueFirstAndFilesInParts(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	unit := c.caller(t, "unit", identity.Registrant)
	texts := []string{"first", "second", "third"}
	id, r := c.announce(t, texts...)
	if r.GetReceipt() != nil || r.GetSubmission().GetState() != "announced" || r.GetSubmission().GetOutstanding().GetFiles() != 3 {
		t.Fatalf("the catalogue alone is answered with %v", r)
	}

	officer := c.supply(t, c.caller(t, "custodian", identity.Custodian), id, "") // to whom a disc was brought
	if got := officer.lacking(t); !slices.Equal(got, []uint32{0, 1, 2}) {
		t.Errorf("records %d lack their files; want all", got)
	}
	officer.bring(2, "third")
	if r := officer.answer(t); r.GetReceipt() != nil || r.GetSubmission().GetOutstanding().GetFiles() != 2 {
		t.Errorf("a part is answered with %v", r)
	}
	shown, err := (submissionsService{n: c.Node}).Show(unit, &nodepb.ShowSubmissionRequest{Id: id.Hex()})
	if first := shown.GetOutstanding().GetFirst(); err != nil || len(first) != 2 || first[0].GetPath() != "正文.txt" || first[1].GetRecord() != 1 {
		t.Errorf("Show = %v, %v; want the two files that are lacking", shown, err)
	}

	for _, until := range []string{"inspected", "decided", "registered"} {
		if done, err := reached(&nodepb.WatchSubmissionRequest{Until: until}); err != nil || done(shown) {
			t.Errorf("who waits until it is %s is served, %v", until, err)
		}
	}

	other := c.supply(t, c.caller(t, "stranger", identity.Registrant), id, "")
	if err := <-other.ended; err == nil {
		t.Error("another unit hands in a part")
	}
	for _, from := range []*nodepb.Continuation{{Brief: true}, {Record: 1}} {
		s := c.goOn(t, unit, id, from)
		if brief := (<-s.hear).GetLacking(); from.GetBrief() && !slices.Equal(brief.GetRuns(), []uint32{0, 0, 1, 1, 0, 1}) || !from.GetBrief() && len(brief.GetFiles()) != 1 {
			t.Errorf("asked with %v the centre says %v", from, brief)
		}
		s.answer(t)
	}
	wrong := c.supply(t, unit, id, "")
	wrong.lacking(t)
	wrong.bring(0, "FIRST")
	if err := <-wrong.ended; !errors.Is(err, intake.ErrRule) {
		t.Errorf("other content than announced: %v; want ErrRule", err)
	}
	twice := c.supply(t, unit, id, "")
	twice.lacking(t)
	twice.bring(2, "third")
	if err := <-twice.ended; !errors.Is(err, rpc.ErrInvalid) {
		t.Errorf("a file that is here comes again: %v; want ErrInvalid", err)
	}

	// Two units' machines at once: one waits for the other, unless it is the same sender over a new line.
	dead := c.supply(t, unit, id, "machine")
	dead.lacking(t)
	dead.bring(0, "first")
	next := c.supply(t, unit, id, "machine")
	if err := <-dead.ended; !errors.Is(err, intake.ErrAborted) {
		t.Errorf("the dead line ends with %v; want ErrAborted", err)
	}
	got := (<-next.hear).GetLacking().GetFiles()
	waiting := c.supply(t, unit, id, "another machine")
	for _, f := range got { // the dead line may have brought bytes
		next.bring(f.GetRecord(), texts[f.GetRecord()][f.GetOffset():])
	}
	if r := next.answer(t); r.GetReceipt().GetFiles() != 3 || r.GetSubmission().GetState() != "received" {
		t.Errorf("the last part is answered with %v; want the receipt for all", r)
	}
	if r := waiting.answer(t); !r.GetExisting() || r.GetReceipt().GetFiles() != 3 {
		t.Errorf("who waited is answered with %v; want the same receipt", r)
	}
	c.accept(t, id)
	c.register(t)
	c.readable(t, id, texts...)
}

func TestAnnouncedAndNeverWhole(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	id, _ := c.announce(t, "first", "second")
	s := c.supply(t, c.caller(t, "unit", identity.Registrant), id, "")
	s.lacking(t)
	s.bring(0, "first")
	s.answer(t)

	due := func() (kinds []string) {
		for _, i := range c.dueSubmissions() {
			kinds = append(kinds, i.GetKind())
		}
		return kinds
	}
	if got := due(); !slices.Equal(got, []string{"parts"}) {
		t.Errorf("due are %q; want the parts", got)
	}
	c.tidyAnnounced(t.Context(), time.Now().Add(c.cfg.KeepAnnounced-time.Hour))
	c.phase(t, id, intake.Announced)
	c.tidyAnnounced(t.Context(), time.Now().Add(c.cfg.KeepAnnounced+time.Hour))
	st := c.phase(t, id, intake.Returned)
	if len(st.Reasons) != 1 || !strings.HasPrefix(st.Reasons[0].Text, "1 of 2 files have not come") || !st.Freed {
		t.Errorf("state %+v; want it returned with the reason, and its room given back", st)
	}
	if got := due(); !slices.Equal(got, []string{"correction"}) {
		t.Errorf("due are %q; want the correction", got)
	}
	if err := <-c.supply(t, c.caller(t, "unit", identity.Registrant), id, "").ended; !errors.Is(err, intake.ErrState) {
		t.Errorf("a part after that: %v; want ErrState", err)
	}
	if again, _ := c.announce(t, "first", "second"); again != id {
		t.Errorf("announced again it is %s", again.Hex())
	}
	if err := c.desk.Decide(id, "accept", c.officer("registrar"), nil); !errors.Is(err, rpc.ErrState) {
		t.Errorf("an officer accepts half a delivery: %v", err)
	}
	if err := c.desk.Decide(id, "return", c.officer("registrar"), []string{"the wrong year"}); err != nil {
		t.Error(err)
	}
	if r := c.submit(t, "first", "second"); r.GetReceipt().GetFiles() != 2 {
		t.Errorf("handed in whole it is answered with %v", r)
	}
}

// What became whole just before the node stopped is confirmed without its sender.
func TestWholeAnnouncedSubmissionIsConfirmed(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	id, _ := c.announce(t, "first")
	in, err := c.quarantine.Continue(t.Context(), id, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	if err := in.Put(t.Context(), 0, "正文.txt", strings.NewReader("first")); err != nil {
		t.Fatal(err)
	}
	in.Suspend()
	c.tidyAnnounced(t.Context(), time.Now())
	if s := c.phase(t, id, intake.Received); len(s.Receipt) == 0 {
		t.Error("there is no receipt")
	}
}

// What waits counts for its unit, so that parts do not fill the disk half by half.
func TestWaitingPartsCountForTheirUnit(t *testing.T) {
	const gib = 1 << 30
	r := newReception(0, func() (int64, error) { return 300 * gib, nil }) // of 400
	r.waits = func(unit string) int64 { return map[string]int64{"a": 100 * gib}[unit] }
	for unit, want := range map[string]int64{"a": 100 * gib, "b": 150 * gib} {
		if !r.Fits(unit, want, 0) || r.Fits(unit, want+1, 0) {
			t.Errorf("unit %s may not hand in exactly %d bytes", unit, want)
		}
	}
}
