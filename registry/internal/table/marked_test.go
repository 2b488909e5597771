package table

import (
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"dengbei/registry/text/typed"
)

func TestQuickSearchEqualsItsDefinition(t *testing.T) {
	parts := []string{"m", "J", "mj", "ＭＪ", "_", "7", ",", " ", "\n", "\u3000", "\u0085", "\u200b", "密", "É", "\u212a", "\xe5", "\xaf", "\x00"}
	random, word := rand.New(rand.NewPCG(1, 2)), regexp.MustCompile(`\bmj\b`)
	for range 20_000 {
		text := ""
		for range random.IntN(7) {
			text += parts[random.IntN(len(parts))]
		}
		want := strings.ToLower(typed.Compact(text))
		if got := fold([]byte(text)); got != want || hasPinyinLevel(got) != word.MatchString(want) {
			t.Fatalf("fold(%q) = %q, with the word: %t; want %q", text, got, hasPinyinLevel(got), want)
		}
	}
}

func TestQuickSearchKnowsTheAbbreviationsAsWholeWords(t *testing.T) {
	word := regexp.MustCompile(`\b(?:(?:wj|aj|da)?mj(?:dm)?|[bsm]m(?:dj|jb)|sf[sb]m|smb[zs]|is_?(?:secret|classified)|secret_?level)\b`)
	parts := append(strings.Fields("wj aj da mj dm bm sm mm dj jb sf bz bs is _ secret classified level 7 , 密"), "")
	for _, a := range parts {
		for _, b := range parts {
			for _, c := range parts {
				if text := a + b + c; hasPinyinLevel(text) != word.MatchString(text) {
					t.Errorf("hasPinyinLevel(%q) = %t", text, hasPinyinLevel(text))
				}
			}
		}
	}
}
