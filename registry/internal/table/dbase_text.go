package table

import (
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/traditionalchinese"
)

// decoder returns how the texts of a table are read, by the mark of its code page. Chinese programs often leave a Western mark on GBK, so
// that one counts only if the texts look Western.
func (t *dbaseTable) decoder(mark byte) func([]byte) string {
	var page encoding.Encoding
	switch mark {
	case 0x4F, 0x78:
		page = traditionalchinese.Big5
	case 0x26, 0x65:
		page = charmap.CodePage866
	case 0xC9:
		page = charmap.Windows1251
	case 0x01:
		page = t.ifWestern(charmap.CodePage437)
	case 0x02:
		page = t.ifWestern(charmap.CodePage850)
	case 0x03, 0x57, 0x58, 0x59:
		page = t.ifWestern(charmap.Windows1252)
	case 0xC8:
		page = t.ifWestern(charmap.Windows1250)
	}

	return func(raw []byte) string {
		switch {
		case isASCII(raw):
			return string(raw)
		case page == nil:
			return legacyText(raw)
		case utf8.Valid(raw):
			return string(raw)
		}
		text, _ := page.NewDecoder().Bytes(raw) // it replaces what it cannot decode
		return string(text)
	}
}

func isASCII(raw []byte) bool {
	for _, c := range raw {
		if c >= utf8.RuneSelf {
			return false
		}
	}
	return true
}

// ifWestern returns page if most bytes beyond ASCII stand alone, as accented letters do and Chinese characters do not, and else nil.
func (t *dbaseTable) ifWestern(page encoding.Encoding) encoding.Encoding {
	alone, together := 0, 0
	for n := range t.count {
		for _, f := range t.fields {
			if f.kind != 'C' && f.kind != 'V' {
				continue
			}
			text := t.record(n)[f.from:f.to]
			isHigh := func(at int) bool { return at >= 0 && at < len(text) && text[at] >= utf8.RuneSelf }
			for at := range text {
				if isHigh(at) && (isHigh(at-1) || isHigh(at+1)) {
					together++
				} else if isHigh(at) {
					alone++
				}
			}
		}
	}

	if alone > together {
		return page
	}
	return nil
}
