package document

import (
	"bytes"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"unicode"

	"dengbei/node/internal/render/office"
	"dengbei/node/internal/render/tiff"
	"dengbei/registry/inspection/delivery"
	"dengbei/registry/inspection/structure"
)

// Kind is how a file is read.
type Kind int

// The kinds of files.
const (
	Unknown   Kind = iota
	Plain          // text
	Delimited      // a table as text
	Workbook       // dBASE, or HTML or XML that passes for an Excel file
	PDF
	Image // JPEG, PNG, GIF, BMP, HEIC or WebP
	TIFF
	JPEG2000
	Zipped   // OFD, Office Open XML or OpenDocument
	Compound // Office 97 to 2003, WPS
	RTF
	Mail // MIME, MHTML or Outlook
	Flat // Word 2003 XML, or Office Open XML in one XML file
)

// IsImage reports whether files of this kind hold nothing but pictures.
func (k Kind) IsImage() bool { return k == Image || k == TIFF || k == JPEG2000 }

// Detect tells the kind of a file from its first bytes. The name only separates tables and e-mail from like files, and documents from ZIP archives.
func Detect(name string, content io.ReaderAt, size int64) (Kind, error) {
	head, err := readHead(content, size, 4096)
	if err != nil {
		return Unknown, fmt.Errorf("read %s: %w", name, err)
	}
	begins := func(magic ...string) bool {
		return slices.ContainsFunc(magic, func(m string) bool { return bytes.HasPrefix(head, []byte(m)) })
	}
	ext := strings.ToLower(path.Ext(name))
	switch {
	case begins("%PDF-"), ext == ".pdf" && bytes.Contains(head[:min(len(head), 1024)], []byte("%PDF-")):
		return PDF, nil
	case begins("\xFF\xD8\xFF", "\x89PNG", "GIF87a", "GIF89a"), begins("BM") && len(head) > 14 && string(head[6:10]) == "\x00\x00\x00\x00":
		return Image, nil
	case isHEIC(head), isWebP(head):
		return Image, nil
	case begins("\x00\x00\x00\x0CjP  "):
		return JPEG2000, nil
	case tiff.Is(head):
		return TIFF, nil
	case begins("PK\x03\x04") && ext != ".zip":
		return Zipped, nil
	case begins("\xD0\xCF\x11\xE0"):
		if ext == ".msg" {
			return Mail, nil
		}
		return Compound, nil
	case begins(`{\rtf`):
		return RTF, nil
	case office.IsFlat(head):
		return Flat, nil
	case ext == ".dbf", ext == ".xls", ext == ".et", office.IsXMLWorkbook(head):
		return Workbook, nil
	case delivery.IsMail(head, ext):
		return Mail, nil
	case !isText(head):
		return Unknown, nil
	case ext == ".csv", ext == ".tsv":
		return Delimited, nil
	}
	return Plain, nil
}

// IsForeignPhotograph is [structure.IsForeignPhotograph] for a file.
func IsForeignPhotograph(content io.ReaderAt) bool {
	head := make([]byte, 12)
	n, _ := content.ReadAt(head, 0) // a shorter file is none
	return structure.IsForeignPhotograph(head[:n])
}

func readHead(content io.ReaderAt, size, maxBytes int64) ([]byte, error) {
	head := make([]byte, max(0, min(size, maxBytes)))
	if n, err := content.ReadAt(head, 0); n < len(head) {
		return nil, err
	}
	return head, nil
}

// isText tolerates a few wrong characters: a sample may end within one.
func isText(head []byte) bool {
	text, _ := delivery.Text(head)
	wrong, all := 0, 0
	for _, r := range text {
		if r == 0 {
			return false
		}
		if all++; r == unicode.ReplacementChar || unicode.IsControl(r) && !unicode.IsSpace(r) || unicode.Is(unicode.Co, r) && (r < 0xE815 || r > 0xE864) { // those are GBK's
			wrong++
		}
	}
	return wrong <= 1+all/100
}

// PlainText decodes the beginning of a text file in UTF-8, UTF-16 or GB 18030, and reports whether more follows.
func PlainText(content io.ReaderAt, size int64, maxBytes int) (text string, truncated bool, err error) {
	head, err := readHead(content, size, int64(maxBytes))
	if err != nil {
		return "", false, err
	}
	text, _ = delivery.Text(head) // wrong characters are replaced
	return trim(text, maxBytes), size > int64(maxBytes) || len(text) > maxBytes, nil
}
