package corpus

import (
	"archive/zip"
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"image"
	"image/png"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"unicode/utf16"

	"dengbei/registry/inspection/structure/structuretest"
)

// pdf returns a PDF 1.4 file of one page. Its metadata comes early, so that a file that is cut off is still recognised.
func pdf(xmp, content string) []byte {
	objects := []string{
		"<</Type/Catalog/Pages 2 0 R/Metadata 4 0 R>>",
		"<</Type/Pages/Kids[3 0 R]/Count 1>>",
		"<</Type/Page/Parent 2 0 R/MediaBox[0 0 595 842]/Resources<<>>/Contents 5 0 R>>",
		pdfStream("/Type/Metadata/Subtype/XML", xmp),
		pdfStream("", content),
	}
	b, table := bytes.NewBufferString("%PDF-1.4\n%\xe2\xe3\xcf\xd3\n"), ""
	for i, o := range objects {
		table += fmt.Sprintf("%010d 00000 n \n", b.Len())
		fmt.Fprintf(b, "%d 0 obj\n%s\nendobj\n", i+1, o)
	}
	fmt.Fprintf(b, "xref\n0 %[1]d\n0000000000 65535 f \n%[2]strailer\n<</Size %[1]d/Root 1 0 R/ID[<01><01>]>>\nstartxref\n%[3]d\n%%%%EOF\n", len(objects)+1, table, b.Len())
	return b.Bytes()
}

func pdfStream(entries, content string) string {
	return fmt.Sprintf("<<%s/Length %d>>\nstream\n%s\nendstream", entries, len(content), content)
}

// archivalPDF returns some 40 kB that claim PDF/A-1b.
func archivalPDF() ([]byte, error) {
	const xmp = `<x:xmpmeta xmlns:x="adobe:ns:meta/"><rdf:RDF xmlns:rdf="http://www.w3.org/1999/02/22-rdf-syntax-ns#">` +
		`<rdf:Description rdf:about="" xmlns:pdfaid="http://www.aiim.org/pdfa/ns/id/">` +
		`<pdfaid:part>1</pdfaid:part><pdfaid:conformance>B</pdfaid:conformance></rdf:Description></rdf:RDF></x:xmpmeta>`
	return pdf(xmp, strings.Repeat("72 72 m 523 770 l S\n", 2000)), nil
}

func damagedPDF(pattern, with string) func() ([]byte, error) {
	return func() ([]byte, error) {
		return regexp.MustCompile(pattern).ReplaceAllLiteral(pdf(`<x:xmpmeta xmlns:x="adobe:ns:meta/"/>`, "72 72 m 523 770 l S"), []byte(with)), nil
	}
}

// pngImage returns some 60 kB of PNG 1.1, which an sRGB chunk tells from 1.0.
func pngImage() ([]byte, error) {
	noise := image.NewGray(image.Rect(0, 0, 300, 200))
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise.Pix) // never fails
	var b bytes.Buffer
	if err := png.Encode(&b, noise); err != nil {
		return nil, err
	}
	const afterHeader, sRGB = 33, "sRGB\x00"
	chunk := binary.BigEndian.AppendUint32([]byte("\x00\x00\x00\x01"+sRGB), crc32.ChecksumIEEE([]byte(sRGB)))
	return slices.Insert(b.Bytes(), afterHeader, chunk...), nil
}

// odt returns an OpenDocument 1.2 text.
func odt() ([]byte, error) {
	const media, space = "application/vnd.oasis.opendocument.text", "urn:oasis:names:tc:opendocument:xmlns:"
	const head = `<?xml version="1.0" encoding="UTF-8"?>`
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	for _, e := range []struct {
		name    string
		method  uint16
		content string
	}{
		{"mimetype", zip.Store, media},
		{"content.xml", zip.Deflate, head + `<office:document-content xmlns:office="` + space + `office:1.0" xmlns:text="` + space + `text:1.0" office:version="1.2">` +
			`<office:body><office:text><text:p>关于登记备份的通知</text:p></office:text></office:body></office:document-content>`},
		{"META-INF/manifest.xml", zip.Deflate, head + `<manifest:manifest xmlns:manifest="` + space + `manifest:1.0" manifest:version="1.2">` +
			`<manifest:file-entry manifest:media-type="` + media + `" manifest:full-path="/"/>` +
			`<manifest:file-entry manifest:media-type="text/xml" manifest:full-path="content.xml"/></manifest:manifest>`},
	} {
		w, err := z.CreateHeader(&zip.FileHeader{Name: e.name, Method: e.method})
		if err == nil {
			_, err = w.Write([]byte(e.content))
		}
		if err != nil {
			return nil, err
		}
	}
	err := z.Close()
	return b.Bytes(), err
}

// word97 returns a compound file (MS-CFB) with the two streams by which Word 97 is recognised. Sector 0 is the FAT, 1 the directory,
// 2 the mini FAT, 3 the mini stream with CompObj, and 4 to 11 are WordDocument.
func word97() ([]byte, error) {
	const (
		sectorBytes           = 512
		fatSector, end, free  = 0xFFFFFFFD, 0xFFFFFFFE, 0xFFFFFFFF
		stream, rootStorage   = 2, 5
		compObjBytes, fibSize = 128, 4096
	)
	b := make([]byte, 13*sectorBytes)
	sector := func(n int) []byte { return b[(n+1)*sectorBytes:][:sectorBytes] }
	put := func(to []byte, values ...uint32) {
		for i, v := range values {
			binary.LittleEndian.PutUint32(to[4*i:], v)
		}
	}
	table := func(to []byte, values ...uint32) {
		put(to, slices.Repeat([]uint32{free}, len(to)/4)...)
		put(to, values...)
	}
	entry := func(n int, name string, kind byte, right, child, start, size uint32) {
		e := sector(1)[128*n:]
		for i, c := range utf16.Encode([]rune(name)) {
			binary.LittleEndian.PutUint16(e[2*i:], c)
		}
		e[64], e[66], e[67] = byte(2*len(name)+2), kind, 1
		put(e[68:], free, right, child)
		put(e[116:], start, size)
	}

	copy(b, "\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1")
	copy(b[24:], "\x3e\x00\x03\x00\xfe\xff\x09\x00\x06\x00") // version 3, byte order, sector sizes
	put(b[44:], 1, 1, 0, 4096, 2, 1, end, 0)                 // FAT, directory, mini FAT, no DIFAT
	table(b[76:sectorBytes], 0)
	table(sector(0), fatSector, end, end, end, 5, 6, 7, 8, 9, 10, 11, end)
	entry(0, "Root Entry", rootStorage, free, 1, 3, compObjBytes)
	entry(1, "\x01CompObj", stream, 2, free, 0, compObjBytes)
	entry(2, "WordDocument", stream, free, free, 4, fibSize)
	table(sector(2), 1, end)
	copy(sector(3)[28:], "\x18\x00\x00\x00Microsoft Word Document\x00\x0a\x00\x00\x00MSWordDoc\x00\x10\x00\x00\x00Word.Document.8\x00")
	copy(sector(4), "\xec\xa5\xc1\x00") // MS-DOC 2.5.2: wIdent, nFib
	return b, nil
}

// alteredOFD returns an OFD document with a page that was changed after it was sealed.
func alteredOFD() ([]byte, error) {
	b, _, err := structuretest.SealedOFD("民政局", func(_ string, content []byte) []byte {
		return bytes.Replace(content, []byte("通知"), []byte("决定"), 1)
	})
	return b, err
}
