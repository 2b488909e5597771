package oversight

import (
	"net"
	"sync"
	"time"

	"dengbei/node/logbook"
)

// tally counts what would flood the logbook if each had an entry of its own. It is safe for concurrent use.
type tally struct {
	mu sync.Mutex // guards of
	of map[tallyKey]*count
}

type tallyKey struct {
	action, who, reason, object string
	outcome                     logbook.Outcome
}

type count struct {
	entry logbook.Entry // what they have in common
	seen  int
	rest  uint64 // not written by themselves
}

// maxCounts bounds a tally. What would be more is counted without saying who.
const maxCounts = 4096

// take reports whether an entry is to be written by itself: the first alone of its kind are, the others are counted.
func (t *tally) take(e logbook.Entry, alone int) bool {
	k := tallyKey{e.Action, who(e), e.Reason, "", e.Outcome}
	if alone == 0 {
		k.object = e.Object
	} else {
		e.Object = "" // the others differ in it
	}
	if e.Address != "" {
		e.Address, _, _ = net.SplitHostPort(e.Address) // and in the port
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	c, ok := t.of[k]
	if !ok && len(t.of) >= maxCounts {
		e = logbook.Entry{Action: e.Action, Outcome: e.Outcome, Reason: e.Reason}
		k.who, k.object = "", ""
		c, ok = t.of[k]
		alone = 0
	}
	if !ok {
		c = &count{entry: e}
		if t.of == nil {
			t.of = map[tallyKey]*count{}
		}
		t.of[k] = c
	}
	if c.seen++; c.seen <= alone {
		return true
	}
	c.rest++
	return false
}

// end begins anew and returns an entry for everything that was counted.
func (t *tally) end() (all []logbook.Entry) {
	t.mu.Lock()
	of := t.of
	t.of = nil
	t.mu.Unlock()
	for _, c := range of {
		if c.rest > 0 {
			c.entry.Times = c.rest
			all = append(all, c.entry)
		}
	}
	return all
}

// watch sees who does something too often within a while.
type watch struct {
	limit  int // 0 = whatever they do
	period time.Duration

	mu    sync.Mutex // guards the rest
	since time.Time
	of    map[string]int
}

// add reports whether somebody has just reached the limit.
func (w *watch) add(who string, n int) bool {
	if w.limit == 0 || n == 0 {
		return false
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if time.Since(w.since) >= w.period {
		w.since, w.of = time.Now(), map[string]int{}
	}

	before, known := w.of[who]
	if !known && len(w.of) >= maxCounts {
		return false
	}
	w.of[who] = before + n
	return before < w.limit && before+n >= w.limit
}
