package identity

import (
	"net"
	"sync"
)

// recordBytes is the most that one record of TLS carries.
const recordBytes = 16 << 10

// batch lies below TLS, which makes a system call for each record. It makes one for all records of a large write.
type batch struct {
	net.Conn

	mu   sync.Mutex // guards the rest, held while bytes are written
	held *[]byte    // nil: records pass at once
	err  error      // TLS takes records for sent that are held, so nothing may follow a failure
}

var batches = sync.Pool{New: func() any { return new([]byte) }}

// batchBytes bounds what is held.
const batchBytes = 256 << 10

// Write implements [net.Conn].
func (b *batch) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case b.err != nil:
		return 0, b.err
	case b.held == nil:
		return b.Conn.Write(p)
	}
	if *b.held = append(*b.held, p...); len(*b.held) >= batchBytes {
		b.flush()
	}
	return len(p), b.err
}

// flush sends what is held. b.mu is held.
func (b *batch) flush() {
	if b.err == nil && len(*b.held) > 0 {
		_, b.err = b.Conn.Write(*b.held)
	}
	*b.held = (*b.held)[:0]
}

// hold has records held until release, which returns whether they were sent.
func (b *batch) hold() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.held == nil {
		b.held = batches.Get().(*[]byte)
	}
}

func (b *batch) release() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.held != nil {
		b.flush()
		batches.Put(b.held)
		b.held = nil
	}
	return b.err
}

// Write implements [net.Conn].
func (c *Conn) Write(p []byte) (int, error) {
	below, ok := c.NetConn().(*batch)
	if !ok || len(p) <= recordBytes {
		return c.Conn.Write(p)
	}
	below.hold()
	n, err := c.Conn.Write(p)
	if unsent := below.release(); unsent != nil {
		return 0, unsent
	}
	return n, err
}
