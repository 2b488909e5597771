package structure

import (
	"bytes"
	"encoding/binary"
	"math/bits"
)

// audio follows FLAC, MPEG audio and AAC, which may have tags at both ends.
func (m *mediaFile) audio() error {
	at, end := int64(0), m.Size
	for h := m.peek(at, 10); len(h) == 10 && hasPrefix(h, "ID3"); h = m.peek(at, 10) {
		at += 10 + int64(h[6])<<21 + int64(h[7])<<14 + int64(h[8])<<7 + int64(h[9]) + 10*int64(h[5]>>4&1)
	}
	for hasPrefix(m.peek(at, 1), "\x00") {
		at++
	}
	if hasPrefix(m.peek(end-128, 3), "TAG") {
		end -= 128
	}
	switch {
	case at >= end:
		return errMediaCut
	case hasPrefix(m.peek(at, 4), "fLaC"):
		return m.flac(at+4, end)
	case audioFrameSize(m.peek(at, 6)) == 0:
		return noDecoderError("ID3")
	}
	return m.audioFrames(at, end)
}

func beginsWithAudioFrames(head []byte) bool {
	size := audioFrameSize(head)
	return size > 0 && size < len(head) && audioFrameSize(head[size:]) > 0 && !isUTF16(head)
}

// Bit rates in units of 8 kbit/s: MPEG-1 layers I to III, then MPEG-2 layer I, and its layers II and III.
var audioRates = [5][15]int{
	{0, 4, 8, 12, 16, 20, 24, 28, 32, 36, 40, 44, 48, 52, 56},
	{0, 4, 6, 7, 8, 10, 12, 14, 16, 20, 24, 28, 32, 40, 48},
	{0, 4, 5, 6, 7, 8, 10, 12, 14, 16, 20, 24, 28, 32, 40},
	{0, 4, 6, 7, 8, 10, 12, 14, 16, 18, 20, 22, 24, 28, 32},
	{0, 1, 2, 3, 4, 5, 6, 7, 8, 10, 12, 14, 16, 18, 20},
}

// audioFrameSize returns the length of the MPEG audio or ADTS frame that h begins, or 0 (ISO/IEC 11172-3, 2.4.2.3; 13818-7, 6.2).
func audioFrameSize(h []byte) int {
	if len(h) < 6 || h[0] != 0xff || h[1]&0xe0 != 0xe0 {
		return 0
	}
	version, layer, rate, frequency, padding := h[1]>>3&3, 4-int(h[1]>>1&3), h[2]>>4, h[2]>>2&3, int(h[2]>>1&1)
	if layer == 4 && version >= 2 {
		return int(h[3]&3)<<11 | int(h[4])<<3 | int(h[5]>>5)
	}
	if version == 1 || layer == 4 || rate == 0 || rate == 15 || frequency == 3 {
		return 0
	}
	hertz, row, samples := []int{44100, 48000, 32000}[frequency]/[]int{4, 0, 2, 1}[version], layer-1, 1152
	if version != 3 {
		row = min(2+layer, 4)
	}
	bytesPerSecond := 1000 * audioRates[row][rate]
	switch {
	case layer == 1:
		return 4 * (96*bytesPerSecond/hertz + padding)
	case layer == 3 && version != 3:
		samples = 576
	}
	return samples*bytesPerSecond/hertz + padding
}

// audioFrames goes from frame to frame, and compares their number with what a Xing or Info header in the first states.
func (m *mediaFile) audioFrames(at, end int64) error {
	stated, frames := int64(-1), int64(0)
	first := m.peek(at, 52)
	for _, name := range []string{"Xing", "Info"} {
		if _, h, ok := bytes.Cut(first, []byte(name)); ok && len(h) >= 8 && h[3]&1 != 0 {
			stated = int64(binary.BigEndian.Uint32(h[4:]))
		}
	}
	for ; at < end; frames++ {
		h := m.peek(at, 11)
		size := audioFrameSize(h)
		if hasPrefix(h, "APETAGEX", "LYRICSBEGIN", "ID3", "TAG") {
			break
		}
		if size == 0 && len(h) == 11 {
			return errMediaLayout
		}
		if at += int64(size); size == 0 || at > end {
			return errMediaCut
		}
	}
	switch {
	case stated < 0:
		return errMediaLength
	case frames < stated:
		return errMediaCut
	}
	return nil
}

var flacHeaderTable, flacFrameTable = crcTable(0x07 << 24), crcTable(0x8005 << 16)

// flac checks the sum of every frame, and that the frames have the stated number of samples (RFC 9639, 8.2 and 9). A frame does not say how
// long it is: it ends where its sum comes out and the next header begins.
func (m *mediaFile) flac(at, end int64) error {
	var stated, samples uint64
	for last := false; !last; {
		h := m.peek(at, 22)
		if len(h) < 4 {
			return errMediaCut
		}
		if h[0]&0x7f == 0 && len(h) == 22 {
			stated = bigEndian(h[17:22]) & (1<<36 - 1)
		}
		last, at = h[0]&0x80 != 0, at+4+int64(bigEndian(h[1:4]))
	}
	var sum uint32
	for at < end {
		const header = 16
		piece := m.peek(at, int(min(end-at, 32<<10)))
		n := len(piece)
		if at+int64(n) < end {
			n -= header
		}
		if n <= 0 {
			return errMediaCut
		}
		for i, c := range piece[:n] {
			if sum == 0 && c == 0xff {
				samples += flacSamples(piece[i:])
			}
			sum = sum<<8 ^ flacFrameTable[byte(sum>>24)^c]
		}
		at += int64(n)
	}
	switch {
	case at > end || samples < stated:
		return errMediaCut
	case sum != 0:
		return errMediaChecksum
	case stated == 0:
		return errMediaLength
	}
	return nil
}

// flacSamples returns how many samples the frame that h begins has, or 0 if h is no frame header.
func flacSamples(h []byte) (samples uint64) {
	if len(h) < 6 || h[1]&0xfe != 0xf8 {
		return 0
	}
	length, code := 4+max(bits.LeadingZeros8(^h[4]), 1), int(h[2]>>4)
	switch {
	case code == 1:
		samples = 192
	case code == 6 || code == 7:
		if length += code - 5; length > len(h) {
			return 0
		}
		samples = bigEndian(h[length-(code-5):length]) + 1
	case code >= 8:
		samples = 1 << code
	case code >= 2:
		samples = 144 << code
	}
	length += map[byte]int{12: 1, 13: 2, 14: 2}[h[2]&15]
	if length >= len(h) || crcUpdate(0, &flacHeaderTable, h[:length+1]) != 0 {
		return 0
	}
	return samples
}
