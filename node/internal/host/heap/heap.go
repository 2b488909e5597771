// Package heap keeps the garbage of a node small while some work holds much memory. By default, the heap may grow to twice what is in use.
package heap

import (
	"runtime/debug"
	"sync"
)

// tightPercent is how much garbage a tight heap may have, as GOGC says it.
const tightPercent = 25

// The collector's setting belongs to the process, and so does the count of those who have changed it.
var (
	mu     sync.Mutex // guards the rest
	users  int
	former int
)

// Tighten has garbage collected more often, until this and every other caller has called release, once.
func Tighten() (release func()) {
	mu.Lock()
	defer mu.Unlock()
	if users++; users == 1 {
		former = debug.SetGCPercent(tightPercent)
	}

	return func() {
		mu.Lock()
		defer mu.Unlock()
		if users--; users == 0 {
			debug.SetGCPercent(former)
		}
	}
}
