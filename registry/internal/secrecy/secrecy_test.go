package secrecy

import (
	"bytes"
	"encoding/binary"
	"encoding/xml"
	"strings"
	"testing"
	"unicode/utf16"
)

// wordWithSymbol returns the streams of a Word document whose text begins with an inserted symbol.
func wordWithSymbol(code byte, text string) (doc, tables []byte) {
	doc, units := make([]byte, 2048), utf16.Encode([]rune("("+text))
	put := func(b []byte, values ...uint32) { _, _ = binary.Encode(b, binary.LittleEndian, values) }
	_, _ = binary.Encode(doc[1024:], binary.LittleEndian, units)
	put(doc[0xFA:], 32, 12)
	put(doc[512:], 1024, 1026, 8)
	copy(doc[528:], []byte{6, 0x09, 0x6a, 0, 0, code, 0xf0})
	doc[1023], tables = 1, make([]byte, 44)
	tables[0] = 2
	put(tables[1:], 16, 0, uint32(len(units)))
	put(tables[15:], 1024)
	put(tables[32:], 1024, 1026, 1)
	return doc, tables
}

func TestBoxesOfSymbolFontsInWord(t *testing.T) {
	for code, want := range map[byte]string{0xfe: "机密", 0xa8: ""} {
		var f Finder
		f.word(wordWithSymbol(code, "机密"))
		got := ""
		for _, m := range f.Marks().Marks {
			got += m.Text
		}
		if got != want {
			t.Errorf("symbol %#x: %q; want %q", code, got, want)
		}
	}
}

func FuzzReaders(f *testing.F) {
	doc, tables := wordWithSymbol(0xfe, "机密")
	f.Add(doc, tables)
	f.Add([]byte(`{\rtf1{\header\u26426?\'c3\'dc}<tr><td><p>密级</p></td><td>机密★</td></tr>`), []byte{})
	f.Fuzz(func(t *testing.T, a, b []byte) {
		var finder Finder
		finder.Office(map[string][]byte{"worddocument": a, "0table": b, "workbook": a, "powerpoint document": a})
		finder.RTF(a)
		finder.HTML(string(a))
		finder.Text(string(a))
		finder.XML(xml.NewDecoder(bytes.NewReader(a)), Position{})
		for _, m := range finder.Marks().Marks {
			if len(m.Text) > 128 {
				t.Errorf("the mark quotes the document: %q", m.Text)
			}
		}
	})
}

func TestOrdinaryWordsSkipThePatterns(t *testing.T) {
	var f Finder
	dump := strings.Repeat("INSERT INTO t VALUES ('密云区', '修改密码', '非密');\n", 1000)
	if n := testing.AllocsPerRun(1, func() { f.Text(dump) }); n > 1500 {
		t.Errorf("%v allocations for 1,000 lines", n)
	}
}

func TestALevelBesideOtherWordsIsAMarkOnlyInAField(t *testing.T) {
	for line, want := range map[string]string{
		"发往 各县 等级 特急·机密 某机发12号": "机密", "等级：特急，秘密": "秘密", "等级特提·绝密某机发12号": "绝密", "缓急及密级：普通/机密": "机密",
		"等级 特急·明电": "", "电报分为特急、机密两类。": "", "紧急、机密文件应当专人传递": "", "密级（公开/秘密）": "", "密级分为：公开/机密": "",
	} {
		var f Finder
		f.Text(strings.Repeat("请遵照执行。\n", 20) + line)
		got := ""
		for _, m := range f.Marks().Marks {
			got += m.Text
		}
		if named := Named(line); got != want || want != "" && named != want {
			t.Errorf("%s has the mark %q, and as a cell %q; want %q", line, got, named, want)
		}
	}
}
