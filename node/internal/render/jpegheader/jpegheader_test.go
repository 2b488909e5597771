package jpegheader

import (
	"bytes"
	"image"
	"image/jpeg"
	"reflect"
	"slices"
	"testing"
)

const sampleHeight = 41

func sample(t testing.TB) []byte {
	img := image.NewRGBA(image.Rect(0, 0, 50, sampleHeight))
	for i := range img.Pix {
		img.Pix[i] = byte(i * i)
	}
	var b bytes.Buffer
	if err := jpeg.Encode(&b, img, nil); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func replace(b []byte, old, with string) []byte {
	return bytes.Replace(b, []byte(old), []byte(with), 1)
}

func TestComplete(t *testing.T) {
	whole := sample(t)
	want, err := jpeg.Decode(bytes.NewReader(whole))
	if err != nil {
		t.Fatal(err)
	}

	stating := func(height string) []byte { return replace(whole, "\x11\x08\x00\x29", "\x11\x08"+height) }
	late := func(b []byte) []byte { return replace(b, "\xFF\xD9", "\xFF\xFF\xDC\x00\x04\x00\x29\xFF\xD9") }
	bare := func(b []byte) []byte { return replace(b, standardTables, "") }
	thumbnail := slices.Concat([]byte{0xFF, startOfImage, 0xFF, 0xE1, byte((len(whole) + 2) >> 8), byte(len(whole) + 2)}, whole)
	onlyFirstTable := "\xFF\xC4\x00\x1F" + standardTables[segmentHeadBytes:][:29]

	for _, tt := range []struct {
		name        string
		give        []byte
		outerHeight int
	}{
		{"height 0", late(stating("\x00\x00")), 0},
		{"provisional height", late(stating("\xFF\xFF")), 0},
		{"height of the longest sheet", late(stating("\x10\x68")), 7},
		{"true height twice", late(whole), 0},
		{"height only in the file around it", stating("\x00\x00"), sampleHeight},
		{"no tables", bare(whole), 7},
		{"one table of four", replace(whole, standardTables, onlyFirstTable), 0},
		{"both, after a complete thumbnail", slices.Concat(thumbnail, bare(late(stating("\x00\x00")))[2:]), 0},
	} {
		before := slices.Clone(tt.give)
		if bytes.Equal(before, whole) {
			t.Fatalf("%s: the sample lacks nothing", tt.name)
		}

		got, err := jpeg.Decode(bytes.NewReader(Complete(tt.give, tt.outerHeight)))
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: another image, or %v", tt.name, err)
		}
		if !bytes.Equal(tt.give, before) {
			t.Errorf("%s: the argument was changed", tt.name)
		}
	}

	if !bytes.Equal(Complete(whole, 7), whole) {
		t.Error("a complete JPEG was changed")
	}
}

func FuzzComplete(f *testing.F) {
	f.Add(sample(f), 0)
	f.Add([]byte("\xFF\xD8\xFF\xC0\x00\x05\x08\x00\x00\xFF\xDA\x00\x08\x01\x01\x00\x00\x3F\x00\xFF\xDC\x00\x04\x00\x01"), 3)
	f.Fuzz(func(t *testing.T, b []byte, outerHeight int) {
		if added := len(Complete(b, outerHeight)) - len(b); added != 0 && added != len(standardTables) {
			t.Errorf("%d bytes were added", added)
		}
	})
}
