package itemindex

import (
	_ "embed"
	"regexp"
	"slices"
	"strings"
	"sync"
)

//go:embed variants.txt
var variantTable string

// variants maps traditional forms, radicals and GBK's private-use codes to the character that they are compared by. It goes character by
// character, so that a part of a text folds like the whole.
var variants = sync.OnceValue(func() map[rune]rune {
	table := map[rune]rune{}
	for line := range strings.Lines(variantTable) {
		if pair := []rune(line); pair[0] != '#' {
			table[pair[0]] = pair[1]
		}
	}
	return table
})

// zeros are what people type for 〇, folded. The last two are Greek and Cyrillic.
const zeros = "〇零0oοо"

var chineseNumber = regexp.MustCompile("[一二三四五六七八九][" + zeros + "]+|〇+")

// spellings returns a folded word, and the same with each way to write the zeros of a Chinese number.
func spellings(word []rune) [][]rune {
	all := [][]rune{word}
	for _, zero := range zeros {
		other := []rune(chineseNumber.ReplaceAllStringFunc(string(word), func(number string) string {
			return strings.Map(func(r rune) rune {
				if strings.ContainsRune(zeros, r) {
					return zero
				}
				return r
			}, number)
		}))
		if !slices.Equal(other, word) && strings.Trim(string(word), zeros) != "" {
			all = append(all, other)
		}
	}
	return all
}
