package storage_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/storagetest"
	"dengbei/node/internal/store/storage"
)

// What a disk has spoilt is found without anybody asking, and a round that was cut off goes on where it was.
func TestScrub(t *testing.T) {
	t.Parallel()
	o, _, packs := storagetest.NewScrubbed(t, "one", "two", "three")
	store, err := o.Holdings.Store(fixture.Owned, true)
	if err != nil {
		t.Fatal(err)
	}
	for f := range o.Set.Files() {
		storagetest.Put(t, store, f, o.Files[f.Name])
	}
	spoil := func(name string) {
		t.Helper()
		path := filepath.Join(store.Files.Dir(), "data", name[5:7], name[5:])
		if err := os.Chmod(path, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Truncate(path, 1); err != nil {
			t.Fatal(err)
		}
	}
	scrub := func(want bool) {
		t.Helper()
		if read, err := o.Storage.ScrubOldest(t.Context()); read != want || err != nil {
			t.Fatalf("scrubOldest = %t, %v; want %t", read, err, want)
		}
	}
	kept := func() storage.ScrubProgress {
		t.Helper()
		s, err := o.Storage.ScrubState(fixture.Owned)
		if err != nil {
			t.Fatal(err)
		}
		return s
	}

	spoil(packs[1].Name)
	scrub(false) // what was just written was read back
	if due := time.Until(kept().Next); due < 59*time.Minute || due > time.Hour {
		t.Errorf("the first round begins in %s; want an hour", due)
	}
	if err := o.Storage.KeepScrubbed(fixture.Owned, storage.ScrubProgress{Next: time.Now()}); err != nil {
		t.Fatal(err)
	}
	scrub(true)
	if !o.Here(t)[packs[1].Name] {
		t.Error("the damaged file was not replaced")
	}
	if s := kept(); s.Reading || s.Whole.IsZero() || time.Until(s.Next) < 59*time.Minute {
		t.Errorf("after a whole round: %+v", s)
	}
	scrub(false)

	spoil(packs[0].Name)
	spoil(packs[2].Name)
	if err := o.Storage.KeepScrubbed(fixture.Owned, storage.ScrubProgress{Next: time.Now().Add(time.Hour), Reading: true, After: packs[1].Name}); err != nil {
		t.Fatal(err)
	}
	scrub(true)
	if here := o.Here(t); here[packs[0].Name] || !here[packs[2].Name] {
		t.Errorf("a round that had read the second of three files went on with %v", here)
	}
}

// The owner learns from the registry what a holder's round has found.
func TestDamageInAHeldCopyIsAnEvent(t *testing.T) {
	t.Parallel()
	o, _, _ := storagetest.NewScrubbed(t, "one")
	head, err := o.State.Head(fixture.Owned)
	if err != nil {
		t.Fatal(err)
	}
	for damaged := range 2 {
		if err := o.Storage.ScrubFiles(t.Context(), storage.KeptFiles{UpTo: head}, storage.ScrubProgress{Reading: true, After: "~", Damaged: damaged}, nil); err != nil {
			t.Fatal(err)
		}
		if noted, err := os.ReadDir(o.Config.Path("events")); err != nil || len(noted) != damaged {
			t.Errorf("%d damaged files: events %v, %v", damaged, noted, err)
		}
	}
}

// While whoever has a file does not answer, the others are read all the same, and the next round comes sooner.
func TestScrubComesBackForWhatItCouldNotReplace(t *testing.T) {
	t.Parallel()
	o, h, _ := storagetest.NewScrubbed(t, "one", "two")
	h.Away.Store(1 << 40)
	if _, err := o.Holdings.Store(fixture.Owned, true); err != nil {
		t.Fatal(err)
	}
	if err := o.Storage.KeepScrubbed(fixture.Owned, storage.ScrubProgress{Next: time.Now()}); err != nil {
		t.Fatal(err)
	}
	if read, err := o.Storage.ScrubOldest(t.Context()); !read || err != nil {
		t.Fatalf("scrubOldest = %t, %v", read, err)
	}
	s, err := o.Storage.ScrubState(fixture.Owned)
	if err != nil || s.Whole.IsZero() || time.Until(s.Next) > 6*time.Minute {
		t.Errorf("with a holder away: %+v, %v; want another round within a tenth of the time", s, err)
	}
	if len(o.IncidentTexts())-strings.Count(fmt.Sprint(o.IncidentTexts()), "by the copy of") != 3 {
		t.Errorf("alarms: %q; want one for each pack, and one for the config, which the registry has", o.IncidentTexts())
	}
}

// A repository that cannot be read through holds up no other, and a disk that cannot read a sector has lost what is there.
func TestScrubPassesOverARepositoryThatCannotBeRead(t *testing.T) {
	t.Parallel()
	o, h, packs := storagetest.NewScrubbed(t, "one")
	store, err := o.Holdings.Store(fixture.Owned, true)
	if err != nil {
		t.Fatal(err)
	}
	for f := range o.Set.Files() {
		storagetest.Put(t, store, f, o.Files[f.Name])
	}
	gone := o.WithoutManifest(t, h)

	unreadable := filepath.Join(store.Files.Dir(), "data", packs[0].Name[5:7], packs[0].Name[5:])
	if _, err := os.ReadFile("/proc/self/mem"); !errors.Is(err, syscall.EIO) {
		t.Skip("NOT CHECKED: there is no file here that gives EIO:", err)
	}
	if err := errors.Join(os.Remove(unreadable), os.Symlink("/proc/self/mem", unreadable)); err != nil {
		t.Fatal(err)
	}
	for i, id := range []string{gone, fixture.Owned} {
		if err := o.Storage.KeepScrubbed(id, storage.ScrubProgress{Next: time.Now().Add(time.Duration(i-2) * time.Minute)}); err != nil {
			t.Fatal(err)
		}
	}
	if read, err := o.Storage.ScrubOldest(t.Context()); !read || err == nil {
		t.Errorf("scrubOldest = %t, %v; want the second read, and what is wrong with the first", read, err)
	}
	if b, err := os.ReadFile(unreadable); string(b) != "one" {
		t.Errorf("where the disk could not be read lies %q, %v; want what the holder has", b, err)
	}
	if read, err := o.Storage.ScrubOldest(t.Context()); read || err == nil {
		t.Errorf("after that scrubOldest = %t, %v; want only what is wrong with the first", read, err)
	}
}

// Without its newest manifest a repository is read as far as the others go, and nobody says that all of it is well.
func TestScrubGoesAsFarAsTheManifests(t *testing.T) {
	t.Parallel()
	o, _, packs := storagetest.NewScrubbed(t, "one")
	o.Backup(t, []byte("two")) // whose manifest nobody has
	if _, err := o.Holdings.Store(fixture.Owned, true); err != nil {
		t.Fatal(err)
	}
	if err := o.Storage.KeepScrubbed(fixture.Owned, storage.ScrubProgress{Next: time.Now()}); err != nil {
		t.Fatal(err)
	}
	if read, err := o.Storage.ScrubOldest(t.Context()); !read || err != nil {
		t.Errorf("scrubOldest = %t, %v", read, err)
	}
	if !o.Here(t)[packs[0].Name] {
		t.Error("what was missing was not replaced")
	}
	if noted, err := os.ReadDir(o.Config.Path("events")); err != nil || len(noted) > 0 {
		t.Errorf("events %v, %v; want none", noted, err)
	}
}

func TestScrubOfAWipedRepositoryRaisesOneAlarm(t *testing.T) {
	t.Parallel()
	o, _, packs := storagetest.NewScrubbed(t, strings.Fields("a b c d e f g h i j k l")...)
	_, err := o.Holdings.Store(fixture.Owned, true)
	fixture.Must(t, err)
	fixture.Must(t, o.Storage.KeepScrubbed(fixture.Owned, storage.ScrubProgress{Next: time.Now()}))

	_, err = o.Storage.ScrubOldest(t.Context())
	fixture.Must(t, err)

	if texts := o.IncidentTexts(); len(texts) != 1 || !strings.Contains(texts[0], "or more files") {
		t.Errorf("alarms: %q; want one about all files", texts)
	}
	if !o.Here(t)[packs[len(packs)-1].Name] {
		t.Error("the last file was not replaced")
	}
}

func TestManyFilesThatWaitForRepairRaiseOneAlarm(t *testing.T) {
	t.Parallel()
	o, _, _ := storagetest.NewScrubbed(t, strings.Fields("a b c d e f g h i j k l")...)
	_, err := o.Holdings.Store(fixture.Owned, true)
	fixture.Must(t, err)

	// A comparison fetches nothing, so this is also the state while no holder answers.
	_, err = o.Storage.Compare(t.Context(), fixture.Owned)
	fixture.Must(t, err)

	if texts := o.IncidentTexts(); len(texts) != 1 || !strings.Contains(texts[0], "or more files") {
		t.Errorf("alarms: %q; want one about all files", texts)
	}
}
