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
