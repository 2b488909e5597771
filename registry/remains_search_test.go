package registry

import (
	"errors"
	"testing"

	"dengbei/registry/registrypb"
)

// testRemainsSearch follows the order of [testDisposal] for the submission "old".
func testRemainsSearch(t testing.TB, s *State, number uint32, sealed string) *registrypb.RemainsSearch {
	r := must(s.RecordsBySubmission(shangcheng, digestOf("submission", "old")))(t)[0]
	order := must(s.Releases(r.GetRepository()))(t)[0]
	return &registrypb.RemainsSearch{
		Authority: shangcheng, Repository: order.GetRepository(), ManifestSequence: order.GetManifestSequence(), Number: number, Sealed: []byte(sealed),
	}
}

func TestASearchForRemainsIsOnlyAppended(t *testing.T) {
	l := newLog(t, append(testNetwork(), cmd(started+1, testSubmission("old", 3, 1)))...)
	l.apply(testDisposal(l.s, started+2, "old")...)
	search := func(number uint32, sealed string) *registrypb.RemainsSearch {
		return testRemainsSearch(t, l.s, number, sealed)
	}

	foreign, orderless := search(2, "x"), search(2, "x")
	foreign.Authority, orderless.ManifestSequence = "330000", 1
	want := []error{nil, nil, nil, ErrMalformed, ErrNotMember, ErrNotAppraised}
	for i, c := range []*registrypb.RemainsSearch{search(0, "first"), search(0, "other"), search(1, "second"), search(2, ""), foreign, orderless} {
		if err := l.apply(cmd(started+20, c))[0].Err(); !errors.Is(err, want[i]) {
			t.Errorf("search %d: %v; want %v", i, err, want[i])
		}
	}

	ofCopies := search(0, "copies")
	ofCopies.OfCopies = true
	l.apply(cmd(started+21, ofCopies))
	order := must(l.s.Releases(foreign.GetRepository()))(t)[0]
	if got := must(l.s.CopySearches(order))(t); len(got) != 1 || string(got[0].GetSealed()) != "copies" {
		t.Errorf("the lists of copies are %v; want one, with a number of its own", got)
	}

	got := must(l.s.RemainsSearches(order))(t)
	if len(got) != 2 || string(got[0].GetSealed()) != "first" || string(got[1].GetSealed()) != "second" {
		t.Errorf("the searches are %v; want the first and the second", got)
	}
	if level := levelOf(cmd(started, foreign)); level != 9 {
		t.Errorf("a search has level %d; want 9", level)
	}
}
