package integration

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"dengbei/node/internal/fixture"
	"dengbei/node/nodepb"
)

func TestCheckOfAMountPointReadsEveryMediumBelowIt(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	v := newVault(t)
	var media []string
	for _, text := range []string{"one", "two"} {
		v.RegisteredRecords(t, text)
		v.ListItems(t)
		written, _ := v.fill("a", 0)
		media = append(media, written...)
	}
	check := func(want string) {
		t.Helper()
		if run := v.await(v.Check(v.ctx, &nodepb.CheckMediumRequest{Folder: v.dir})); run.GetState() != want || !slices.Equal(run.GetMedia(), media) {
			t.Fatalf("Check = %v; want %v %s", run, media, want)
		}
	}
	check("done")

	for _, number := range media {
		must(t, os.Remove(filepath.Join(v.dir, number, "data", "media", number)))
	}
	check("damaged")
	all, err := v.Offsite.AllCarriers()
	if must(t, err); slices.ContainsFunc(media, func(number string) bool { return all.Find(number).Sound() }) {
		t.Error("a damaged medium was not read")
	}
}
