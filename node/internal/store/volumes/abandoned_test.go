package volumes

import (
	"os"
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
		if got := c.set.OutOfReach(repository, false, since); !slices.Equal(got, names) {
			t.Errorf("%s: OutOfReach = %q; want %q", what, got, names)
		}
	}
	want("what lay on it", id, before, "a")
	want("what was stored later", id, time.Now().Add(time.Minute))
	want("another repository", "330102-standard-2", before)

	must(t, c.set.change(func(st *state) error { st.Abandoned = nil; return nil })) // as release 0.4 has left it
	c.restart(t)
	want("any repository after an upgrade", "330102-standard-2", before, c.set.state.Load().GivenUp[0])
}

func TestSecondCopyIsOutOfReach(t *testing.T) {
	c, _, _ := filled(t)
	must(t, os.CopyFS(c.dir(1), os.DirFS(c.dir(0))))
	c.restart(t)
	must(t, c.set.scan())
	if got := c.set.OutOfReach(id, false, time.Now()); !slices.Equal(got, []string{"b"}) {
		t.Errorf("OutOfReach = %q; want the volume with the copy that is not in use", got)
	}
}
