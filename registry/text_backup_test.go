package registry

import (
	"testing"

	"dengbei/registry/registrypb"
)

func testTextBackup(manifest int, records ...uint64) *registrypb.PutTextBackup {
	return &registrypb.PutTextBackup{Authority: shangcheng, Manifest: testManifest(RepositoryID(shangcheng, "standard", 1), manifest), Records: records}
}

// textBackup is a backup with the text of some record.
func (g *scribe) textBackup(code string) *registrypb.PutTextBackup {
	repository := RepositoryID(code, "standard", 1)
	return &registrypb.PutTextBackup{Authority: code, Manifest: testManifest(repository, max(1, g.next(repository))), Records: []uint64{g.record(code).Seq}}
}

func TestTextIsBackedUpOnlyWhereAnOrderReachesIt(t *testing.T) {
	l := newLog(t, testNetwork()...)
	l.done(cmd(started, testSubmission("s", 3, 1)), cmd(started, testRepository(shangcheng, 2)), cmd(started, testBlock(2, "b")))
	size := l.s.Size()

	foreign, elsewhere := testTextBackup(2, 0), testTextBackup(2, 0)
	foreign.Authority, elsewhere.Manifest = wenzhou, testManifest(RepositoryID(shangcheng, "standard", 2), 1)
	l.want("by another centre", ErrUnknownRepository, started, foreign)
	l.want("in another repository", ErrUnknownRecord, started, elsewhere)
	l.want("of no record", ErrMalformed, started, testTextBackup(2))
	l.want("of one record twice", ErrMalformed, started, testTextBackup(2, 0, 0))
	l.want("of a blocked record", ErrDestroyed, started, testTextBackup(2, 0, 2))
	l.want("after a gap", ErrStaleManifest, started, testTextBackup(3, 0))
	l.done(cmd(started, testTextBackup(2, 0, 1)), cmd(started, testTextBackup(2, 0, 1)), cmd(started, testTextBackup(3, 0)))

	for seq, want := range []int{2, 1, 0} {
		if got := must(l.s.TextBackups(uint64(seq)))(t); len(got) != want || l.s.Size() != size {
			t.Errorf("record %d has the backups %v in a log of %d; want %d and no new leaf", seq, got, l.s.Size(), want)
		}
	}

	l.done(cmd(started, testSubmission("later", 1, 4)), cmd(started, testTextBackup(5, 0)))
	for i, want := range []uint64{1, 1, 1, 4, 4} {
		m := must(l.s.Manifest(lossRepository, uint64(i+1)))(t)
		if got := must(l.s.WithoutText(m))(t); got != want {
			t.Errorf("manifest %d has its last record in %d; want %d", i+1, got, want)
		}
	}
}

func TestRevertCutsTextBackupsOff(t *testing.T) {
	const breakIn = started + guardDay
	l := newGuardedLog(t)
	next := int(must(l.s.Head(lossRepository))(t).GetSequence()) + 1
	l.done(cmd(started, testTextBackup(next, 0)), cmd(breakIn, testTextBackup(next+1, 0)), cmd(breakIn, testInvitation(shangcheng, 2, true)))
	l.want("the revert", nil, breakIn, l.guardStep(hangzhou, &registrypb.GuardStep{Kind: registrypb.GuardStep_REVERT, SinceMillis: breakIn}))

	if got := must(l.s.TextBackups(0))(t); len(got) != 1 || got[0].GetSequence() != uint64(next) {
		t.Errorf("the backups are %v; want the one before the break-in", got)
	}
}
