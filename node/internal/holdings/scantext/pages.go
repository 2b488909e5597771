// Package scantext keeps the text that OCR has read, by the digest of the scanned file and by page: in the data directory, and in backups
// of each record's repository. It does not decide which text may leave the centre. See docs/formats/recognised-text.md.
//
// Damage costs only the pages that it touches: they count as not read.
package scantext

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"slices"

	"dengbei/node/internal/render"
)

// page is a [render.Scan] as it is stored.
type page struct {
	Index    int      `json:"scan"`
	Member   string   `json:"member,omitempty"`
	Page     int      `json:"page"`
	Lines    []string `json:"lines,omitempty"`
	Variants []string `json:"variants,omitempty"`
	Legible  bool     `json:"legible"`
	Engine   string   `json:"engine,omitempty"`
}

// checksum covers the file's digest too, so that no page passes for one of another file.
func checksum(file string, text []byte) []byte {
	sum := sha256.Sum256(append([]byte(file), text...))
	return hex.AppendEncode(nil, sum[:8])
}

// encode puts a line end on both sides of each page, so that neither a torn line nor a damaged line end spoils its neighbour.
func encode(file string, pages []render.Scan) (out []byte) {
	for _, p := range pages {
		text, _ := json.Marshal(page(p)) // it has only strings and numbers
		out = append(out, '\n')
		out = append(out, checksum(file, text)...)
		out = append(out, ' ')
		out = append(out, text...)
		out = append(out, '\n')
	}
	return out
}

// decode returns the pages of the sound lines, or nil.
func decode(file string, content []byte) []render.Scan {
	var pages []render.Scan
	for line := range bytes.Lines(content) {
		var p page
		sum, text, _ := bytes.Cut(bytes.TrimSuffix(line, []byte("\n")), []byte(" "))
		if bytes.Equal(sum, checksum(file, text)) && json.Unmarshal(text, &p) == nil {
			pages = append(pages, render.Scan(p))
		}
	}
	return Merge(pages, nil)
}

func compare(a, b render.Scan) int {
	return cmp.Or(cmp.Compare(a.Index, b.Index), cmp.Compare(a.Page, b.Page))
}

// byMerit sorts the readings of a page by their engines. Tesseract's have none, and come last.
func byMerit(a, b render.Scan) int { return cmp.Compare(b.Engine, a.Engine) }

// Merge returns the best reading of each page in their order, that of a if b has none better. It returns nil for none.
func Merge(a, b []render.Scan) []render.Scan {
	all := slices.Concat(a, b)
	slices.SortStableFunc(all, func(a, b render.Scan) int { return cmp.Or(compare(a, b), byMerit(a, b)) })
	return slices.CompactFunc(all, func(a, b render.Scan) bool { return compare(a, b) == 0 })
}

// Missing returns those of some pages that known lacks, or has from a lesser engine. known is in the order of [Merge].
func Missing(known, pages []render.Scan) []render.Scan {
	return slices.DeleteFunc(slices.Clone(pages), func(p render.Scan) bool {
		i, found := slices.BinarySearchFunc(known, p, compare)
		return found && byMerit(known[i], p) <= 0
	})
}
