package volumes

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

func TestVolumeThatWasGivenUpIsOutOfReach(t *testing.T) {
	c, _, _ := filled(t)
	before := time.Now().Add(-time.Minute)
	unmount(t, c.cfg.Volumes[0].Path)
	must(t, c.GiveUp("a", true))
	c.restart(t)

	want := func(what, repository string, since time.Time, names ...string) {
		t.Helper()
		if got, err := c.set.OutOfReach(repository, false, since); err != nil || !slices.Equal(got, names) {
			t.Errorf("%s: OutOfReach = %q; want %q", what, got, names)
		}
	}
	want("what lay on it", id, before, "a")
	want("what was stored later", id, time.Now().Add(time.Minute))
	want("another repository", "330102-standard-2", before)
}

func TestSecondCopyIsOutOfReach(t *testing.T) {
	c, _, _ := filled(t)
	must(t, os.CopyFS(c.dir(1), os.DirFS(c.dir(0))))
	c.restart(t)
	must(t, c.set.scan())
	if got, err := c.set.OutOfReach(id, false, time.Now()); err != nil || !slices.Equal(got, []string{"b"}) {
		t.Errorf("OutOfReach = %q; want the volume with the copy that is not in use", got)
	}
}

func TestForgottenVolumeIsNamedWhileItHasAnUnusedCopy(t *testing.T) {
	c, _, _ := filled(t)
	known, stored := c.Known(), time.Now()
	must(t, os.CopyFS(c.dir(1), os.DirFS(c.dir(0))))
	must(t, os.Remove(filepath.Join(c.dir(1), "config"))) // a move that had not ended
	must(t, c.set.change(func(st *state) error { delete(st.Volumes, "b"); return nil }))
	c.restart(t)
	if forgotten, err := c.Recall(known); err != nil || len(forgotten) != 1 {
		t.Fatalf("Recall = %v, %v; want b alone", forgotten, err)
	}

	for _, want := range [][]string{{"b"}, nil} {
		must(t, c.Add(t.Context(), c.cfg.Volumes[1]))
		if got, err := c.set.OutOfReach(id, false, stored); err != nil || !slices.Equal(got, want) {
			t.Errorf("OutOfReach = %q, %v; want %q", got, err, want)
		}
		must(t, os.RemoveAll(c.dir(1)))
	}
}
