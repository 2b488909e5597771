package volumes

import (
	"testing"

	"dengbei/node/internal/fixture"
)

func TestVolumeWithoutInodesIsNotChosen(t *testing.T) {
	c := newCentre(t)
	large := c.cfg.Volumes[1]
	fixture.MountDisk(t, large.Path)
	must(t, c.Add(t.Context(), large))

	wantChosen := func(name string) {
		t.Helper()
		v, err := c.set.choose(OwnerOf(id, false), "", 1)
		must(t, err)
		if v.Name != name {
			t.Errorf("volume %s is chosen; want %s", v.Name, name)
		}
	}
	wantChosen("b")
	fixture.UseUpInodes(t, large.Path)
	wantChosen("a")
}
