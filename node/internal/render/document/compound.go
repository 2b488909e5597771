package document

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"unicode/utf16"

	"golang.org/x/text/encoding/charmap"

	"dengbei/node/internal/render/office"
	"dengbei/registry/inspection/delivery"
)

// readCompound reads the binary formats of Word, Excel and PowerPoint, which WPS Office writes too.
func readCompound(f File) (*flow, error) {
	streams, err := delivery.OpenStreams(f.Content, f.Content.Size())
	if err != nil {
		return nil, err
	}
	read := func(name string) ([]byte, error) {
		stream := streams[strings.ToLower(name)]
		if stream == nil {
			return nil, fmt.Errorf("stream %s is missing", name)
		}
		return readWhole(stream, stream.N)
	}
	switch {
	case streams["encryptedpackage"] != nil:
		if content, err := readSheets(f); err == nil { // a workbook that is only protected against changes
			return content, nil
		}
		return nil, ErrEncrypted
	case streams["encryptedsummary"] != nil:
		return nil, ErrEncrypted
	case streams["worddocument"] != nil:
		text, err := wordText(read)
		return officeText(text), err
	case streams["workbook"] != nil, streams["book"] != nil:
		return readSheets(f)
	case streams["powerpoint document"] != nil:
		records, err := read("PowerPoint Document")
		return officeText(slideText(records)), err
	}
	return nil, ErrUnsupported
}

var errWordOffset = errors.New("an offset points outside its stream")

// wordText returns the text of a DOC file.
func wordText(read func(stream string) ([]byte, error)) (string, error) {
	const (
		word97                 = 0xC0
		encrypted, secondTable = 0x0100, 0x0200
		clxField               = 0x01A2
	)
	le := binary.LittleEndian
	doc, err := read("WordDocument")
	if err != nil {
		return "", err
	}
	if len(doc) < clxField+4 {
		return "", errWordOffset
	}
	flags, tableName := le.Uint16(doc[10:]), "0Table"
	switch {
	case flags&encrypted != 0:
		return "", ErrEncrypted
	case le.Uint16(doc[2:]) < word97:
		return "", fmt.Errorf("%w: Word 95 or older", ErrUnsupported)
	case flags&secondTable != 0:
		tableName = "1Table"
	}
	table, err := read(tableName)
	if err != nil {
		return "", err
	}
	text, err := office.WordText(doc, table)
	return withoutWordMarks(text), err
}

// withoutWordMarks drops the instructions of fields and turns the marks of paragraphs and cells into white space.
func withoutWordMarks(text string) string {
	const cellEnd, fieldBegin, fieldResult, fieldEnd = "\x07", 0x13, 0x14, 0x15
	depth, instruction := 0, 0 // of fields: how many are open, and the outermost that is in its instruction
	return strings.Map(func(r rune) rune {
		switch {
		case r == fieldBegin:
			depth++
			instruction = cmp.Or(instruction, depth)
		case r == fieldResult, r == fieldEnd:
			if instruction == depth {
				instruction = 0
			}
			if r == fieldEnd {
				depth = max(depth-1, 0)
			}
		case instruction > 0:
		case r == '\r', r == '\v', r == '\f':
			return '\n'
		case r >= ' ', r == '\t':
			return r
		}
		return -1
	}, strings.NewReplacer(cellEnd+cellEnd, "\r", cellEnd, "\t").Replace(text))
}

// slideText collects the text atoms of MS-PPT, except those of master slides.
func slideText(records []byte) string {
	const headerBytes, mainMaster, textChars, textBytes = 8, 0x03F8, 0x0FA0, 0x0FA8
	var text strings.Builder
	for len(records) >= headerBytes {
		container, kind := office.HoldsRecords(records), binary.LittleEndian.Uint16(records[2:])
		size := min(int(binary.LittleEndian.Uint32(records[4:])), len(records)-headerBytes)
		records = records[headerBytes:]
		switch {
		case container && kind != mainMaster:
			continue // its records follow
		case kind == textChars:
			text.WriteString(fromUTF16(records[:size]) + "\r")
		case kind == textBytes:
			text.WriteString(fromWindows1252(records[:size]) + "\r")
		}
		records = records[size:]
	}
	return withoutWordMarks(text.String())
}

func fromUTF16(b []byte) string {
	units := make([]uint16, len(b)/2)
	for i := range units {
		units[i] = binary.LittleEndian.Uint16(b[2*i:])
	}
	return string(utf16.Decode(units))
}

func fromWindows1252(b []byte) string {
	text, _ := charmap.Windows1252.NewDecoder().Bytes(b) // every byte decodes
	return string(text)
}
