package registry

import (
	"crypto/ed25519"
	"encoding/hex"
	"maps"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/registrypb"
)

const lostPack = "data/0000000000000000000000000000000000000000000000000000000000000001"

var lossRepository = RepositoryID(shangcheng, "standard", 1)

// testLoss declares a pack of shangcheng's first repository lost, with the word of some holders. change comes before all signatures.
func testLoss(t testing.TB, s *State, at int64, change func(*registrypb.DeclareLoss), holders ...string) *registrypb.DeclareLoss {
	head := must(s.Head(lossRepository))(t)
	c := &registrypb.DeclareLoss{Authority: shangcheng, Repository: lossRepository, Head: head.GetDigest(),
		Manifest: testSummary(lossRepository, int(head.GetSequence())+1), LostFiles: []string{lostPack}}
	if change != nil {
		change(c)
	}

	for _, code := range holders {
		lack := &registrypb.Lack{Holder: code, HolderSerial: must(s.Member(code))(t).GetSerial(), AtMillis: at}
		lack.Signature = ed25519.Sign(testKey("receipt", code), LackStatement(testOrigin, c, lack))
		c.Lacks = append(c.Lacks, lack)
	}
	return signLoss(c)
}

func signLoss(c *registrypb.DeclareLoss) *registrypb.DeclareLoss {
	c.Signature = ed25519.Sign(testKey("receipt", shangcheng), DataLossStatement(testOrigin, c))
	return c
}

func testGiveUp(at int64, holders []string, records ...uint64) *registrypb.GiveUp {
	c := &registrypb.GiveUp{Authority: shangcheng, Holders: holders, Records: records, AtMillis: at}
	c.Signature = sayAs(shangcheng, GiveUpStatement(testOrigin, c))
	return c
}

// loss has both commands succeed in a random history.
func (g *scribe) loss(at int64, add func(proto.Message)) {
	add(testGiveUp(at, []string{wenzhou}))
	var holders []string
	for _, m := range must(g.s.PossibleHolders(must(g.s.Repository(lossRepository))(g.t)))(g.t) {
		holders = append(holders, m.GetCode())
	}
	add(testLoss(g.t, g.s, at, nil, holders...))
}

func losesRecord(c *registrypb.DeclareLoss) { c.LostRecords = []uint64{0} }

func (l *log) wantLost(when string, files []string, records int) {
	l.t.Helper()
	gotFiles, gotRecords := slices.Sorted(maps.Keys(must(l.s.LostFiles(lossRepository))(l.t))), must(l.s.LostRecords(shangcheng))(l.t)
	if !slices.Equal(gotFiles, files) || len(gotRecords) != records {
		l.t.Errorf("%s the files %v and %d records are lost; want %v and %d", when, gotFiles, len(gotRecords), files, records)
	}
}

func TestFalseLossesAreRefused(t *testing.T) {
	const later = started + 2*guardDay
	l := newSeriesLog(t)
	l.done(cmd(later, testSubmission("second", 1, 2)))
	loss := func(change func(*registrypb.DeclareLoss), holders ...string) *registrypb.DeclareLoss {
		return testLoss(t, l.s, later, change, holders...)
	}
	afterwards := func(change func(*registrypb.DeclareLoss)) *registrypb.DeclareLoss {
		c := loss(nil, wenzhou)
		change(c)
		return signLoss(c)
	}

	for _, tt := range []struct {
		name string
		give *registrypb.DeclareLoss
		want error
	}{
		{"without the holder's word", loss(nil), ErrSignature},
		{"with that of a centre that holds nothing", loss(nil, hangzhou), ErrSignature},
		{"with its word about other files", afterwards(func(c *registrypb.DeclareLoss) { c.LostFiles = []string{"config"} }), ErrSignature},
		{"with its word of two days ago", testLoss(t, l.s, started, nil, wenzhou), ErrSignature},
		{"about an earlier manifest", loss(func(c *registrypb.DeclareLoss) { c.Head = testManifest(lossRepository, 1).GetDigest() }, wenzhou), ErrStaleManifest},
		{"that skips a manifest which is not lost", loss(func(c *registrypb.DeclareLoss) { c.Manifest.Parent = nil }, wenzhou), ErrStaleManifest},
		{"not signed by the owner", change(loss(nil, wenzhou), losesRecord), ErrSignature},
		{"of a record whose repository lacks nothing", loss(func(c *registrypb.DeclareLoss) { c.Manifest, c.LostFiles, c.LostRecords = nil, nil, []uint64{1} }), ErrMalformed},
		{"that finds what was not lost", loss(func(c *registrypb.DeclareLoss) { c.LostFiles, c.FoundFiles = nil, []string{lostPack} }), ErrMalformed},
	} {
		l.want("a loss "+tt.name, tt.want, later, tt.give)
	}
	l.wantLost("after false losses", nil, 0)
}

func TestLostRecordHasNoCopiesUntilAReceiptCoversItsReturn(t *testing.T) {
	l := newSeriesLog(t)
	l.done(cmd(started, testReceipt(1, 3)))
	copies := func(when string, want int) {
		t.Helper()
		if got := must(l.s.OffsiteCopies(must(l.s.RecordBySeq(0))(t)))(t); len(got) != want {
			t.Errorf("%s it has %d copies; want %d", when, len(got), want)
		}
	}

	loss := testLoss(t, l.s, started, losesRecord, wenzhou)
	l.done(cmd(started, loss), cmd(started, testReceipt(2, 3)))
	if r := l.apply(cmd(started, loss))[0]; !r.Existing || r.Sequence != 2 {
		t.Errorf("the same loss again: %+v; want its first outcome", r)
	}
	l.wantLost("after the loss", []string{lostPack}, 1)
	copies("while it is lost", 0)

	l.done(cmd(started, testGiveUp(started, nil, 0)))
	l.done(cmd(started, testLoss(t, l.s, started, func(c *registrypb.DeclareLoss) {
		c.LostFiles, c.FoundFiles, c.WholeRecords = nil, []string{lostPack}, []uint64{0}
	})))
	l.wantLost("after its return", nil, 0)
	copies("before a holder has the file", 0)
	l.done(cmd(started, testReceipt(3, 3)))
	copies("after the next receipt", 1)
	l.want("giving up a sound record", ErrUnknownRecord, started, testGiveUp(started, nil, 0))
}

func TestSilentHolderHasToBeGivenUp(t *testing.T) {
	l := newSeriesLog(t)
	l.want("another centre's decision", ErrSignature, started, change(testGiveUp(started, []string{wenzhou}), func(c *registrypb.GiveUp) {
		c.Signature = sayAs(hangzhou, GiveUpStatement(testOrigin, c))
	}))
	l.done(cmd(started, testGiveUp(started, []string{wenzhou})))

	const later = started + giveUpValidMillis
	l.want("a loss a week after the decision", ErrSignature, later, testLoss(t, l.s, later, nil))
	l.done(cmd(later, testGiveUp(later, []string{wenzhou})), cmd(later, testLoss(t, l.s, later, nil)))
	if got := must(l.s.LossHistory(lossRepository))(t); !slices.Equal(got[0].GetGivenUp(), []string{wenzhou}) {
		t.Errorf("the lost file is %v; want it to name the holder that may have it", got)
	}
}

func TestUnderTheGuardOnlyASilentHolderIsGivenUp(t *testing.T) {
	l := newGuardedLog(t)
	l.done(cmd(started, testGiveUp(started, []string{wenzhou})))
	l.want("a loss without a holder that the leader hears", ErrSignature, started, testLoss(t, l.s, started, nil))

	l.done(cmd(started, &registrypb.NoteSilence{Code: wenzhou, Serial: 3}))
	l.want("a loss without a silent holder", nil, started, testLoss(t, l.s, started, nil))
}

func TestChainSkipsALostManifest(t *testing.T) {
	l := newSeriesLog(t)
	l.done(cmd(started, testSubmission("second", 1, 2)), cmd(started, testSubmission("third", 1, 3)))
	skipping := func(lost int) func(*registrypb.DeclareLoss) {
		return func(c *registrypb.DeclareLoss) {
			m := testManifest(lossRepository, lost)
			c.LostFiles, c.Manifest.Parent = []string{"documents/" + hex.EncodeToString(m.GetDigest())}, m.GetParent()
		}
	}
	l.done(cmd(started, testLoss(t, l.s, started, skipping(2), wenzhou)))
	l.want("continuing a skipped manifest", ErrStaleManifest, started, testLoss(t, l.s, started, skipping(3), wenzhou))

	for upTo, want := range map[uint64][]uint64{3: {1, 2, 3}, 4: {1, 4}, 99: {1, 4}} {
		var got []uint64
		for _, m := range must(l.s.ManifestChain(lossRepository, upTo))(t) {
			got = append(got, m.GetSequence())
		}
		if !slices.Equal(got, want) {
			t.Errorf("the chain up to %d is %v; want %v", upTo, got, want)
		}
	}
}

func TestRevertTakesBackAThiefsLosses(t *testing.T) {
	const breakIn = started + guardDay
	l := newGuardedLog(t)
	l.done(cmd(breakIn, &registrypb.NoteSilence{Code: wenzhou, Serial: 3}), cmd(breakIn, testGiveUp(breakIn, []string{wenzhou})),
		cmd(breakIn, testLoss(t, l.s, breakIn, losesRecord)), cmd(breakIn, testGiveUp(breakIn, nil, 0)))

	l.done(cmd(breakIn, testInvitation(shangcheng, 2, true)))
	l.want("the revert", nil, breakIn, l.guardStep(hangzhou, &registrypb.GuardStep{Kind: registrypb.GuardStep_REVERT, SinceMillis: breakIn}))
	l.wantLost("after the revert", nil, 0)
	if must(l.s.GivenUp(shangcheng, must(l.s.Member(wenzhou))(t)))(t) {
		t.Error("the holder is still given up")
	}
}
