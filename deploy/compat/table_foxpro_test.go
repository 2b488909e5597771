//go:build e2e

package compat

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"testing"
)

// The layout of a Visual FoxPro table and its memo file.
const (
	foxProVersion  = 0x30
	codePageGBK    = 0x7a
	hasMemoFile    = 0x02
	nullableField  = 0x02
	systemField    = 0x05
	backlinkBytes  = 263
	memoBlockBytes = 512
	julianDay1970  = 2440588

	nullFlagsCell cellKind = '0' // the hidden last field, with a bit for each of the others
)

type foxProHeader struct {
	Version                  byte
	Updated                  [3]byte
	Records                  uint32
	HeaderBytes, RecordBytes uint16
	_                        [16]byte
	Flags, CodePage          byte
	_                        [2]byte
}

type foxProField struct {
	Name                    [11]byte
	Kind                    cellKind
	Offset                  uint32
	Length, Decimals, Flags byte
	_                       [13]byte
}

func (k cellKind) length() int {
	switch k {
	case logicalCell:
		return 1
	case nullFlagsCell:
		return 2
	case integerCell, memoCell:
		return 4
	case numberCell, dateCell, dateTimeCell:
		return 8
	default:
		return 60
	}
}

// encodeFoxPro writes a table whose fields are all nullable.
func encodeFoxPro(t *testing.T, c table) (content []byte, beside files) {
	header := foxProHeader{Version: foxProVersion, Updated: [3]byte{24, 3, 5}, Records: uint32(len(c.rows)), RecordBytes: 1, CodePage: codePageGBK}
	var fields []foxProField
	for _, column := range append(slices.Clone(c.columns), column{"_NullFlags", nullFlagsCell}) {
		f := foxProField{Kind: column.kind, Offset: uint32(header.RecordBytes), Length: byte(column.kind.length()), Flags: nullableField}
		copy(f.Name[:], gbk(t, column.heading))
		fields = append(fields, f)
		header.RecordBytes += uint16(f.Length)
	}
	fields[len(fields)-1].Flags = systemField
	header.HeaderBytes = uint16(binary.Size(header) + binary.Size(fields) + 1 + backlinkBytes)

	var records []byte
	var memos memoFile
	for _, row := range c.rows {
		records = append(records, foxProRecord(t, c.columns, row, &memos)...)
	}
	if len(memos) > 0 {
		header.Flags, beside = hasMemoFile, files{{"目录.fpt", memos.encode()}}
	}

	var head bytes.Buffer
	check(t, binary.Write(&head, binary.LittleEndian, header))
	check(t, binary.Write(&head, binary.LittleEndian, fields))

	return slices.Concat(head.Bytes(), []byte{'\r'}, make([]byte, backlinkBytes), records, []byte{0x1a}), beside
}

func foxProRecord(t *testing.T, columns []column, row []string, memos *memoFile) []byte {
	record := []byte{' '} // not deleted
	var nulls uint16

	for x, value := range row {
		kind := columns[x].kind
		cell := bytes.Repeat([]byte{' '}, kind.length())
		if kind == integerCell || kind == dateTimeCell || kind == memoCell {
			clear(cell)
		}

		switch {
		case value == null:
			nulls |= 1 << x
		case kind == integerCell:
			binary.LittleEndian.PutUint32(cell, uint32(integerOf(t, value)))
		case kind == dateTimeCell:
			binary.LittleEndian.PutUint32(cell, uint32(julianDay1970+dateOf(t, value).Unix()/(24*60*60)))
		case kind == memoCell:
			*memos = append(*memos, gbk(t, value))
			binary.LittleEndian.PutUint32(cell, uint32(len(*memos)))
		case kind == dateCell:
			copy(cell, dateOf(t, value).Format("20060102"))
		case kind == numberCell:
			copy(cell, fmt.Sprintf("%*s", len(cell), value))
		default:
			copy(cell, gbk(t, value))
		}
		record = append(record, cell...)
	}

	return binary.LittleEndian.AppendUint16(record, nulls)
}

// memoFile is texts of one block each. Block 0 is the header.
type memoFile [][]byte

func (m memoFile) encode() []byte {
	const textBlock = 1
	out := make([]byte, (len(m)+1)*memoBlockBytes)
	binary.BigEndian.PutUint32(out, uint32(len(m)+1))
	binary.BigEndian.PutUint16(out[6:], memoBlockBytes)

	for i, text := range m {
		block := out[(i+1)*memoBlockBytes:]
		binary.BigEndian.PutUint32(block, textBlock)
		binary.BigEndian.PutUint32(block[4:], uint32(len(text)))
		copy(block[8:], text)
	}

	return out
}
