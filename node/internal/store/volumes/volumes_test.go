package volumes

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"dengbei/chunkstore"
	"dengbei/chunkstore/chunktest"
	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
	"dengbei/node/config"
	"dengbei/node/internal/fixture"
	"dengbei/node/rpc"
)

func TestMain(m *testing.M) { fixture.Main(m) }

const id = "330102-standard-1"

var must = chunktest.Must

// centre has the volumes a and b beside its data directory, and stands in for the contents of its repositories.
type centre struct {
	*Service
	cfg      config.Config
	alone    bool // no other centre has its records
	suspects []string
	refilled []string
}

func (c *centre) ReportSuspect(_, name string, _ error) { c.suspects = append(c.suspects, name) }

func (c *centre) Replaceable(context.Context, string) error {
	if c.alone {
		return errors.New("no holder")
	}
	return nil
}

func (c *centre) Refill(_ context.Context, id string) error {
	c.refilled = append(c.refilled, id)
	return nil
}

// newCentre returns a centre whose new repositories go to a.
func newCentre(t *testing.T) *centre {
	c := &centre{cfg: config.Config{Centre: "330102", DataDir: t.TempDir()}}
	for _, name := range []string{"a", "b"} {
		c.cfg.Volumes = append(c.cfg.Volumes, config.Volume{Name: name, Path: t.TempDir()})
	}
	c.restart(t)
	must(t, errors.Join(c.Add(t.Context(), c.cfg.Volumes[0]), c.Drain(config.DataVolume, false)))
	return c
}

func (c *centre) restart(t *testing.T) {
	set := New(c.cfg)
	must(t, set.Load(t.Context(), "test", nil, slog.New(slog.DiscardHandler)))
	c.Service = NewService(set, c)
}

// filled is a centre with a small repository on a, and b in use.
func filled(t *testing.T) (c *centre, files Files, names []chunkstore.Name) {
	c = newCentre(t)
	files = c.open(t, true)
	for _, kind := range []chunkstore.Kind{chunkstore.Pack, chunkstore.Index, chunkstore.Config} {
		names = append(names, put(t, files, kind, kind.String()))
	}
	must(t, c.Add(t.Context(), c.cfg.Volumes[1]))
	return c, files, names
}

func (c *centre) open(t *testing.T, create bool) Files {
	t.Helper()
	files, err := c.set.Open(id, false, create)
	must(t, err)
	return files
}

func (c *centre) dir(volume int) string { return filepath.Join(c.cfg.Volumes[volume].Path, OwnDir, id) }

// wantOn fails unless the repository is whole on one of the two volumes, and gone from the other.
func (c *centre) wantOn(t *testing.T, volume int, names []chunkstore.Name) {
	t.Helper()
	files := c.open(t, false)
	for _, name := range names {
		must(t, files.Verify(t.Context(), name))
	}
	if _, err := os.Stat(c.dir(1 - volume)); files.Dir() != c.dir(volume) || !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the repository is in %s, and on the other volume: %v; want it only in %s", files.Dir(), err, c.dir(volume))
	}
}

func put(t *testing.T, files Files, kind chunkstore.Kind, content string) chunkstore.Name {
	name := chunktest.NameOf(kind, []byte(content))
	if _, err := files.Put(t.Context(), name, strings.NewReader(content)); err != nil {
		t.Error(err)
	}
	return name
}

// unmount leaves an empty directory in the place of a volume.
func unmount(t *testing.T, path string) (mount func()) {
	must(t, errors.Join(os.Rename(path, path+".away"), os.Mkdir(path, 0o700)))
	return func() { must(t, errors.Join(os.Remove(path), os.Rename(path+".away", path))) } // Remove fails if anything was written
}

// useDisk has a volume write through disk.
func (c *centre) useDisk(name string, disk chunkstore.Disk) {
	v := c.set.volumes[name]
	v.backend = guardedBackend{directory{v.Path, disk}, v}
}

func TestConformance(t *testing.T) {
	c := newCentre(t)
	count := 0
	create := func(t *testing.T, disk chunkstore.Disk) repository.Files {
		count++
		c.useDisk("a", disk)
		files, err := c.set.Open(fmt.Sprint("330102-standard-", count), false, true)
		must(t, err)
		return files
	}
	chunktest.TestFiles(t, chunktest.Suite{
		New:   func(t *testing.T) repository.Files { return create(t, mountedDisk{root: c.cfg.Volumes[0].Path}) },
		Small: func(t *testing.T) repository.Files { return create(t, &chunktest.SmallDisk{Room: 512 << 10}) },
		Rot: func(t *testing.T, files repository.Files, name chunkstore.Name) {
			chunktest.Rot(t, files.(*Repository).at.Load().files.(guardedFiles).inner.(*chunkstore.Files), name, 1000)
		},
		Leftovers: func(t *testing.T, files repository.Files) []string {
			left, err := filepath.Glob(filepath.Join(files.(Files).Dir(), "tmp", "*"))
			must(t, err)
			return left
		},
	})
}

func TestUnmountedVolumeIsNotEmpty(t *testing.T) {
	c, files, names := filled(t)
	ctx, path := t.Context(), c.cfg.Volumes[0].Path
	mount := unmount(t, path)
	errs := map[string]error{"Verify": files.Verify(ctx, names[0]), "Remove": files.Remove(ctx, names[0]), "Erase": files.Erase(ctx, names[0])}
	_, errs["Stat"] = files.Stat(names[0])
	_, errs["Stage"] = files.Stage(chunkstore.Pack)
	_, errs["Receive"] = Receive(files, names[0], 1, false)
	_, errs["a creation that races with the unmount"] = c.set.volumes["a"].backend.Open(ctx, OwnerOf(id, true), true)
	if c.set.volumes["a"].backend.TryWrite(ctx) == nil {
		t.Error("a trial write goes into the bare mount point")
	}
	errs["List"] = nil
	for _, err := range files.List(ctx, chunkstore.Index) {
		errs["List"] = err
	}
	if faults := c.Alarms(); len(faults) != 1 || !strings.Contains(faults[0].Error(), "volume a is not mounted") {
		t.Errorf("alarms %q; want one about a", faults)
	}
	c.restart(t)
	_, errs["Open after a restart"] = c.set.Open(id, false, true)
	for what, err := range errs {
		if !chunkstore.Unreached(err) || !errors.Is(err, rpc.ErrVolume) || errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s = %v; want only that the volume is unreachable", what, err)
		}
	}
	if err := c.Add(ctx, c.cfg.Volumes[0]); !errors.Is(err, rpc.ErrState) {
		t.Errorf("Add of the bare mount point = %v; want a refusal", err)
	}
	mount()
	c.wantOn(t, 0, names)
	if faults := c.Alarms(); len(faults) > 0 {
		t.Errorf("alarms %q; want none", faults)
	}
}

func TestMoveBesideReadsAndWrites(t *testing.T) {
	c, files, names := filled(t)
	ctx := t.Context()
	staged, err := files.Stage(chunkstore.Pack) // begun on a, and finished when the move is well under way
	must(t, err)
	_, err = staged.Write([]byte("staged"))
	must(t, errors.Join(err, c.Move(ctx, id, "b")))
	var moving sync.WaitGroup
	moving.Go(func() {
		if err := c.moveAll(ctx); err != nil {
			t.Error(err)
		}
	})
	for limit := time.Now().Add(time.Minute); time.Now().Before(limit); time.Sleep(time.Millisecond) {
		if _, err := os.Stat(filepath.Join(c.dir(1), "index", names[1].ID.Hex())); err == nil {
			break
		}
	}
	must(t, files.Remove(ctx, names[1]))
	removed := names[1]
	e, err := staged.Commit()
	names[1] = e.Name
	for i := range 20 {
		names = append(names, put(t, files, chunkstore.Pack, fmt.Sprint(i)))
		err = errors.Join(err, files.Verify(ctx, names[0]))
	}
	moving.Wait()
	must(t, err)
	c.wantOn(t, 1, names)
	if _, err := files.Stat(removed); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("Stat of a file that was removed during the move = %v", err)
	}
}

func TestMoveAfterAPeerHasSentWrongBytes(t *testing.T) {
	c, files, names := filled(t)
	in, err := Receive(files, chunktest.NameOf(chunkstore.Pack, []byte("right")), 5, false)
	must(t, err)
	_, err = in.Write([]byte("wrong"))
	must(t, err)
	if err := in.Commit(t.Context()); !errors.Is(err, digest.ErrMismatch) {
		t.Fatalf("Commit = %v; want a mismatch", err)
	}

	must(t, c.Move(t.Context(), id, "b"))
	must(t, c.moveAll(t.Context()))
	c.wantOn(t, 1, names)
}

// cutBackend ends a move at a step, as a crash would: from then on nothing of it is done.
type cutBackend struct {
	Backend
	left *int
}

var errCut = errors.New("cut off")

func (b cutBackend) step() error {
	if *b.left--; *b.left < 0 {
		return errCut
	}
	return nil
}

func (b cutBackend) ReadMark(ctx context.Context) ([]byte, error) {
	if err := b.step(); err != nil {
		return nil, err
	}
	return b.Backend.ReadMark(ctx)
}

// Every operation on a volume begins and ends with a look at its mark, so these are all points between two of them.
func TestMoveSurvivesACrashAtEveryStep(t *testing.T) {
	c, _, names := filled(t)
	for step, on := 0, 0; step < 200; step++ {
		on = 1 - on
		must(t, c.Move(t.Context(), id, c.cfg.Volumes[on].Name))
		left := step
		for _, v := range c.set.all()[1:] {
			v.backend, v.scanned = cutBackend{v.backend, &left}, true
		}
		err := c.moveAll(t.Context())
		c.restart(t)
		files := c.open(t, false)
		for _, name := range names {
			must(t, files.Verify(t.Context(), name))
		}
		after := put(t, files, chunkstore.Pack, fmt.Sprint("after ", step))
		must(t, c.moveAll(t.Context()))
		c.wantOn(t, on, append(names, after))
		must(t, files.Remove(t.Context(), after))
		if left >= 0 {
			must(t, err)
			t.Logf("%d points", step)
			return
		}
		if os.Getenv(chunktest.EnvLong) != "1" {
			step += 6
		}
	}
	t.Fatal("the move never ends")
}

func TestMoveWaitsForRepairAndErasesEverywhere(t *testing.T) {
	c, files, names := filled(t)
	ctx := t.Context()
	path := filepath.Join(c.dir(0), "index", names[1].ID.Hex())
	must(t, errors.Join(os.Remove(path), os.WriteFile(path, []byte("rot"), 0o400), c.Drain("a", false)))
	if err := c.moveAll(ctx); err == nil || files.Dir() != c.dir(0) || len(c.suspects) != 1 || c.suspects[0] != names[1].String() {
		t.Fatalf("moving a damaged repository = %v, to %s, suspects %q; want it to stay and be repaired", err, files.Dir(), c.suspects)
	}
	copied := filepath.Join(c.dir(1), "data", names[0].ID.Hex()[:2], names[0].ID.Hex())
	_, err := os.Stat(copied)
	must(t, errors.Join(err, files.Erase(ctx, names[0])))
	if _, err := os.Stat(copied); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the erased pack at the target of the move: %v", err)
	}
	put(t, files, chunkstore.Index, "index")
	must(t, c.moveAll(ctx))
	c.wantOn(t, 1, names[1:])
	if status, err := c.Status(ctx); err != nil || status.GetVolumes()[1].GetState() != "drained" {
		t.Errorf("Status = %v, %v; want a drained", status, err)
	}
	if err := c.Drain("b", false); !errors.Is(err, rpc.ErrState) {
		t.Errorf("Drain of the last volume = %v; want a refusal", err)
	}
}

func TestGiveUp(t *testing.T) {
	c, files, _ := filled(t)
	ctx := t.Context()
	present := c.GiveUp("a", true)
	mount := unmount(t, c.cfg.Volumes[0].Path)
	c.alone = true
	for _, err := range []error{present, c.GiveUp("a", false), c.GiveUp(config.DataVolume, true)} {
		if !errors.Is(err, rpc.ErrState) {
			t.Errorf("GiveUp of a volume that is there, or has the only copy = %v; want a refusal", err)
		}
	}
	c.alone = false
	must(t, errors.Join(c.GiveUp("a", false), c.refillAll(ctx), c.refillAll(ctx)))
	if put(t, files, chunkstore.Pack, "new"); files.Dir() != c.dir(1) || len(c.refilled) != 1 {
		t.Errorf("the repository is in %s, refilled %q; want it on b, and refilled once", files.Dir(), c.refilled)
	}
	mount()
	if err := c.Add(ctx, c.cfg.Volumes[0]); !errors.Is(err, rpc.ErrState) {
		t.Errorf("Add of a volume that was given up = %v; want a refusal", err)
	}
}

func TestGiveUpNeedsAnotherVolume(t *testing.T) {
	c := newCentre(t)
	c.open(t, true)
	unmount(t, c.cfg.Volumes[0].Path)
	if err := c.GiveUp("a", true); !errors.Is(err, rpc.ErrState) || !strings.Contains(err.Error(), "--undo") {
		t.Fatalf("GiveUp while the data directory is drained = %v; want a refusal that says what to do", err)
	}
	must(t, errors.Join(c.Drain(config.DataVolume, true), c.GiveUp("a", true), c.refillAll(t.Context())))
}

func TestAddNamesTheCause(t *testing.T) {
	c := newCentre(t)
	missing := config.Volume{Name: "c", Path: filepath.Join(t.TempDir(), "disk")}
	if err := c.Add(t.Context(), missing); !strings.Contains(fmt.Sprint(err), missing.Path+" does not exist") {
		t.Errorf("Add of a missing directory = %v; want it named", err)
	}
	away := &volume{Volume: missing, backend: silent{}}
	if err := initialise(t.Context(), away, mark{}); !errors.Is(err, ErrUnreachable) || strings.Count(err.Error(), ErrUnreachable.Error()) != 1 {
		t.Errorf("a store that does not answer: %v; want it called unreachable once", err)
	}
}

// silent is a backend that does not answer.
type silent struct{ Backend }

func (silent) List(context.Context) ([]Found, error) {
	return nil, Unreachable("store", errors.New("timeout"))
}

func TestUnreachableVolumeKeepsItsLastSize(t *testing.T) {
	c := newCentre(t)
	v := c.set.volumes["a"]
	v.backend = sized{v.backend, Space{FreeBytes: 7, UsedBytes: 3}}
	for _, state := range []string{"ready", "unreachable"} {
		if state == "unreachable" {
			unmount(t, v.Path)
		}
		reply, err := c.Status(t.Context())
		must(t, err)
		if got := reply.GetVolumes()[1]; got.GetState() != state || got.GetFreeBytes() != 7 || got.GetUsedBytes() != 3 {
			t.Errorf("volume %v; want it %s with 7 bytes free and 3 used", got, state)
		}
	}
}

func TestRepositoriesAreFoundWithoutTheState(t *testing.T) {
	c, _, names := filled(t)
	ctx, path := t.Context(), c.cfg.Path(stateName)
	earlier, err := os.ReadFile(path)
	must(t, errors.Join(err, c.Move(ctx, id, "b"), c.moveAll(ctx), os.WriteFile(path, earlier, 0o600)))
	c.restart(t)
	c.wantOn(t, 1, names)

	must(t, c.set.changeEntry(c.set.repository(id, false), func(entry) (entry, error) { // as it was during the move
		return entry{Volume: "a", Target: "b", Others: []string{"b"}}, nil
	}))
	c.restart(t)
	c.open(t, true)
	must(t, c.moveAll(ctx))
	c.wantOn(t, 1, names)

	must(t, os.WriteFile(path, bytes.Replace(earlier, []byte(`"volume":"a"`), []byte(`"volume":"b"`), 1), 0o600))
	if err := New(c.cfg).Load(ctx, "test", nil, c.set.log); err == nil {
		t.Error("a damaged state is loaded")
	}
	must(t, os.Remove(path))
	c.restart(t)
	if _, err := c.set.Open(id, false, true); !errors.Is(err, ErrUnreachable) {
		t.Errorf("Open before the volumes are added again = %v; want no second repository", err)
	}
	must(t, errors.Join(c.Add(ctx, c.cfg.Volumes[0]), c.Add(ctx, c.cfg.Volumes[1])))
	c.wantOn(t, 1, names)

	other := &centre{cfg: config.Config{Centre: "330100", DataDir: t.TempDir()}}
	other.restart(t)
	if err := other.Add(ctx, c.cfg.Volumes[1]); !errors.Is(err, rpc.ErrState) {
		t.Errorf("Add of another centre's volume = %v; want a refusal", err)
	}
}

// sized is a backend of a given size.
type sized struct {
	Backend
	space Space
}

func (s sized) Space(string) (Space, error) { return s.space, nil }

func TestRoom(t *testing.T) {
	c, files, names := filled(t)
	resize := func(name string, free int64, device uint64) {
		v := c.set.volumes[name]
		v.backend = sized{v.backend, Space{FreeBytes: free, Device: device}}
	}
	for device, want := range map[uint64]int64{1: 100, 2: 200} {
		resize("a", 100, 1)
		resize("b", 100, device)
		room, err := c.set.RoomForCopies()
		admitted, _ := c.set.LimitAdmission(1 << 40)
		if room != want || admitted != want || err != nil {
			t.Errorf("b on device %d: room %d, admitted %d, %v; want %d", device, room, admitted, err, want)
		}
	}
	if full := c.SpaceAlarms(); len(full) != 1 {
		t.Errorf("alarms %q; want that all volumes are full", full)
	}
	resize("b", 1<<30, 2)
	c.set.cfg.ReserveBytes = 1 << 62
	if _, err := files.Stage(chunkstore.Pack); !errors.Is(err, chunkstore.ErrFull) {
		t.Errorf("Stage within the reserve = %v; want ErrFull", err)
	}
	c.set.cfg.ReserveBytes = 0
	must(t, c.moveAll(t.Context()))
	c.wantOn(t, 1, names)
}

func TestForecast(t *testing.T) {
	var h history
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	used := int64(0)
	for hour := range 24 * 90 {
		if now = now.Add(time.Hour); hour >= 24*45 {
			used += 10
		}
		h.add("a", sample{At: now, UsedBytes: used})
		if at := h.fullAt("a", now, used, 2400); hour < 24*45 && !at.IsZero() {
			t.Fatalf("a volume that does not grow is full at %v", at)
		}
	}
	if at := h.fullAt("a", now, used, 2400); at.Sub(now) != 10*day || len(h.samples["a"]) > historyDays+2 {
		t.Errorf("full after %v, from %d samples; want ten days, from those of a month", at.Sub(now), len(h.samples["a"]))
	}
}
