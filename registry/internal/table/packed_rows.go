package table

import (
	"encoding/binary"
	"slices"
	"sort"

	"github.com/klauspost/compress/s2"
)

const (
	blockBytes = 4 << 10 // of rows that are compressed together; reading one of them unpacks all
	openBlocks = 4       // that stay unpacked: a reader goes back and forth between a few places
)

// packedRows are the rows of a sheet in compressed blocks, which take about a fifth of the memory of their cells. They stay in memory, since
// a file would be another copy of rows that may be classified. It is not safe for concurrent use, not even by readers.
type packedRows struct {
	blocks []block     // in the order of their rows
	open   []openBlock // the most recently used first

	tail      [][]string // the rows from tailFirst on, which are in no block yet
	tailFirst int
	tailBytes int // of all but the last of them

	scratch []byte
}

type block struct {
	first int // row
	data  []byte
}

type openBlock struct {
	first   int
	rows    [][]string
	changed bool
}

func (p *packedRows) count() int { return p.tailFirst + len(p.tail) }

// row returns cells that stay valid. A change to them is kept only if it is followed by set.
func (p *packedRows) row(n int) []string {
	if n >= p.tailFirst {
		return p.tail[n-p.tailFirst]
	}
	b := p.blockOf(n)
	return b.rows[n-b.first]
}

func (p *packedRows) set(n int, cells []string) {
	if n >= p.tailFirst {
		p.tail[n-p.tailFirst] = cells
		return
	}
	b := p.blockOf(n)
	b.rows[n-b.first], b.changed = cells, true
}

// addRow appends an empty row.
func (p *packedRows) addRow() {
	if len(p.tail) > 0 {
		p.tailBytes += sizeOfRow(p.tail[len(p.tail)-1])
	}
	if p.tailBytes >= blockBytes {
		p.blocks = append(p.blocks, p.pack(p.tailFirst, p.tail)...)
		p.tail, p.tailFirst, p.tailBytes = p.tail[:0], p.count(), 0
	}
	p.tail = append(p.tail, nil)
}

func sizeOfRow(cells []string) int {
	size := rowHeader
	for _, cell := range cells {
		size += 1 + len(cell)
	}
	return size
}

// blockOf opens the block with a row. The result is valid until the next call.
func (p *packedRows) blockOf(n int) *openBlock {
	i := slices.IndexFunc(p.open, func(b openBlock) bool { return b.first <= n && n < b.first+len(b.rows) })
	if i < 0 {
		if len(p.open) == openBlocks {
			p.closeOldest()
		}
		b := p.blocks[p.indexOf(n)]
		i, p.open = len(p.open), append(p.open, openBlock{first: b.first, rows: p.unpack(b.data)})
	}

	used := p.open[i]
	copy(p.open[1:], p.open[:i])
	p.open[0] = used
	return &p.open[0]
}

func (p *packedRows) indexOf(row int) int {
	return sort.Search(len(p.blocks), func(i int) bool { return p.blocks[i].first > row }) - 1
}

// closeOldest packs the least recently used block again if it has changed. One that has grown is split.
func (p *packedRows) closeOldest() {
	b := p.open[len(p.open)-1]
	p.open = p.open[:len(p.open)-1]
	if b.changed {
		i := p.indexOf(b.first)
		p.blocks = slices.Replace(p.blocks, i, i+1, p.pack(b.first, b.rows)...)
	}
}

// pack compresses rows into one block, or into several if they are much larger than one. A row is the number of its cells, their lengths,
// and their texts.
func (p *packedRows) pack(first int, rows [][]string) (blocks []block) {
	plain, begin := p.scratch[:0], 0
	for i, cells := range rows {
		plain = binary.AppendUvarint(plain, uint64(len(cells)))
		for _, cell := range cells {
			plain = binary.AppendUvarint(plain, uint64(len(cell)))
		}
		for _, cell := range cells {
			plain = append(plain, cell...)
		}

		if len(plain) >= 4*blockBytes || i == len(rows)-1 {
			//lint:ignore SA1019 S2 is only superseded, and needs no further module
			blocks = append(blocks, block{first + begin, slices.Clone(s2.EncodeBetter(nil, plain))})
			plain, begin = plain[:0], i+1
		}
	}
	p.scratch = plain
	return blocks
}

// unpack gives each row a text of its own, so that a cell which somebody keeps does not keep the whole block.
func (p *packedRows) unpack(data []byte) (rows [][]string) {
	plain, err := s2.Decode(p.scratch[:cap(p.scratch)], data)
	if err != nil {
		panic("table: rows were damaged in memory: " + err.Error()) // going on would plan other rows than the catalogue has
	}
	p.scratch = plain

	number := func() int {
		n, size := binary.Uvarint(plain)
		plain = plain[size:]
		return int(n)
	}
	var ends []int
	for len(plain) > 0 {
		size := 0
		ends = ends[:0]
		for range number() {
			size += number()
			ends = append(ends, size)
		}

		var cells []string
		text, begin := string(plain[:size]), 0
		cells, plain = slices.Grow(cells, len(ends)), plain[size:]
		for _, end := range ends {
			cells, begin = append(cells, text[begin:end]), end
		}
		rows = append(rows, cells)
	}
	return rows
}
