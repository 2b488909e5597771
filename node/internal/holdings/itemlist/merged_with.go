package itemlist

import (
	"fmt"
	"net/url"
	"strconv"
	"strings"

	"dengbei/chunkstore/digest"
	"dengbei/registry/intake"
	"dengbei/registry/item"
)

// MergedWithElement lists the files that an import's source had when a take-over merged them with staff's pages. The next take-over
// compares the source with these. docs/formats/submission.md has the syntax.
const MergedWithElement = "来源文件"

var pathEscaper = strings.NewReplacer("%", "%25", "|", "%7C", " ", "%20")

// FormatMergedWith returns the value of [MergedWithElement] for a scan with some files.
func FormatMergedWith(source, scan []intake.File) string {
	positions := map[digest.Digest]int{}
	for i, f := range scan {
		positions[f.SHA256] = i + 1
	}

	entries := make([]string, len(source))
	for i, f := range source {
		content := fmt.Sprintf("%d:%s:%s", f.SizeBytes, f.SHA256.Hex(), f.SM3.Hex())
		if position, ok := positions[f.SHA256]; ok {
			content = strconv.Itoa(position)
		}
		entries[i] = content + "=" + pathEscaper.Replace(f.Path)
	}
	return strings.Join(entries, "|")
}

// parseMergedWith returns nil for a value that it cannot read. The scan then counts as staff's alone, which loses none of their pages.
func parseMergedWith(value string, scan []item.File) (source []item.File) {
	for entry := range strings.SplitSeq(value, "|") {
		content, escaped, _ := strings.Cut(entry, "=")
		f, ok := parseContent(content, scan)
		path, err := url.PathUnescape(escaped)
		if !ok || err != nil || path == "" {
			return nil
		}

		f.Path = path
		source = append(source, f)
	}
	return source
}

func parseContent(content string, scan []item.File) (_ item.File, ok bool) {
	parts := strings.Split(content, ":")
	n, err := strconv.ParseInt(parts[0], 10, 64)
	switch {
	case err != nil:
	case len(parts) == 3:
		return item.File{SizeBytes: n, SHA256: parts[1], SM3: parts[2]}, true
	case len(parts) == 1 && 1 <= n && n <= int64(len(scan)):
		return scan[n-1], true
	}
	return item.File{}, false
}
