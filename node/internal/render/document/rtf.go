package document

import (
	"bytes"
	"encoding/hex"
	"io"
	"regexp"
	"strconv"
	"strings"

	"golang.org/x/text/encoding/simplifiedchinese"
)

var rtfControl = regexp.MustCompile(`^\\([a-zA-Z]+)(-?[0-9]{1,9})? ?`)

// rtfReader collects the text of an RTF file.
type rtfReader struct {
	text     strings.Builder
	pending  []byte // not yet decoded: a Chinese character takes two
	chinese  bool
	group    rtfGroup
	outer    []rtfGroup
	fallback int // characters to skip behind a Unicode character
}

type rtfGroup struct {
	hidden        bool
	fallbackChars int
}

func readRTF(content *io.SectionReader) (*flow, error) {
	b, err := readWhole(fromStart(content), content.Size())
	if err != nil {
		return nil, err
	}
	r := rtfReader{group: rtfGroup{fallbackChars: 1}, chinese: bytes.Contains(b, []byte(`\ansicpg936`)) || bytes.Contains(b, []byte(`\fcharset134`))}
	for len(b) > 0 {
		b = b[r.next(b):]
	}
	r.write("")
	return officeText(r.text.String()), nil
}

// next reads one token and returns its length.
func (r *rtfReader) next(b []byte) int {
	switch c := b[0]; {
	case c == '{':
		r.outer = append(r.outer, r.group)
	case c == '}' && len(r.outer) > 0:
		r.group, r.outer = r.outer[len(r.outer)-1], r.outer[:len(r.outer)-1]
	case c == '\r', c == '\n':
	case c != '\\' || len(b) == 1:
		r.add(c)
	case b[1] == '\'' && len(b) >= 4:
		if code, err := hex.DecodeString(string(b[2:4])); err == nil {
			r.add(code[0])
		}
		return 4
	default:
		if m := rtfControl.FindSubmatch(b[:min(len(b), 48)]); m != nil {
			number, _ := strconv.Atoi(string(m[2])) // 0 if there is none
			r.control(string(m[1]), number)
			return len(m[0])
		}
		if r.group.hidden = r.group.hidden || b[1] == '*'; strings.IndexByte(`\{}`, b[1]) >= 0 {
			r.add(b[1])
		}
		return 2
	}
	return 1
}

func (r *rtfReader) control(word string, number int) {
	switch word {
	case "fonttbl", "colortbl", "stylesheet", "info", "pict", "object", "fldinst":
		r.group.hidden = true
	case "par", "line", "row", "page":
		r.write("\n")
	case "tab", "cell":
		r.write("\t")
	case "uc":
		r.group.fallbackChars = number
	case "u":
		r.write(string(rune(uint16(number))))
		r.fallback = r.group.fallbackChars
	}
}

func (r *rtfReader) add(c byte) {
	if r.fallback > 0 {
		r.fallback--
	} else if !r.group.hidden {
		r.pending = append(r.pending, c)
	}
}

func (r *rtfReader) write(text string) {
	if r.chinese {
		decoded, _ := simplifiedchinese.GB18030.NewDecoder().Bytes(r.pending) // wrong characters are replaced
		r.text.Write(decoded)
	} else {
		r.text.WriteString(fromWindows1252(r.pending))
	}
	if r.pending = nil; !r.group.hidden {
		r.text.WriteString(text)
	}
}
