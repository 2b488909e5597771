package recipient

import (
	"errors"
	"io"
	"os"

	"dengbei/chunkstore/digest"
	"dengbei/node/durable"
)

// trailingBytes is the step in which a large file is read back. It is a multiple of every unit in which systems cache files, so that no
// page that is still being written, and so cannot be dropped from the cache, has bytes that are read.
const trailingBytes = 32 << 20

// maxStepBytes bounds how long a restore that is interrupted waits for the running step.
const maxStepBytes = 8 * trailingBytes

// trailingCheck syncs one large file and reads it back while the rest of it arrives.
type trailingCheck struct {
	root    *os.Root
	name    string
	written *os.File

	running chan struct{} // closed when the step has ended; nil if none was begun

	// The running step owns these.
	readBytes int64
	sum       digest.Checksummer
	syncErr   error // the system reports it only once
	readErr   error
}

// advance begins a step, unless one is running or too little has arrived.
func (t *trailingCheck) advance(sizeBytes int64) {
	if t.running != nil {
		select {
		case <-t.running:
		default:
			return
		}
	}

	end := min(sizeBytes-sizeBytes%trailingBytes, t.readBytes+maxStepBytes)
	if end <= t.readBytes {
		return
	}
	done := make(chan struct{})
	t.running = done
	go func() {
		defer close(done)
		t.step(end)
	}()
}

// step syncs the file and reads it up to end. After an error it does nothing.
func (t *trailingCheck) step(end int64) {
	from := t.readBytes
	if t.readBytes = end; t.syncErr != nil || t.readErr != nil {
		return
	}
	if t.syncErr = t.written.Sync(); t.syncErr != nil {
		return
	}

	f, err := durable.OpenWhenFree(t.root.OpenFile, t.name, os.O_RDONLY, 0)
	if err == nil {
		dropCache(f)
		_, err = io.CopyBuffer(&t.sum, io.NewSectionReader(f, from, end-from), make([]byte, 256<<10))
		err = errors.Join(err, f.Close())
	}
	t.readErr = err
}

// wait returns when no step is running. t may be nil.
func (t *trailingCheck) wait() {
	if t != nil && t.running != nil {
		<-t.running
	}
}

// finish syncs and reads the rest of the whole file. It returns the checksum of what the medium gave back, or why it gave none.
func (t *trailingCheck) finish(sizeBytes int64) (digest.Sums, error) {
	t.wait()
	t.step(sizeBytes + 1) // one more, to notice a file that has grown

	switch {
	case t.syncErr != nil:
		return digest.Sums{}, t.syncErr
	case durable.IsInUse(t.readErr): // which says nothing about the medium
		return digest.Sums{}, t.readErr
	case t.readErr != nil:
		return digest.Sums{Err: t.readErr}, nil
	}
	return digest.Sums{Checksum: t.sum.Sum()}, nil
}
