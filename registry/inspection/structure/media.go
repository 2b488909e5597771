package structure

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"io"
)

// Audio and video are checked for completeness: every unit of the container is there, as long as it says. Samples are not decoded.

var (
	errMediaCut       = errors.New("it ends before its stated length")
	errMediaLayout    = errors.New("its parts do not follow each other as the format demands")
	errMediaChecksum  = errors.New("a part has another check sum")
	errMediaEncrypted = errors.New("encrypted")
	// errMediaLength is about a recording whose program never wrote the length in.
	errMediaLength = noDecoderError("a recording without a stated length")
)

// maxMediaDepth bounds how deep the units of a container nest.
const maxMediaDepth = 16

// mediaFormat returns what follows a container to its end, or nil.
func mediaFormat(head []byte) func(*mediaFile) error {
	if len(head) < 16 {
		return nil
	}
	switch form := head[8:]; {
	case hasPrefix(head, "RIFF", "RF64", "BW64") && hasPrefix(form, "WAVE", "AVI "):
		return func(m *mediaFile) error { return m.riff(binary.LittleEndian) }
	case hasPrefix(head, "RIFF") && hasPrefix(form, "WEBP"):
		return func(m *mediaFile) error { return firstError(m.riff(binary.LittleEndian), noDecoderError("WebP")) }
	case hasPrefix(head, "FORM") && hasPrefix(form, "AIFF", "AIFC"):
		return func(m *mediaFile) error { return m.riff(binary.BigEndian) }
	case hasPrefix(head[4:], "ftyp", "moov", "mdat", "wide", "free", "skip") && (head[0] < ' ' || head[4] == 'm' && head[5] == 'd'):
		return (*mediaFile).movie
	case hasPrefix(head, "\x1a\x45\xdf\xa3"):
		return func(m *mediaFile) error { return m.matroska(0, m.Size, 0) }
	case hasPrefix(head, "OggS\x00"):
		return (*mediaFile).ogg
	case hasPrefix(head, "FLV\x01"):
		return (*mediaFile).flv
	case hasPrefix(head, asfHeader):
		return (*mediaFile).asf
	case hasPrefix(head, "\x06\x0e\x2b\x34\x02\x05\x01\x01"):
		return (*mediaFile).mxf
	case hasPrefix(head, "\x00\x00\x01\xba"):
		return (*mediaFile).programStream
	case hasPrefix(head, "fLaC\x00", "fLaC\x80", "ID3\x02", "ID3\x03", "ID3\x04"), beginsWithAudioFrames(head):
		return (*mediaFile).audio
	}
	for _, packet := range []int{188, 192} {
		if isTransportStream(head, packet) {
			return func(m *mediaFile) error { return m.transportStream(int64(packet)) }
		}
	}
	return nil
}

func firstError(err, otherwise error) error {
	if err != nil {
		return err
	}
	return otherwise
}

func checkMedia(f File, follow func(*mediaFile) error) []Remark {
	var part noDecoderError
	switch err := follow(&mediaFile{File: f, in: bufio.NewReaderSize(io.NewSectionReader(f.Content, 0, f.Size), 64<<10)}); {
	case err == nil:
		return nil
	case errors.Is(err, errMediaEncrypted):
		return encrypted("DRM")
	case errors.As(err, &part):
		return []Remark{undecoded(string(part))}
	default:
		return []Remark{damaged("audio or video: " + err.Error())}
	}
}

// mediaFile reads short headers at mostly rising offsets.
type mediaFile struct {
	File
	in *bufio.Reader
	at int64 // of in
}

// peek returns up to n bytes at an offset, valid until the next call.
func (m *mediaFile) peek(at int64, n int) []byte {
	if at < 0 || at >= m.Size {
		return nil
	}
	if ahead := at - m.at; ahead >= 0 && ahead <= int64(m.in.Buffered()) {
		_, _ = m.in.Discard(int(ahead)) // they are in the buffer
	} else {
		m.in.Reset(io.NewSectionReader(m.Content, at, m.Size-at))
	}
	m.at = at
	b, _ := m.in.Peek(n) // callers look at the length
	return b
}

// riff follows WAVE, AVI, WebP and AIFF. An AVI file above 1 GiB is several such forms.
func (m *mediaFile) riff(order binary.ByteOrder) error {
	const unknown = 0xffffffff
	for at := int64(0); ; {
		h := m.peek(at, 36)
		if len(h) < 12 || !hasPrefix(h, "RIFF", "RF64", "BW64", "FORM") {
			return nil // tags may follow
		}
		size, data, form := int64(order.Uint32(h[4:])), int64(unknown), string(h[8:12])
		if len(h) == 36 && hasPrefix(h[12:], "ds64") { // EBU Tech 3306
			size, data = int64(min(order.Uint64(h[20:]), 1<<60)), int64(min(order.Uint64(h[28:]), 1<<60))
		}
		if size == 0 || size == unknown {
			return errMediaLength
		}
		end := at + 8 + size
		if end > m.Size+8 || end > m.Size+1 && form != "WAVE" { // some recorders count the header in; the chunks then decide
			return errMediaCut
		}
		if err := m.chunks(order, at+12, min(end, m.Size), data, 0); err != nil {
			return err
		}
		at = end + size&1
	}
}

func (m *mediaFile) chunks(order binary.ByteOrder, at, end, data int64, depth int) error {
	for end-at >= 8 {
		h := m.peek(at, 8)
		if len(h) < 8 || depth > maxMediaDepth || !isFourCC(h[:4]) {
			return errMediaLayout
		}
		name, size := string(h[:4]), int64(order.Uint32(h[4:]))
		if name == "data" && size == 0xffffffff {
			size = data
		}
		if at += 8; size > m.Size-at {
			return errMediaCut
		}
		if name == "LIST" && hasPrefix(m.peek(at, 4), "movi", "rec ") {
			if err := m.chunks(order, at+4, at+size, data, depth+1); err != nil {
				return err
			}
		}
		if at += size; size&1 == 1 && !(isFourCC(m.peek(at, 4)) && !isFourCC(m.peek(at+1, 4))) { // some programs leave out the pad byte
			at++
		}
	}
	return nil
}

func isFourCC(b []byte) bool {
	for _, c := range b {
		if c < ' ' || c > '~' {
			return false
		}
	}
	return len(b) == 4
}

// movieState is what the boxes of an MP4 or QuickTime file have shown.
type movieState struct {
	movie, picture, data bool
	fragment             bool // one waits for its data
}

// movie follows MP4, QuickTime and 3GP (ISO/IEC 14496-12): the index is there, and every chunk that it names begins within the file.
func (m *mediaFile) movie() error {
	var s movieState
	switch err := m.boxes(0, m.Size, 0, &s); {
	case err != nil:
		return err
	case !s.movie && s.picture:
		return noDecoderError("HEIF")
	case !s.movie || !s.data || s.fragment:
		return errMediaCut
	}
	return nil
}

func (m *mediaFile) boxes(at, end int64, depth int, s *movieState) (err error) {
	for end-at >= 8 && err == nil {
		h := m.peek(at, 16)
		if len(h) < 8 || depth > maxMediaDepth {
			return errMediaLayout
		}
		size, name, header := int64(binary.BigEndian.Uint32(h)), string(h[4:8]), int64(8)
		switch {
		case depth == 0 && s.movie && s.data && !isFourCC(h[4:8]): // phones append data of their own
			return nil
		case size == 0 && name == "mdat":
			size = end - at
		case size == 0 && depth > 0: // ends a list in QuickTime
			return nil
		case size == 1 && len(h) == 16:
			size, header = int64(binary.BigEndian.Uint64(h[8:])), 16
		}
		if size < header {
			return errMediaLayout
		}
		if size > end-at {
			return errMediaCut
		}
		switch name {
		case "moov", "trak", "mdia", "minf", "stbl":
			s.movie, err = true, m.boxes(at+header, at+size, depth+1, s)
		case "stsd":
			if b := m.peek(at+header+12, 4); hasPrefix(b, "encv", "enca", "drms", "drmi") {
				return errMediaEncrypted
			}
		case "stco":
			err = m.chunkOffsets(at+header+8, at+size, 4)
		case "co64":
			err = m.chunkOffsets(at+header+8, at+size, 8)
		case "meta":
			s.picture = true
		case "moof":
			s.fragment = true
		case "mdat":
			s.data, s.fragment = true, false
		}
		at += size
	}
	if err == nil && depth == 0 && at != end {
		return errMediaCut
	}
	return err
}

func (m *mediaFile) chunkOffsets(at, end int64, width int) error {
	for ; end-at >= int64(width); at += int64(width) {
		if b := m.peek(at, width); len(b) < width || bigEndian(b) > uint64(m.Size) {
			return errMediaCut
		}
	}
	return nil
}

func bigEndian(b []byte) (n uint64) {
	for _, c := range b {
		n = n<<8 | uint64(c)
	}
	return n
}

// ebmlNumber returns the number at the beginning of b without its length mark, and its length; 0 if there is none (RFC 8794, 4).
func ebmlNumber(b []byte) (n uint64, length int) {
	for length = 1; length <= min(len(b), 8); length++ {
		if b[0]&(0x80>>(length-1)) != 0 {
			return bigEndian(b[:length]) &^ (1 << (7 * length)), length
		}
	}
	return 0, 0
}

// matroska follows the elements of Matroska and WebM down to the blocks (RFC 9559).
func (m *mediaFile) matroska(at, end int64, depth int) (left error) {
	const segment, cluster = 0x08538067, 0x0f43b675
	found := depth > 0
	for at < end {
		h := m.peek(at, 16)
		id, idLength := ebmlNumber(h)
		size, sizeLength := ebmlNumber(h[idLength:])
		if idLength == 0 || sizeLength == 0 || depth > maxMediaDepth {
			return errMediaLayout
		}
		at, found = at+int64(idLength+sizeLength), found || id == segment
		if size == 1<<(7*sizeLength)-1 { // of unknown size: its elements follow
			left = errMediaLength
			continue
		}
		if int64(size) > end-at {
			return errMediaCut
		}
		if id == segment || id == cluster {
			if err := m.matroska(at, at+int64(size), depth+1); err != nil && err != error(errMediaLength) {
				return err
			}
		}
		at += int64(size)
	}
	if !found {
		return errMediaCut
	}
	return left
}

var oggTable = crcTable(0x04c11db7)

// crcTable is for a CRC that begins with the highest bit; a shorter polynomial stands at the top.
func crcTable(polynomial uint32) (table [256]uint32) {
	for i := range table {
		sum := uint32(i) << 24
		for range 8 {
			sum = sum<<1 ^ polynomial*(sum>>31)
		}
		table[i] = sum
	}
	return table
}

func crcUpdate(sum uint32, table *[256]uint32, b []byte) uint32 {
	for _, c := range b {
		sum = sum<<8 ^ table[byte(sum>>24)^c]
	}
	return sum
}

// ogg checks the sum of every page, and that every stream that begins also ends (RFC 3533, 6).
func (m *mediaFile) ogg() error {
	const header, begins, ends = 27, 2, 4
	open := 0
	for at := int64(0); at < m.Size; {
		h := m.peek(at, header+255)
		if !hasPrefix(h, "OggS") && open == 0 {
			return nil // tags may follow
		}
		if len(h) < header || len(h) < header+int(h[26]) {
			return errMediaCut
		}
		size := header + int(h[26])
		for _, n := range h[header:size] {
			size += int(n)
		}
		page := m.peek(at, size)
		if len(page) < size {
			return errMediaCut
		}
		if crcUpdate(crcUpdate(crcUpdate(0, &oggTable, page[:22]), &oggTable, make([]byte, 4)), &oggTable, page[26:]) != binary.LittleEndian.Uint32(page[22:]) {
			return errMediaChecksum
		}
		open, at = open+int(page[5]&begins/begins)-int(page[5]&ends/ends), at+int64(size)
	}
	if open > 0 {
		return errMediaCut
	}
	return nil
}

// flv follows the tags of Flash video, each of which ends with its length.
func (m *mediaFile) flv() error {
	const header = 11
	at := int64(bigEndian(m.peek(5, 4))) + 4
	for at < m.Size {
		h := m.peek(at, header)
		if len(h) < header {
			return errMediaCut
		}
		if kind := h[0] & 0x1f; kind != 8 && kind != 9 && kind != 18 {
			return errMediaLayout
		}
		at += header + int64(bigEndian(h[1:4])) + 4
	}
	if at > m.Size {
		return errMediaCut
	}
	return nil
}

// Beginnings of the GUIDs of ASF objects.
const (
	asfHeader     = "\x30\x26\xb2\x75\x8e\x66\xcf\x11"
	asfProperties = "\xa1\xdc\xab\x8c\x47\xa9\xcf\x11"
	asfEncryption = "\xfb\xb3\x11\x22\x23\xbd\xd2\x11"
)

// asf compares the size that WMA and WMV files state.
func (m *mediaFile) asf() error {
	const first, header, isBroadcast = 30, 24, 1
	var outcome error = errMediaLayout
	top := m.peek(0, first)
	if len(top) < first {
		return errMediaCut
	}
	end := int64(binary.LittleEndian.Uint32(top[16:]))
	for at := int64(first); at < end; {
		h := m.peek(at, 92)
		if len(h) < header || binary.LittleEndian.Uint32(h[16:]) < header {
			return errMediaCut
		}
		switch {
		case hasPrefix(h, asfEncryption):
			return errMediaEncrypted
		case !hasPrefix(h, asfProperties) || len(h) < 92:
		case h[88]&isBroadcast != 0:
			outcome = errMediaLength
		case binary.LittleEndian.Uint64(h[40:]) > uint64(m.Size):
			return errMediaCut
		default:
			outcome = nil
		}
		at += int64(binary.LittleEndian.Uint32(h[16:]))
	}
	return outcome
}

// mxf follows the packets of an MXF file up to its footer partition (SMPTE 377-1).
func (m *mediaFile) mxf() error {
	const key = 16
	at, footer := int64(0), false
	for at < m.Size {
		h := m.peek(at, key+9)
		if len(h) <= key {
			return errMediaCut
		}
		if !hasPrefix(h, "\x06\x0e\x2b\x34") {
			return errMediaLayout
		}
		footer = footer || hasPrefix(h[8:], "\x0d\x01\x02\x01\x01\x04")
		size, digits := uint64(h[key]), 0
		if size >= 0x80 {
			if digits = int(size & 0x7f); key+1+digits > len(h) {
				return errMediaCut
			}
			size = bigEndian(h[key+1:][:digits])
		}
		at += int64(key+1+digits) + int64(min(size, 1<<60))
	}
	if at > m.Size || !footer {
		return errMediaCut
	}
	return nil
}

// programStream follows the packs of MPEG-1 and MPEG-2 files (ISO/IEC 13818-1, 2.5.3).
func (m *mediaFile) programStream() error {
	const end, pack = 0xb9, 0xba
	at := int64(0)
	for zeros := 0; at < m.Size; {
		h := m.peek(at, 14)
		switch {
		case len(h) > 0 && h[0] == 0 && !hasPrefix(h, "\x00\x00\x01") && zeros < 2400: // video CDs fill sectors up
			at, zeros = at+1, zeros+1
			continue
		case hasPrefix(h, "\x00\x00\x01\xb9"):
			at += 4
		case len(h) < 6:
			return errMediaCut
		case !hasPrefix(h, "\x00\x00\x01") || h[3] < end:
			return errMediaLayout
		case h[3] != pack:
			at += 6 + int64(bigEndian(h[4:6]))
		case h[4]>>6 == 1:
			at += 14 + int64(h[len(h)-1]&7)
		default:
			at += 12
		}
		zeros = 0
	}
	if at > m.Size {
		return errMediaCut
	}
	return errMediaLength // it can be cut between any two packs, and those often fill a disk's blocks
}

func isTransportStream(head []byte, packet int) bool {
	for at := packet - 188; at < len(head); at += packet {
		if head[at] != 0x47 {
			return false
		}
	}
	return len(head) >= 4*packet && bytes.IndexByte(head, 0) >= 0
}

// transportStream wants whole packets of MPEG-TS, each with its mark.
func (m *mediaFile) transportStream(packet int64) error {
	if m.Size%packet != 0 {
		return errMediaCut
	}
	for at := packet - 188; at < m.Size; at += packet {
		if !hasPrefix(m.peek(at, 1), "\x47") {
			return errMediaLayout
		}
	}
	return errMediaLength
}
