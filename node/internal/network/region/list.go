package region

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/text/typed"
)

// maxListBytes leaves each centre of the largest plan a line of 500 bytes.
const maxListBytes = 64 << 10

// codeAndName finds the two without a blank between them, as Chinese is written.
var codeAndName = regexp.MustCompile(`([0-9０-９]{6})(\p{Han})`)

// line is what a list says of one centre.
type line struct {
	number     int
	code, name string   // either may be empty
	holders    []string // codes or names
}

// refuse returns the error for a line.
func (l line) refuse(why *message.Message) error {
	return message.New("region.line", "line", strconv.Itoa(l.number)).Wrap(why.Wrap(rpc.ErrInvalid))
}

// parseList reads lines such as "330302 鹿城区: 330300 浙江省". It passes over empty ones, and whatever follows a #.
func parseList(list string) (lines []line, _ error) {
	tooLong := message.New("region.too_long", "count", strconv.Itoa(registry.MaxRegionCentres)).Wrap(rpc.ErrInvalid)
	if len(list) > maxListBytes {
		return nil, tooLong
	}

	for i, text := range typed.Lines(strings.TrimPrefix(list, "\ufeff")) {
		text, _, _ = strings.Cut(text, "#")
		if len(words(text)) == 0 {
			continue
		}

		l, err := parseLine(i+1, text)
		if err != nil {
			return nil, err
		}
		if lines = append(lines, l); len(lines) > registry.MaxRegionCentres {
			return nil, tooLong
		}
	}

	if len(lines) == 0 {
		return nil, message.New("region.empty").Wrap(rpc.ErrInvalid)
	}
	return lines, nil
}

func parseLine(number int, text string) (line, error) {
	before, after, _ := strings.Cut(strings.ReplaceAll(text, "：", ":"), ":")
	before = codeAndName.ReplaceAllString(before, "$1 $2")
	l, centre := line{number: number, holders: words(after)}, words(before)

	if len(centre) > 0 && isNumber(centre[0]) {
		l.code, centre = centre[0], centre[1:]
	}
	if len(centre) > 0 && !isNumber(centre[0]) {
		l.name, centre = centre[0], centre[1:]
	}
	if len(centre) > 0 || l.code+l.name == "" || len(l.holders) > registry.MaxRegionHolders {
		return l, l.refuse(message.New("region.syntax", "count", strconv.Itoa(registry.MaxRegionHolders)))
	}
	return l, nil
}

// words divides a text at blanks and commas, and undoes what an input method has made of its digits.
func words(text string) []string {
	all := strings.FieldsFunc(text, func(c rune) bool { return unicode.IsSpace(c) || strings.ContainsRune(`,，、;；"`, c) })
	for i, word := range all {
		if digits := typed.Compact(word); isNumber(digits) {
			all[i] = digits
		}
	}
	return slices.Clip(all)
}

func isNumber(word string) bool { return word != "" && strings.Trim(word, "0123456789") == "" }
