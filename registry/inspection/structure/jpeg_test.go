package structure

import (
	"bytes"
	"image"
	"image/jpeg"
	"math/rand/v2"
	"slices"
	"testing"
)

// picture returns a JPEG with as much detail as the quality keeps.
func picture(t testing.TB, width, height, quality int, gray bool) []byte {
	t.Helper()
	r := rand.New(rand.NewPCG(uint64(width), uint64(height)))
	var img image.Image
	if g := image.NewGray(image.Rect(0, 0, width, height)); gray {
		for i := range g.Pix {
			g.Pix[i] = uint8(i + r.IntN(90))
		}
		img = g
	} else {
		c := image.NewYCbCr(g.Rect, image.YCbCrSubsampleRatio420)
		for _, p := range [][]uint8{c.Y, c.Cb, c.Cr} {
			for i := range p {
				p[i] = uint8(i + r.IntN(90))
			}
		}
		img = c
	}
	var b bytes.Buffer
	if err := jpeg.Encode(&b, img, &jpeg.Options{Quality: quality}); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// blankPage returns a JPEG of even paper with one speck.
func blankPage(t testing.TB) []byte {
	t.Helper()
	page := image.NewGray(image.Rect(0, 0, 400, 200))
	page.Pix[len(page.Pix)/2] = 255
	var b bytes.Buffer
	if err := jpeg.Encode(&b, page, nil); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// inRestarts returns an even picture of three units whose codes begin anew behind each.
func inRestarts(t testing.TB) []byte {
	t.Helper()
	var b bytes.Buffer
	even := image.NewGray(image.Rect(0, 0, 24, 8))
	for i := range even.Pix {
		even.Pix[i] = 128
	}
	if err := jpeg.Encode(&b, even, nil); err != nil {
		t.Fatal(err)
	}
	at := bytes.Index(b.Bytes(), []byte{0xff, jpegScan})
	header := b.Bytes()[at : at+2+8]
	const unit = 0b00_1010_11 // no difference to the unit before, the rest zero, filled up
	return bytes.Join([][]byte{b.Bytes()[:at], {0xff, jpegInterval, 0, 4, 0, 1}, header, {unit, 0xff, 0xd0, unit, 0xff, 0xd1, unit, 0xff, jpegEnd}}, nil)
}

func isSound(b []byte) bool {
	return isSoundJPEG(File{Content: bytes.NewReader(b), Size: int64(len(b))})
}

func TestIsSoundJPEG(t *testing.T) {
	restarts, blank := inRestarts(t), blankPage(t)
	end := len(blank) - 20
	for _, tt := range []struct {
		name string
		give []byte
		want bool
	}{
		{"colours", picture(t, 100, 70, 75, false), true},
		{"one unit", picture(t, 1, 1, 75, false), true},
		{"grey, with the longest codes", picture(t, 300, 200, 100, true), true},
		{"a blank page", blank, true},
		{"four blank units too few", slices.Concat(blank[:end], blank[end+3:]), false},
		{"four blank units too many", slices.Concat(blank[:end+3], blank[end:]), false},
		{"restarts", restarts, true},
		{"restarts in another order", bytes.Replace(restarts, []byte{0xff, 0xd1}, []byte{0xff, 0xd2}, 1), false},
		{"without its end", picture(t, 100, 70, 75, false)[:2000], false},
		{"nothing", nil, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if got := isSound(tt.give); got != tt.want {
				t.Errorf("isSoundJPEG = %v; want %v", got, tt.want)
			}
			if _, err := jpeg.Decode(bytes.NewReader(tt.give)); tt.want && err != nil {
				t.Errorf("the decoder says %v", err)
			}
		})
	}
}

// TestSoundJPEGIsDecoded damages pictures: the decoder must have no objection to any that is called sound.
func TestSoundJPEGIsDecoded(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	sound, damaged := 0, 0
	for _, whole := range [][]byte{picture(t, 40, 30, 75, false), picture(t, 40, 30, 100, true), inRestarts(t), blankPage(t)} {
		for range 1500 {
			b := bytes.Clone(whole)
			for range 1 + r.IntN(3) {
				b[r.IntN(len(b))] = byte(r.Uint32())
			}
			if at := r.IntN(len(b)); r.IntN(4) == 0 {
				b = append(b[:at], b[min(len(b), at+r.IntN(8)):]...)
			}
			if !isSound(b) {
				damaged++
				continue
			}
			sound++
			if _, err := jpeg.Decode(bytes.NewReader(b)); err != nil {
				t.Fatalf("called sound, and the decoder says %v: %x", err, b)
			}
		}
	}
	if sound < 100 || damaged < 100 {
		t.Errorf("%d sound, %d damaged: this tries too little", sound, damaged)
	}
}

func FuzzJPEG(f *testing.F) {
	f.Add(picture(f, 20, 20, 75, false))
	f.Add(picture(f, 20, 20, 100, true))
	f.Add(inRestarts(f))
	f.Fuzz(func(t *testing.T, b []byte) {
		if len(b) > maxImageBytes || !isSound(b) {
			return
		}
		c, err := jpeg.DecodeConfig(bytes.NewReader(b))
		if err != nil {
			t.Fatalf("called sound, and the decoder says of its header: %v", err)
		}
		if c.Width == 0 || c.Height == 0 || c.Width > 1<<20/c.Height { // the decoder would take too long
			return
		}
		if _, err := jpeg.Decode(bytes.NewReader(b)); err != nil {
			t.Errorf("called sound, and the decoder says %v", err)
		}
	})
}
