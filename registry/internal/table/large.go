package table

import (
	"archive/zip"
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"html"
	"io"
	"path"
	"regexp"
	"strconv"
	"strings"
)

// Limits of [ReadLarge].
const (
	MaxLargeBytes    = 512 << 20
	maxLargeUnpacked = 4 << 30 // of a sheet
	maxHeldPart      = 1 << 20 // the library takes twenty times the size of a part in memory
)

// ReadLarge is [ReadWithMemo] for the catalogue of a whole archive. It takes larger files and lists of records in XML, and reads the cells
// of a large XLSX file as a stream.
func ReadLarge(ctx context.Context, content, memo []byte, budget *Budget) ([]Sheet, error) {
	return (&builder{ctx: ctx, budget: budget, memo: memo, large: true}).read(content)
}

// largeXLSX gives the library a copy of the workbook without cells, for its sheets and number formats.
func (b *builder) largeXLSX(z *zip.Reader) error {
	var (
		small  bytes.Buffer
		shared []string
		w      = zip.NewWriter(&small)
		parts  = map[string]*zip.File{}
	)
	for _, f := range z.File {
		name := strings.ReplaceAll(f.Name, `\`, "/")
		parts[name] = f
		var err error
		switch lower := strings.ToLower(name); {
		case path.Base(lower) == "sharedstrings.xml":
			shared, err = b.sharedStrings(f)
		case path.Dir(lower) == "xl/worksheets" && path.Ext(lower) == ".xml":
			_, err = w.Create(name)
		case path.Ext(lower) == ".rels", path.Ext(lower) == ".xml" && path.Base(lower) != "calcchain.xml":
			err = w.Copy(f)
		}
		if err != nil {
			return err
		}
	}
	if err := w.Close(); err != nil {
		return err
	}
	return b.xlsx(small.Bytes(), func(part string, s *survey) error { return b.streamCells(parts[part], shared, s) })
}

func (b *builder) sharedStrings(f *zip.File) (all []string, _ error) {
	err := b.eachTag(f, "sst", func(t *tag) error {
		if !t.ends || string(t.name) != "si" {
			return nil
		}
		all = append(all, t.take())
		return b.budget.Spend(cellHeader + len(all[len(all)-1]))
	})
	return all, err
}

func (b *builder) streamCells(f *zip.File, shared []string, s *survey) error {
	row, column, style, kind := 0, 0, 0, "" // from 1
	return b.eachTag(f, "worksheet", func(t *tag) error {
		switch name := string(t.name); {
		case t.begins && name == "row":
			next := whole(string(t.attribute("r")), row+1)
			if next <= row {
				return damaged(fmt.Errorf("%s: row %d follows row %d", f.Name, next, row))
			}
			row, column = next, 0
		case t.begins && name == "mergeCell":
			return b.merge(mergeOf(string(t.attribute("ref"))))
		case t.begins && name == "c":
			column, style, kind, t.text = columnOf(t.attribute("r"), column+1), 0, string(t.attribute("t")), t.text[:0]
			if number := t.attribute("s"); number != nil {
				style = whole(string(number), 0)
			}
		case t.ends && name == "c" && len(t.text) > 0:
			value := t.take()
			switch kind {
			case "s":
				i := whole(value, len(shared))
				if i >= len(shared) {
					return damaged(fmt.Errorf("%s: a text of row %d is missing", f.Name, row))
				}
				value = shared[i]
			case "", "n":
				if n, err := strconv.ParseFloat(value, 64); err == nil {
					value = b.numberText(n, s.format(style), s.from1904)
				}
			case "b":
				if n, err := strconv.ParseFloat(value, 64); err == nil {
					value = b.numberText(n, logical, false)
				}
			}
			return b.set(row-1, column-1, value)
		}
		return nil
	})
}

// columnOf returns the column of a cell such as AB12, from 1.
func columnOf(cell []byte, otherwise int) (column int) {
	for _, c := range cell {
		if c |= 0x20; c >= 'a' && c <= 'z' && column <= MaxColumns {
			column = column*26 + int(c-'a') + 1
		}
	}
	if column == 0 {
		return otherwise
	}
	return column
}

// tag is one tag of a part. Its bytes are valid until the next is read.
type tag struct {
	name, attributes []byte // the name is without a prefix
	begins, ends     bool   // an empty element does both
	text             []byte // of the elements v and t so far, without pronunciations
}

func (t *tag) attribute(name string) []byte {
	for rest := t.attributes; ; {
		key, after, _ := bytes.Cut(rest, []byte("="))
		if after = bytes.TrimSpace(after); len(after) == 0 {
			return nil
		}
		var value []byte
		if value, rest, _ = bytes.Cut(after[1:], after[:1]); string(bytes.TrimSpace(key)) == name {
			return value
		}
	}
}

// escapedRune is how a workbook writes a control character (ECMA-376 part 1, 22.9.2.19).
var escapedRune = regexp.MustCompile(`_x[0-9A-Fa-f]{4}_`)

// take returns the text and empties it.
func (t *tag) take() string {
	text := string(t.text)
	if t.text = t.text[:0]; !strings.Contains(text, "_x") {
		return text
	}
	return escapedRune.ReplaceAllStringFunc(text, func(escape string) string {
		c, _ := strconv.ParseUint(escape[2:6], 16, 16)
		return string(rune(c))
	})
}

var errLongCell = LimitError{LimitCell, maxCellBytes}

// eachTag visits the tags of a part, which must end with its root element. A million rows would take encoding/xml half a minute.
func (b *builder) eachTag(f *zip.File, root string, visit func(*tag) error) error {
	if f.UncompressedSize64 > maxLargeUnpacked {
		return LimitError{LimitUnpacked, maxLargeUnpacked}
	}
	r, err := f.Open()
	if err != nil {
		return damaged(err)
	}
	defer r.Close()
	var (
		in                       = bufio.NewReaderSize(r, 1<<20)
		t                        tag
		inText, phonetic, isRead bool
	)
	for n := 0; n%4096 != 0 || b.ctx.Err() == nil; n++ {
		text, err := in.ReadSlice('<')
		if err == io.EOF && isRead {
			return nil
		}
		if err == bufio.ErrBufferFull && inText {
			return errLongCell
		} else if err != nil {
			return damaged(fmt.Errorf("%s: %w", f.Name, err))
		}
		if inText && !b.large { // as the library's parser does; imports have registered their cells with the CR
			text = bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n"))
		}
		if text = text[:len(text)-1]; inText && bytes.IndexByte(text, '&') >= 0 {
			t.text = append(t.text, html.UnescapeString(string(text))...)
		} else if inText {
			t.text = append(t.text, text...)
		}
		raw, err := readTag(in)
		if err != nil {
			return damaged(fmt.Errorf("%s: %w", f.Name, err))
		}
		if data, ok := bytes.CutPrefix(raw, []byte("![CDATA[")); ok && inText {
			t.text = append(t.text, data[:len(data)-len("]]")]...)
		}
		if len(t.text) > maxCellBytes {
			return errLongCell
		}
		if raw[0] == '!' || raw[0] == '?' {
			continue
		}
		t.begins, t.ends = raw[0] != '/', raw[0] == '/' || raw[len(raw)-1] == '/'
		raw = bytes.Trim(raw, "/")
		end := 0
		for end < len(raw) && raw[end] > ' ' {
			end++
		}
		t.name, t.attributes = raw[bytes.IndexByte(raw[:end], ':')+1:end], raw[end:]
		if string(t.name) == "rPh" {
			phonetic = !t.ends
		}
		inText = !t.ends && !phonetic && (string(t.name) == "v" || string(t.name) == "t")
		isRead = t.ends && string(t.name) == root
		if err := visit(&t); err != nil {
			return err
		}
	}
	return b.ctx.Err()
}

// readTag returns what stands before the > that ends a tag, a comment or a CDATA section. It is not empty.
func readTag(in *bufio.Reader) ([]byte, error) {
	raw, err := in.ReadSlice('>')
	end := ">"
	if bytes.HasPrefix(raw, []byte("![CDATA[")) {
		end = "]]>"
	} else if bytes.HasPrefix(raw, []byte("!--")) {
		end = "-->"
	}
	for err == nil && !bytes.HasSuffix(raw, []byte(end)) && len(raw) <= maxCellBytes {
		raw = bytes.Clone(raw) // the next read overwrites it
		var more []byte
		more, err = in.ReadSlice('>')
		raw = append(raw, more...)
	}
	if err != nil || len(raw) < 2 || !bytes.HasSuffix(raw, []byte(end)) {
		return nil, errors.Join(errors.New("a tag without an end"), err)
	}
	return raw[:len(raw)-1], nil
}
