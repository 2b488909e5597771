package registry

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"google.golang.org/protobuf/proto"

	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

func testBlock(seq uint64, name string) *registrypb.BlockRecord {
	return &registrypb.BlockRecord{Authority: shangcheng, Seq: seq, Id: digestOf("block", name), Reason: digestOf("reason"),
		BlockedBy: digestOf("by", "a"), Sealed: []byte("why")}
}

func testPurgeDecision(b *registrypb.BlockRecord, officer string, unblock bool) *registrypb.DecidePurge {
	return &registrypb.DecidePurge{Authority: shangcheng, Seq: b.GetSeq(), Id: b.GetId(), Unblock: unblock, Officer: digestOf("by", officer),
		DecidedBy: digestOf("decided", officer), Sealed: []byte("who")}
}

func testPurgeOrder(l *log, at int64, b *registrypb.BlockRecord, texts ...*registrypb.PurgedText) *registrypb.ReleaseRecords {
	r := must(l.s.RecordBySeq(b.GetSeq()))(l.t)
	c := l.order(at, purgeReason, r.GetRepository(), r)
	c.Id, c.Terms.Purge = b.GetId(), &registrypb.PurgeTerms{Seq: r.GetSeq(), Texts: texts}
	return countersignOrder(hangzhou, signOrder(c))
}

func testConfirmation(seq uint64, at int64) *registrypb.ConfirmPurge {
	c := &registrypb.ConfirmPurge{Code: shangcheng, Serial: 2, Seq: seq, ErasedAtMillis: at}
	c.Signature = ed25519.Sign(testKey("receipt", shangcheng), PurgeStatement(testOrigin, c))
	return c
}

// testPurge is the way of one record of a submission to its purge, with the refusals that there are on it.
func testPurge(t testing.TB, s *State, at int64, submission string, ordinal int) []*registrypb.Command {
	seq := must(s.RecordsBySubmission(shangcheng, digestOf("submission", submission)))(t)[ordinal].GetSeq()
	b, hold := testBlock(seq, submission), testHold(seq, "purge")
	order := testPurgeOrder(&log{t, s}, at, b)
	alone := change(proto.CloneOf(order), func(c *registrypb.ReleaseRecords) { c.Terms.Countersigner, c.Terms.Countersignature = "", "" })
	return []*registrypb.Command{
		cmd(at, order), cmd(at, b), cmd(at, order), cmd(at, testConfirmation(seq, at)),
		cmd(at, testPurgeDecision(b, "a", false)), cmd(at, testPurgeDecision(b, "b", false)),
		cmd(at, hold), cmd(at, order), cmd(at, testLift(seq, hold.GetId(), "a")), cmd(at, testLift(seq, hold.GetId(), "b")),
		cmd(at, alone), cmd(at, order), cmd(at, testConfirmation(seq, at)), cmd(at, testPurgeDecision(b, "b", true)),
	}
}

func TestPurgeTakesTwoOfficersAndACountersignature(t *testing.T) {
	l := newLog(t, append(testNetwork(), cmd(started+1, testSubmission("old", 3, 1)))...)
	before := must(l.s.RecordsBySubmission(shangcheng, digestOf("submission", "old")))(t)
	way := testPurge(t, l.s, started+2, "old", 1)
	want := []error{ErrNotBlocked, nil, ErrNotBlocked, ErrNotBlocked, ErrNotBlocked, nil, nil, ErrHeld, nil, nil, ErrSignature, nil, nil, ErrDestroyed}
	for i, r := range l.apply(way...) {
		if !errors.Is(r.Err(), want[i]) || r.Existing {
			t.Errorf("step %d, %T: %v; want %v", i, way[i].GetKind(), r.Err(), want[i])
		}
	}
	gone := must(l.s.BehindBlock(before[1].GetSeq()))(t)
	if c := gone.GetContent(); StateOf(gone) != life.Destroyed || c.GetTitle() != "" || len(c.GetSealed()) > 0 || len(gone.GetHolds()[0].GetSealed()) > 0 {
		t.Errorf("the purged record is stored as %v", gone)
	}
	if must(Commitment(testOrigin, gone))(t) != must(Commitment(testOrigin, before[1]))(t) ||
		!bytes.Equal(must(NoticeLeaf(testOrigin, gone))(t), must(l.s.Leaf(gone.GetEnded().GetSeq()))(t)) {
		t.Error("the purged record does not give its leaves")
	}
	for _, e := range must(l.s.Events(gone, 100))(t) {
		if len(e.GetSealed()) > 0 {
			t.Errorf("event %s has its sealed values", e.GetKind())
		}
	}
	for _, i := range []int{0, 2} {
		before[i].ReportPurged = true
		if now := must(l.s.RecordBySeq(before[i].GetSeq()))(t); !proto.Equal(now, before[i]) {
			t.Errorf("a record of the same submission is %v; want %v", now, before[i])
		}
	}

	stored := must(l.s.PurgeOrders(must(l.s.Purge(gone.GetSeq()))(t)))(t)[0]
	if err := l.s.VerifyOrder(stored); err != nil {
		t.Error(err)
	}
	stored.Terms.Purge.Seq++
	if err := l.s.VerifyOrder(stored); !errors.Is(err, ErrSignature) {
		t.Errorf("the order for another record: %v; want ErrSignature", err)
	}

	for i, want := range []error{nil, ErrDestroyed} { // the other items are registered again, once
		again := testSubmission(i, 1, 3+i)
		amend(again, 0, Registered{gone.GetSeq(), gone.GetNumber()})
		if r := l.apply(cmd(started+3, again))[0]; !errors.Is(r.Err(), want) {
			t.Errorf("amendment %d: %v; want %v", i, r.Err(), want)
		}
	}
	if now := must(l.s.RecordBySeq(gone.GetSeq()))(t); now.GetReplacedBy() == "" || !proto.Equal(now.GetEnded(), gone.GetEnded()) {
		t.Errorf("after its amendment the purged record is %v", now)
	}
}

func TestBlockHidesARecordUntilItEnds(t *testing.T) {
	l := newLog(t, append(testNetwork(), cmd(started+1, testSubmission("old", 1, 1)))...)
	before := must(l.s.RecordsBySubmission(shangcheng, digestOf("submission", "old")))(t)[0]
	b := testBlock(before.GetSeq(), "x")
	l.done(cmd(started+2, b), cmd(started+2, testPurgeDecision(b, "b", false)))
	for _, r := range []*registrypb.Record{must(l.s.RecordByNumber(before.GetNumber()))(t), must(l.s.Records(before.GetSeq(), 1))(t)[0]} {
		if !Blocked(r) || r.GetContent().GetTitle() != "" || len(r.GetContent().GetSealed()) > 0 {
			t.Errorf("a reader returns %v", r)
		}
	}
	l.done(cmd(started+3, testPurgeDecision(b, "a", true)), cmd(started+3, b)) // the block comes again after a lost reply
	if now := must(l.s.RecordBySeq(before.GetSeq()))(t); !proto.Equal(now, before) {
		t.Errorf("after the block the record is %v; want %v", now, before)
	}
	if r := l.apply(cmd(started+4, testPurgeOrder(l, started+4, b)))[0]; !errors.Is(r.Err(), ErrNotBlocked) {
		t.Errorf("an order under the block that has ended: %v", r.Err())
	}
}

func TestEraseLeavesNothingInTablesAndLogs(t *testing.T) {
	dir := t.TempDir()
	l := &log{t, openState(t, dir)}
	secrets := [][]byte{digestOf("sealed with the record"), digestOf("sealed with a request")} // these do not compress
	submission := testSubmission("old", 1, 1)
	submission.Records[0].Sealed = secrets[0]
	use := &registrypb.Use{Id: digestOf("use")[:UseIDBytes], Centre: shangcheng, Request: secrets[1], RequestedBy: digestOf("a"), ExpiresAtMillis: started + day}
	l.done(append(testNetwork(), cmd(started+1, submission), cmd(started+1, use))...)
	if err := liveOf(l.s).Flush(); err != nil {
		t.Fatal(err)
	}
	count := func() (found int) {
		for _, path := range must(filepath.Glob(filepath.Join(dir, "*")))(t) {
			content, _ := os.ReadFile(path) // it may just have been deleted
			for _, secret := range secrets {
				found += bytes.Count(content, secret[4:28]) // compression may take its ends for repeats
			}
		}
		return found
	}
	seq := must(l.s.RecordsBySubmission(shangcheng, submission.GetSubmission()))(t)[0].GetSeq()
	b := testBlock(seq, "x")
	l.done(cmd(started+2, b), cmd(started+2, testPurgeDecision(b, "b", false)))
	view := must(l.s.View())(t)
	texts := must(l.s.SealedTexts(shangcheng, func(sealed [][]byte) bool { return bytes.Equal(sealed[0], secrets[1]) }))(t)
	l.done(cmd(started+2, testPurgeOrder(l, started+2, b, texts...)))
	synced := liveOf(l.s).LogData(nil, pebble.Sync)
	if found := count(); found < 3 || synced != nil {
		t.Errorf("the files have the values %d times before (%v); want them in a table and in the log", found, synced)
	}
	content := digest(t, l.s)

	brief, cancel := context.WithTimeout(t.Context(), 2*erasePoll)
	defer cancel()
	if err := l.s.Erase(brief, []uint64{seq}); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("Erase under a view of the old values: %v; want it to wait", err)
	}
	// A compaction under that view puts old and new values into one table.
	if err := errors.Join(liveOf(l.s).Compact(t.Context(), []byte{0}, []byte{0xff}, false), view.Close()); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := l.s.Erase(ctx, []uint64{seq}); err != nil {
		t.Fatal(err)
	}
	if found := count(); found > 0 || digest(t, l.s) != content {
		t.Errorf("the files have the values %d times, or the content of the state has changed", found)
	}
}
