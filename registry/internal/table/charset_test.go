package table

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"dengbei/registry/internal/codepage"
)

// Names in GBK. The first is valid UTF-8 too.
const dou, wang = "\xF1\xBC\xBD\xA8\xC6\xBD", "\xCD\xF5"

func readXML(t *testing.T, text string) ([]Sheet, error) {
	sheets, err := ReadXML(t.Context(), io.NewSectionReader(strings.NewReader(text), 0, int64(len(text))), new(Budget(MaxMemory)))
	for i := range sheets {
		Unpack(&sheets[i])
	}
	return sheets, err
}

// inEveryFormat returns tables with the column TM.
func inEveryFormat(cells []string) map[string]string {
	var records []string
	list, xls := "", "\x09\x08\x04\x00\x00\x05\x10\x00"
	for _, cell := range cells {
		records, list = append(records, " "+cell+strings.Repeat(" ", 30-len(cell))), list+"<r><TM>"+cell+"</TM></r>"
	}
	for row, cell := range append([]string{"TM"}, cells...) {
		xls += string([]byte{4, 2, byte(8 + len(cell)), 0, byte(row), 0, 0, 0, 0, 0, byte(len(cell)), 0}) + cell
	}

	return map[string]string{
		"dbf": string(dbaseOf(3, "TM C 30", records...)), "xls": xls + "\x0A\x00\x00\x00",
		"csv": "TM\n" + strings.Join(cells, "\n") + "\n", "xml": "<list>" + list + "</list>",
	}
}

func TestOneEncodingForATable(t *testing.T) {
	for name, tt := range map[string]struct {
		cells         []string
		first, unread string
	}{
		"GBK that is valid UTF-8": {[]string{dou, wang}, "窦建平", "[]"},
		"user-defined characters": {[]string{wang + "\xAA\xA1\xFE\xFE\xA1\x40\xA1\x41\xA1\x42"}, "王\uE000\uE4C5\uE4C6\uE4C7\uE4C8", "[]"},
		"half a character":        {[]string{wang, wang + "\xCD"}, "王", "[{0 undecodable [2]}]"},
		"UTF-8 among GBK":         {[]string{wang, wang, "招工通知"}, "王", "[{0 undecodable [3]}]"},
		"GBK among UTF-8":         {[]string{"招工通知", wang, "登记表"}, "招工通知", "[{0 undecodable [2]}]"},
		"NUL":                     {[]string{"招工\x00通知"}, "招工通知", "[{0 nul [1]}]"},
	} {
		for format, content := range inEveryFormat(tt.cells) {
			sheets, err := ReadLarge(t.Context(), []byte(content), nil, new(Budget(MaxMemory)))
			if IsXML([]byte(content)) {
				sheets, err = readXML(t, content)
			}
			if err != nil || sheets[0].Rows[1][0] != tt.first || fmt.Sprint(sheets[0].unread) != tt.unread {
				t.Errorf("%s in %s = %v, %v; want %q first, and %s unread", name, format, sheets, err, tt.first, tt.unread)
			}
		}
	}

	if _, err := Read(t.Context(), []byte("DH,TM\n1,"+wang+"\xFF\n"), new(Budget(MaxMemory))); !errors.Is(err, EncodingError{"B2"}) {
		t.Errorf("Read = %v; want cell B2 refused", err)
	}
}

func TestEveryTwoByteCodeDecodes(t *testing.T) {
	all := []byte("\x95\x32\x82\x36")
	for code := 0x8140; code < 0xFF00; code++ {
		if trail := byte(code); trail >= 0x40 && trail != 0x7F && trail != 0xFF {
			all = append(all, byte(code>>8), trail)
		}
	}

	whole := charset{page: codepage.GB18030}.text(all)
	streamed, err := io.ReadAll(codepage.GB18030.NewDecoder().Reader(iotest.OneByteReader(bytes.NewReader(all))))
	if lost := bytes.Count(whole, []byte(replacement)); lost > 0 || err != nil || !bytes.Equal(whole, streamed) {
		t.Errorf("%d codes are lost, or a stream gives others: %v", lost, err)
	}
}
