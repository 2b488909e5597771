package table

import (
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/traditionalchinese"

	"dengbei/registry/internal/codepage"
)

// biffPages are the code pages by their numbers in Windows.
var biffPages = map[int]encoding.Encoding{936: codepage.GB18030, 950: traditionalchinese.Big5, 1252: charmap.Windows1252}

// biffCharset chooses the encoding of a workbook from before Excel 97.
func biffCharset(stream []byte) charset {
	var marked encoding.Encoding
	var s codepage.Survey
	for kind, r, end := recordAt(stream, 0); !r.short; kind, r, end = recordAt(stream, end) {
		switch kind {
		case recCodePage:
			marked = biffPages[r.u16()]
		case recLabel, recRString:
			r.skip(6) // row, column and style
			s.Add(r.bytes(r.u16()))
		case recString:
			s.Add(r.bytes(r.u16()))
		}
	}
	return fieldCharset(marked, &s)
}

func (r *record) bytes(n int) (raw []byte) {
	for len(raw) < n && !r.short {
		raw = append(raw, byte(r.u8()))
	}
	return raw
}

// text reads a string of n characters, or before Excel 97 of n bytes.
func (w *workbook) text(r *record, n int) (string, Cause) {
	if w.biff8 {
		return r.unicode(n), ""
	}
	return w.charset.field(r.bytes(n))
}

// label reads a string with its length into a cell.
func (w *workbook) label(row, column int, r *record) error {
	text, cause := w.text(r, r.u16())
	return w.setRead(row, column, text, cause)
}
