package typed

import (
	"cmp"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
)

func TestHeadingEqualsItsPatterns(t *testing.T) {
	parts := []string{"1", "20", ".", "、", "（", ")", "[", "【", "〔", "<", "题名", "必填", "选填项", "YYYY", "y", "-", "m", " ", "Ⅳ", "*", "\xff"}
	random, signs := rand.New(rand.NewPCG(1, 2)), regexp.MustCompile(`^[0-9]+[.、]|[^\pL\pN]+`)
	for range 20_000 {
		heading := ""
		for range random.IntN(7) {
			heading += parts[random.IntN(len(parts))]
		}
		s := strings.ToLower(Compact(heading))
		want := cmp.Or(signs.ReplaceAllString(headingHint.ReplaceAllString(s, ""), ""), signs.ReplaceAllString(s, ""))
		if got := Heading(heading); got != want {
			t.Fatalf("Heading(%q) = %q; want %q", heading, got, want)
		}
	}
}
