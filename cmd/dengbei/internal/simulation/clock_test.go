//go:build e2e && linux

package simulation

import (
	"os"
	"sync/atomic"
	"testing"
	"time"
	"unsafe"

	"github.com/agiledragon/gomonkey/v2"
	"golang.org/x/sys/unix"
)

const (
	envClock = "DENGBEI_SIMULATION_CLOCK" // the file that the processes share
	envSlot  = "DENGBEI_SIMULATION_SLOT"  // a node's index in sharedClock.wrong

	day  = 24 * time.Hour
	year = 365*day + 6*time.Hour
)

var beijing = time.FixedZone("UTC+8", 8*60*60)

// sharedClock holds offsets in nanoseconds, in memory that the test and its nodes map.
type sharedClock struct {
	passed  atomic.Int64    // of the wall clock and the monotonic clock
	stepped atomic.Int64    // of the wall clock alone
	wrong   [8]atomic.Int64 // of one node's wall clock; 0 is the test's
}

var clock *sharedClock

// timeLayout mirrors time.Time, which has no method that moves only one of its readings. TestClock checks it.
type timeLayout struct {
	_         uint64
	monotonic int64
}

//go:linkname nanotime runtime.nanotime
func nanotime() int64

// realTime is the machine's monotonic clock.
func realTime() time.Duration { return time.Duration(nanotime()) }

// patches keeps the replacements alive: the garbage collector does not see pointers in machine code.
var patches *gomonkey.Patches

// useClock makes this process, with its libraries, read the clock in a file. Timers keep to real time.
// Linux has no wall clock per process, and an overlay of package time would recompile every package.
func useClock(path string, slot int) error {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	const size = int(unsafe.Sizeof(sharedClock{}))
	if err := f.Truncate(int64(size)); err != nil {
		return err
	}
	memory, err := unix.Mmap(int(f.Fd()), 0, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	if err != nil {
		return err
	}
	clock = (*sharedClock)(unsafe.Pointer(&memory[0]))
	base, started := time.Now(), realTime()
	now := func() time.Time {
		wallOnly := clock.stepped.Load() + clock.wrong[slot].Load()
		t := base.Add(realTime() - started + time.Duration(clock.passed.Load()+wallOnly))
		(*timeLayout)(unsafe.Pointer(&t)).monotonic -= wallOnly
		return t
	}
	patches = gomonkey.ApplyFunc(time.Now, now).
		ApplyFunc(time.Since, func(t time.Time) time.Duration { return now().Sub(t) }).
		ApplyFunc(time.Until, func(t time.Time) time.Duration { return t.Sub(now()) })
	return nil
}

// pass lets time pass. Deadlines of calls under way expire, so the network should be quiet.
func (c *sharedClock) pass(d time.Duration) { c.passed.Add(int64(d)) }

// step moves the wall clock alone. It starts the jobs that are then due, and disturbs no call.
func (c *sharedClock) step(d time.Duration) { c.stepped.Add(int64(d)) }

func (c *sharedClock) reset() {
	c.passed.Store(0)
	c.stepped.Store(0)
	for i := range c.wrong {
		c.wrong[i].Store(0)
	}
}

// today is the wall clock alone.
func today() time.Time { return time.Now().Round(0).In(beijing) }

func TestClock(t *testing.T) {
	defer clock.reset()
	before := time.Now()
	clock.pass(3 * day)
	clock.step(day)
	wall, monotonic := today().Sub(before).Round(time.Hour), time.Since(before).Round(time.Hour)
	if until := time.Until(before).Round(time.Hour); wall != 4*day || monotonic != 3*day || until != -3*day {
		t.Errorf("the wall clock moved by %v, Since by %v and Until by %v; want 4, 3 and -3 days", wall, monotonic, until)
	}
}
