package table

import (
	"bytes"
	"encoding/binary"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
)

// dbaseBlock is the size of the header of a dBASE file and of each field's description.
const dbaseBlock = 32

// The first byte of a table, by the program that wrote it.
const (
	visualFoxPro = "\x30\x31\x32"
	foxPro       = "\xF5" + visualFoxPro
	dbaseIV      = "\x43\x63\x8B\xCB"
	dbaseAny     = "\x03\x83\xFB" + dbaseIV + foxPro
)

// textKinds are the types of the fields that a record holds as text.
const textKinds = "CNFDL"

// backlinkBytes follow the fields of Visual FoxPro, for the name of the table's database.
const backlinkBytes = 263

func isOneOf(c byte, set string) bool { return strings.IndexByte(set, c) >= 0 }

// isDBase knows a table by its version and the type of its first field, and by its date or else the end of its header.
func isDBase(head []byte) bool {
	if len(head) <= 2*dbaseBlock || !isOneOf(head[0], dbaseAny) || !isOneOf(head[dbaseBlock+11], "CNDLMFITBYVQGPW") {
		return false
	}
	if head[2] >= 1 && head[2] <= 12 && head[3] >= 1 && head[3] <= 31 && head[dbaseBlock+10] == 0 {
		return true
	}

	end := int(binary.LittleEndian.Uint16(head[8:])) - 1
	if isOneOf(head[0], visualFoxPro) {
		end -= backlinkBytes
	}
	return end > dbaseBlock && end%dbaseBlock == 0 && end < len(head) && head[end] == '\r' && bytes.IndexByte(head[dbaseBlock:dbaseBlock+11], 0) >= 0
}

// dbaseField is a column of a dBASE table.
type dbaseField struct {
	name     []byte
	kind     byte
	from, to int // in a record
	nullable bool

	nullBit, shortBit int // in the null flags; -1 without one. The second says that the last byte has the length
}

// dbaseTable is the header of a table, with its records.
type dbaseTable struct {
	version     byte
	fields      []dbaseField
	flags       dbaseField // the hidden field with the null flags; empty if there is none
	count, size int        // of the records
	records     []byte     // and whatever follows them
}

func parseDBase(content []byte) (*dbaseTable, error) {
	count := int64(binary.LittleEndian.Uint32(content[4:]))
	start, size := int(binary.LittleEndian.Uint16(content[8:])), int(binary.LittleEndian.Uint16(content[10:]))
	if size == 0 || int64(start)+count*int64(size) > int64(len(content)) {
		return nil, damaged(io.ErrUnexpectedEOF)
	}
	t := &dbaseTable{version: content[0], count: int(count), size: size, records: content[start:]}
	if content[15] == 1 && !isOneOf(t.version, foxPro) {
		return nil, ErrEncrypted
	}

	var descriptions [][]byte
	wide := 1 // the size of a record, if texts of more than 255 bytes have their length in two bytes, as Clipper writes it
	for at := dbaseBlock; at+dbaseBlock <= start && content[at] != '\r'; at += dbaseBlock {
		descriptions, wide = append(descriptions, content[at:at+dbaseBlock]), wide+fieldLength(content[at:], true)
	}

	from := 1
	for _, d := range descriptions {
		f := dbaseField{kind: d[11], from: from, to: from + fieldLength(d, wide == size), nullable: d[18]&2 != 0}
		if f.to > size || f.to == from {
			return nil, damaged(io.ErrUnexpectedEOF)
		}
		if f.name, _, _ = bytes.Cut(d[:11], []byte{0}); f.kind == '0' {
			t.flags = f
		} else {
			t.fields = append(t.fields, f)
		}
		from = f.to
	}
	t.numberFlags()
	return t, nil
}

func fieldLength(description []byte, wide bool) int {
	if wide && description[11] == 'C' {
		return int(binary.LittleEndian.Uint16(description[16:]))
	}
	return int(description[16])
}

// numberFlags gives the fields their bits. Visual FoxPro counts those that need one.
func (t *dbaseTable) numberFlags() {
	next := 0
	for i := range t.fields {
		f := &t.fields[i]
		f.nullBit, f.shortBit = -1, -1
		if f.kind == 'V' || f.kind == 'Q' {
			f.shortBit, next = next, next+1
		}
		if f.nullable {
			f.nullBit, next = next, next+1
		}
	}
}

func (t *dbaseTable) record(n int) []byte { return t.records[n*t.size:][:t.size] }

// bytesOf returns what a record holds in a field, or nil if it is null. Other programs number the flags otherwise, so a flag never hides a
// value: it only tells a null from the number 0.
func (t *dbaseTable) bytesOf(record []byte, f *dbaseField) []byte {
	flags, raw := record[t.flags.from:t.flags.to], record[f.from:f.to]
	isSet := func(bit int) bool { return bit >= 0 && bit/8 < len(flags) && flags[bit/8]>>(bit%8)&1 != 0 }
	switch {
	case isSet(f.nullBit) && len(bytes.Trim(raw, " \x00")) == 0:
		return nil
	case isSet(f.shortBit) && int(raw[len(raw)-1]) < len(raw):
		return raw[:raw[len(raw)-1]]
	}
	return raw
}

// dbase reads the names of the fields as the first row, and record n as row n+1.
func (b *builder) dbase(content []byte) error {
	t, err := parseDBase(content)
	if err != nil {
		return err
	}
	r := &dbaseReader{dbaseTable: t, memos: newMemoFile(t.version, b.memo)}
	r.charset, r.memoCharset = t.charsets(dbasePage(content[29]), r.memos)
	if b.asRelease05 {
		r.charset = t.charsetOfRelease05(dbasePage(content[29]))
		r.memoCharset = r.charset
	}

	for column, f := range t.fields {
		name, cause := r.charset.field(f.name)
		if err := b.setRead(0, column, name, cause); err != nil {
			return err
		}
		if !isOneOf(f.kind, textKinds) {
			b.sheet.binary = append(b.sheet.binary, column)
		}
	}

	for n := range t.count {
		if err := b.dbaseRecord(r, n); err != nil {
			return err
		}
	}

	// A program that ended while it appended has not counted its last records.
	for n := t.count; (n+1)*t.size <= len(t.records) && isOneOf(t.record(n)[0], " *"); n++ {
		if err := b.omit(n+1, Uncounted); err != nil {
			return err
		}
	}
	return nil
}

func (b *builder) dbaseRecord(r *dbaseReader, n int) error {
	record, row, someUnread := r.record(n), n+1, false
	if record[0] == '*' {
		return b.omit(row, Deleted)
	}

	for column := range r.fields {
		text, cause := r.cell(&r.fields[column], r.bytesOf(record, &r.fields[column]))
		someUnread = someUnread || cause != ""
		if err := b.setRead(row, column, text, cause); err != nil {
			return err
		}
	}

	// Many records may lead to one long memo that leaves nothing in a cell.
	if err := b.budget.Spend(r.memos.takeWasted()); err != nil {
		return err
	}
	if someUnread && row >= RowCount(&b.sheet) {
		return b.omit(row, Unreadable)
	}
	return nil
}

// dbaseReader turns fields into text.
type dbaseReader struct {
	*dbaseTable
	memos                *memoFile
	charset, memoCharset charset
}

// cell returns the text of a field, and why that is not all that the field holds.
func (r *dbaseReader) cell(f *dbaseField, raw []byte) (string, Cause) {
	trimmed := bytes.Trim(raw, " \x00")
	switch kind := f.kind; {
	case raw == nil:
		return "", ""
	case kind == 'D' && (isZeros(trimmed) || string(trimmed) == "18991230"), kind == 'L' && string(trimmed) == "?":
		return "", ""
	case isOneOf(kind, textKinds), kind == 'V' && isOneOf(r.version, visualFoxPro):
		return r.charset.field(trimmed)
	case kind == 'I' && len(raw) == 4:
		return strconv.Itoa(int(int32(binary.LittleEndian.Uint32(raw)))), ""
	case kind == 'Y' && len(raw) == 8:
		return currency(int64(binary.LittleEndian.Uint64(raw))), ""
	case kind == 'B' && len(raw) == 8:
		return double(math.Float64frombits(binary.LittleEndian.Uint64(raw)))
	case kind == 'T' && len(raw) == 8 && len(trimmed) > 0:
		return dateTime(binary.LittleEndian.Uint32(raw), binary.LittleEndian.Uint32(raw[4:]))
	case kind == 'M':
		text, cause := r.memos.text(raw)
		if cause != "" {
			return "", cause
		}
		return r.memoCharset.field(text)
	case len(trimmed) == 0, isOneOf(kind, "GPWB") && len(raw) != 4 && isZeros(trimmed):
		return "", ""
	case isOneOf(kind, "GPWBQ"):
		return "", NoText
	}
	return "", UnknownType
}

func isZeros(digits []byte) bool { return len(bytes.Trim(digits, "0")) == 0 }

// currency writes a number of ten-thousandths.
func currency(n int64) string {
	sign, digits := "", strconv.FormatInt(n, 10)
	if n < 0 {
		sign, digits = "-", digits[1:]
	}
	digits = strings.Repeat("0", max(5-len(digits), 0)) + digits
	point := len(digits) - 4
	return sign + strings.TrimSuffix(digits[:point]+"."+strings.TrimRight(digits[point:], "0"), ".")
}

func double(n float64) (string, Cause) {
	if math.IsNaN(n) || math.IsInf(n, 0) {
		return "", Broken
	}
	return numberFormat{}.text(n, false), ""
}

// Julian days.
const (
	firstDay = 1_721_426 // 0001-01-01
	emptyDay = 2_415_019 // 1899-12-30, which programs write where there is no date
	lastDay  = 5_373_484 // 9999-12-31
)

func dateTime(day, millis uint32) (string, Cause) {
	const millisOfDay = 24 * 60 * 60 * 1000
	switch {
	case day == 0, day == emptyDay && millis < 500:
		return "", ""
	case day < firstDay || day > lastDay || millis > millisOfDay:
		return "", Broken
	}

	at := time.Date(1, 1, 1+int(day-firstDay), 0, 0, int(millis+500)/1000, 0, time.UTC) // FoxPro stores whole seconds inexactly
	if day == emptyDay {
		return at.Format(time.TimeOnly), ""
	}
	return strings.TrimSuffix(at.Format(time.DateTime), " 00:00:00"), ""
}

// MemoExtension returns the extension, in lower case, of the file that has the memo fields of a dBASE table, and "" if there are none.
func MemoExtension(content []byte) string {
	if !isDBase(content) {
		return ""
	}

	t, err := parseDBase(content)
	switch {
	case err != nil || !slices.ContainsFunc(t.fields, dbaseField.isInMemoFile):
		return ""
	case isOneOf(t.version, foxPro):
		return ".fpt"
	}
	return ".dbt"
}

func (f dbaseField) isInMemoFile() bool {
	return isOneOf(f.kind, "MGPW") || f.kind == 'B' && f.to-f.from != 8
}
