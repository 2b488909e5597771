package table

import (
	"bytes"
	"encoding/binary"
	"io"
	"strings"
)

// dbaseBlock is the size of the header of a dBASE file and of each field's description.
const dbaseBlock = 32

// isDBase knows dBASE III and FoxPro, which older archive programs export, by version, date and the type of the first field.
func isDBase(head []byte) bool {
	return len(head) > 2*dbaseBlock && strings.IndexByte("\x03\x30\x31\x83\x8B\xF5", head[0]) >= 0 && head[2] >= 1 && head[2] <= 12 && head[3] >= 1 &&
		head[3] <= 31 && head[dbaseBlock+10] == 0 && strings.IndexByte("CNDLMFITBY", head[dbaseBlock+11]) >= 0
}

// dbase reads the names of the fields as the first row, and the fields that hold text of the records that are not deleted.
func (b *builder) dbase(content []byte) error {
	records := int64(binary.LittleEndian.Uint32(content[4:]))
	start, size := int(binary.LittleEndian.Uint16(content[8:])), int(binary.LittleEndian.Uint16(content[10:]))
	if size == 0 || int64(start)+records*int64(size) > int64(len(content)) {
		return damaged(io.ErrUnexpectedEOF)
	}
	type field struct{ column, from, to int }
	var fields []field
	for at, column, from := dbaseBlock, 0, 1; at+dbaseBlock <= start && content[at] != '\r'; at, column = at+dbaseBlock, column+1 {
		name, _, _ := bytes.Cut(content[at:at+11], []byte{0})
		to := from + int(content[at+16])
		if to > size || to == from {
			return damaged(io.ErrUnexpectedEOF)
		}
		if err := b.set(0, column, legacyText(name)); err != nil {
			return err
		}
		if strings.IndexByte("CNDLF", content[at+11]) >= 0 {
			fields = append(fields, field{column, from, to})
		}
		from = to
	}
	for n := range int(records) {
		data := content[start+n*size:][:size]
		if data[0] == '*' {
			continue
		}
		for _, f := range fields {
			if err := b.set(n+1, f.column, legacyText(bytes.Trim(data[f.from:f.to], " \x00"))); err != nil {
				return err
			}
		}
	}
	return nil
}
