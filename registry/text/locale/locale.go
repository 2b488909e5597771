// Package locale reads message catalogues: JSON objects of texts by key, one file for each language.
//
// It only reads. Each user keeps its own embedded files and fills in its own placeholders.
package locale

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"sync"
)

// Languages returns the languages that have catalogues. The first is the default.
func Languages() []string { return []string{"zh-CN", "en"} }

// Read returns the texts in the file with that name.
func Read(files fs.FS, name string) (map[string]string, error) {
	data, err := fs.ReadFile(files, name)
	if err != nil {
		return nil, fmt.Errorf("message catalogue: %w", err)
	}
	var texts map[string]string
	if err := json.Unmarshal(data, &texts); err != nil {
		return nil, fmt.Errorf("message catalogue %s: %w", name, err)
	}
	return texts, nil
}

// Load returns the texts in locale/<lang>.json.
func Load(files fs.FS, lang string) (map[string]string, error) {
	return Read(files, "locale/"+lang+".json")
}

// Embedded returns a function that gives the texts of all [Languages], by language and key. Callers must not change them.
//
// The first call reads the files, and panics if it cannot: they are part of the program.
func Embedded(files fs.FS) func() map[string]map[string]string {
	return sync.OnceValue(func() map[string]map[string]string {
		all := map[string]map[string]string{}
		for _, lang := range Languages() {
			texts, err := Load(files, lang)
			if err != nil {
				panic(err)
			}
			all[lang] = texts
		}
		return all
	})
}
