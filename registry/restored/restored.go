// Package restored defines the safe names that a restore gives to files whose own names the target cannot hold, and the mapping file
// that lists them. docs/formats/restored.md describes both.
//
// The mapping file is not certified. A safe name therefore follows from the registered one, and [ParseMapping] accepts no other:
// a mapping cannot pass one file off as another.
package restored

import (
	"bufio"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
)

// MappingFile is the name of the mapping file, at the top of a bag or of a restored directory.
const MappingFile = "renamed.txt"

// ErrMapping is returned for a mapping file with a line that no restore writes.
var ErrMapping = errors.New("not a safe name and the registered name that it follows from")

// Rename is one file that lies under a safe name. Paths are slash separated and start at the mapping file's directory.
type Rename struct {
	Path       string `json:"path"` // on disk
	Registered string `json:"registered"`
}

const (
	maxStemRunes = 40 // with three bytes each, the name fits every file system's limit
	maxExtBytes  = 10
	maxLineBytes = 64 << 10
)

// SafeNames returns the substitutes for one segment of a path, in the order in which they are tried. The first keeps what it can of
// the name; the second is ASCII only. Both keep a plain extension, so that the file still opens with its program.
func SafeNames(name string) []string {
	ext := path.Ext(name)
	if len(ext) < 2 || len(ext) > maxExtBytes || strings.ContainsFunc(ext[1:], func(r rune) bool { return !isAlphanumeric(r) }) {
		ext = ""
	}
	stem := []rune(strings.TrimSuffix(name, ext))
	stem = stem[:min(len(stem), maxStemRunes)]
	for i, r := range stem {
		if !isAlphanumeric(r) && r != '-' && (r < 0x4E00 || r > 0x9FFF) { // fixed ranges: Unicode's tables change
			stem[i] = '_'
		}
	}
	sum := sha256.Sum256([]byte(name))
	return []string{fmt.Sprintf("%s~%x%s", string(stem), sum[:4], ext), fmt.Sprintf("%x%s", sum[:16], ext)}
}

func isAlphanumeric(r rune) bool {
	return '0' <= r && r <= '9' || 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z'
}

var (
	escape   = strings.NewReplacer("%", "%25", "\t", "%09", "\n", "%0A", "\r", "%0D")
	unescape = strings.NewReplacer("%25", "%", "%09", "\t", "%0A", "\n", "%0D", "\r")
)

// FormatMapping returns the content of a mapping file.
func FormatMapping(list []Rename) []byte {
	var out []byte
	for _, r := range list {
		out = fmt.Appendf(out, "%s\t%s\n", escape.Replace(r.Path), escape.Replace(r.Registered))
	}
	return out
}

// ParseMapping reads a mapping file of at most limit entries. It accepts the byte order mark, CRLF and empty lines that an editor may
// have added. Errors of content match [ErrMapping]; others are of reading.
func ParseMapping(r io.Reader, limit int) ([]Rename, error) {
	var list []Rename
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, maxLineBytes)
	number := 1
	for ; lines.Scan(); number++ {
		line := lines.Text()
		if number == 1 {
			line = strings.TrimPrefix(line, "\ufeff")
		}
		if strings.TrimSpace(line) == "" {
			continue
		}
		onDisk, registered, _ := strings.Cut(line, "\t")
		entry := Rename{unescape.Replace(onDisk), unescape.Replace(registered)}
		if !entry.valid() || len(list) == limit {
			return nil, fmt.Errorf("line %d: %w", number, ErrMapping)
		}
		list = append(list, entry)
	}
	if errors.Is(lines.Err(), bufio.ErrTooLong) {
		return nil, fmt.Errorf("line %d: %w", number, ErrMapping)
	}
	return list, lines.Err()
}

// valid reports whether the paths differ, and only in segments that have a safe name.
func (r Rename) valid() bool {
	return r.Path != r.Registered && slices.EqualFunc(strings.Split(r.Path, "/"), strings.Split(r.Registered, "/"), func(onDisk, registered string) bool {
		return onDisk == registered || slices.Contains(SafeNames(registered), onDisk)
	})
}
