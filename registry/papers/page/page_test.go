package page_test

import (
	"encoding/json"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"testing/fstest"
	"time"

	"dengbei/registry/papers/page"
)

// Whoever reads either language reads the same, with the same values in it.
func TestCataloguesSayTheSame(t *testing.T) {
	places := regexp.MustCompile(`\{\w+\}`)
	var found []string
	for _, packages := range []string{"../../*", "../../*/*"} {
		more, err := filepath.Glob(packages + "/locale/" + page.Languages()[0] + ".json")
		if err != nil || len(more) == 0 {
			t.Fatal(packages, err)
		}
		found = append(found, more...)
	}
	for _, first := range found {
		var all []map[string]string
		for _, lang := range page.Languages() {
			b, err := os.ReadFile(filepath.Join(filepath.Dir(first), lang+".json"))
			texts := map[string]string{}
			if err == nil {
				err = json.Unmarshal(b, &texts)
			}
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, texts)
		}
		if a, b := slices.Sorted(maps.Keys(all[0])), slices.Sorted(maps.Keys(all[1])); !slices.Equal(a, b) {
			t.Errorf("%s has other texts than the other language", first)
		}
		for key, text := range all[0] {
			a, b := places.FindAllString(text, -1), places.FindAllString(all[1][key], -1)
			slices.Sort(a)
			slices.Sort(b)
			if !slices.Equal(slices.Compact(a), slices.Compact(b)) {
				t.Errorf("%s: %s has the values %v in one language, %v in the other", first, key, a, b)
			}
		}
	}
}

func TestCatalogue(t *testing.T) {
	files := fstest.MapFS{"locale/zh-CN.json": {Data: []byte(`{"days":"{n} 天","hours":"{n} 小时","minutes":"{n} 分钟","seconds":"{n} 秒"}`)}}
	c, err := page.Load(files, "")
	if err != nil {
		t.Fatal(err)
	}
	for d, want := range map[time.Duration]string{
		0: "0 秒", 1800 * time.Millisecond: "1.8 秒", 95 * time.Minute: "95 分钟", 26 * time.Hour: "26 小时", 24 * time.Hour: "1 天", 60 * time.Hour: "2.5 天",
	} {
		if got := c.Span(d); got != want {
			t.Errorf("Span(%s) = %s; want %s", d, got, want)
		}
	}
	if got := c.At(time.Date(2026, 12, 31, 17, 0, 0, 0, time.UTC)); got != "2027-01-01 01:00" {
		t.Errorf("At = %s; want the time in Shanghai", got)
	}
	if c.Day(time.Time{}) != "" || c.T("unknown") != "unknown" {
		t.Error("what is not known is invented")
	}
	if _, err := page.Load(files, "fr"); !errors.Is(err, page.ErrLanguage) {
		t.Errorf("French: %v; want ErrLanguage", err)
	}
}
