package table

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"regexp"

	"dengbei/registry/internal/codepage"
	"dengbei/registry/text/typed"
)

// StreamHeadBytes is how much of a file [IsXML] wants.
const StreamHeadBytes = 64 << 10

var pageTag = regexp.MustCompile(`<(?:!doctype html|html|style|tr|td)[\s>]`)

func lowerHead(head []byte) []byte {
	text, _ := typed.Decode(head) // it may end within a character
	return bytes.ToLower(bytes.TrimSpace(text))
}

// IsXML tells from the beginning of a file whether it is a spreadsheet or a list of records in XML, and no web page.
func IsXML(head []byte) bool {
	if Sniff(head) != Text {
		return false
	}
	text := lowerHead(head)
	return markupStart.Match(text) && (isXMLSpreadsheet(text[:min(len(text), HeadBytes)]) || !pageTag.Match(text))
}

// ReadXML is [ReadPacked] for a file that [IsXML]. It goes through the file several times, and never holds it.
func ReadXML(ctx context.Context, file *io.SectionReader, budget *Budget) ([]Sheet, error) {
	if file.Size() > MaxLargeBytes {
		return nil, LimitError{LimitFile, MaxLargeBytes}
	}
	head, err := io.ReadAll(io.NewSectionReader(file, 0, 2*HeadBytes))
	if err != nil {
		return nil, err
	}
	c, err := streamCharset(ctx, file, head)
	if err != nil {
		return nil, err
	}

	open := func() io.Reader { return c.reader(io.NewSectionReader(file, 0, file.Size())) }
	b := &builder{ctx: ctx, budget: budget, large: true, packs: true, transcoded: c.page != nil}
	if isXMLSpreadsheet(lowerHead(head)) {
		err = b.xmlSheets(&partReader{parts: newScanner(open(), splitXML)}) // which bounds a tag before the library decodes it
	} else {
		err = b.records(open)
	}
	if err == nil {
		err = b.endSheet()
	}
	if err != nil {
		return nil, err
	}
	return b.sheets, nil
}

func streamCharset(ctx context.Context, file *io.SectionReader, head []byte) (charset, error) {
	var s codepage.Survey
	parts := newScanner(io.NewSectionReader(file, 0, file.Size()), splitBetweenWords)
	for parts.Scan() {
		if s.Add(parts.Bytes()); ctx.Err() != nil {
			return charset{}, ctx.Err()
		}
	}
	return textCharset(head, &s), parts.Err()
}

// reader is [charset.text] for a stream.
func (c charset) reader(in io.Reader) io.Reader {
	if c.isUTF16() {
		return c.page.NewDecoder().Reader(bufio.NewReaderSize(in, textPartBytes))
	}
	return &partReader{parts: newScanner(in, splitBetweenWords), charset: c}
}

func newScanner(in io.Reader, split bufio.SplitFunc) *bufio.Scanner {
	s := bufio.NewScanner(in)
	s.Buffer(make([]byte, textPartBytes), 2*maxTokenBytes)
	s.Split(split)
	return s
}

// splitBetweenWords cuts behind the last byte that is a part of no character in UTF-8, GB 18030 or Big5.
func splitBetweenWords(data []byte, atEOF bool) (int, []byte, error) {
	for end := len(data); end > 0; end-- {
		if c := data[end-1]; atEOF || c < '0' || c == '>' {
			return end, data[:end], nil
		}
	}
	if len(data) >= maxTokenBytes {
		return 0, nil, errLongToken
	}
	return 0, nil, nil
}

// partReader decodes the parts that a scanner gives.
type partReader struct {
	parts   *bufio.Scanner
	charset charset
	rest    []byte
}

func (r *partReader) Read(p []byte) (int, error) {
	for len(r.rest) == 0 {
		if !r.parts.Scan() {
			if err := r.parts.Err(); err != nil {
				return 0, err
			}
			return 0, io.EOF
		}
		r.rest = r.charset.text(r.parts.Bytes())
	}

	n := copy(p, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}
