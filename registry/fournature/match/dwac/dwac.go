// Package dwac finds the byte sequences of signatures for the recogniser of formats, siegfried, which imports a package of this name and does all the rest.
//
// It takes the place of the one that siegfried comes with, and finds the same. With that one, most of an inspection's time and memory went into tables of two kilobytes
// for each byte of each sequence. Here most bytes of a file are passed over, as no sequence that can still count begins with them.
package dwac

import (
	"encoding/binary"
	"io"
	"math"
	"sync"
)

// Choice is the sequences that may stand at one place.
type Choice [][]byte

// Seq is places that follow each other. What is found of a place counts only behind what was found of the one before.
type Seq struct {
	MaxOffsets []int64 // by place, the last offset at which it may begin; -1: any
	Choices    []Choice
}

// SeqIndex names a place: the index of a Seq, and of a Choice in it.
type SeqIndex [2]int

// Result is a sequence that was found, or the question which places are still of interest: then Index is {-1, -1}.
type Result struct {
	Index  [2]int // as in SeqIndex
	Offset int64  // of the first byte
	Length int
}

// Dwac looks for sequences. It may be used concurrently.
type Dwac struct {
	seqs   []Seq
	stages []stage
	wild   bool  // something may begin anywhere
	places []int // by Seq, how many places those before it have
	marks  sync.Pool

	mu     sync.Mutex            // guards wanted
	wanted map[string]*automaton // by the places that were asked for
}

// stage is a part of a file, and what may begin in it or behind it.
type stage struct {
	last int64 // offset of the part
	*automaton
}

// New returns a Dwac for seqs, which must not be changed afterwards.
func New(seqs []Seq) *Dwac {
	d := &Dwac{seqs: seqs, wanted: map[string]*automaton{}}
	places, last := 0, int64(0)
	for _, s := range seqs {
		d.places = append(d.places, places)
		places += len(s.Choices)
		for _, l := range s.MaxOffsets {
			last, d.wild = max(last, l), d.wild || l < 0
		}
	}
	d.marks.New = func() any { return &marks{ends: make([]int64, places)} }
	// Most signatures have to begin at once, and most others soon after.
	for from, ends := int64(-1), []int64{16, 256, 8 << 10, math.MaxInt64}; from < last; ends = ends[1:] {
		to := min(last, ends[0])
		d.stages = append(d.stages, stage{to, d.from(from)})
		from = to
	}
	return d
}

// from returns an automaton for what may begin behind an offset.
func (d *Dwac) from(offset int64) *automaton {
	b := newBuilder()
	for i, s := range d.seqs {
		for j, last := range s.MaxOffsets {
			if last < 0 || last > offset {
				b.add(s.Choices[j], target{last: last, index: SeqIndex{i, j}})
			}
		}
	}
	return b.automaton()
}

// resultsAhead is how many results wait for their reader: in a text there are many, and to change goroutines for each takes longer than to find it.
const resultsAhead = 16

// Index reports what is found in r, in order. Where only places are left that may begin anywhere, it asks, and wants to be told which of them to look for; none ends
// it. The results must be read to their end.
func (d *Dwac) Index(r io.ByteReader) (<-chan Result, chan<- []SeqIndex) {
	results, wanted := make(chan Result, resultsAhead), make(chan []SeqIndex)
	go func() {
		defer close(results)
		s := &search{r: r, d: d, marks: d.marks.Get().(*marks), results: results}
		defer d.forget(s.marks)
		for _, stage := range d.stages {
			if !s.run(stage.automaton, stage.last) {
				return
			}
		}
		if !d.wild {
			return
		}
		results <- Result{Index: [2]int{-1, -1}, Offset: s.at}
		if places := <-wanted; len(places) > 0 {
			s.run(d.anywhere(places), math.MaxInt64)
		}
	}()
	return results, wanted
}

// maxWanted is how many automata are kept. Files of one format want the same.
const maxWanted = 64

// anywhere returns an automaton for places and those behind them, wherever they begin.
func (d *Dwac) anywhere(places []SeqIndex) *automaton {
	var key []byte
	for _, p := range places {
		key = binary.AppendUvarint(binary.AppendUvarint(key, uint64(p[0])), uint64(p[1]))
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if a := d.wanted[string(key)]; a != nil {
		return a
	}
	b := newBuilder()
	for _, p := range places {
		for j := p[1]; j < len(d.seqs[p[0]].Choices); j++ {
			b.add(d.seqs[p[0]].Choices[j], target{last: -1, index: SeqIndex{p[0], j}})
		}
	}
	if len(d.wanted) >= maxWanted {
		clear(d.wanted)
	}
	a := b.automaton()
	d.wanted[string(key)] = a
	return a
}

// marks are what is known of one file.
type marks struct {
	ends  []int64    // by place, the offset behind the first that was found, or 0
	set   []SeqIndex // places of which one was found
	sieve sieve      // for what can count now
	part  [partBytes]byte
}

// place returns where in marks a place is.
func (d *Dwac) place(i SeqIndex) int { return d.places[i[0]] + i[1] }

// forget makes m ready for another file.
func (d *Dwac) forget(m *marks) {
	for _, i := range m.set {
		m.ends[d.place(i)] = 0
	}
	m.set = m.set[:0]
	d.marks.Put(m)
}
