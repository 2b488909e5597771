package document

import (
	"bytes"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/gen2brain/h265/heic"
)

// exifTurnedRight is an Exif block with the orientation 6.
const exifTurnedRight = "II*\x00\x08\x00\x00\x00\x01\x00\x12\x01\x03\x00\x01\x00\x00\x00\x06\x00\x00\x00\x00\x00\x00\x00"

func heicOf(t testing.TB, options heic.EncodeOptions) []byte {
	var b bytes.Buffer
	if err := heic.Encode(&b, cornerPage(192, 128), options); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func replaceFirst(b []byte, old, with string) []byte {
	return bytes.Replace(b, []byte(old), []byte(with), 1)
}

func TestHEICIsDrawn(t *testing.T) {
	c := newComparison(t)
	plain := heicOf(t, heic.EncodeOptions{Exif: []byte(exifTurnedRight)})
	c.wantQuarters("Exif alone turns nothing.jpg", plain, "#...", Notes{})
	c.wantQuarters("general brand", replaceFirst(plain, "ftypheic", "ftypmif1"), "#...", Notes{})
	c.wantQuarters("tiles", heicOf(t, heic.EncodeOptions{Tile: 64}), "#...", Notes{})

	// The first byte of pixi, which nothing needs, gives the quarter turns against the clock.
	c.wantQuarters("turned once", replaceFirst(plain, "pixi\x00", "irot\x03"), ".#..", Notes{})

	// The item with the Exif data becomes a second image.
	c.wantQuarters("two images", replaceFirst(plain, "\x00\x00Exif", "\x00\x00hvc1"), "#...", Notes{Truncated: true})
}

func TestPhotographThatIsNotDecodedIsAnError(t *testing.T) {
	plain := heicOf(t, heic.EncodeOptions{})
	avif := []byte("\x00\x00\x00\x14ftypmif1\x00\x00\x00\x00avif\x00\x00\x00\x08meta")
	for _, tt := range []struct {
		name string
		give []byte
		want error
	}{
		{"huge HEIC", replaceFirst(plain, "ispe\x00\x00\x00\x00\x00\x00\x00\xC0\x00\x00\x00\x80", "ispe\x00\x00\x00\x00\x00\x00\x40\x00\x00\x00\x40\x00"), ErrLimit},
		{"huge WebP", []byte("RIFF\x12\x00\x00\x00WEBPVP8L\x05\x00\x00\x00\x2F\xFF\xFF\xFF\x0F\x00"), ErrLimit},
		{"HEIC that is cut off", plain[:len(plain)-40], ErrDamaged},
		{"HEIF with another codec", replaceFirst(plain, "hvc1", "avc1"), ErrUnsupported},
		{"AVIF", avif, ErrUnsupported},
	} {
		found := 0
		for picture := range pastedPictures(File{Kind: Zipped, Content: inMemory(zipOf(map[string]string{"word/media/a": string(tt.give)}))}) {
			found++
			_, err := decodeImage(picture.Content)
			if blame(&err); picture.Kind != Image || !errors.Is(err, tt.want) {
				t.Errorf("%s: kind %d, %v; want an image and %v", tt.name, picture.Kind, err, tt.want)
			}
		}
		if found != 1 {
			t.Errorf("%s is found %d times in an Office file", tt.name, found)
		}
	}
}

func webpChunk(kind string, parts ...[]byte) []byte {
	data := slices.Concat(parts...)
	return slices.Concat(binary.LittleEndian.AppendUint32([]byte(kind), uint32(len(data))), data, make([]byte, len(data)%2))
}

func TestWebPIsDrawn(t *testing.T) {
	const hasAnimation, hasExif = 0x02, 0x08
	c := newComparison(t, imageMagick())
	c.write("a.jpg", jpegOf(cornerPage(192, 128)))
	size := []byte{191, 0, 0, 127, 0, 0}
	extended := func(flags byte, chunks ...[]byte) []byte {
		return webpChunk("RIFF", []byte("WEBP"), webpChunk("VP8X", []byte{flags, 0, 0, 0}, size), slices.Concat(chunks...))
	}

	for name, options := range map[string]string{"lossy": "", "lossless": "-define webp:lossless=true"} {
		c.run("magick a.jpg -strip "+options+" a.webp", "")
		plain, err := os.ReadFile(filepath.Join(c.dir, "a.webp"))
		c.must(err)
		pixels := plain[webpHeadBytes:]
		frame := webpChunk("ANMF", make([]byte, 6), size, make([]byte, 4), pixels)

		c.wantQuarters(name+".jpg", plain, "#...", Notes{})
		c.wantQuarters(name+" turned", extended(hasExif, pixels, webpChunk("EXIF", []byte(exifTurnedRight))), ".#..", Notes{})
		c.wantQuarters(name+" animation", extended(hasAnimation, webpChunk("ANIM", make([]byte, 6)), frame, frame), "#...", Notes{Truncated: true})
	}
}

// FuzzPhotograph covers the containers, which are read here and not by the decoders.
func FuzzPhotograph(f *testing.F) {
	f.Add(heicOf(f, heic.EncodeOptions{Tile: 64}))
	f.Add(webpChunk("RIFF", []byte("WEBP"), webpChunk("ANMF", make([]byte, 20)), webpChunk("EXIF", []byte(exifTurnedRight))))
	f.Fuzz(func(_ *testing.T, b []byte) {
		readImageHeader(inMemory(b))
		stillWebP(b)
	})
}
