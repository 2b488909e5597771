package structure

import (
	"bytes"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/pdfcpu/pdfcpu/pkg/pdfcpu/types"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/traditionalchinese"
	"golang.org/x/text/encoding/unicode"

	"dengbei/registry/internal/secrecy"
)

// maxMappings bounds the codes that the fonts of one PDF map to Unicode together.
const maxMappings = 1 << 20

var utf16BE = unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM)

// pdfFont turns the codes of a font into text (ISO 32000-1, 9.10.2).
type pdfFont struct {
	codeBytes int
	toUnicode map[uint32]string
	charset   encoding.Encoding // of a predefined CMap, whose codes differ in length
	latin     bool              // codes without a mapping are those of Windows-1252
	drawn     bool              // its glyphs are drawings, and only their names say what they mean
}

func (t *pdfTextReader) readFont(d types.Dict) *pdfFont {
	f := &pdfFont{codeBytes: 1, toUnicode: map[uint32]string{}}
	name := func(o types.Object) string {
		o, _ = t.doc.Dereference(o)
		n, _ := o.(types.Name)
		return string(n)
	}
	switch cmap := name(d["Encoding"]); {
	case name(d["Subtype"]) != "Type0":
		own, _ := t.doc.DereferenceDict(d["Encoding"])
		base := name(d["BaseFont"])
		f.latin = cmap != "" || own["BaseEncoding"] != nil || name(d["Subtype"]) == "Type1" && !strings.Contains(base, "+")
		if strings.Contains(base, "ZapfDingbats") {
			f.toUnicode['H'] = "★"
		}
		differences, _ := t.doc.DereferenceArray(own["Differences"])
		f.readDifferences(differences)
		f.drawn = name(d["Subtype"]) == "Type3" && d["ToUnicode"] == nil
	case strings.Contains(cmap, "UCS2"), strings.Contains(cmap, "UTF16"):
		f.charset = utf16BE
	case strings.HasPrefix(cmap, "GB") && strings.Count(cmap, "-") == 2, strings.HasPrefix(cmap, "GBK2K"):
		f.charset = simplifiedchinese.GB18030
	case strings.Contains(cmap, "B5"):
		f.charset = traditionalchinese.Big5
	default:
		f.codeBytes = 2
	}
	if d["ToUnicode"] != nil && f.charset == nil && name(d["ToUnicode"]) == "" {
		f.readCMap(t.content(d["ToUnicode"]), &t.mappings)
	}
	return f
}

// readDifferences maps glyphs that are named by their code point. Other names of one word stand for Latin letters and signs; the rest are unknown.
func (f *pdfFont) readDifferences(differences types.Array) {
	code := uint32(0)
	for _, o := range differences {
		switch o := o.(type) {
		case types.Integer:
			code = uint32(o)
		case types.Name:
			if point, err := strconv.ParseUint(strings.TrimPrefix(string(o), "uni"), 16, 16); err == nil && len(o) == len("uni0000") {
				f.toUnicode[code] = string(rune(point))
			} else if strings.ContainsAny(string(o), "0123456789") {
				f.toUnicode[code] = "\uFFFD"
			}
			code++
		}
	}
}

// readCMap reads the bfchar and bfrange sections of a ToUnicode CMap (ISO 32000-1, 9.10.3).
func (f *pdfFont) readCMap(l pdfLexer, left *int) {
	set := func(code uint32, text []byte) {
		if *left--; *left >= 0 && len(text) <= 64 {
			s, _ := utf16BE.NewDecoder().Bytes(text) // replaces what is no character
			f.toUnicode[code] = string(s)
		}
	}
	for section, t := "", l.next(); t.kind != pdfEnd; t = l.next() {
		switch {
		case t.kind == pdfKeyword:
			section = string(t.value)
		case t.kind == pdfString && section == "beginbfchar":
			set(pdfCode(t.value), l.next().value)
		case t.kind == pdfString && section == "beginbfrange":
			code, last, to := pdfCode(t.value), pdfCode(l.next().value), l.next()
			if to.kind == pdfBracket {
				for to = l.next(); to.kind == pdfString; to, code = l.next(), code+1 {
					set(code, to.value)
				}
				continue
			}
			for text := bytes.Clone(to.value); code <= min(last, 0xffff) && len(text) >= 2 && *left > 0; code++ {
				set(code, text)
				if text[len(text)-1]++; text[len(text)-1] == 0 {
					text[len(text)-2]++
				}
			}
		}
	}
}

func pdfCode(b []byte) (code uint32) {
	for _, c := range b {
		code = code<<8 | uint32(c)
	}
	return code
}

// appendText appends the text of a string, and reports whether every code in it is known.
func (f *pdfFont) appendText(text, codes []byte) (_ []byte, known bool) {
	from := len(text)
	if f.charset != nil {
		s, _ := f.charset.NewDecoder().Bytes(codes) // replaces what is no character
		text, codes = append(text, s...), nil
	}
	for ; len(codes) >= f.codeBytes; codes = codes[f.codeBytes:] {
		if s, ok := f.toUnicode[pdfCode(codes[:f.codeBytes])]; ok {
			text = append(text, s...)
		} else if f.latin {
			text = utf8.AppendRune(text, charmap.Windows1252.DecodeByte(codes[0]))
		} else {
			text = utf8.AppendRune(text, utf8.RuneError)
		}
	}
	unknown := func(r rune) bool { return r == utf8.RuneError || r == 0 || r >= 0xe000 && r <= 0xf8ff } // the last: private use
	return text, !bytes.ContainsFunc(text[from:], unknown)
}

// asChinese reads the spans of simple fonts again as GBK or Big5, which older Chinese programs write in them whatever the font says of
// itself. It returns nil unless their codes then have the character 密.
func asChinese(spans []secrecy.Span, codes []string) []secrecy.Span {
	var charset encoding.Encoding
	switch all := strings.Join(codes, ""); {
	case strings.Contains(all, "\xc3\xdc"):
		charset = simplifiedchinese.GB18030
	case strings.Contains(all, "\xb1\x4b"):
		charset = traditionalchinese.Big5
	default:
		return nil
	}
	spans = slices.Clone(spans)
	lead := "" // of a character whose second byte is drawn by the next string
	for i, own := range codes {
		if own == "" {
			continue
		}
		own, lead = lead+own, ""
		for at := 0; at < len(own); at++ {
			if own[at] > 0x80 {
				if at++; at == len(own) {
					own, lead = own[:at-1], own[at-1:]
				}
			}
		}
		spans[i].Text, _ = charset.NewDecoder().String(own) // replaces what is no character
	}
	return spans
}
