package fournature

import "bytes"

// The recogniser tries nine signatures of MP3 (fmt/134) on every file, byte by byte, which would be a tenth of an inspection. Each wants a frame near the
// beginning or the end. It asks for so many bytes to try them, as it does for nothing else: where there is no frame, it is given none.
const (
	audioFromStart = 14776
	audioFromEnd   = 10450
	audioReach     = 2 << 10 // within which the first and the last frame begin
)

// hasAudioFrame reports whether b has the first two bytes of a frame of MPEG audio, layer III, as those signatures know it (ISO/IEC 11172-3, 2.4.1.3).
func hasAudioFrame(b []byte) bool {
	for {
		i := bytes.IndexByte(b, 0xff)
		if i < 0 || i+1 == len(b) {
			return false
		}
		switch b = b[i+1:]; b[0] {
		case 0xfb, 0xfa, 0xf3, 0xf2, 0xe3:
			return true
		}
	}
}

// silent reports whether the edge of a file that slice gives has no such frame. Containers are never: their readers ask for any number of bytes.
func (w *window) silent(slice func(off int64, l int) ([]byte, error)) bool {
	edge, _ := slice(0, audioReach) // the file may be shorter
	return !isZip(w.head) && !isOLE(w.head) && !hasAudioFrame(edge)
}
