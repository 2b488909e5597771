package fournature

import (
	"context"
	"io"
	"io/fs"
	"os"
	"sync"

	"dengbei/registry/intake"
)

// How many files the disk is asked for before their turn, and for how much of each: enough for it to work while the processors do.
const (
	aheadFiles = 64
	aheadBytes = 1 << 20
)

// opened is a file whose turn has come, or why it cannot be read.
type opened struct {
	*examined
	content io.ReadCloser
	err     error
}

func (in *inspection) open(e *examined) opened {
	if intake.CheckPath(e.file.Path) != nil { // never opened; X-7 reports it
		return opened{examined: e, err: fs.ErrNotExist}
	}
	f, err := in.p.Open(e.record, e.file.Path)
	return opened{e, f, err}
}

// turns returns what gives workers one file after the other, and false after the last. end is to be called once they have all returned.
func (in *inspection) turns(ctx context.Context) (next func() (opened, bool), end func()) {
	if !in.p.Local {
		var mu sync.Mutex // guards left
		left := in.seen
		return func() (opened, bool) {
			mu.Lock()
			if len(left) == 0 {
				mu.Unlock()
				return opened{}, false
			}
			e := &left[0]
			left = left[1:]
			mu.Unlock()
			return in.open(e), true
		}, func() {}
	}
	ctx, stop := context.WithCancel(ctx)
	ready := make(chan opened, aheadFiles)
	go func() {
		defer close(ready)
		for i := 0; i < len(in.seen) && ctx.Err() == nil; i++ {
			o := in.open(&in.seen[i])
			if f, ok := o.content.(*os.File); ok && o.err == nil {
				readAhead(f, aheadBytes)
			}
			ready <- o
		}
	}()
	next = func() (opened, bool) {
		o, ok := <-ready
		return o, ok
	}
	return next, func() {
		stop()
		for o := range ready {
			if o.err == nil {
				o.content.Close()
			}
		}
	}
}
