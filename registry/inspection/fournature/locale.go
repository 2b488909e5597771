package fournature

import (
	"cmp"
	"embed"
	"maps"
	"slices"
	"strings"
	"sync"

	"dengbei/registry/text/locale"
)

//go:embed locale/*.json
var localeFiles embed.FS

// Languages of the catalogue.
const (
	LangZh = "zh-CN"
	LangEn = "en"
)

// catalogue returns language → code → text, parsed on first use and never changed.
var catalogue = locale.Embedded(localeFiles)

// phrases puts into Chinese what checks say in English: whole phrases, between which names and numbers stay.
var phrases = sync.OnceValue(func() *strings.Replacer {
	m, err := locale.Read(localeFiles, "locale/phrases.json")
	if err != nil {
		panic("fournature: phrases: " + err.Error())
	}
	var pairs []string
	for _, english := range slices.SortedFunc(maps.Keys(m), func(a, b string) int { return cmp.Or(cmp.Compare(len(b), len(a)), cmp.Compare(a, b)) }) { // the longest first
		pairs = append(pairs, english, m[english])
	}
	return strings.NewReplacer(pairs...)
})

// text returns the catalogue's text for code with {name} replaced by params; the code itself if there is none.
func text(lang, code string, params map[string]string) string {
	t, ok := catalogue()[lang][code]
	if !ok {
		return code
	}
	if len(params) == 0 {
		return t
	}
	var pairs []string
	for k, v := range params {
		if lang == LangZh && (k == "problem" || k == "reason" || k == "kind" || k == "part") {
			v = phrases().Replace(v)
		}
		pairs = append(pairs, "{"+k+"}", v)
	}
	places := []string{"page", "attachment", "member"}
	if strings.HasPrefix(code, "finding.secrecy_") { // others have a part or an element in their own text
		places = append([]string{"element", "cell", "sheet", "line", "part"}, places...)
	}
	for _, where := range places {
		if params[where] != "" {
			t = catalogue()[lang][where] + t
		}
	}
	return strings.NewReplacer(pairs...).Replace(t)
}

func message(code string, params map[string]string) Message {
	return Message{Zh: text(LangZh, code, params), En: text(LangEn, code, params)}
}
