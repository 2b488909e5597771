package recovery

import (
	"testing"

	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/replication/manifest"
)

func TestPacksOfLivelihoodRecordsComeBackFirst(t *testing.T) {
	chain := []*registrypb.Manifest{{Scope: string(registry.Voluntary)}, {Scope: string(registry.Livelihood)}}
	got := priorities(chain, []manifest.Document{{Added: []manifest.File{{Name: "index/a"}, {Name: "data/a"}}}, {Added: []manifest.File{{Name: "data/b"}}}})
	if got["index/a"] >= got["data/b"] || got["data/b"] >= got["data/a"] {
		t.Errorf("priorities = %v", got)
	}
}
