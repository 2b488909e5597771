package certificate_test

import (
	"bytes"
	"compress/gzip"
	"encoding/base32"
	"fmt"
	"image"
	"image/color"
	"image/draw"
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"

	qr "github.com/piglig/go-qr"

	"dengbei/registry/certificate"
)

var codePath = regexp.MustCompile(`<path d="([^"]*)"/>`)

func TestPrintedPageSaysWhatADumpMayLack(t *testing.T) {
	n := newNetwork(t, 5, 3)
	v, err := certificate.Verify(mustBuild(t, goldenBag(t, n)), n.policy(t))
	if err != nil {
		t.Fatal(err)
	}

	caveats := []certificate.Caveat{{Code: "dump_rounded", Names: []string{"a.f"}, Count: 5}, {Code: "of a later release", Count: 1}}
	for lang, want := range map[string]string{
		"zh-CN": "浮点数可能只保留六位（a.f 等至少 5 处）；另有提示（至少 1 处）",
		"en":    "rounded to six digits (a.f and others, at least 5); there are other warnings (at least 1)",
	} {
		var page bytes.Buffer
		err := certificate.RenderHTML(&page, v, certificate.Page{Lang: lang, Caveats: &caveats})
		if err != nil || !bytes.Contains(page.Bytes(), []byte(want)) {
			t.Errorf("%s: %v; want %q on the page", lang, err, want)
		}
	}
}

// TestPrintedPageCarriesTheCertificate reads the QR codes off the page, as somebody does who has nothing but the paper.
func TestPrintedPageCarriesTheCertificate(t *testing.T) {
	n := newNetwork(t, 13, 7)
	for round := range 6 { // lengths that base32 has to fill up differently
		in := goldenBag(t, n)
		if round == 5 {
			n.withSM2(t)
			in = goldenBag(t, n)
			n.stamp(t, &in, office(t, "First Office", stampedAt), office(t, "Second Office", stampedAt.AddDate(4, 0, 0)))
		}
		raw := mustBuild(t, in)
		v, err := certificate.Verify(raw, n.policy(t))
		if err != nil {
			t.Fatal(err)
		}
		var page bytes.Buffer
		if err := certificate.RenderHTML(&page, v, certificate.Page{}); err != nil {
			t.Fatal(err)
		}
		var codes []string
		for _, m := range codePath.FindAllSubmatch(page.Bytes(), -1) {
			text, err := qr.Decode(paint(t, string(m[1])))
			if err != nil {
				t.Fatal(err)
			}
			codes = append(codes, text)
		}
		if len(codes) < 2 {
			t.Fatalf("%d codes on the page", len(codes))
		}
		packed, err := base32.StdEncoding.DecodeString(strings.Join(codes, ""))
		if err != nil {
			t.Fatal(err)
		}
		r, err := gzip.NewReader(bytes.NewReader(packed))
		if err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(r); err != nil || !bytes.Equal(got, raw) {
			t.Errorf("base32 -d | gunzip gives %d bytes, %v; want the certificate's %d", len(got), err, len(raw))
		}
		slices.Reverse(codes)
		read := strings.Join(append(codes, codes[0]), "\r\n") // one was read twice
		if got := certificate.FromPaper([]byte(read)); !bytes.Equal(got, raw) {
			t.Errorf("codes in another order give %d bytes; want the certificate's %d", len(got), len(raw))
		}
		if missing := []byte(strings.Join(codes[1:len(codes)-1], "\n")); !bytes.Equal(certificate.FromPaper(missing), missing) {
			t.Error("with a code missing something else came out")
		}
		if got := certificate.FromPaper(raw); !bytes.Equal(got, raw) {
			t.Error("a certificate file was changed")
		}
		n.cosigners = n.cosigners[:len(n.cosigners)-1]
	}
}

// paint draws the path of a code as a printer does, with the white frame that readers want.
func paint(t *testing.T, path string) image.Image {
	t.Helper()
	const scale, frame = 4, 4
	size := 0
	var bars []image.Rectangle
	for bar := range strings.SplitSeq(strings.TrimSuffix(path, "z"), "z") {
		var x, y, w, back int
		if _, err := fmt.Sscanf(bar, "M%d %dh%dv1h-%d", &x, &y, &w, &back); err != nil || w != back {
			t.Fatalf("%q: %v", bar, err)
		}
		size = max(size, x+w)
		bars = append(bars, image.Rect((x+frame)*scale, (y+frame)*scale, (x+w+frame)*scale, (y+1+frame)*scale))
	}
	img := image.NewGray(image.Rect(0, 0, (size+2*frame)*scale, (size+2*frame)*scale))
	draw.Draw(img, img.Bounds(), image.NewUniform(color.White), image.Point{}, draw.Src)
	for _, b := range bars {
		draw.Draw(img, b, image.NewUniform(color.Black), image.Point{}, draw.Src)
	}
	return img
}
