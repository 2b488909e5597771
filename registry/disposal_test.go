package registry

import (
	"bytes"
	"crypto/ed25519"
	"encoding/hex"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/registry/life"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// testAppraisal has officer a put records of shangcheng on a list of what is to be destroyed.
func testAppraisal(name string, wait int64, seqs ...uint64) *registrypb.Appraisal {
	a := &registrypb.Appraisal{Id: digestOf("appraisal", name), Authority: shangcheng, Report: digestOf("report", name), PreparedBy: digestOf("by", "a"),
		Sealed: []byte("sealed"), WaitMillis: wait}
	for _, seq := range seqs {
		a.Records = append(a.Records, &registrypb.Appraised{Seq: seq})
	}
	return a
}

func testDecision(a *registrypb.Appraisal, officer string) *registrypb.DecideAppraisal {
	return &registrypb.DecideAppraisal{Authority: a.Authority, Id: a.Id, Officer: digestOf("by", officer), DecidedBy: digestOf("decided", officer),
		Sealed: []byte("sealed"), Signature: sayAs(a.Authority, AppraisalStatement(testOrigin, a))}
}

func testHold(seq uint64, name string) *registrypb.HoldRecord {
	return &registrypb.HoldRecord{Id: digestOf("hold", name)[:eventIDBytes], Centre: shangcheng, Seq: seq, Sealed: []byte("court")}
}

func testLift(seq uint64, id []byte, officer string) *registrypb.LiftHold {
	return &registrypb.LiftHold{Id: id, Centre: shangcheng, Seq: seq, Officer: digestOf("by", officer), Sealed: []byte("over")}
}

// testSummary is manifest n of a repository without a snapshot.
func testSummary(repository string, n int) *registrypb.Manifest {
	m := testManifest(repository, n)
	m.Snapshot = ""
	return m
}

func testRewriting(a *registrypb.Appraisal, repository string, n int) *registrypb.RewriteBackup {
	return &registrypb.RewriteBackup{Authority: a.Authority, Id: a.Id, Manifest: testSummary(repository, n)}
}

// testRelease releases records as manifest n; what shared their snapshot lies in another one from then on.
func testRelease(s *State, a *registrypb.Appraisal, repository string, n int, records ...Registered) *registrypb.ReleaseRecords {
	c := &registrypb.ReleaseRecords{Authority: a.Authority, Id: a.Id, Manifest: testSummary(repository, n), Rewritten: uint64(max(1, n-1)),
		Sealed: []byte("witnesses"), Witnesses: [][]byte{digestOf("甲"), digestOf("乙")}}
	for _, r := range records {
		c.Records = append(c.Records, &registrypb.ReleasedRecord{Seq: r.Seq,
			Signature: sayAs(a.Authority, tlog.DestructionStatement(testOrigin, r.Number, r.Seq))})
		if rec, err := s.RecordBySeq(r.Seq); err == nil {
			c.Moved = []*registrypb.MovedSnapshot{{From: rec.GetSnapshot(), To: hex.EncodeToString(digestOf("after", n))}}
		}
	}
	return signOrder(c)
}

func signOrder(c *registrypb.ReleaseRecords) *registrypb.ReleaseRecords {
	c.Signature = sayAs(c.Authority, OrderStatement(testOrigin, c))
	return c
}

func testDeletion(repository string, order uint64, holder string, serial uint64) *registrypb.Deletion {
	c := &registrypb.Deletion{Repository: repository, ManifestSequence: order, Holder: holder, HolderSerial: serial, Files: 3, SizeBytes: 3000,
		DeletedAtMillis: started}
	c.Signature = ed25519.Sign(testKey("receipt", holder), DeletionStatement(c))
	return c
}

// testDisposal is the way of a submission's first record to its destruction, with every refusal that there is on it.
func testDisposal(s *State, at int64, submission string) []*registrypb.Command {
	records, err := s.RecordsBySubmission(shangcheng, digestOf("submission", submission))
	if err != nil {
		panic(err)
	}
	r, repository, n := records[0], records[0].GetRepository(), int(records[0].GetManifestSequence())
	a, old := testAppraisal(submission, 10, r.GetSeq(), records[1].GetSeq()), Registered{r.GetSeq(), r.GetNumber()}
	hold := testHold(r.GetSeq(), submission)
	release := func() *registrypb.ReleaseRecords { return testRelease(s, a, repository, n+2, old) }
	return []*registrypb.Command{
		cmd(at, a), cmd(at, release()), // not approved
		cmd(at, testDecision(a, "a")), cmd(at, testDecision(a, "b")), cmd(at+1, release()), // too early
		cmd(at+1, hold), cmd(at+10, release()), // held
		cmd(at+10, testLift(r.GetSeq(), hold.GetId(), "a")), cmd(at+10, testLift(r.GetSeq(), hold.GetId(), "b")),
		cmd(at+10, testRewriting(a, repository, n+1)), cmd(at+10, release()),
		cmd(at+10, testDeletion(repository, uint64(n+2), shangcheng, 2)), cmd(at+10, testHold(r.GetSeq(), "late")), // destroyed
	}
}

func TestRecordIsDestroyedByOrderOnly(t *testing.T) {
	l := newLog(t, append(testNetwork(), cmd(started+1, testSubmission("old", 3, 1)))...)
	way := testDisposal(l.s, started+2, "old")
	want := []error{nil, ErrNotAppraised, ErrSameAppraiser, nil, ErrDisposalWaits, nil, ErrHeld, nil, nil, nil, nil, nil, ErrDestroyed}
	for i, r := range l.apply(way...) {
		if !errors.Is(r.Err(), want[i]) || r.Existing {
			t.Errorf("step %d, %T: %v; want %v", i, way[i].GetKind(), r.Err(), want[i])
		}
	}
	records := must(l.s.RecordsBySubmission(shangcheng, digestOf("submission", "old")))(t)
	gone, stays := records[0], records[1]
	if StateOf(gone) != life.Destroyed || gone.GetEnded().GetKind() != uint32(tlog.LeafDestruction) || gone.GetContent().GetTitle() == "" {
		t.Errorf("the record is %s, ended by %v; want it destroyed, with all that is known of it", StateOf(gone), gone.GetEnded())
	}
	leaf := must(NoticeLeaf(testOrigin, gone))(t)
	if stored := must(l.s.Leaf(gone.GetEnded().GetSeq()))(t); !bytes.Equal(leaf, stored) {
		t.Error("the record does not give the leaf of its notice")
	}
	// What lay beside it is on the list too, and was not in the order.
	after := hex.EncodeToString(digestOf("after", 3))
	if StateOf(stays) != life.Registered || stays.GetSnapshot() != after || stays.GetManifestSequence() != 2 {
		t.Errorf("the record beside it is %s, in snapshot %s of backup %d; want it in force, in %s of 2", StateOf(stays), stays.GetSnapshot(),
			stays.GetManifestSequence(), after)
	}
	if one := must(l.s.RecordBySeq(stays.GetSeq()))(t); one.GetSnapshot() != after {
		t.Errorf("by its position it is in %s", one.GetSnapshot())
	}
	m := must(l.s.Manifest(gone.GetRepository(), 3))(t)
	releases, deletions := must(l.s.Releases(gone.GetRepository()))(t), must(l.s.Deletions(gone.GetRepository(), 3))(t)
	if len(m.GetDisposal()) == 0 || len(releases) != 1 || !slices.Equal(releases[0].GetRecords(), []uint64{gone.GetSeq()}) || len(deletions) != 1 {
		t.Errorf("order %v, releases %v, deletions %v", m, releases, deletions)
	}
	var kinds []string
	for _, e := range must(l.s.Events(gone, 100))(t) {
		kinds = append(kinds, e.GetKind())
	}
	slices.Sort(kinds)
	if got := strings.Join(kinds, " "); got != "APPRAISE DESTROY HOLD LIFT LIFT" {
		t.Errorf("its history: %s", got)
	}
	for i, r := range l.apply(way[0], way[3], way[5], way[8], way[9], way[10], way[11]) { // replies that were lost
		if r.Err() != nil || !r.Existing {
			t.Errorf("repeated %d: %+v; want what was", i, r)
		}
	}
}

func TestWhatAnOrderMayNotDo(t *testing.T) {
	l := newLog(t, append(testNetwork(), cmd(started+1, testSubmission("old", 4, 1)))...)
	records := must(l.s.RecordsBySubmission(shangcheng, digestOf("submission", "old")))(t)
	seq := func(i int) Registered { return Registered{records[i].GetSeq(), records[i].GetNumber()} }
	repository := records[0].GetRepository()
	a := testAppraisal("a", 0, seq(0).Seq, seq(1).Seq, seq(2).Seq)
	a.Records[2].KeepUntilMillis = started + 3650*day
	l.done(cmd(started+2, a), cmd(started+2, testDecision(a, "b")))
	for _, tt := range []struct {
		name   string
		change func(*registrypb.ReleaseRecords)
		want   error
	}{
		{"a record that is not on the list", func(c *registrypb.ReleaseRecords) {
			c.Records = testRelease(l.s, a, repository, 2, seq(3)).Records
		}, ErrNotAppraised},
		{"one that got a new term", func(c *registrypb.ReleaseRecords) {
			c.Records = testRelease(l.s, a, repository, 2, seq(2)).Records
		}, ErrNotAppraised},
		{"one twice", func(c *registrypb.ReleaseRecords) { c.Records = append(c.Records, c.Records[0]) }, ErrMalformed},
		{"without the authority's word", func(c *registrypb.ReleaseRecords) { c.Records[0].Signature = sayAs(shangcheng, []byte("else")) }, ErrSignature},
		{"one witness", func(c *registrypb.ReleaseRecords) { c.Witnesses = c.Witnesses[:1] }, ErrMalformed},
		{"the same witness twice", func(c *registrypb.ReleaseRecords) { c.Witnesses[1] = c.Witnesses[0] }, ErrMalformed},
		{"another centre's repository", func(c *registrypb.ReleaseRecords) { c.Manifest.Repository = RepositoryID(wenzhou, "standard", 1) },
			ErrUnknownRepository},
		{"another centre", func(c *registrypb.ReleaseRecords) { c.Authority = wenzhou }, ErrNotAppraised},
		{"a snapshot in the place of itself", func(c *registrypb.ReleaseRecords) { c.Moved[0].To = c.Moved[0].From }, ErrMalformed},
		{"snapshots in a circle", func(c *registrypb.ReleaseRecords) {
			c.Moved = append(c.Moved, &registrypb.MovedSnapshot{From: c.Moved[0].To, To: c.Moved[0].From})
		}, ErrMalformed},
		{"snapshots that no backup brought", func(c *registrypb.ReleaseRecords) { c.Rewritten = 9 }, ErrUnknownManifest},
	} {
		c := testRelease(l.s, a, repository, 2, seq(0))
		tt.change(c)
		if err := l.apply(cmd(started+3, signOrder(c)))[0].Err(); !errors.Is(err, tt.want) {
			t.Errorf("%s: %v; want %v", tt.name, err, tt.want)
		}
	}
	smuggled := testSubmission("new", 1, 2)
	smuggled.Manifest.Disposal = a.Id
	if err := l.apply(cmd(started+3, smuggled))[0].Err(); !errors.Is(err, ErrMalformed) {
		t.Errorf("a backup that calls itself an order = %v; want ErrMalformed", err)
	}
	if r := must(l.s.RecordBySeq(seq(2).Seq))(t); r.GetKeepUntilMillis() != started+3650*day {
		t.Errorf("its new term ends at %d", r.GetKeepUntilMillis())
	}
	// Anybody stops it, who prepared it too.
	stop := testDecision(a, "a")
	stop.Stop = true
	l.done(cmd(started+4, stop))
	if err := l.apply(cmd(started+5, testRelease(l.s, a, repository, 2, seq(0))))[0].Err(); !errors.Is(err, ErrNotAppraised) {
		t.Errorf("an order that was stopped = %v; want ErrNotAppraised", err)
	}
	// What had ended before keeps the notice that says so.
	l.done(cmd(started+6, testPreparation(seq(1), "a")), cmd(started+6, testCancellation(seq(1), "a", "b")))
	b := testAppraisal("b", 0, seq(1).Seq)
	l.done(cmd(started+7, b), cmd(started+7, testDecision(b, "b")), cmd(started+7, testRelease(l.s, b, repository, 2, seq(1))))
	if r := must(l.s.RecordBySeq(seq(1).Seq))(t); StateOf(r) != life.Destroyed || r.GetEnded().GetKind() != uint32(tlog.LeafCancellation) {
		t.Errorf("a cancelled record is %s after it, ended by %v", StateOf(r), r.GetEnded())
	}
}

// Holders delete what an order releases. Neither a leader nor who has the node's credential alone decides what that is.
func TestFilesAreDeletedOnTheAuthoritysWordAlone(t *testing.T) {
	l := newLog(t, append(testNetwork(), cmd(started+1, testSubmission("old", 2, 1)))...)
	r := must(l.s.RecordBySeq(0))(t)
	a, repository, old := testAppraisal("a", 0, 0), r.GetRepository(), Registered{0, r.GetNumber()}
	l.done(cmd(started+2, a), cmd(started+2, testDecision(a, "b")), cmd(started+2, testRelease(l.s, a, repository, 2))) // which brings level 3
	for name, change := range map[string]func(*registrypb.ReleaseRecords){
		"no record, and no signature": func(c *registrypb.ReleaseRecords) { c.Records, c.Signature = nil, "" },
		"other files":                 func(c *registrypb.ReleaseRecords) { c.Manifest.Digest = digestOf("everything") },
		"another snapshot":            func(c *registrypb.ReleaseRecords) { c.Moved[0].To = hex.EncodeToString(digestOf("nothing")) },
	} {
		c := testRelease(l.s, a, repository, 3, old)
		change(c)
		if err := l.apply(cmd(started+3, c))[0].Err(); !errors.Is(err, ErrSignature) {
			t.Errorf("%s: %v; want ErrSignature", name, err)
		}
	}
	unsigned := testRelease(l.s, a, repository, 3, old)
	unsigned.Signature = ""
	if err := l.s.Admit(cmd(started+3, unsigned)); !errors.Is(err, ErrSignature) {
		t.Errorf("Admit of an order as older builds gave it = %v; want ErrSignature", err)
	}
	l.done(cmd(started+3, testRelease(l.s, a, repository, 3, old)))
	if err := l.apply(cmd(started+4, testRelease(l.s, a, repository, 4)))[0].Err(); !errors.Is(err, ErrNotAppraised) {
		t.Errorf("more files under an appraisal that is spent = %v; want ErrNotAppraised", err)
	}
}

func TestALaterTermStands(t *testing.T) {
	l := newLog(t, append(testNetwork(), cmd(started+1, testSubmission("old", 1, 1)), cmd(started+1, testStep(1, "a")))...)
	doom, year, ever := testAppraisal("doom", 0, 0), testAppraisal("year", 0, 0), testAppraisal("ever", 0, 0)
	year.Records[0].KeepUntilMillis, ever.Records[0].KeepUntilMillis = started+365*day, KeptForEver
	for _, a := range []*registrypb.Appraisal{doom, ever, year} {
		l.done(cmd(started+2, a), cmd(started+2, testDecision(a, "b")))
	}
	r := must(l.s.RecordBySeq(0))(t)
	if r.GetKeepUntilMillis() != KeptForEver {
		t.Errorf("it is kept until %d; want for ever", r.GetKeepUntilMillis())
	}
	for _, records := range [][]Registered{{{0, r.GetNumber()}}, nil} {
		if err := l.apply(cmd(started+3, testRelease(l.s, doom, r.GetRepository(), 2, records...)))[0].Err(); !errors.Is(err, ErrNotAppraised) {
			t.Errorf("an order for %v under the earlier appraisal = %v; want ErrNotAppraised", records, err)
		}
	}
}

func TestAdmitOfDisposals(t *testing.T) {
	l := newLog(t, append(testNetwork(), cmd(started+1, testSubmission("old", 2, 1)))...)
	l.done(cmd(started+1, &registrypb.ReportLevel{Code: hangzhou, Serial: 1, Level: 2}))
	l.s.wait = time.Minute
	if err := l.s.Admit(cmd(started+2, testAppraisal("a", 1000, 0))); !errors.Is(err, ErrMalformed) || !strings.Contains(err.Error(), "disposal_wait") {
		t.Errorf("less time than the leader wants = %v; want it refused, with the setting", err)
	}
	if err := l.s.Admit(cmd(started+2, testAppraisal("a", 60_000, 0))); err != nil {
		t.Errorf("enough = %v", err)
	}
	long := testAppraisal("a", 60_000, make([]uint64, MaxAppraised+1)...)
	if err := l.s.Admit(cmd(started+2, long)); !errors.Is(err, ErrTooLarge) {
		t.Errorf("too many records = %v; want ErrTooLarge", err)
	}
	for _, tt := range []struct {
		centre string
		want   error
	}{{shangcheng, nil}, {hangzhou, nil}, {wenzhou, ErrUnknownRecord}} {
		h := testHold(0, "a")
		h.Centre = tt.centre
		if err := l.s.Admit(cmd(started+2, h)); !errors.Is(err, tt.want) {
			t.Errorf("hold by %s = %v; want %v", tt.centre, err, tt.want)
		}
	}
}

func TestCopyStopsCountingOnceALaterOrderIsObeyed(t *testing.T) {
	l := newLog(t, append(testNetwork(), cmd(started+1, testSubmission("old", 3, 1)))...)
	serial := must(l.s.Member(wenzhou))(t).GetSerial()
	receipt := testReceipt(1, serial)
	l.apply(cmd(started+1, receipt))
	l.apply(testDisposal(l.s, started+2, "old")...)

	// Its snapshot was not rewritten, but its packs may have been.
	record := &registrypb.Record{Repository: receipt.GetRepository(), ManifestSequence: 1}
	if copies := must(l.s.OffsiteCopies(record))(t); len(copies) != 1 {
		t.Errorf("%d copies while only the owner has deleted; want 1", len(copies))
	}

	if err := l.apply(cmd(started+20, testDeletion(receipt.GetRepository(), 3, wenzhou, serial)))[0].Err(); err != nil {
		t.Fatal(err)
	}
	if copies := must(l.s.OffsiteCopies(record))(t); len(copies) != 0 {
		t.Errorf("the holder has deleted without the rewritten files, and still counts: %v", copies)
	}
}
