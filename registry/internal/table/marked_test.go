package table

import (
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"dengbei/registry/typed"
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
