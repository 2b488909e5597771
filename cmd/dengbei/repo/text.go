package repo

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/unicode"

	"dengbei/chunkstore/pattern"
)

// decodeText undoes what Windows editors and PowerShell do to a text file: a byte order mark goes, and UTF-16 becomes UTF-8.
// Other bytes stay, because file names need not be UTF-8.
func decodeText(b []byte) ([]byte, error) {
	if bytes.HasPrefix(b, []byte("\xff\xfe")) || bytes.HasPrefix(b, []byte("\xfe\xff")) {
		if len(b)%2 != 0 {
			return nil, errors.New("the file begins as UTF-16 and has an odd length; save it as UTF-8")
		}
		var err error
		if b, err = unicode.UTF16(unicode.LittleEndian, unicode.ExpectBOM).NewDecoder().Bytes(b); err != nil {
			return nil, err
		}
	}
	return bytes.TrimPrefix(b, []byte("\xef\xbb\xbf")), nil
}

// decodeLines is decodeText for names or patterns, one a line.
func decodeLines(b []byte) ([]byte, error) {
	b, err := decodeText(b)
	if err != nil {
		return nil, err
	}
	if bytes.IndexByte(b, 0) >= 0 {
		return nil, errors.New("the file holds NUL bytes, as UTF-16 without a byte order mark does; save it as UTF-8")
	}
	if bytes.IndexByte(b, '\n') < 0 {
		b = bytes.ReplaceAll(b, []byte("\r"), []byte("\n"))
	}
	return b, nil
}

// fromGBK converts text that is not UTF-8 from GB 18030, which Chinese Windows calls ANSI. It reports false for any other.
func fromGBK(s string) (string, bool) {
	if utf8.ValidString(s) {
		return s, false
	}
	return decodeGBK(s)
}

func decodeGBK(s string) (string, bool) {
	text, err := simplifiedchinese.GB18030.NewDecoder().String(s)
	if err != nil || text == s || strings.ContainsRune(text, utf8.RuneError) {
		return s, false
	}
	return text, true
}

// readPatterns reads a file of patterns. Those of a file in GBK match names in either encoding.
func readPatterns(file string, env func(string) string) ([]string, error) {
	b, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	if b, err = decodeLines(b); err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	var both bytes.Buffer
	gbk := !utf8.Valid(b) // a short line in GBK may be valid UTF-8 by chance
	for line := range strings.Lines(string(b)) {
		if gbk {
			if text, ok := decodeGBK(line); ok {
				both.WriteString(text + "\n")
				if _, err := pattern.Parse([]string{strings.TrimSpace(line)}); err != nil { // the second byte of a character may be [ or \
					continue
				}
			}
		}
		both.WriteString(line)
	}
	lines, err := pattern.ReadLines(&both, env)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return lines, nil
}
