package clerk

import (
	"embed"
	"fmt"
	"strings"

	"dengbei/cmd/dengbei/packing"
	"dengbei/registry/text/locale"
)

//go:embed locale/*.json
var localeFiles embed.FS

var catalogues = locale.Embedded(localeFiles)

// texts are those of one language.
type texts struct {
	lang string
	m    map[string]string
}

// loadTexts returns the texts of a language; an unknown one is Chinese.
func loadTexts(lang string) texts {
	if lang != "en" {
		lang = "zh-CN"
	}
	return texts{lang: lang, m: catalogues()[lang]}
}

// text returns the text of a key; values fill in its {} places in their order.
func (t texts) text(key string, values ...any) string {
	s, ok := t.m[key]
	if !ok {
		return key // a test keeps the catalogues complete
	}
	for _, v := range values {
		s = strings.Replace(s, "{}", fmt.Sprint(v), 1)
	}
	return s
}

// percent is how much of a step is done.
func percent(p packing.Progress) int64 {
	if p.BytesTotal <= 0 {
		return 0
	}
	return 100 * p.Bytes / p.BytesTotal
}
