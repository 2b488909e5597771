package registry

import (
	"bytes"
	"slices"
	"testing"

	"dengbei/registry/registrypb"
)

func keyed(what string) []byte { return digestOf(what)[:exclusionBytes] }

func testExclusion(id string, reason registrypb.Exclusion_Reason, digests ...string) *registrypb.ExcludeItems {
	x := &registrypb.Exclusion{Id: keyed(id), Reason: reason}
	for _, d := range digests {
		x.Digests = append(x.Digests, keyed(d)...)
	}
	return &registrypb.ExcludeItems{Authority: shangcheng, Key: keyed("key"), Items: []*registrypb.Exclusion{x}}
}

func TestExclusionsAreFoundByDigestAndOnlyGrow(t *testing.T) {
	l := newSeriesLog(t)
	reasons := func(centre, digest string, limit int) (all []registrypb.Exclusion_Reason) {
		for _, x := range must(l.s.ExclusionsWith(centre, keyed(digest), limit))(t) {
			all = append(all, x.GetReason())
		}
		return all
	}
	const confirmed, asked = registrypb.Exclusion_CONFIRMED, registrypb.Exclusion_FILE_QUESTION

	l.done(cmd(started, testExclusion("a", asked, "code", "page")))
	l.done(cmd(started, testExclusion("b", confirmed, "code")))
	l.done(cmd(started, testExclusion("a", asked, "new page")))
	if again := l.apply(cmd(started, testExclusion("a", asked, "page"))); !again[0].Existing {
		t.Errorf("a repeat gives %+v; want no change", again[0])
	}

	for _, tt := range []struct {
		centre, digest string
		limit          int
		want           []registrypb.Exclusion_Reason
	}{
		{shangcheng, "code", 9, []registrypb.Exclusion_Reason{confirmed, asked}},
		{shangcheng, "code", 1, []registrypb.Exclusion_Reason{confirmed}},
		{shangcheng, "page", 9, []registrypb.Exclusion_Reason{asked}},
		{shangcheng, "new page", 9, []registrypb.Exclusion_Reason{asked}},
		{shangcheng, "other", 9, nil},
		{wenzhou, "code", 9, nil},
	} {
		if got := reasons(tt.centre, tt.digest, tt.limit); !slices.Equal(got, tt.want) {
			t.Errorf("%q at %s is excluded as %v; want %v", tt.digest, tt.centre, got, tt.want)
		}
	}
	if names := must(l.s.ExclusionKeys(shangcheng))(t); len(names) != 1 || !bytes.Equal(names[0], keyed("key")) {
		t.Errorf("the keys are %x; want one", names)
	}

	cut := testExclusion("c", asked, "page")
	cut.Items[0].Digests = cut.Items[0].Digests[1:]
	l.want("a part of a digest", ErrMalformed, started, cut)
	l.want("no reason", ErrMalformed, started, testExclusion("c", 0))
	l.want("the purge of a record that is not blocked", ErrNotBlocked, started, testExclusion("c", registrypb.Exclusion_PURGED))
}
