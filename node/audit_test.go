package node

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/chunkstore/digest"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
	"dengbei/replication/manifest"
)

// An audit stands in the history of the records that the copy has, and of no other.
func TestAuditSpeaksOfWhatTheCopyHas(t *testing.T) {
	o, h, _ := newScrubbed(t, "one")
	o.receipt(t, h)
	o.backup(t, []byte("two")) // which nobody else has yet
	if _, err := o.docs.PutBytes(owned, o.chain[1]); err != nil {
		t.Fatal(err)
	}
	o.withoutManifest(t, h)
	if err := o.auditRound(t.Context(), time.Now(), []byte("seed")); !errors.Is(err, rpc.ErrLost) { // which keeps no other from being audited
		t.Errorf("auditRound = %v; want to hear of the repository without a manifest", err)
	}
	noted, err := filepath.Glob(filepath.Join(o.journal.dir, "*"))
	if err != nil || len(noted) != 1 {
		t.Fatalf("events %v, %v; want one", noted, err)
	}
	b, err := os.ReadFile(noted[0])
	if err != nil {
		t.Fatal(err)
	}
	var e registrypb.Event
	if err := proto.Unmarshal(b, &e); err != nil {
		t.Fatal(err)
	}
	if e.GetKind() != string(life.Audited) || e.GetManifestSequence() != 1 {
		t.Errorf("event %s up to backup %d; want %s up to 1, which the holder has", e.GetKind(), e.GetManifestSequence(), life.Audited)
	}
}

// While the log stands still, a holder that has kept the leaves of one round does not pass the next.
func TestNoChallengeComesTwice(t *testing.T) {
	var files []manifest.File
	for i := range 100 {
		sum := digest.Of([]byte{byte(i)})
		files = append(files, manifest.File{Name: "data/" + sum.Hex(), SHA256: sum, SizeBytes: 1 << 30})
	}
	_, set, err := manifest.Next(manifest.Set{}, owned, "", files, nil)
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

func TestPacksOfLivelihoodRecordsComeBackFirst(t *testing.T) {
	chain := []*registrypb.Manifest{{Scope: string(registry.Voluntary)}, {Scope: string(registry.Livelihood)}}
	got := priorities(chain, []manifest.Document{{Added: []manifest.File{{Name: "index/a"}, {Name: "data/a"}}}, {Added: []manifest.File{{Name: "data/b"}}}})
	if got["index/a"] >= got["data/b"] || got["data/b"] >= got["data/a"] {
		t.Errorf("priorities = %v", got)
	}
}
