package importplan

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/encoding/simplifiedchinese"

	"dengbei/registry/intake"
)

// readName returns a name on disk in UTF-8. With false it is in no known encoding, and U+FFFD stands for what is not.
func readName(raw string) (string, bool) {
	valid := utf8.ValidString(raw)
	if valid && !looksLikeGBK(raw) {
		return raw, true
	}
	if name, err := simplifiedchinese.GB18030.NewDecoder().String(raw); err == nil && inGBK(name) == raw {
		return name, true
	}
	return strings.ToValidUTF8(raw, "\uFFFD"), valid
}

func inGBK(name string) string {
	raw, _ := simplifiedchinese.GB18030.NewEncoder().String(name) // it has every character
	return raw
}

// looksLikeGBK finds the names in GBK that are valid UTF-8 by chance, as 目录 is "Ŀ¼": signs of two bytes that make no word in any script.
func looksLikeGBK(raw string) (odd bool) {
	var before rune
	for _, c := range raw {
		if c >= 0x800 {
			return false
		}
		if c >= utf8.RuneSelf && before >= utf8.RuneSelf {
			for _, script := range []*unicode.RangeTable{unicode.Latin, unicode.Greek, unicode.Cyrillic, unicode.Arabic, unicode.Hebrew} {
				if unicode.Is(script, c) && unicode.Is(script, before) {
					return false
				}
			}
			odd = odd || max(c, before) > unicode.MaxLatin1
		}
		odd, before = odd || c >= 0x460, c // beyond the Latin, Greek and Russian letters, which may stand alone
	}
	return odd
}

// litterNames are what file servers and operating systems keep among people's files, in lower case.
var litterNames = []string{
	"@eadir", "#recycle", "#snapshot", "@recycle", "@recently-snapshot", ".@__thumb", "@__thumb", ".snapshot", ".snapshots", ".zfs", ".recycle",
	"$recycle.bin", "recycler", "system volume information", "lost+found", "__macosx", ".appledouble", ".trashes", ".spotlight-v100",
	".fseventsd", ".temporaryitems", "ehthumbs.db", ".stversions", ".stfolder",
}

func isLitter(name string) bool {
	return intake.IsSystemFile(name) || strings.HasPrefix(name, ".Trash-") || slices.Contains(litterNames, strings.ToLower(name))
}
