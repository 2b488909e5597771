package certificatepdf

import (
	"cmp"
	"encoding/binary"
	"errors"
	"io"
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
	f, err := findFont(dirs, false)
	if err != nil {
		return "", err
	}
	return f.path, nil
}

// findFont returns a Chinese font below dirs, in 黑体 or else 宋体 as sans says, if there is one. What cannot be read is skipped.
func findFont(dirs []string, sans bool) (*font, error) {
	paths := FontFiles(dirs)
	slices.SortStableFunc(paths, func(a, b string) int { return cmp.Compare(rank(a, sans), rank(b, sans)) })
	for _, path := range paths {
		var err error
		f := &font{path: path, file: firstFace(path)}
		if f.parsed, err = sfnt.Parse(f.file); err == nil && !strings.ContainsFunc("登记档案证书A0", func(r rune) bool { return !f.has(r) }) {
			return f, nil
		}
	}
	return nil, ErrNoFont
}

// firstFace reads the first font of a file. It is nil unless the font has TrueType outlines, which the PDF library needs.
func firstFace(path string) []byte {
	file, err := os.Open(path)
	if err != nil {
		return nil
	}
	defer file.Close()
	face := cmp.Or(FontFaces(file)...)
	if face == nil || face.Size() < minFontBytes || face.Size() > maxFontBytes {
		return nil
	}
	content := make([]byte, face.Size())
	if _, err := io.ReadFull(face, content); err != nil || binary.BigEndian.Uint32(content) != 0x00010000 {
		return nil
	}
	return content
}

func rank(path string, sans bool) int {
	name := strings.ToLower(filepath.Base(path))
	preferred := []string{"simsun.", "song", "gbsn", "simfang", "uming", "wqy", "simhei", "msyh."}
	if sans { // in the order of the page's style sheet
		preferred = append([]string{"wqy-microhei", "wqy", "msyh.", "simhei"}, preferred...)
	}
	if i := slices.IndexFunc(preferred, func(part string) bool { return strings.Contains(name, part) }); i >= 0 {
		return i
	}
	return len(preferred)
}
