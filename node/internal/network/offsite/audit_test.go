package offsite

import (
	"slices"
	"testing"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/fixture"
	"dengbei/registry/registrypb"
	"dengbei/replication/manifest"
)

// While the log stands still, a holder that has kept the leaves of one round does not pass the next.
func TestNoChallengeComesTwice(t *testing.T) {
	var files []manifest.File
	for i := range 100 {
		sum := digest.Of([]byte{byte(i)})
		files = append(files, manifest.File{Name: "data/" + sum.Hex(), SHA256: sum, SizeBytes: 1 << 30})
	}
	_, set, err := manifest.Next(manifest.Set{}, fixture.Owned, "", files, nil)
	if err != nil {
		t.Fatal(err)
	}
	now := time.Now()
	ask := func(owed string, round time.Time) []manifest.Leaf {
		return challenge(set, &registrypb.Receipt{}, owed, round, []byte("root"))
	}
	first, again, next := ask("", now), ask("", now), ask(files[7].Name, now.Add(time.Hour))
	if !slices.Equal(first[:auditLeaves], again[:auditLeaves]) || slices.Equal(first[auditLeaves:], again[auditLeaves:]) {
		t.Error("want the first half of a round to follow from the log, and the other not")
	}
	if next[0].File != files[7] || slices.Equal(first[:auditLeaves], next[1:][:auditLeaves]) {
		t.Error("want the next round to begin with what is owed, and to go on with other leaves")
	}
}

// Times that were stored while the clock was a year ahead put off neither the alarm for a silent holder nor the end of a doubt.
func TestAuditAfterAClockThatWasAhead(t *testing.T) {
	const day = 24 * time.Hour
	now := time.Now()
	ahead, past := now.Add(365*day), now.Add(-30*day)

	for _, c := range []struct {
		name   string
		stored audited
		want   time.Time // from when the silence counts
	}{
		{"told ahead", audited{Since: past, Proven: past, Told: ahead}, past},
		{"proven ahead", audited{Since: past, Proven: ahead}, now},
		{"first asked ahead", audited{Since: ahead}, now},
		{"right clock", audited{Since: past, Proven: past, Told: past.Add(day)}, past.Add(day)},
	} {
		a := c.stored.corrected(now)
		if got := latest(a.Proven, a.Since, a.Told); !got.Equal(c.want) {
			t.Errorf("%s: silent since %v, want %v", c.name, got, c.want)
		}
	}

	if !(audited{Proven: now.Add(-time.Hour)}).provenSince(ahead, now, day) {
		t.Error("an audit of this round does not end a doubt that is dated ahead")
	}
	if old := (audited{Proven: past}); old.provenSince(ahead, now, day) || old.provenSince(past.Add(time.Second), now, day) {
		t.Error("an audit from before the doubt ends it")
	}
}
