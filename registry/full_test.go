package registry

import (
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

func TestWritesWaitForRoom(t *testing.T) {
	var full atomic.Bool
	var waits atomic.Int64
	memory := vfs.NewMem()
	disk := errorfs.Wrap(memory, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if full.Load() && (op.Kind == errorfs.OpFileWrite || op.Kind == errorfs.OpCreate) && !strings.HasSuffix(op.Path, ".sst") {
			return syscall.ENOSPC
		}
		return nil
	}))
	opts := Options{AwaitRoom: func(error) { full.Store(waits.Add(1)%3 != 0) }}
	full.Store(true)
	s := must(openOn(disk, "state", opts))(t)
	full.Store(true)
	for i, m := range append(testNetwork(), cmd(started, testSubmission(0, 3, 1))) {
		s.Apply([]LogEntry{{Index: uint64(i + 1), Data: must(EncodeEntry(m))(t)}})
	}
	want := must(s.Digest())(t)
	if err := s.Close(); err != nil || waits.Load() != 6 {
		t.Fatalf("Close = %v after %d waits; want 3 at the start and 3 later", err, waits.Load())
	}
	s = must(openOn(memory, "state", Options{}))(t)
	defer s.Close()
	if must(s.Digest())(t) != want {
		t.Error("the state on disk is not the one that was applied")
	}
}

func TestHaltGivesItsReasonBeforeThePanic(t *testing.T) {
	var reason error
	opts := Options{Halted: func(err error) { reason = err }}
	s := must(openOn(vfs.NewMem(), "state", opts))(t)
	defer s.Close()
	for want, stop := range map[string]func(){
		"entry 1":     func() { s.Apply([]LogEntry{{Index: 1, Data: []byte{0x0a, 0x03, 0xfa, 0x7c, 0x00}}}) }, // an unknown kind
		"sync failed": func() { haltLogger{opts.Halted}.Fatalf("sync failed") },
	} {
		func() {
			defer func() {
				if recover() == nil || reason == nil || !strings.Contains(reason.Error(), want) {
					t.Errorf("reason %v; want %q, and a panic if the process goes on", reason, want)
				}
			}()
			stop()
		}()
	}
}
