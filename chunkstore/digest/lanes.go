package digest

import (
	"cmp"
	"encoding/binary"
	"hash"
	"slices"
	"sync"
)

// Lanes is how many contents the vector units hash at once.
const Lanes = 8

// compression takes that many blocks from each address into as many states, which lie word by word.
type compression func(state *[8][Lanes]uint32, from *[Lanes]*byte, constants *[64]uint32, blocks int)

// kernel is an algorithm on one instruction set.
type kernel struct {
	alg       Algorithm
	constants *[64]uint32
	compress  compression
	minBusy   int // with fewer busy lanes, one content after the other is faster
	initial   [8]uint32
}

func newKernel(alg Algorithm, constants *[64]uint32, compress compression, minBusy int) *kernel {
	var fresh running
	if !fresh.load(alg.New(), alg) { // the library marshals its state differently
		return nil
	}
	return &kernel{alg, constants, compress, minBusy, fresh.state()}
}

// chosen has each algorithm's kernel, or nil. SHA instructions are faster than any.
var chosen = func() (chosen [SM3 + 1]*kernel) {
	if !fast {
		chosen[SHA256] = cmp.Or(kernels(SHA256)...)
	}
	chosen[SM3] = cmp.Or(kernels(SM3)...)
	return chosen
}()

// WriteEach writes each piece to the running hash of the same index, [Lanes] at a time. The hashes are distinct, and may be of both algorithms.
// The gain needs pieces of some kilobytes.
func WriteEach(hashes []hash.Hash, pieces [][]byte) {
	rest := slices.Clone(pieces)
	for _, k := range chosen {
		if k != nil {
			k.write(hashes, rest)
		}
	}
	waiting := -1
	for i := range rest { // SHA instructions take two at a time
		switch {
		case !fast || len(rest[i]) < minBlocks*blockBytes:
		case waiting < 0:
			waiting = i
		default:
			n, m := writeBoth(hashes[waiting], rest[waiting], hashes[i], rest[i])
			if rest[waiting], rest[i] = rest[waiting][n:], rest[i][m:]; len(rest[i]) >= len(rest[waiting]) {
				waiting = i
			}
		}
	}
	for i, h := range hashes {
		writeAlone(h, rest[i])
	}
}

// SM3OfEach is [OfSM3] for several contents, [Lanes] at a time.
func SM3OfEach(contents [][]byte) []Digest {
	if k := chosen[SM3]; k != nil {
		return k.sums(contents)
	}
	sums := make([]Digest, len(contents))
	for i, b := range contents {
		sums[i] = OfSM3(b)
	}
	return sums
}

// job is whole blocks on their way into a state.
type job struct {
	index  int // of the content
	state  [8]uint32
	blocks []byte // that come next; none when the job is done
	last   []byte // that come after them
}

func (j *job) advance(n int) {
	if j.blocks = j.blocks[n:]; len(j.blocks) == 0 {
		j.blocks, j.last = j.last, nil
	}
}

// batch is the reusable memory of one call.
type batch struct {
	jobs  []job
	room  []byte // for padded blocks
	saved []running
	state [8][Lanes]uint32
	from  [Lanes]*byte
}

var batches = sync.Pool{New: func() any { return new(batch) }}

func newBatch(roomBytes int) *batch {
	b := batches.Get().(*batch)
	b.room = slices.Grow(b.room[:0], roomBytes)[:roomBytes]
	clear(b.room)
	return b
}

func (b *batch) release() {
	clear(b.jobs)
	b.jobs, b.from = b.jobs[:0], [Lanes]*byte{}
	batches.Put(b)
}

// write writes the whole blocks of the pieces whose hashes are of k's algorithm, and leaves in pieces what it has not written.
func (k *kernel) write(hashes []hash.Hash, pieces [][]byte) {
	b := newBatch(0)
	defer b.release()
	b.saved = slices.Grow(b.saved[:0], len(hashes))[:len(hashes)]
	for i, h := range hashes {
		saved := &b.saved[i]
		if len(pieces[i]) < minBlocks*blockBytes || !saved.load(h, k.alg) {
			continue
		}
		if n := saved.missing(); n > 0 {
			h.Write(pieces[i][:n])
			pieces[i] = pieces[i][n:]
			saved.load(h, k.alg)
		}
		b.jobs = append(b.jobs, job{index: i, state: saved.state(), blocks: pieces[i][:len(pieces[i])&^(blockBytes-1)]})
	}
	if len(b.jobs) < k.minBusy {
		return
	}
	k.run(b)
	for _, j := range b.jobs {
		blocks := len(pieces[j.index]) / blockBytes
		b.saved[j.index].store(hashes[j.index], j.state, blocks)
		pieces[j.index] = pieces[j.index][blocks*blockBytes:]
	}
}

func (k *kernel) sums(contents [][]byte) []Digest {
	const paddedBytes = 2 * blockBytes
	b := newBatch(len(contents) * paddedBytes)
	defer b.release()
	for i, content := range contents {
		whole, room := len(content)&^(blockBytes-1), b.room[i*paddedBytes:]
		blocks := pad(room, whole, copy(room, content[whole:]))
		b.jobs = append(b.jobs, job{i, k.initial, content[:whole], room[:blocks*blockBytes]})
		b.jobs[i].advance(0)
	}
	k.run(b)
	sums := make([]Digest, len(contents))
	for _, j := range b.jobs {
		sums[j.index] = Digest{k.alg, j.sum()}
	}
	return sums
}

// sumBehind does [SumEachBehind] on padded copies of the messages.
func (k *kernel) sumBehind(sums [][Size]byte, prefix, data []byte, size int) {
	padded := (len(prefix) + size + paddingBytes + blockBytes - 1) &^ (blockBytes - 1)
	b := newBatch(len(sums) * padded)
	defer b.release()
	for i := range sums {
		room := b.room[i*padded:][:padded]
		pad(room, 0, copy(room, prefix)+copy(room[len(prefix):], data[i*size:][:size]))
		b.jobs = append(b.jobs, job{index: i, state: k.initial, blocks: room})
	}
	k.run(b)
	for _, j := range b.jobs {
		sums[j.index] = j.sum()
	}
}

func (j *job) sum() (sum [Size]byte) {
	for i, word := range j.state {
		binary.BigEndian.PutUint32(sum[4*i:], word)
	}
	return sum
}

// run completes the batch's jobs, and reorders them: with the longest first, the lanes end together.
func (k *kernel) run(b *batch) {
	slices.SortFunc(b.jobs, func(x, y job) int { return len(y.blocks) - len(x.blocks) })
	var lanes [Lanes]*job
	for waiting := b.jobs; ; {
		var shortest []byte
		busy := 0
		for i := range lanes {
			if lanes[i] == nil && len(waiting) > 0 {
				lanes[i], waiting = &waiting[0], waiting[1:]
			}
			if j := lanes[i]; j != nil {
				if busy++; shortest == nil || len(j.blocks) < len(shortest) {
					shortest = j.blocks
				}
			}
		}
		if busy == 0 || busy < k.minBusy && len(shortest) >= minBlocks*blockBytes {
			break
		}
		k.step(b, &lanes, shortest[:min(len(shortest), maxStepBytes)])
	}
	for _, j := range lanes {
		if j != nil {
			k.runAlone(j)
		}
	}
}

// maxStepBytes bounds a call of a kernel, which the scheduler and the garbage collector cannot interrupt.
const maxStepBytes = 64 << 10

// step advances each lane by the length of filler, which is what a free lane hashes.
func (k *kernel) step(b *batch, lanes *[Lanes]*job, filler []byte) {
	for i, j := range lanes {
		if b.from[i] = &filler[0]; j != nil {
			b.from[i] = &j.blocks[0]
			for word, v := range j.state {
				b.state[word][i] = v
			}
		}
	}
	k.compress(&b.state, &b.from, k.constants, len(filler)/blockBytes)
	for i, j := range lanes {
		if j == nil {
			continue
		}
		for word := range j.state {
			j.state[word] = b.state[word][i]
		}
		if j.advance(len(filler)); len(j.blocks) == 0 {
			lanes[i] = nil
		}
	}
}

// runAlone completes a job with the code for one content.
func (k *kernel) runAlone(j *job) {
	h, saved := k.alg.New(), new(running)
	saved.load(h, k.alg)
	saved.store(h, j.state, 0)
	writeAlone(h, j.blocks)
	h.Write(j.last)
	saved.load(h, k.alg)
	j.state = saved.state()
}
