package console

import (
	"embed"
	"fmt"
	"maps"
	"math"
	"strings"
	"sync"

	"dengbei/node/console/internal/routine"
	"dengbei/node/internal/host/declaration"
	"dengbei/registry/certificate"
	"dengbei/registry/text/locale"
)

//go:embed locale/*.json
var localeFiles embed.FS

// language is the texts of one.
type language struct {
	lang   string
	texts  map[string]string
	shared *certificate.Texts // names of states and events
}

// catalogue returns the languages by their names.
var catalogue = sync.OnceValue(func() map[string]*language {
	all := map[string]*language{}
	for lang, texts := range locale.Embedded(localeFiles)() {
		shared, err := certificate.LoadTexts(lang)
		if err != nil {
			panic("console: locale " + lang + ": " + err.Error()) // they are part of the program
		}
		texts = maps.Clone(texts)
		maps.Copy(texts, routine.Texts()[lang])
		for method, entry := range declaration.Catalogue()[lang] {
			texts["act."+method] = entry.Label
			maps.Copy(texts, entry.Form)
		}
		all[lang] = &language{lang: lang, texts: texts, shared: shared}
	}
	return all
})

// text returns the text of a key; values fill in its {} places in their order.
func (l *language) text(key string, values ...any) string {
	s, ok := l.texts[key]
	if !ok {
		return key // a test keeps the catalogues complete
	}
	for _, v := range values {
		s = strings.Replace(s, "{}", certificate.Printable(fmt.Sprint(v)), 1)
	}
	return s
}

// has reports whether there is a text of that key.
func (l *language) has(key string) bool {
	_, ok := l.texts[key]
	return ok
}

// word names a code of some family, such as a class. One that has no text stands for itself.
func (l *language) word(family, code string) string {
	if key := family + "." + code; l.has(key) {
		return l.text(key)
	}
	return certificate.Printable(code)
}

// span says how long something takes, in the largest unit of which it has two.
func (l *language) span(seconds float64) string {
	key, unit := "span.seconds", 1.0
	switch {
	case seconds >= 2*86400:
		key, unit = "span.days", 86400
	case seconds >= 2*3600:
		key, unit = "span.hours", 3600
	case seconds >= 2*60:
		key, unit = "span.minutes", 60
	}
	return l.text(key, math.Ceil(seconds/unit*10)/10)
}
