package structure

import (
	"encoding/binary"
	"strings"
	"testing"
)

// recordings are the least that each container takes, around a hundred bytes of samples.
func recordings() map[string]string {
	samples := strings.Repeat("\x01", 100)
	le := func(n int) string { return string(binary.LittleEndian.AppendUint32(nil, uint32(n))) }
	be := func(n int) string { return string(binary.BigEndian.AppendUint32(nil, uint32(n))) }
	chunk := func(name, content string) string { return name + le(len(content)) + content }
	box := func(name, content string) string { return be(8+len(content)) + name + content }
	page := func(flags string) string {
		head, tail := "OggS\x00"+flags+strings.Repeat("\x00", 16), "\x01\x64"+samples
		return head + le(int(crcUpdate(0, &oggTable, []byte(head+le(0)+tail)))) + tail
	}
	flacFrame := "\xff\xf8\x10\x08\x00"
	flacFrame += be(int(crcUpdate(0, &flacHeaderTable, []byte(flacFrame))))[:1] + samples
	flacFrame += be(int(crcUpdate(0, &flacFrameTable, []byte(flacFrame))))[:2]
	frame := func(content string) string {
		return "\xff\xfb\x14\x00" + content + strings.Repeat("\x00", 92-len(content))
	}
	pad := func(s string, n int) string { return s + strings.Repeat("\x00", n-len(s)) }
	klv := func(key, value string) string {
		return pad("\x06\x0e\x2b\x34\x02\x05\x01\x01"+key, 16) + string(rune(len(value))) + value
	}
	return map[string]string{
		"WAVE":     chunk("RIFF", "WAVE"+chunk("fmt ", samples[:16])+chunk("data", samples)),
		"AVI":      chunk("RIFF", "AVI "+chunk("LIST", "movi"+chunk("00dc", samples))),
		"AIFF":     "FORM" + be(112) + "AIFFSSND" + be(100) + samples,
		"MP4":      box("ftyp", "isom") + box("moov", box("trak", box("stco", be(0)+be(1)+be(60)))) + box("mdat", samples),
		"MOV":      box("ftyp", "qt  ") + box("mdat", samples[:8]) + box("moov", box("udta", samples)),
		"Matroska": "\x1a\x45\xdf\xa3\x80" + "\x18\x53\x80\x67\xeb" + "\x1f\x43\xb6\x75\xe6" + "\xa3\xe4" + samples,
		"Ogg":      page("\x02") + page("\x00") + page("\x04"),
		"FLV":      "FLV\x01\x05" + be(9) + be(0) + pad("\x09\x00\x00\x64", 11) + samples + be(111),
		"ASF":      pad(asfHeader, 16) + pad(le(134), 14) + pad(pad(asfProperties, 16)+pad(le(104), 24)+le(234), 104) + samples,
		"MXF":      klv("\x0d\x01\x02\x01\x01\x02", samples) + klv("\x0d\x01\x02\x01\x01\x04", samples),
		"FLAC":     "fLaC\x80\x00\x00\x22" + pad(pad("", 14)+be(3*192), 34) + strings.Repeat(flacFrame, 3),
		"MP3":      frame("Info"+be(1)+be(5)) + strings.Repeat(frame(""), 5),
	}
}

func TestRecordingsAreComplete(t *testing.T) {
	for name, whole := range recordings() {
		verdicts{name: {[]byte(whole), ""}, name + " cut off": {cut([]byte(whole)), "structure_damaged"}, name + " two bytes short": {[]byte(whole[:len(whole)-2]), "structure_damaged"}}.check(t)
	}
	packets := []byte(strings.Repeat("\x47"+strings.Repeat("\x00", 187), 8))
	pack := []byte(strings.Repeat("\x00\x00\x01\xba\x21\x00\x00\x00\x00\x00\x00\x00\x00\x00\x01\xc0\x00\x02ab", 2))
	verdicts{
		"MPEG-TS, which states no length": {packets, "content_undecoded"},
		"MPEG-TS cut off":                 {cut(packets), "structure_damaged"},
		"MPEG-PS, which states no length": {pack, "content_undecoded"},
		"MPEG-PS cut off":                 {pack[:len(pack)-1], "structure_damaged"},
		"ASF cut within its header":       {[]byte(recordings()["ASF"][:18]), "structure_damaged"},
		"FLAC with another bit":           {flipped([]byte(recordings()["FLAC"]), 60), "structure_damaged"},
	}.check(t)
}

func FuzzMedia(f *testing.F) {
	seeds := [][]byte{[]byte("\x00\x00\x01\xba\x21\x00\x00\x00\x00\x00\x00\x00\x00\x00\x01\xc0\x00\x02ab")}
	for _, whole := range recordings() {
		seeds = append(seeds, []byte(whole))
	}
	fuzzReader(f, func(_ *examiner, file File, head []byte) {
		if follow := mediaFormat(head); follow != nil {
			checkMedia(file, follow)
		}
	}, seeds...)
}
