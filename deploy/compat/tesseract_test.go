//go:build e2e

package compat

import (
	"bytes"
	"fmt"
	"image"
	"image/draw"
	"image/png"
	"os"
	"strings"
	"testing"

	"dengbei/deploy/e2e/network"
)

// scan is a white page of so many pixels in width, by which fakeTesseract knows it. The inspection sees no mark on such a page, so its
// text is first read after registration.
type scan int

const (
	markedScan scan = 601 + iota
	earlierScan
	laterScan
)

func (s scan) text() string {
	switch s {
	case markedScan:
		return "机密★十年"
	case earlierScan:
		return "农田水利"
	default:
		return "养老保险"
	}
}

// fakeTesseract answers with the text that addScan has left for a page, and notes each reading.
const fakeTesseract = `#!/bin/sh
while read image && read blank; do
	read magic width rest <"$image"
	read text <"$0.$width.text"
	echo read >>"$0.$width.log"
	printf '1\t\n4\t1\t1\t1\t1\t0\t0\t0\t9\t9\t-1\t\n5\t1\t1\t1\t1\t1\t0\t0\t9\t9\t90\t%s\n1\t\n' "$text"
done
`

// useFakeTesseract restarts a centre with OCR, which package network turns off.
func (n *testNetwork) useFakeTesseract(c *network.Centre) {
	program := n.Path("tesseract")
	check(n.t, os.WriteFile(program, []byte(fakeTesseract), 0o700))

	text, err := os.ReadFile(c.File)
	check(n.t, err)
	text = bytes.Replace(text, []byte("tesseract: ''"), fmt.Appendf(nil, "tesseract: %q", program), 1)

	c.Stop(n.t)
	check(n.t, os.WriteFile(c.File, text, 0o600))
	c.Start(n.t)
}

// encode returns the page as a PNG file.
func (s scan) encode(t *testing.T) []byte {
	page := image.NewGray(image.Rect(0, 0, int(s), 850))
	draw.Draw(page, page.Rect, image.White, image.Point{}, draw.Src)

	var encoded bytes.Buffer
	check(t, png.Encode(&encoded, page))

	return encoded.Bytes()
}

// addScan is addFile for a scanned page.
func (n *testNetwork) addScan(title, name string, s scan) {
	n.addFile(title, name, s.encode(n.t))
	check(n.t, os.WriteFile(n.Path(fmt.Sprintf("tesseract.%d.text", s)), []byte(s.text()+"\n"), 0o600))
}

// readings returns how often OCR has read a page. It fails the test if OCR never has.
func (n *testNetwork) readings(s scan) int {
	log, err := os.ReadFile(n.Path(fmt.Sprintf("tesseract.%d.log", s)))
	check(n.t, err)

	return strings.Count(string(log), "\n")
}
