package certificatepdf

import (
	"cmp"
	"encoding/binary"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/image/font/sfnt"
)

// ErrNoFont is returned when no installed TrueType font has Chinese characters.
var ErrNoFont = errors.New("a PDF needs a Chinese TrueType font: install one, such as fonts-wqy-microhei, or print the certificate's page from a browser")

// A font with the common Chinese characters has some megabytes.
const (
	minFontBytes = 1 << 20
	maxFontBytes = 64 << 20
)

// FontDirs returns the directories in which Linux, macOS and Windows install fonts.
func FontDirs() []string {
	dirs := []string{"/usr/share/fonts", "/usr/local/share/fonts", "/System/Library/Fonts"}
	if windows := os.Getenv("WINDIR"); windows != "" {
		dirs = append(dirs, filepath.Join(windows, "Fonts"))
	}
	return dirs
}

// font is one TrueType font.
type font struct {
	path   string
	file   []byte
	parsed *sfnt.Font
}

func (f *font) has(r rune) bool {
	i, _ := f.parsed.GlyphIndex(nil, r) // 0 means that the font lacks it
	return i != 0 && r <= 0xFFFF        // the PDF library writes 16-bit codes
}

// FontPath returns the file of a Chinese TrueType font below dirs, or [ErrNoFont].
func FontPath(dirs []string) (string, error) {
	f, err := findFont(dirs)
	if err != nil {
		return "", err
	}
	return f.path, nil
}

// findFont returns a Chinese font below dirs, in the style of official documents (宋体) if there is one. What cannot be read is skipped.
func findFont(dirs []string) (*font, error) {
	var paths []string
	for _, dir := range dirs {
		_ = filepath.WalkDir(dir+string(filepath.Separator), func(path string, _ fs.DirEntry, _ error) error {
			if ext := strings.ToLower(filepath.Ext(path)); ext != ".ttf" && ext != ".ttc" {
				return nil
			}
			if info, err := os.Stat(path); err == nil && info.Size() >= minFontBytes && info.Size() <= maxFontBytes {
				paths = append(paths, path)
			}
			return nil
		})
	}
	slices.SortStableFunc(paths, func(a, b string) int { return cmp.Compare(rank(a), rank(b)) })
	for _, path := range paths {
		content, err := os.ReadFile(path)
		if err != nil {
			continue
		}
		f := &font{path: path, file: firstFace(content)}
		if f.parsed, err = sfnt.Parse(f.file); err == nil && !strings.ContainsFunc("登记档案证书A0", func(r rune) bool { return !f.has(r) }) {
			return f, nil
		}
	}
	return nil, ErrNoFont
}

func rank(path string) int {
	name := strings.ToLower(filepath.Base(path))
	preferred := []string{"simsun.", "song", "gbsn", "simfang", "uming", "wqy", "simhei", "msyh."}
	if i := slices.IndexFunc(preferred, func(part string) bool { return strings.Contains(name, part) }); i >= 0 {
		return i
	}
	return len(preferred)
}

// firstFace returns the first font of a file or a collection as a file of its own, which the PDF library needs. It is nil unless the font
// has TrueType outlines.
func firstFace(file []byte) []byte {
	const headerBytes, entryBytes = 12, 16
	part := func(at, n uint32) []byte {
		if uint64(at)+uint64(n) > uint64(len(file)) {
			return nil
		}
		return file[at:][:n]
	}
	be, start := binary.BigEndian, uint32(0)
	if head := part(0, 16); head != nil && string(head[:4]) == "ttcf" {
		start = be.Uint32(head[12:])
	}
	header := part(start, headerBytes)
	if header == nil || be.Uint32(header) != 0x00010000 {
		return nil
	}
	out := slices.Clone(part(start, headerBytes+entryBytes*uint32(be.Uint16(header[4:]))))
	for entry, end := headerBytes, len(out); entry < end; entry += entryBytes {
		table := part(be.Uint32(out[entry+8:]), be.Uint32(out[entry+12:]))
		if table == nil || len(out)+len(table) > maxFontBytes {
			return nil
		}
		be.PutUint32(out[entry+8:], uint32(len(out)))
		out = append(append(out, table...), make([]byte, -len(table)&3)...)
	}
	return out
}
