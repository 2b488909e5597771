package document

import (
	"regexp"
	"slices"
	"strings"
	"unicode"

	"dengbei/registry/item"
)

// marginLines is how many lines at either end of a page's text may be headers, footers and stamps.
const marginLines = 4

// OCR reads the dashes around a page number as 一.
var pageNumber = regexp.MustCompile(`(?i)^[-—一].{1,3}[-—一]$|^([^\pL\pN]|[第共页頁一]|page)*(([第共][〇零一二三四五六七八九十百]+[页頁][\s,，]*)+|0{0,5}\pN{1,3}(([/\s,，共页頁]|of)+\pN{1,4})?|[ivx]{1,4})?([^\pL\pN。，]|[页頁一])*$`)

// acrossPages returns the last line of each page with the first of the next, where a page number, a header or a footer stands between them.
// Those stay in the text, so a line that is wrongly taken for one is not lost.
func acrossPages(pages []pageText) string {
	const reach = 30 // characters
	lines, margins := make([][]string, len(pages)), make([][]string, len(pages))
	for i, page := range pages {
		for line := range strings.Lines(page.body) {
			if line = strings.TrimSpace(line); line != "" {
				lines[i] = append(lines[i], line)
			}
		}
		if n := len(lines[i]); n > 2*(marginLines+1) {
			lines[i] = slices.Delete(lines[i], marginLines+1, n-marginLines-1)
		}
		for _, line := range lines[i] {
			margins[i] = append(margins[i], lettersOf(line))
		}
	}
	var out strings.Builder
	tail, interrupted := []rune(nil), false
	for i, all := range lines {
		nearby := slices.Concat(slices.Concat(margins[max(0, i-2):i], margins[i+1:min(i+3, len(pages))])...)
		body := slices.DeleteFunc(slices.Clone(all), func(line string) bool {
			letters := lettersOf(line)
			return pageNumber.MatchString(line) || slices.ContainsFunc(nearby, func(other string) bool { return alike(letters, other) })
		})
		if len(body) == 0 {
			interrupted = true
			continue
		}
		if head := []rune(body[0]); tail != nil && (interrupted || pages[i].mixed || body[0] != all[0]) {
			joined := string(tail[max(0, len(tail)-reach):]) + "\n" + string(head[:min(len(head), reach)])
			out.WriteString(item.TextBoundary + "\t" + joined + "\t" + item.TextBoundary + "\n") // no excerpt shows it beside its lines
		}
		tail, interrupted = []rune(body[len(body)-1]), pages[i].mixed || body[len(body)-1] != all[len(all)-1]
	}
	return out.String()
}

// pageText is the running text of a page.
type pageText struct {
	body  string
	mixed bool // other text of the page was written before or after it
}

func lettersOf(line string) string {
	const maxBytes = 200
	return strings.Join(strings.FieldsFunc(trim(line, maxBytes), func(r rune) bool { return !unicode.IsLetter(r) }), "")
}

// alike allows for a few characters that OCR has misread.
func alike(a, b string) bool {
	chars, shared := []rune(a), 0
	for i := range len(chars) - 1 {
		if strings.Contains(b, string(chars[i:i+2])) {
			shared++
		}
	}
	return shared > 0 && 3*shared >= 2*(max(len(chars), len([]rune(b)))-1)
}
