package digest

import (
	"hash"
	"runtime"
	"slices"
	"sync"
)

// roundBytes is how much of each piece is hashed before others may join. A piece of no more than that is not worth queueing.
const roundBytes = 32 << 10

// NewShared is [Algorithm.New] for code that hashes one stream on each of many goroutines: large pieces that they write at the same time
// share the vector units. Where there are no lanes, or SHA instructions, it returns a plain hash.
func (a Algorithm) NewShared() hash.Hash {
	h := a.New()
	if chosen[a] == nil {
		return h
	}
	return shared{h, &queues[a]}
}

// Concurrency returns how many goroutines must write to hashes from [Algorithm.NewShared] to fill the lanes; 1 if there are none.
func (a Algorithm) Concurrency() int {
	if chosen[a] == nil {
		return 1
	}
	return Lanes
}

// OfShared is [Of] by way of [Algorithm.NewShared].
func OfShared(b []byte) Digest {
	if len(b) <= roundBytes {
		return Of(b)
	}
	h := SHA256.NewShared()
	h.Write(b)
	return FromHash(SHA256, h)
}

type shared struct {
	hash.Hash
	queue *queue
}

// Write implements [io.Writer]; it never fails.
func (s shared) Write(b []byte) (int, error) {
	if len(b) <= roundBytes {
		return s.Hash.Write(b)
	}
	p := &piece{hash: s.Hash, rest: b}
	p.done.Lock()
	s.queue.add(p)
	p.done.Lock()
	return len(b), nil
}

// piece is a Write that waits.
type piece struct {
	hash hash.Hash
	rest []byte
	done sync.Mutex // unlocked once rest is empty; unlike a channel it works across synctest bubbles
}

// queue has the pieces of one algorithm. Its workers exist only while there are some.
type queue struct {
	mu      sync.Mutex // guards the rest, held for an instant
	waiting []*piece
	workers int
}

var queues [SM3 + 1]queue

// add queues p. Hashing takes up to half of the processors, so pieces share lanes only where processors are scarce.
func (q *queue) add(p *piece) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.waiting = append(q.waiting, p)
	if q.workers < max(runtime.GOMAXPROCS(0)/2, 1) {
		q.workers++
		go q.work()
	}
}

func (q *queue) work() {
	var round []*piece
	hashes, parts := make([]hash.Hash, Lanes), make([][]byte, Lanes)
	for before := Lanes; ; {
		if len(round) < before { // goroutines that can run may bring pieces for the free lanes
			runtime.Gosched()
		}
		if round = q.refill(round); len(round) == 0 {
			return
		}
		for i, p := range round {
			n := min(len(p.rest), roundBytes)
			hashes[i], parts[i], p.rest = p.hash, p.rest[:n], p.rest[n:]
		}
		before = len(round)
		WriteEach(hashes[:before], parts[:before])
		round = slices.DeleteFunc(round, func(p *piece) bool {
			finished := len(p.rest) == 0
			if finished {
				p.done.Unlock()
			}
			return finished
		})
	}
}

// refill gives a worker's free lanes to the oldest pieces. A worker that has none ends.
func (q *queue) refill(round []*piece) []*piece {
	q.mu.Lock()
	defer q.mu.Unlock()
	n := min(Lanes-len(round), len(q.waiting))
	round, q.waiting = append(round, q.waiting[:n]...), slices.Delete(q.waiting, 0, n)
	if len(round) == 0 {
		q.workers--
	}
	return round
}
