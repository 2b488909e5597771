package table

import (
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/traditionalchinese"

	"dengbei/registry/internal/codepage"
)

// dbasePage returns the code page for the mark in a table's header, or nil.
func dbasePage(mark byte) encoding.Encoding {
	switch mark {
	case 0x4D, 0x7A:
		return codepage.GB18030
	case 0x4F, 0x78:
		return traditionalchinese.Big5
	case 0x26, 0x65:
		return charmap.CodePage866
	case 0xC9:
		return charmap.Windows1251
	case 0x01:
		return charmap.CodePage437
	case 0x02:
		return charmap.CodePage850
	case 0x03, 0x57, 0x58, 0x59:
		return charmap.Windows1252
	case 0xC8:
		return charmap.Windows1250
	}
	return nil
}

// charsets chooses the encoding by the names of the fields, the texts and the memos. Only a memo file that is all UTF-8 has its own.
func (t *dbaseTable) charsets(marked encoding.Encoding, memos *memoFile) (ofFields, ofMemos charset) {
	var all, inFields, inMemos codepage.Survey
	add := func(s *codepage.Survey, text []byte) {
		s.Add(text)
		all.Add(text)
	}
	for _, f := range t.fields {
		add(&inFields, f.name)
	}

	room := len(memos.content) // many records may lead to one long memo
	for n := range t.count {
		record := t.record(n)
		for i := 0; i < len(t.fields) && record[0] != '*'; i++ {
			switch f := &t.fields[i]; {
			case f.kind == 'C', f.kind == 'V':
				add(&inFields, t.bytesOf(record, f))
			case f.kind == 'M' && room > 0:
				text, _ := memos.text(t.bytesOf(record, f))
				add(&inMemos, text)
				room -= len(text) + memos.takeWasted()
			}
		}
	}

	if inMemos.Certain > 0 && inMemos.Invalid == 0 && inFields.Invalid > 0 {
		return fieldCharset(marked, &inFields), fieldCharset(marked, &inMemos)
	}
	both := fieldCharset(marked, &all)
	return both, both
}
