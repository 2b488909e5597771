package digest

import (
	"hash"
	"sync"
)

const (
	// inlineBytes is how much of a stream its writer hashes itself: so little is not worth waking another processor.
	inlineBytes = 64 << 10

	// The rest waits in parts. A few milliseconds of work keep the hash busy while its writer waits for a disk or a network.
	partBytes, partsAhead = 256 << 10, 8
)

var partBuffers = sync.Pool{New: func() any { return new([partBytes]byte) }}

// background writes a stream to a hash on other goroutines, so that a slow hash and the code that feeds it do not wait for each other.
// The goroutines end by themselves, so a stream that is given up needs no cleaning up.
type background struct {
	hash    hash.Hash
	written int64

	part   *[partBytes]byte // that is being filled, or nil
	filled int
	queued []chan struct{} // oldest first; each is closed once its part is hashed
}

// write keeps a copy of p.
func (b *background) write(p []byte) {
	if b.written += int64(len(p)); b.written <= inlineBytes {
		b.hash.Write(p)
		return
	}

	for len(p) > 0 {
		if b.part == nil {
			b.part, b.filled = partBuffers.Get().(*[partBytes]byte), 0
		}
		n := copy(b.part[b.filled:], p)
		b.filled, p = b.filled+n, p[n:]
		if b.filled == partBytes {
			b.enqueue()
		}
	}
}

// enqueue has the full part hashed after those before it.
func (b *background) enqueue() {
	b.wait(partsAhead - 1)

	var before chan struct{}
	if n := len(b.queued); n > 0 {
		before = b.queued[n-1]
	}
	part, done := b.part, make(chan struct{})
	b.part, b.queued = nil, append(b.queued, done)

	go func() {
		defer close(done)
		if before != nil {
			<-before
		}
		writeAlone(b.hash, part[:])
		partBuffers.Put(part)
	}()
}

// wait returns once at most so many parts are queued.
func (b *background) wait(most int) {
	for ; len(b.queued) > most; b.queued = b.queued[1:] {
		<-b.queued[0]
	}
}

// flush returns the hash, which has all that was written. It is the caller's until the next write.
func (b *background) flush() hash.Hash {
	b.wait(0)
	if b.part != nil {
		writeAlone(b.hash, b.part[:b.filled])
		partBuffers.Put(b.part)
		b.part = nil
	}
	return b.hash
}
