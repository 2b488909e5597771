package structure

import (
	"bufio"
	"bytes"
	"encoding/base64"
	"html"
	"io"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/text/encoding/unicode"

	"dengbei/registry/text/typed"
)

// Lengths of a run of Base64 characters.
const (
	minInlineFile = 40      // that can be a file
	minInlineScan = 512     // that can show a mark, and is no icon
	minInlineData = 8 << 10 // that is no digest, signature or certificate
)

func isMarkup(head []byte) bool {
	return hasPrefix(bytes.TrimLeft(head, "\xef\xbb\xbf\xff\xfe\x00 \t\r\n"), "<")
}

// hasInlinePicture is the quick test for the XML parts of a document, which seldom have one.
func hasInlinePicture(part []byte) bool {
	return slices.ContainsFunc([]string{":binary-data>", ":binData>", "data:image/"}, func(sign string) bool { return bytes.Contains(part, []byte(sign)) })
}

// inlineFiles examines the pictures and documents that XML or HTML holds in Base64, whatever its vocabulary: Word 2003 XML, flat OPC and
// OpenDocument, data URIs, or a system's own export. Encoded content of an unknown format counts as text that was not read.
func (x *examiner) inlineFiles(f File, head []byte) {
	if x.isEncapsulated(f, head) {
		return
	}
	var in io.Reader = io.NewSectionReader(f.Content, 0, f.Size)
	if isUTF16(head) {
		in = unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewDecoder().Reader(in)
	}

	s := &inlineSearch{examiner: x, outer: f, in: bufio.NewReaderSize(in, int(min(f.Size, pieceBytes)))}
	for {
		c, err := s.in.ReadByte()
		if c == '&' || c == '%' {
			c = s.unescape(c)
		}

		switch {
		case err != nil:
			s.endRun(0)
			x.textLeft = x.textLeft || err != io.EOF
			return
		case c <= ' ':
			s.inWord = false
		case c|0x20 >= 'a' && c|0x20 <= 'z', c >= '/' && c <= '9', c == '+':
			s.add(c)
		default:
			s.endRun(c)
		}
	}
}

// isEncapsulated reports a package of DA/T 48 whose documents the caller takes out itself.
func (x *examiner) isEncapsulated(f File, head []byte) bool {
	name := strings.ToLower(f.Name)
	if x.depth > 0 && x.scan == nil || name != "" && !strings.HasSuffix(name, ".xml") && !strings.HasSuffix(name, ".eep") {
		return false
	}
	text, _ := typed.Decode(head) // it may end within a character
	return bytes.Contains(text, []byte("电子文件封装包"))
}

// inlineSearch splits markup into runs of Base64 characters and blanks. The names of elements are such runs too.
type inlineSearch struct {
	*examiner
	outer File
	in    *bufio.Reader
	found int

	run    []byte // without its blanks
	words  int
	inWord bool
	before byte // the sign before the run

	announced bool // a name in the current tag says that binary data follow
	shapeCopy bool // the next run is Word's own copy of a shape whose text is in the document
}

// unescape reads a character reference or a URI's escape, with which programs write the line ends and plus signs of Base64.
func (s *inlineSearch) unescape(first byte) byte {
	next, _ := s.in.Peek(len("#x000A;")) // an error comes again
	if first == '%' {
		if c, err := strconv.ParseUint(string(next[:min(len(next), 2)]), 16, 8); err == nil {
			_, _ = s.in.Discard(2)
			return byte(c)
		}
	} else if end := bytes.IndexByte(next, ';'); end > 0 && next[0] == '#' {
		first = html.UnescapeString("&" + string(next[:end+1]))[0]
		_, _ = s.in.Discard(end + 1)
	}
	return first
}

func (s *inlineSearch) add(c byte) {
	if !s.inWord {
		s.words, s.inWord = s.words+1, true
	}
	if len(s.run) < maxLayoutBytes {
		s.run = append(s.run, c)
	} else {
		s.textLeft = true
	}
}

func (s *inlineSearch) endRun(sign byte) {
	if len(s.run) > 0 {
		switch {
		case s.shapeCopy:
		case s.before == '<' && hasPrefix(s.run, "svg"), s.before == ':' && sign != '<' && hasPrefix(s.run, "image/"):
			s.textLeft = true
		case len(s.run) >= minInlineFile:
			s.examineRun()
		case hasPrefix(s.run, "binData", "binary", "base64"):
			s.announced = true
		}
		s.shapeCopy = sign == '=' && string(s.run) == "gfxdata"
	}
	s.run, s.words, s.inWord, s.before, s.announced = s.run[:0], 0, false, sign, s.announced && sign != '<'
}

func (s *inlineSearch) examineRun() {
	head, _ := base64.RawStdEncoding.AppendDecode(nil, s.run[:minInlineFile]) // it has only such characters
	isFile := isImage(head) || hasPrefix(head, "%PDF-", "PK\x03\x04", oleMagic, `{\rtf`, "RIFF", "\x1f\x8b\x08", "<svg", "<?xml")
	switch {
	case !isFile:
		isProse := len(s.run)/s.words < minInlineFile
		isHexPicture := hasPrefix(bytes.TrimPrefix(bytes.ToLower(s.run[:minInlineFile]), []byte("0x")), "89504e47", "ffd8ffe", "49492a00", "4d4d002a")
		s.textLeft = s.textLeft || isHexPicture || !isProse && (s.announced || len(s.run) >= minInlineData)
		s.pictures = s.pictures || isHexPicture && len(s.run) >= minInlineScan
	case s.scan == nil && isImage(head), s.scan != nil && len(s.run) < minInlineScan:
		s.found, s.textLeft = s.found+1, true
		s.pictures = s.pictures || len(s.run) >= minInlineScan
	default:
		content, err := base64.RawStdEncoding.AppendDecode(nil, s.run)
		s.found, s.textLeft = s.found+1, s.textLeft || err != nil
		s.attached(s.outer, "#"+strconv.Itoa(s.found), content)
	}
}
