package registry

import (
	"fmt"
	"slices"
	"testing"

	"dengbei/registry/registrypb"
)

func testLinks(submission []byte, record uint32, links ...*registrypb.ItemLink) *registrypb.ItemLinks {
	x := &registrypb.ItemLinks{Record: record, Links: links}
	x.Signature = sayAs(shangcheng, LinksStatement(testOrigin, submission, x))
	return x
}

func testLinkItems(r *registrypb.Record, links ...*registrypb.ItemLink) *registrypb.LinkItems {
	return &registrypb.LinkItems{Authority: shangcheng, Seq: r.GetSeq(), Links: testLinks(r.GetSubmission(), r.GetOrdinal(), links...)}
}

func sureLink(other uint64, first, otherFirst, count uint32) *registrypb.ItemLink {
	return &registrypb.ItemLink{Other: other, First: first, OtherFirst: otherFirst, Count: count, Replaces: true}
}

// continuing returns an amendment with links.
func continuing(name string, manifest int, old Registered, leftOut []*registrypb.ItemRange, links ...*registrypb.ItemLink) *registrypb.RegisterSubmission {
	c := amending(name, manifest, old)
	c.Records[0].Amendment.LeftOut, c.Links = leftOut, []*registrypb.ItemLinks{testLinks(c.GetSubmission(), 0, links...)}
	return c
}

func (l *log) version(seq uint64, ordinal int) Version {
	return Version{Record: must(l.s.RecordBySeq(seq))(l.t), Ordinal: ordinal}
}

func wantVersions(t *testing.T, got []Version, want string) {
	t.Helper()
	var texts []string
	for _, v := range got {
		texts = append(texts, fmt.Sprintf("%d/%d", v.Record.GetSeq(), v.Ordinal))
	}
	if fmt.Sprint(texts) != want {
		t.Errorf("the versions are %v; want %s", texts, want)
	}
}

func TestAnItemIsFollowedThroughItsAmendments(t *testing.T) {
	l := newLog(t, testNetwork()...)
	first := l.apply(cmd(started, testSubmission("s", 1, 1)))[0].Records[0]

	forged := continuing("third alone", 2, first, itemRanges(1, 2), sureLink(first.Seq, 1, 3, 1))
	forged.Links[0].Links[0].OtherFirst = 2
	l.want("other links than were signed", ErrSignature, started, forged)
	l.want("links that overlap", ErrMalformed, started, continuing("x", 2, first, nil, sureLink(first.Seq, 1, 1, 2), sureLink(first.Seq, 2, 3, 1)))
	l.want("a link to a later record", ErrUnknownRecord, started, continuing("x", 2, first, nil, sureLink(first.Seq+1, 1, 1, 1)))

	c := continuing("third alone", 2, first, itemRanges(1, 2), sureLink(first.Seq, 1, 3, 1))
	if got := levelOf(cmd(started, c)); got != linkLevel {
		t.Errorf("level = %d; want %d", got, linkLevel)
	}
	second := l.apply(cmd(started, c))[0].Records[0]
	l.want("a second successor of one item", ErrStaleManifest, started, continuing("x", 3, second, nil, sureLink(first.Seq, 1, 3, 1)))

	// The second item still lies in the first record.
	third := l.apply(cmd(started, continuing("two more", 3, second, nil, sureLink(first.Seq, 1, 2, 1), sureLink(second.Seq, 2, 1, 1))))[0].Records[0]
	if !l.version(first.Seq, 1).InForce() || l.version(first.Seq, 2).InForce() {
		t.Errorf("the first record keeps %v; want only its first item", l.version(first.Seq, 0).Record.GetLeftOut())
	}

	lineage := l.s.Lineage()
	wantVersions(t, lineage.Earlier(l.version(third.Seq, 2)), fmt.Sprintf("[%d/1 %d/3]", second.Seq, first.Seq))
	wantVersions(t, []Version{lineage.Newest(l.version(first.Seq, 3))}, fmt.Sprintf("[%d/2]", third.Seq))
	wantVersions(t, lineage.All(l.version(first.Seq, 1)), fmt.Sprintf("[%d/1]", first.Seq))
}

func TestHoldsAndTermsOfOtherVersionsStopAnOrder(t *testing.T) {
	l := newLog(t, testNetwork()...)
	first := l.apply(cmd(started, testSubmission("s", 1, 1)))[0].Records[0]
	second := l.apply(cmd(started, continuing("second alone", 2, first, itemRanges(1, 1), sureLink(first.Seq, 1, 2, 1))))[0].Records[0]
	l.done(cmd(started, testItemRoots(shangcheng, "a", first)))
	repository := RepositoryID(shangcheng, "standard", 1)

	holdItem := func(ordinal uint32) *registrypb.HoldRecord {
		h := testHold(first.Seq, fmt.Sprint(ordinal))
		h.Items = []uint32{ordinal}
		l.done(cmd(started, h))
		return h
	}
	holdItem(1)
	a := testAppraisal("a", 0, second.Seq)
	l.done(cmd(started, a), cmd(started, testDecision(a, "b"))) // the hold is its former neighbour's

	h := holdItem(2)
	l.want("an order while its earlier version is held", ErrHeld, started, testRelease(l.s, a, repository, 3, second))
	l.done(cmd(started, testLift(first.Seq, h.GetId(), "a")), cmd(started, testLift(first.Seq, h.GetId(), "b")))

	longer := testAppraisal("longer", 0)
	root := must(l.s.ItemRootOf(first.Seq))(t).GetSeq()
	longer.Items = []*registrypb.AppraisedItems{{Seq: first.Seq, Root: root, Ordinals: []uint32{2}, KeepUntilMillis: started + 10}}
	l.done(cmd(started, longer), cmd(started, testDecision(longer, "b")))
	l.want("an order while its earlier version is kept", ErrNotAppraised, started, testRelease(l.s, a, repository, 3, second))
	l.done(cmd(started+11, testRelease(l.s, a, repository, 3, second)))
}

func TestAnAmendmentWithoutLinksMayContinueAnyItem(t *testing.T) {
	l := newLog(t, testNetwork()...)
	first := l.apply(cmd(started, testSubmission("s", 1, 1)))[0].Records[0]
	second := l.apply(cmd(started, amending("by release 0.6", 2, first)))[0].Records[0]
	h := testHold(first.Seq, "x")
	h.Items = []uint32{2}
	l.done(cmd(started, h))

	held := func() []bool {
		return []bool{l.s.Lineage().Held(l.version(second.Seq, 1)), l.s.Lineage().Held(l.version(second.Seq, 2))}
	}
	rec := l.version(second.Seq, 0).Record
	if !AwaitsLinks(rec) || !slices.Equal(held(), []bool{true, true}) {
		t.Errorf("before its links, held are %v; want both", held())
	}

	part := &registrypb.ItemLinks{Links: []*registrypb.ItemLink{sureLink(first.Seq, 1, 2, 1)}, More: true}
	part.Signature = sayAs(shangcheng, LinksStatement(testOrigin, rec.GetSubmission(), part))
	begun := &registrypb.LinkItems{Authority: shangcheng, Seq: second.Seq, Links: part}
	rest := testLinkItems(rec, sureLink(first.Seq, 2, 1, 1))
	results := l.apply(cmd(started, begun), cmd(started, begun), cmd(started, rest), cmd(started, rest))
	for i, r := range results {
		if r.Err() != nil || r.Existing != (i%2 == 1) {
			t.Errorf("command %d: %v, existing %v", i, r.Err(), r.Existing)
		}
	}

	if AwaitsLinks(l.version(second.Seq, 0).Record) || !slices.Equal(held(), []bool{true, false}) {
		t.Errorf("with its links, held are %v; want the first", held())
	}
	l.want("links of a record that continues nothing", ErrMalformed, started, testLinkItems(l.version(first.Seq, 0).Record))
}
