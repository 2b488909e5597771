package table

import (
	"encoding/binary"
	"errors"
	"io"
	"math"
	"unicode/utf16"
)

// Records of a workbook stream (MS-XLS 2.3).
const (
	recFormula    = 0x0006
	recEOF        = 0x000A
	recDate1904   = 0x0022
	recFilePass   = 0x002F
	recContinue   = 0x003C
	recCodePage   = 0x0042
	recBoundSheet = 0x0085
	recMulRK      = 0x00BD
	recRString    = 0x00D6
	recXF         = 0x00E0
	recMergeCells = 0x00E5
	recSST        = 0x00FC
	recLabelSST   = 0x00FD
	recNumber     = 0x0203
	recLabel      = 0x0204
	recBoolErr    = 0x0205
	recString     = 0x0207
	recRK         = 0x027E
	recFormat     = 0x041E
	recBOF        = 0x0809
)

// isBareBIFF knows a workbook stream that lies in no compound file, as export programs write it.
func isBareBIFF(head []byte) bool {
	return len(head) >= 8 && head[0] == 0x09 && head[1] <= 0x08 && head[1]%2 == 0 && head[2] >= 4 && head[2] <= 16 && head[3] == 0 && head[4] == 0 &&
		head[7] <= 1 && head[6] != 0
}

// record is the data of a record and of those that continue it. Reading past its end gives zeros and sets short.
type record struct {
	data  []byte
	more  [][]byte
	short bool
}

// next moves on to the next part once this one is used up, and reports whether it did.
func (r *record) next() bool {
	if len(r.data) > 0 || len(r.more) == 0 {
		return false
	}
	r.data, r.more = r.more[0], r.more[1:]
	return true
}

func (r *record) u8() int {
	for r.next() {
	}
	if len(r.data) == 0 {
		r.short = true
		return 0
	}
	c := r.data[0]
	r.data = r.data[1:]
	return int(c)
}

func (r *record) u16() int    { return r.u8() | r.u8()<<8 }
func (r *record) u32() uint32 { return uint32(r.u16()) | uint32(r.u16())<<16 }
func (r *record) u64() uint64 { return uint64(r.u32()) | uint64(r.u32())<<32 }

func (r *record) skip(n int64) {
	for ; n > 0 && !r.short; n-- {
		r.u8()
	}
}

// unicode reads a string of n characters after its length (MS-XLS 2.5.293). Each continuation says anew how wide its characters are.
func (r *record) unicode(n int) string {
	flags := r.u8()
	var trailing int64
	if flags&0x08 != 0 {
		trailing += 4 * int64(r.u16())
	}
	if flags&0x04 != 0 {
		trailing += int64(r.u32())
	}
	units := make([]uint16, 0, min(n, 256))
	for len(units) < n && !r.short {
		if r.next() {
			flags = r.u8()
		} else if flags&0x01 != 0 {
			units = append(units, uint16(r.u16()))
		} else {
			units = append(units, uint16(r.u8()))
		}
	}
	r.skip(trailing)
	return string(utf16.Decode(units))
}

// workbook is the state of reading a workbook stream.
type workbook struct {
	*builder
	biff8    bool
	charset  charset // before BIFF8
	from1904 bool
	shared   []string
	custom   map[int]numberFormat
	styles   []int            // number format by XF
	bound    map[uint32]Sheet // by where in the stream it begins
	formula  [2]int           // the cell whose text comes in the next String record
}

// biff reads the workbook stream of Excel 5 to 2003 and of WPS. No maintained Go library reads it.
func (b *builder) biff(stream []byte) error {
	if len(stream) < 8 || binary.LittleEndian.Uint16(stream) != recBOF {
		return ErrUnsupported
	}
	w := &workbook{builder: b, biff8: binary.LittleEndian.Uint16(stream[4:]) == 0x0600, custom: map[int]numberFormat{}, bound: map[uint32]Sheet{}}
	if b.asRelease05 {
		w.charset = charset{asRelease05: true}
	} else if !w.biff8 {
		w.charset = biffCharset(stream)
	}

	depth := 0
	for at := 0; depth > 0 || at == 0 || len(w.bound) > 0; {
		kind, r, end := recordAt(stream, at)
		var err error
		switch {
		case r.short:
		case kind == recBOF:
			if depth++; depth == 1 { // deeper ones are charts
				s := w.bound[uint32(at)]
				delete(w.bound, uint32(at))
				err = b.beginSheet(s.Name, s.Hidden)
			}
		case kind == recEOF:
			depth = max(depth-1, 0)
		case kind == recFilePass:
			err = ErrEncrypted
		case depth == 1:
			err = errors.Join(w.global(kind, &r), w.cell(kind, &r))
		}
		if err != nil {
			return err
		}
		if r.short {
			return damaged(io.ErrUnexpectedEOF)
		}
		at = end
	}
	return nil
}

func recordAt(stream []byte, at int) (kind int, r record, end int) {
	for first := true; ; first = false {
		if !first && (at+4 > len(stream) || binary.LittleEndian.Uint16(stream[at:]) != recContinue) {
			return kind, r, at
		}
		if at+4 > len(stream) {
			return 0, record{short: true}, at
		}
		end := at + 4 + int(binary.LittleEndian.Uint16(stream[at+2:]))
		switch {
		case end > len(stream):
			return 0, record{short: true}, at
		case first:
			kind, r.data = int(binary.LittleEndian.Uint16(stream[at:])), stream[at+4:end]
		case end > at+4:
			r.more = append(r.more, stream[at+4:end])
		}
		at = end
	}
}

// global reads the records that hold for all sheets.
func (w *workbook) global(kind int, r *record) error {
	switch kind {
	case recDate1904:
		w.from1904 = r.u16() == 1
	case recBoundSheet:
		at, state, sheetType := r.u32(), r.u8(), r.u8()
		if name, _ := w.text(r, r.u8()); sheetType == 0 {
			w.bound[at] = Sheet{Name: name, Hidden: state&3 != 0}
		}
		return w.budget.Spend(leastRow)
	case recFormat:
		id, n := r.u16(), r.u8()
		if w.biff8 {
			n |= r.u8() << 8
		}
		code, _ := w.text(r, min(n, maxFormatBytes))
		w.custom[id] = formatOf(id, code)
	case recXF:
		r.skip(2)
		w.styles = append(w.styles, r.u16())
	case recSST:
		r.skip(4)
		for n := r.u32(); n > 0 && len(r.data)+len(r.more) > 0 && !r.short; n-- {
			s := r.unicode(r.u16())
			if err := w.budget.Spend(cellHeader + len(s)); err != nil {
				return err
			}
			w.shared = append(w.shared, s)
		}
	}
	return nil
}

// cell reads the records of a sheet.
func (w *workbook) cell(kind int, r *record) error {
	switch kind {
	case recString:
		return w.label(w.formula[0], w.formula[1], r)
	case recMergeCells:
		for n := r.u16(); n > 0 && !r.short; n-- {
			m := merge{row: r.u16(), lastRow: r.u16(), column: r.u16()}
			r.skip(2)
			if err := w.merge(m); err != nil {
				return err
			}
		}
		return nil
	case recLabelSST, recLabel, recRString, recNumber, recRK, recMulRK, recFormula, recBoolErr:
	default:
		return nil
	}
	row, column, style := r.u16(), r.u16(), r.u16()
	switch kind {
	case recLabelSST:
		i := r.u32()
		if int64(i) >= int64(len(w.shared)) {
			return damaged(errors.New("a cell refers to a text that is missing"))
		}
		return w.set(row, column, w.shared[i])
	case recLabel, recRString:
		return w.label(row, column, r)
	case recNumber:
		return w.number(row, column, style, math.Float64frombits(r.u64()))
	case recBoolErr:
		return w.logicalOrError(row, column, r.u8(), r.u8() != 0)
	case recFormula:
		result := r.u64()
		if result>>48 != 0xFFFF {
			return w.number(row, column, style, math.Float64frombits(result))
		}
		if kind := result & 0xFF; w.format != nil && (kind == 1 || kind == 2) {
			return w.logicalOrError(row, column, int(result>>16&0xFF), kind == 2)
		}
		w.formula = [2]int{row, column}
		return nil
	}
	for ; ; column, style = column+1, r.u16() { // RK, and MulRK, which ends with its last column
		if err := w.number(row, column, style, rk(r.u32())); err != nil || len(r.data) < 6 {
			return err
		}
	}
}

// logicalOrError reads a Bes (MS-XLS 2.5.10).
func (w *workbook) logicalOrError(row, column, value int, isError bool) error {
	if !isError {
		return w.set(row, column, w.numberText(float64(value), logical, false))
	}
	name, ok := map[int]string{0x00: "#NULL!", 0x07: "#DIV/0!", 0x0F: "#VALUE!", 0x17: "#REF!", 0x1D: "#NAME?", 0x24: "#NUM!"}[value]
	if !ok || w.format == nil {
		name = "#N/A"
	}
	return w.set(row, column, name)
}

func (w *workbook) number(row, column, style int, n float64) error {
	var format numberFormat
	if style < len(w.styles) {
		var ok bool
		if format, ok = w.custom[w.styles[style]]; !ok {
			format = formatOf(w.styles[style], "")
		}
	}
	return w.set(row, column, w.numberText(n, format, w.from1904))
}

// rk decodes a packed number (MS-XLS 2.5.217).
func rk(v uint32) float64 {
	n := math.Float64frombits(uint64(v&^3) << 32)
	if v&2 != 0 {
		n = float64(int32(v) >> 2)
	}
	if v&1 != 0 {
		n /= 100
	}
	return n
}
