package archtest

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// catalogue returns the texts of a file. The key of a text inside an entry is its path.
func catalogue(t *testing.T, file string) map[string]string {
	texts := map[string]string{}
	var add func(key string, value []byte) error
	add = func(key string, value []byte) error {
		var text string
		if json.Unmarshal(value, &text) == nil {
			texts[strings.TrimPrefix(key, " ")] = text
			return nil
		}
		var entry map[string]json.RawMessage
		err := json.Unmarshal(value, &entry)
		for name, inner := range entry {
			err = errors.Join(err, add(key+" "+name, inner))
		}
		return err
	}
	data, err := os.ReadFile(filepath.Join(root(t), file))
	if err := errors.Join(err, add("", data)); err != nil {
		t.Fatal(file, err)
	}
	return texts
}

// unusedWords returns those of the glossary's last table, each with the term that stands in its place.
func unusedWords(t *testing.T) map[string]string {
	page, err := os.ReadFile(filepath.Join(root(t), "docs", "reference", "glossary.md"))
	terms, table, _ := strings.Cut(string(page), "| not | but |")
	instead := map[string]string{}
	for _, row := range regexp.MustCompile(`(?m)^\| (.+) \| (.+) \|$`).FindAllStringSubmatch(table, -1) {
		for word := range strings.SplitSeq(row[1], "、") {
			if instead[word] = row[2]; strings.Contains(terms, word) || !strings.Contains(terms, row[2]) {
				t.Errorf("the glossary itself has %s, or no term with %s", word, row[2])
			}
		}
	}
	if len(instead) == 0 {
		t.Fatalf("the glossary names no words that are not used: %v", err)
	}
	return instead
}

// Every catalogue has the same keys and places in both languages, and its Chinese has the glossary's word for a thing.
func TestCataloguesAgree(t *testing.T) {
	instead := unusedWords(t)
	places, seen := regexp.MustCompile(`\{\w*\}`), 0
	placesOf := func(text string) []string {
		return slices.Compact(slices.Sorted(slices.Values(places.FindAllString(strings.ReplaceAll(text, "{zh}", "{en}"), -1))))
	}
	for _, file := range files(t) {
		if !strings.HasSuffix(file, "/zh-CN.json") {
			continue
		}
		seen++
		chinese := catalogue(t, file)
		english := chinese // that of the configuration is its comments, which its own test compares
		if file != "node/config/zh-CN.json" {
			english = catalogue(t, strings.Replace(file, "zh-CN", "en", 1))
		}
		if len(chinese) != len(english) {
			t.Errorf("%s has %d texts, English %d", file, len(chinese), len(english))
		}
		for key, text := range chinese {
			if other, ok := english[key]; !ok || !slices.Equal(placesOf(text), placesOf(other)) {
				t.Errorf("%s: %s is %q, and in English %q", file, key, text, other)
			}
			for word, right := range instead {
				if strings.Contains(text, word) {
					t.Errorf("%s: %s says %s for %s", file, key, word, right)
				}
			}
		}
	}
	if seen == 0 {
		t.Error("no catalogue was found")
	}
}
