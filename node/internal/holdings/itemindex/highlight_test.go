package itemindex

import (
	"strings"
	"testing"

	"dengbei/registry/item"
)

func TestAnExcerptShowsOneReadingOfALine(t *testing.T) {
	text := strings.ReplaceAll("同意退休\n|\n同意退体 | 间总退休\n|\n次页", "|", item.TextBoundary)
	for word, want := range map[string]string{"退休": "同意退休", "退体": "同意退体", "次页": "次页"} {
		got := highlights(&item.Item{}, "", text, [][]rune{[]rune(word)})
		if len(got) != 1 || strings.Trim(got[0].Text, "… ") != want {
			t.Errorf("excerpts for %s = %v; want %s", word, got, want)
		}
	}
}
