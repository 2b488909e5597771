package itemlist

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"dengbei/node/config"
	"dengbei/node/internal/fixture"
	"dengbei/registry"
)

func TestMain(m *testing.M) { fixture.Main(m) }

// A start goes on from the saved progress also after a kill, and never in another log.
func TestProgressIsResumed(t *testing.T) {
	t.Parallel()
	cfg := config.Config{Centre: "330000", DataDir: t.TempDir()}
	dir, afterKill := t.TempDir(), filepath.Join(t.TempDir(), "state")
	state := fixture.OpenLog(t, dir)
	_, vkey := fixture.NewLogKey(t)
	fixture.BeginLog(t, state, vkey, saveEvery)
	records, last, err := state.WithoutItemRoot(cfg.Centre, registry.Number{})
	if err != nil || len(records) != saveEvery {
		t.Fatalf("WithoutItemRoot() = %d records, %v; want %d", len(records), err, saveEvery)
	}
	saved := newQueue(cfg, nil)
	saved.last, saved.arrived = last, records[5:7]
	saved.remake(records[2])
	saved.save(state)
	if err := os.CopyFS(afterKill, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}

	q := newQueue(cfg, nil)
	q.resume(fixture.OpenLog(t, afterKill))
	if want := []uint64{records[2], records[5], records[6]}; q.last != last || !slices.Equal(q.arrived, want) {
		t.Errorf("after a kill: last %v, pending %v; want %v, %v", q.last, q.arrived, last, want)
	}

	shorter, _ := fixture.LogOf(t, 1)
	forked, _ := fixture.LogOf(t, 1)
	fixture.CancelRecord(t, forked, 0)
	fixture.Grow(t, forked, 1, saveEvery)
	for name, other := range map[string]*registry.State{"shorter": shorter, "forked": forked} {
		q := newQueue(cfg, nil)
		if q.resume(other); q.savedAt != 0 || len(q.arrived) > 0 {
			t.Errorf("%s log: resumed at %d with %v; want from the beginning", name, q.savedAt, q.arrived)
		}
	}
}
