package declaration

import (
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"sync"

	"dengbei/registry/text/locale"
)

// Entry is what people read about a two-officer method, in one language.
type Entry struct {
	Label    string            `json:"label"`    // names it in lists of reviews and in the audit log
	Sentence string            `json:"sentence"` // tells the approver what a request does; package dualcontrol describes the placeholders
	Fields   map[string]string `json:"fields"`   // what fields add to the sentence, by "FIELD", "!FIELD" or "if FIELD"
	Form     map[string]string `json:"form"`     // the texts of its forms, by the console's keys
}

//go:embed locale/*.json
var localeFiles embed.FS

// Catalogue returns the entries by language and "Service/Method". Callers must not change them.
var Catalogue = sync.OnceValue(func() map[string]map[string]Entry {
	all := map[string]map[string]Entry{}
	for _, lang := range locale.Languages() {
		var entries map[string]Entry
		data, err := localeFiles.ReadFile("locale/" + lang + ".json")
		if err := errors.Join(err, json.Unmarshal(data, &entries)); err != nil {
			panic(fmt.Sprintf("method catalogue %s: %v", lang, err)) // it is part of the program
		}
		all[lang] = entries
	}
	return all
})
