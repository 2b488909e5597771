package document

import (
	"errors"
	"io"
	"maps"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/klippa-app/go-pdfium/references"
	"github.com/klippa-app/go-pdfium/requests"
	"golang.org/x/text/encoding/charmap"

	"dengbei/node/internal/render/fonts"
	"dengbei/node/internal/render/pdffonts"
)

// Older Chinese programs write GBK bytes in a simple font that they do not embed. PDFium knows five such fonts by name, and shows each byte of
// the others as a Latin letter. These are told by their text, and the file is opened again with them restated.

// maxRestatements bounds how often one file is opened again. Each time takes care of all the fonts of a page.
const maxRestatements = 8

// legible reports whether a page is free of such text, after restating the fonts that it can. Call it before anything of the page is loaded.
func (d *pdfDocument) legible(page int) bool {
	if known, ok := d.legibility[page]; ok {
		return known
	}
	garbled, gbk := d.garbledFonts(page)
	gbk = slices.DeleteFunc(gbk, func(name string) bool { return slices.Contains(d.gbkFonts, name) })
	if len(gbk) > 0 && d.restatements < maxRestatements {
		d.gbkFonts, d.restatements = append(d.gbkFonts, gbk...), d.restatements+1
		if update := d.fontUpdate(pdffonts.Changes{GBK: d.gbkFonts}); update != nil && d.reopen(update) {
			garbled, _ = d.garbledFonts(page)
		}
	}
	d.legibility[page] = !garbled
	return !garbled
}

// fontUpdate returns what restates fonts, or nil. A file that the library cannot read stays as it is, and its pages show what that costs.
func (d *pdfDocument) fontUpdate(c pdffonts.Changes) []byte {
	if d.content.Size() > d.engine.maxParsedBytes() {
		return nil
	}
	d.engine.cfg.Step(d.engine.cfg.Timeout)
	update, _ := pdffonts.Update(d.content, c)
	return update
}

// reopen goes on with the file and an update of it, and reports whether that could be opened.
func (d *pdfDocument) reopen(update []byte) bool {
	pdf, size := d.engine.pdf, d.content.Size()+int64(len(update))
	opened, err := pdf.OpenDocument(&requests.OpenDocument{FileReader: io.NewSectionReader(appended{d.content, update}, 0, size), FileReaderSize: size})
	if err != nil {
		d.failed = true
		return false
	}
	_, err = pdf.FPDF_CloseDocument(&requests.FPDF_CloseDocument{Document: d.handle})
	d.handle, d.failed = opened.Document, d.failed || err != nil
	return true
}

// appended is a file with more bytes after its end.
type appended struct {
	file *io.SectionReader
	more []byte
}

func (a appended) ReadAt(b []byte, offset int64) (n int, err error) {
	if n, err = a.file.ReadAt(b, offset); err != io.EOF {
		return n, err
	}
	if from := offset + int64(n) - a.file.Size(); from >= 0 && from < int64(len(a.more)) {
		n += copy(b[n:], a.more[from:])
	}
	if n < len(b) {
		return n, io.EOF
	}
	return n, nil
}

// garbledFonts reports whether a font that is not embedded shows bytes as letters on a page, and names those of them whose bytes are GBK.
func (d *pdfDocument) garbledFonts(page int) (garbled bool, gbk []string) {
	// An error comes again when the page is read.
	if text, err := d.engine.pdf.GetPageText(&requests.GetPageText{Page: d.page(page)}); err != nil || !mayBeGarbled(text.Text) {
		return false, nil
	}
	codes := map[string][]byte{} // by font
	err := d.characters(d.page(page), func(text references.FPDF_TEXTPAGE, chars []rune) error {
		unembedded, last := map[string]bool{}, ""
		for i, r := range chars {
			if r <= ' ' { // PDFium adds spaces, which have no font
				codes[last] = append(codes[last], ' ')
				continue
			}
			font, err := d.engine.pdf.FPDFText_GetFontInfo(&requests.FPDFText_GetFontInfo{TextPage: text, Index: i})
			if err != nil || font.FontName == "" { // a Type 3 font has no name, and draws its own glyphs
				continue
			}
			if _, known := unembedded[font.FontName]; !known {
				if unembedded[font.FontName], err = d.isUnembedded(text, i); err != nil {
					return err
				}
			}
			if unembedded[font.FontName] {
				last = font.FontName
				codes[last] = append(codes[last], byteOf(r))
			}
		}
		return nil
	})
	d.failed = d.failed || err != nil
	for _, name := range slices.Sorted(maps.Keys(codes)) {
		chineseName := strings.ContainsFunc(name, func(r rune) bool { return r >= utf8.RuneSelf })
		common, pairs := gbkPairs(codes[name])
		if hasByteRuns(codes[name]) || chineseName && common > 0 {
			if garbled = true; 10*common >= 7*pairs {
				gbk = append(gbk, name)
			}
		}
	}
	return garbled, gbk
}

// byteOf returns the byte that a simple font shows as r, or '?'.
func byteOf(r rune) byte {
	if b, ok := charmap.Windows1252.EncodeRune(r); ok {
		return b
	}
	return '?'
}

// mayBeGarbled saves asking for the font of each character: it looks for two bytes that would be a Chinese character.
func mayBeGarbled(text string) bool {
	var last byte
	for _, r := range text {
		if unicode.IsSpace(r) {
			continue
		}
		b := byteOf(r)
		if last > 0xA0 && b > 0xA0 {
			return true
		}
		last = b
	}
	return false
}

// hasByteRuns reports whether a third of the bytes beyond ASCII stand in runs that no European word, leader or rule has.
func hasByteRuns(codes []byte) bool {
	const minRun = 4
	codes = slices.Compact(slices.Clone(codes))
	isHigh := func(i int) bool { return i >= 0 && i < len(codes) && codes[i] > 0xA0 }
	high, inRuns, run := 0, 0, 0
	for i, b := range append(codes, '.') {
		switch {
		case isHigh(i):
			if high++; isHigh(i-1) || isHigh(i+1) {
				run++
			}
		case b != ' ': // the characters of a title are set apart
			if run >= minRun {
				inRuns += run
			}
			run = 0
		}
	}
	return inRuns > 0 && 3*inRuns >= high
}

// gbkPairs counts the characters of two bytes, and those among them that are punctuation or of the first level of GB 2312.
func gbkPairs(codes []byte) (common, pairs int) {
	for i := 0; i+1 < len(codes); i++ {
		if lead := codes[i]; lead > 0x80 {
			i, pairs = i+1, pairs+1
			// The byte AD may be read as a hyphen.
			if trail := codes[i]; (trail > 0xA0 || trail == '-') && (lead >= 0xA1 && lead <= 0xA3 || lead >= 0xB0 && lead <= 0xD7) {
				common++
			}
		}
	}
	return common, pairs
}

// FontUpdate returns what has to be appended to a PDF so that Ghostscript finds its fonts, or nil.
func (e *Engine) FontUpdate(f File) (_ []byte, err error) {
	defer blame(&err)
	d, err := e.openPDF(f.Content)
	if err != nil {
		return nil, err
	}
	defer d.close()
	for page := range d.pages() {
		e.cfg.Step(e.cfg.Timeout)
		d.legible(page)
	}
	if d.failed {
		return nil, errors.New("its fonts cannot be read")
	}
	return d.fontUpdate(pdffonts.Changes{GBK: d.gbkFonts, ForPDFA: true, Installed: fonts.Installed}), nil
}
