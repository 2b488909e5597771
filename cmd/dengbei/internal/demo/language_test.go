package demo

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestEveryLineOfTheTimelineHasChinese(t *testing.T) {
	call := regexp.MustCompile(`\bd\.(?:say|more|text|progress)\("([^"]*)"`)
	verb := regexp.MustCompile(`%[-.\d]*([a-z])`)
	sameVerb := func(a, b []string) bool { return a[1] == b[1] }

	formats := []string{"silent", "unrecoverable", "critical", "unknown", "attention", "sound"} // of a lower centre
	for _, c := range demoCentres() {
		formats = append(formats, c.level)
	}
	files, _ := filepath.Glob("*.go") // the pattern is valid
	for _, file := range files {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range call.FindAllStringSubmatch(string(source), -1) {
			if strings.TrimSpace(verb.ReplaceAllString(m[1], "")) != "" {
				formats = append(formats, m[1])
			}
		}
	}

	texts := chinese()
	for _, format := range formats {
		text := texts[format]
		if text == "" || !slices.EqualFunc(verb.FindAllStringSubmatch(format, -1), verb.FindAllStringSubmatch(text, -1), sameVerb) {
			t.Errorf("%q is translated as %q; want a text with the same verbs", format, text)
		}
	}
	for format := range texts {
		if !slices.Contains(formats, format) {
			t.Errorf("%q is translated but never printed", format)
		}
	}
}
