package structure

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"
	"sync"
)

// Markers of a JPEG (ISO/IEC 10918-1, table B.1), without the 0xff before them.
const (
	jpegBaseline = 0xc0 // SOF0
	jpegExtended = 0xc1 // SOF1
	jpegHuffman  = 0xc4 // DHT
	jpegRestart  = 0xd0 // RST0; there are eight
	jpegEnd      = 0xd9 // EOI
	jpegScan     = 0xda // SOS
	jpegQuantum  = 0xdb // DQT
	jpegInterval = 0xdd // DRI
	jpegApp0     = 0xe0
	jpegApp14    = 0xee
	jpegApp15    = 0xef
	jpegComment  = 0xfe
)

const (
	jpegBlock = 64 // coefficients
	// jpegRoom is how many bytes a block can take that is read beyond the end.
	jpegRoom = jpegBlock*4 + 24
)

// jpegWalk reads a JPEG code by code without making a picture of it, which is what takes a decoder its time. It is reused.
type jpegWalk struct {
	content []byte          // the file
	rest    []byte          // what of it was not read
	codes   [2][2]jpegCodes // of DC and AC coefficients
	parts   []jpegPart      // components of the frame
	units   int             // MCU: pieces of the picture with blocks of all components
	restart int             // after so many units codes begin anew; 0: never
	blocks  []jpegTables    // of a unit, in the order of the scan
	data    []byte          // codes up to a marker, without what is stuffed between them, and jpegRoom zeros
}

// jpegPart is a component.
type jpegPart struct {
	id             byte
	across, upward int // blocks of it in a unit
}

// jpegTables are what a block is read with.
type jpegTables struct{ dc, ac *jpegCodes }

var jpegWalks = sync.Pool{New: func() any { return new(jpegWalk) }}

// isSoundJPEG reports a JPEG of one sequential scan, as most are, in which every code can be read up to the end marker. [image/jpeg] then decodes it without
// an error. Otherwise nothing is known, and [checkJPEG] reads the file more slowly.
func isSoundJPEG(f File) bool {
	w := jpegWalks.Get().(*jpegWalk)
	defer jpegWalks.Put(w)
	w.content = slices.Grow(w.content[:0], int(f.Size))[:f.Size]
	if n, _ := f.Content.ReadAt(w.content, 0); n < len(w.content) {
		return false
	}
	return w.walk()
}

// walk goes from marker to marker. It knows those that every program writes, and gives up at others.
func (w *jpegWalk) walk() bool {
	if !bytes.HasPrefix(w.content, []byte(jpegMagic)) {
		return false
	}
	w.rest, w.parts, w.restart = w.content[len(jpegMagic)-1:], w.parts[:0], 0
	for i := range w.codes {
		w.codes[i][0].defined, w.codes[i][1].defined = false, false
	}
	for scanned := false; ; {
		if len(w.rest) < 2 || w.rest[0] != 0xff {
			return false
		}
		marker := w.rest[1]
		if marker == jpegEnd {
			return scanned
		}
		if len(w.rest) < 4 {
			return false
		}
		length := 2 + int(binary.BigEndian.Uint16(w.rest[2:]))
		if length < 4 || length > len(w.rest) {
			return false
		}
		segment := w.rest[4:length]
		w.rest = w.rest[length:]
		ok := false
		switch {
		case marker == jpegBaseline, marker == jpegExtended:
			ok = w.frame(segment)
		case marker == jpegHuffman:
			ok = w.tables(segment)
		case marker == jpegQuantum:
			ok = areQuanta(segment)
		case marker == jpegInterval && len(segment) == 2:
			w.restart, ok = int(binary.BigEndian.Uint16(segment)), true
		case marker == jpegScan && !scanned:
			ok, scanned = w.scan(segment) && w.pieces(), true
		case marker == jpegApp14:
			ok = !bytes.HasPrefix(segment, []byte("Adobe")) || len(segment) < 12 || segment[11] != 0 // 0: colours that have to be converted
		case marker >= jpegApp0 && marker <= jpegApp15, marker == jpegComment:
			ok = true
		}
		if !ok {
			return false
		}
	}
}

// frame reads how large the picture is and what components it has (B.2.2).
func (w *jpegWalk) frame(b []byte) bool {
	const header, each, precision = 6, 3, 8
	if len(w.parts) > 0 || len(b) < header || b[0] != precision || len(b) != header+each*int(b[5]) || b[5] != 1 && b[5] != 3 {
		return false
	}
	height, width := int(binary.BigEndian.Uint16(b[1:])), int(binary.BigEndian.Uint16(b[3:]))
	for c := b[header:]; len(c) > 0; c = c[each:] {
		p := jpegPart{c[0], int(c[1] >> 4), int(c[1] & 15)}
		if slices.ContainsFunc(w.parts, func(o jpegPart) bool { return o.id == p.id }) || c[2] > 3 || !slices.Contains([]int{1, 2, 4}, p.across) || !slices.Contains([]int{1, 2}, p.upward) {
			return false
		}
		w.parts = append(w.parts, p)
	}
	first := &w.parts[0]
	if len(w.parts) == 1 {
		first.across, first.upward = 1, 1 // A.2.2: whatever the header says
	} else if second, third := w.parts[1], w.parts[2]; second.across != third.across || second.upward != third.upward || first.across%second.across != 0 ||
		first.upward%second.upward != 0 || first.id == 'R' && second.id == 'G' && third.id == 'B' {
		return false
	}
	w.units = (width + 8*first.across - 1) / (8 * first.across) * ((height + 8*first.upward - 1) / (8 * first.upward))
	return true
}

// areQuanta reports well-formed tables of quantization (B.2.4.1).
func areQuanta(b []byte) bool {
	for len(b) > 0 {
		length := 1 + jpegBlock*(1+int(b[0]>>4))
		if b[0]>>4 > 1 || b[0]&15 > 3 || length > len(b) {
			return false
		}
		b = b[length:]
	}
	return true
}

// scan reads the header of a scan (B.2.3), which must have all components.
func (w *jpegWalk) scan(b []byte) bool {
	const most = 10 // blocks of a unit
	if len(w.parts) == 0 || len(b) != 4+2*len(w.parts) || int(b[0]) != len(w.parts) {
		return false
	}
	w.blocks = w.blocks[:0]
	for i := range w.parts {
		id, dc, ac := b[1+2*i], b[2+2*i]>>4, b[2+2*i]&15
		if id != w.parts[i].id || dc > 1 || ac > 1 || !w.codes[0][dc].defined || !w.codes[1][ac].defined {
			return false
		}
		w.codes[1][ac].sumUp()
		for range w.parts[i].across * w.parts[i].upward {
			w.blocks = append(w.blocks, jpegTables{&w.codes[0][dc], &w.codes[1][ac]})
		}
	}
	return len(w.blocks) <= most
}

// pieces reads the codes of the scan, from one restart to the next.
func (w *jpegWalk) pieces() bool {
	marker := byte(jpegRestart)
	for left := w.units; ; {
		units := left
		if w.restart > 0 {
			units = min(units, w.restart)
		}
		if !w.unpack() || !w.piece(units) {
			return false
		}
		if left -= units; left == 0 {
			return true
		}
		if w.rest[1] != marker {
			return false
		}
		w.rest, marker = w.rest[2:], jpegRestart+(marker+1)%8
	}
}

// unpack takes the codes up to the next marker, and the zeros out that follow each 0xff in them (F.1.2.3).
func (w *jpegWalk) unpack() bool {
	w.data = w.data[:0]
	for {
		i := bytes.IndexByte(w.rest, 0xff)
		if i < 0 || i+1 == len(w.rest) {
			return false
		}
		if w.rest[i+1] != 0 {
			w.data, w.rest = append(w.data, w.rest[:i]...), w.rest[i:]
			w.data = append(w.data, make([]byte, jpegRoom)...)
			return true
		}
		w.data, w.rest = append(w.data, w.rest[:i+1]...), w.rest[i+2:]
	}
}

// piece reads the blocks of so many units, which must take all that was unpacked.
func (w *jpegWalk) piece(units int) bool {
	at, end := uint(0), uint(len(w.data)-jpegRoom)
	for ; units > 0; units-- {
		from := at
		for _, t := range w.blocks {
			var ok bool
			if at, ok = t.block(w.data, at); !ok || at > 8*end {
				return false
			}
		}
		// Blank paper repeats one short unit, and the same bits need not be looked up again.
		for n := at - from; n <= 56 && units > 1 && at+n <= 8*end && (w.peek(from)^w.peek(at))>>(64-n) == 0; {
			at, units = at+n, units-1
		}
	}
	return (at+7)/8 == end
}

// peek returns at least 57 bits from a bit on, the first one highest.
func (w *jpegWalk) peek(at uint) uint64 { return binary.BigEndian.Uint64(w.data[at/8:]) << (at % 8) }

// block reads the block that begins at a bit of data, and returns the bit behind it. Each look-up waits for the one before, so the bits are kept in a
// register, and more are fetched beside that.
func (t jpegTables) block(data []byte, at uint) (next uint, ok bool) {
	bits := binary.BigEndian.Uint64(data[at/8:]) << (at % 8)
	c := t.dc.one(bits)
	unread, have := at/8+7, 56-at%8-uint(c&jpegBits) // byte of data; bits, which are the highest
	bits <<= c & jpegBits
	runs, done := &t.ac.runs, uint(c>>jpegSteps)
	for done < jpegBlock {
		bits |= binary.BigEndian.Uint64(data[unread:]) >> (have & 63)
		unread, have = unread+(63-have)/8, have|56
		run := runs[bits>>(64-jpegRunBits)]
		if done+uint(run&^jpegLast>>jpegSteps) >= jpegBlock { // the block may end in the middle of it
			c := t.ac.one(bits)
			if bits, have = bits<<(c&jpegBits), have-uint(c&jpegBits); c>>jpegSteps == 0 {
				return 8*unread - have, true
			}
			done += uint(c >> jpegSteps)
			continue
		}
		if bits, have = bits<<(run&jpegBits), have-uint(run&jpegBits); run&jpegLast != 0 {
			return 8*unread - have, true
		}
		done += uint(run >> jpegSteps)
		if run = runs[bits>>(64-jpegRunBits)]; done+uint(run&^jpegLast>>jpegSteps) >= jpegBlock {
			continue
		}
		if bits, have = bits<<(run&jpegBits), have-uint(run&jpegBits); run&jpegLast != 0 {
			return 8*unread - have, true
		}
		done += uint(run >> jpegSteps)
	}
	return 8*unread - have, done == jpegBlock
}

// jpegLongestRun is how many bits the codes of a run may take with their values: two runs are among the 56 that are at hand.
const jpegLongestRun = 28

// jpegRunBits is how many bits are looked up at once for all the codes of AC coefficients among them.
const jpegRunBits = 12

// jpegShort is up to how many bits codes are looked up at once.
const jpegShort = 10

// jpegCodes is a table of Huffman codes (annex C).
type jpegCodes struct {
	defined bool
	short   [1 << jpegShort]jpegCode // by the next bits; zero for longer codes
	all     [256]jpegCode            // in the order of their lengths
	first   [17]int                  // by length, the first code
	count   [17]int
	index   [17]int // by length, where in all its codes begin

	runs   [1 << jpegRunBits]jpegCode // by the next bits, the sum of their short codes; jpegUnknown if there is none
	runsOf [1 << jpegShort]jpegCode   // what short was then: most files have the same
}

// jpegCode is what follows from a code: how many bits it takes together with the value behind it, and from jpegSteps on how many coefficients it stands for,
// or 0 if the rest of the block is zero.
type jpegCode uint16

const (
	jpegSteps          = 5
	jpegBits           = 1<<jpegSteps - 1
	jpegLast  jpegCode = 1 << 15 // marks a run that ends its block
	// jpegUnknown is for what is no code, or none that programs write. It leads out of the block.
	jpegUnknown jpegCode = (jpegBlock+1)<<jpegSteps | 1
)

// tables reads tables of Huffman codes (B.2.4.2).
func (w *jpegWalk) tables(b []byte) bool {
	const header = 17
	for len(b) > 0 {
		if len(b) < header || b[0]&^0x11 != 0 {
			return false
		}
		kind, sum := b[0]>>4, 0
		for _, n := range b[1:header] {
			sum += int(n)
		}
		if sum == 0 || sum > 256 || header+sum > len(b) || !w.codes[kind][b[0]&15].define(b[1:header], b[header:header+sum], kind == 0) {
			return false
		}
		b = b[header+sum:]
	}
	return true
}

// define makes the table for as many codes of each length as counts says, which stand for symbols.
func (t *jpegCodes) define(counts, symbols []byte, dc bool) bool {
	clear(t.short[:])
	code, next := 0, 0
	for i, n := range counts {
		length := i + 1
		code <<= 1
		t.first[length], t.count[length], t.index[length] = code, int(n), next
		if code+int(n) > 1<<length {
			return false
		}
		for range n {
			c := meaning(symbols[next], length, dc)
			t.all[next] = c
			if length <= jpegShort {
				same := t.short[code<<(jpegShort-length):][:1<<(jpegShort-length)]
				for j := range same {
					same[j] = c
				}
			}
			code, next = code+1, next+1
		}
	}
	t.defined = true
	return true
}

// meaning is what a symbol says (F.1.2): how long the value is that follows, and for AC coefficients how many zeros come before it.
func meaning(symbol byte, length int, dc bool) jpegCode {
	const zeros, rest = 0xf0, 0 // symbols without a value
	size, run := jpegCode(symbol&15), jpegCode(symbol>>4)
	switch {
	case dc && run > 0, !dc && size == 0 && symbol != zeros && symbol != rest:
		return jpegUnknown
	case !dc && symbol == rest:
		return jpegCode(length)
	}
	return (run+1)<<jpegSteps | jpegCode(length) + size
}

// sumUp brings runs up to date.
func (t *jpegCodes) sumUp() {
	if t.runs[0] != 0 && t.runsOf == t.short {
		return
	}
	t.runsOf = t.short
	for i := range t.runs {
		var run jpegCode
		for run&jpegBits < jpegRunBits && run&jpegLast == 0 {
			known := uint64(i) << (64 - jpegRunBits)
			from, to := known<<(run&jpegBits)>>(64-jpegShort), (known|(1<<(64-jpegRunBits)-1))<<(run&jpegBits)>>(64-jpegShort)
			c := t.short[from]
			differs := func(o jpegCode) bool { return o != c } // with the bits that follow
			if c == 0 || c == jpegUnknown || run&jpegBits+c&jpegBits > jpegLongestRun || slices.ContainsFunc(t.short[from:to+1], differs) {
				break
			}
			if run += c; c>>jpegSteps == 0 {
				run |= jpegLast
			}
		}
		t.runs[i] = cmp.Or(run, jpegUnknown)
	}
}

// one finds the code with which bits begin.
func (t *jpegCodes) one(bits uint64) jpegCode {
	if c := t.short[bits>>(64-jpegShort)]; c != 0 {
		return c
	}
	return t.long(bits)
}

// long finds a code that is longer than jpegShort.
func (t *jpegCodes) long(bits uint64) jpegCode {
	for length := jpegShort + 1; length <= 16; length++ {
		if at := int(bits>>(64-length)) - t.first[length]; at >= 0 && at < t.count[length] {
			return t.all[t.index[length]+at]
		}
	}
	return jpegUnknown
}
