package intake

import (
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

// freeze has nothing in a directory removed, or allows it again.
func freeze(dir string, on bool) error {
	if os.Geteuid() != 0 {
		return os.Chmod(dir, map[bool]os.FileMode{true: 0o500, false: 0o700}[on])
	}
	const immutable = 0x10 // FS_IMMUTABLE_FL
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer f.Close()
	flags, err := unix.IoctlGetUint32(int(f.Fd()), unix.FS_IOC_GETFLAGS)
	if err != nil {
		return err
	}
	return unix.IoctlSetPointerInt(int(f.Fd()), unix.FS_IOC_SETFLAGS, int(flags)&^immutable|map[bool]int{true: immutable}[on])
}

func TestPayloadThatCannotBeRemovedIsNotForgotten(t *testing.T) {
	q := openQuarantine(t, t.TempDir())
	id := receive(t, q, submission("x", contents()), contents())
	advance(t, q, id, Snapshotted)
	register := func(s *State) error { s.Phase, s.Numbers = Registered, []string{"1"}; return nil }
	if err := q.SetState(id, register); err != nil {
		t.Fatal(err)
	}
	if err := freeze(q.RecordDir(id, 0), true); err != nil {
		t.Skipf("this file system keeps root from nothing: %v", err)
	}
	failed := q.Free(id)
	if err := freeze(q.RecordDir(id, 0), false); err != nil || failed == nil {
		t.Fatalf("Free = %v, %v; want it to fail", failed, err)
	}
	if err := q.SetState(id, register); err != nil || len(q.List(Filter{Unfreed: true})) != 1 {
		t.Errorf("%v; want it listed as unfreed, also after a change of its state", err)
	}
	if err := q.Free(id); err != nil || len(q.List(Filter{Unfreed: true})) != 0 {
		t.Errorf("Free = %v; want it freed at the second attempt", err)
	}
}
