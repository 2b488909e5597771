package delivery

import (
	"archive/zip"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/simplifiedchinese"

	"dengbei/registry/internal/unpack"
)

// memberPath returns the path of a member by the rules of the tree. name is as stored.
func (r *reading) memberPath(name string, decoded unpack.Path) unpack.Path {
	if r.tree.EarlierNames {
		return unpack.Path{Text: unpack.CleanName(name)}
	}
	return decoded
}

// zipPaths returns the path of each entry by the rules of the tree.
func (r *reading) zipPaths(files []*zip.File) []unpack.Path {
	if !r.tree.EarlierNames {
		return unpack.ZipPaths(files)
	}

	local := localNames(files)
	paths := make([]unpack.Path, len(files))
	for i, f := range files {
		paths[i].Text = unpack.CleanName(earlierZipName(f, local))
	}
	return paths
}

// noteGuess warns of a name that may be garbled.
func (r *reading) noteGuess(p unpack.Path) {
	if p.Guessed != "" {
		r.warn("container_guessed", p.Text, "encoding", string(p.Guessed))
	}
}

// localNames is the one decision that releases up to 0.6 made for all names without a mark of UTF-8: whether they are in GB18030.
func localNames(files []*zip.File) bool {
	long := false
	for _, f := range files {
		if f.Flags&unpack.ZipUTF8 != 0 {
			continue
		}
		if !utf8.ValidString(f.Name) {
			return true
		}
		long = long || strings.ContainsFunc(f.Name, func(c rune) bool { return c >= 0x800 })
	}
	return !long
}

func earlierZipName(f *zip.File, local bool) string {
	if name, ok := unpack.UnicodePath(f); ok {
		return name
	}
	if f.Flags&unpack.ZipUTF8 == 0 && local {
		return fromLocal(f.Name)
	}
	return f.Name
}

// fromLocal decodes a name in GB18030; one that is none stays as it is.
func fromLocal(name string) string {
	s, err := simplifiedchinese.GB18030.NewDecoder().String(name)
	if err != nil || strings.Contains(s, "\uFFFD") {
		return name
	}
	return s
}
