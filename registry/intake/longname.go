package intake

import (
	"crypto/sha256"
	"fmt"
	"path"
	"slices"
	"strings"
	"unicode/utf16"
)

const (
	maxNameLength  = 255 // UTF-16 units, as on Windows
	keptNameRunes  = 40  // at most 160 bytes
	maxEndingBytes = 16
)

func nameLength(name string) int { return len(utf16.Encode([]rune(name))) }

// StoredPath returns the path under which a file lies in the quarantine and in its bag. Windows allows 255 characters in a name, and Linux 255
// bytes, which are 85 Chinese characters. A longer name becomes its beginning, "~", its SHA-256 and its extension. The certified manifests so
// commit to the full name, which [BagNames] lists.
func StoredPath(p string) string {
	if len(p) <= MaxSegmentBytes {
		return p
	}
	names := strings.Split(p, "/")
	for i, name := range names {
		if len(name) <= MaxSegmentBytes {
			continue
		}
		ending := path.Ext(name)
		if len(ending) > maxEndingBytes {
			ending = ""
		}
		names[i] = fmt.Sprintf("%s~%x%s", string([]rune(name)[:keptNameRunes]), sha256.Sum256([]byte(name)), ending)
	}
	return strings.Join(names, "/")
}

func hasLongNames(files []File) bool {
	return slices.ContainsFunc(files, func(f File) bool { return StoredPath(f.Path) != f.Path })
}

// asStored returns files under their stored paths, which is files itself if no name is long.
func asStored(files []File) []File {
	if !hasLongNames(files) {
		return files
	}
	files = slices.Clone(files)
	for i := range files {
		files[i].Path = StoredPath(files[i].Path)
	}
	return files
}

var (
	inNames   = strings.NewReplacer("%", "%25", "\t", "%09", "\n", "%0A", "\r", "%0D")
	fromNames = strings.NewReplacer("%25", "%", "%09", "\t", "%0A", "\n", "%0D", "\r")
)

// longNames returns the content of [BagNames], or nil if no name is long.
func longNames(files []File) (text []byte) {
	for _, f := range sorted(files) {
		if stored := StoredPath(f.Path); stored != f.Path {
			text = fmt.Appendf(text, "%s/%s\t%s/%s\n", payloadName, inNames.Replace(stored), payloadName, inNames.Replace(f.Path))
		}
	}
	return text
}

// ParseNames returns the full paths in the content of [BagNames], relative to the payload. A line whose stored path does not follow from its
// full one is left out, so the list cannot give a file another name.
func ParseNames(text []byte) (paths []string) {
	for line := range strings.Lines(string(text)) {
		stored, full, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "\t")
		full = strings.TrimPrefix(fromNames.Replace(full), payloadName+"/")
		if CheckPath(full) == nil && fromNames.Replace(stored) == payloadName+"/"+StoredPath(full) {
			paths = append(paths, full)
		}
	}
	return paths
}
