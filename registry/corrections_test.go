package registry

import (
	"errors"
	"testing"

	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

func testCorrections(authority string, manifest int, r Registered, replaces uint64) *registrypb.CorrectItems {
	root := digestOf("corrections", manifest, r.Seq)
	return &registrypb.CorrectItems{
		Authority: authority, Manifest: testManifest(RepositoryID(authority, "standard", 1), manifest),
		Lists: []*registrypb.Corrections{{
			Record: r.Seq, Root: root, Replaces: replaces, Items: []uint32{1, 3}, Closed: []uint32{3},
			Signature: sayAs(authority, tlog.CorrectionsStatement(testOrigin, r.Number, r.Seq, replaces, [32]byte(root))),
		}},
	}
}

// corrections follow those that a record has.
func (g *scribe) corrections(code string, seq uint64) *registrypb.CorrectItems {
	r, _ := g.s.RecordBySeq(seq) // without one the command is refused
	return testCorrections(code, max(1, g.next(RepositoryID(code, "standard", 1))), Registered{Seq: seq, Number: r.GetNumber()}, r.GetCorrections())
}

func TestCorrectionsFollowEachOther(t *testing.T) {
	l := newLog(t, testNetwork()...)
	records := l.apply(cmd(started, testSubmission("s", 2, 1)))[0].Records
	l.done(cmd(started, testBlock(records[1].Seq, "b")))
	first := l.s.Size()

	changed := func(change func(*registrypb.CorrectItems, *registrypb.Corrections)) *registrypb.CorrectItems {
		c := testCorrections(shangcheng, 2, records[0], 0)
		change(c, c.GetLists()[0])
		return c
	}
	type command = *registrypb.CorrectItems
	type list = *registrypb.Corrections
	l.want("by another centre", ErrUnknownRepository, started, changed(func(c command, _ list) { c.Authority = wenzhou }))
	l.want("of one record twice", ErrMalformed, started, changed(func(c command, x list) { c.Lists = append(c.Lists, x) }))
	l.want("with another root", ErrSignature, started, changed(func(_ command, x list) { x.Root[0]++ }))
	l.want("closing another item", ErrMalformed, started, changed(func(_ command, x list) { x.Closed[0] = 2 }))
	l.want("of a blocked record", ErrDestroyed, started, testCorrections(shangcheng, 2, records[1], 0))

	l.done(cmd(started, testCorrections(shangcheng, 2, records[0], 0)), cmd(started, testCorrections(shangcheng, 2, records[0], 0)))
	l.want("unaware of the first", ErrStaleManifest, started, testCorrections(shangcheng, 3, records[0], 0))
	l.done(cmd(started, testCorrections(shangcheng, 3, records[0], first)))

	if got := must(l.s.CorrectionsOf(records[0].Seq))(t); len(got) != 2 || got[1].GetSeq() != first || l.s.Size() != first+2 {
		t.Errorf("the corrections are %v in a log of %d; want two from position %d on", got, l.s.Size(), first)
	}
}

func TestRevertLeavesWhatCorrectionsHaveClosed(t *testing.T) {
	const breakIn = started + guardDay
	l := newGuardedLog(t)
	next, r := int(must(l.s.Head(lossRepository))(t).GetSequence())+1, Registered{Number: must(l.s.RecordBySeq(0))(t).GetNumber()}
	l.done(cmd(breakIn, testCorrections(shangcheng, next, r, 0)), cmd(breakIn, testInvitation(shangcheng, 2, true)))
	l.want("the revert", nil, breakIn, l.guardStep(hangzhou, &registrypb.GuardStep{Kind: registrypb.GuardStep_REVERT, SinceMillis: breakIn}))

	list := must(l.s.CorrectionsOf(0))(t)[0]
	if _, err := l.s.DerivedBackup(list.GetManifest()); !errors.Is(err, ErrNotFound) || len(list.GetClosed()) != 1 {
		t.Errorf("the corrections are %v, their backup %v; want the closed item without the backup", list, err)
	}
}
