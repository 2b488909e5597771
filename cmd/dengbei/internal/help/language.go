// Package help lays out the help of the commands, and words help and errors in Chinese where the locale asks for that.
package help

import (
	"cmp"
	"embed"
	"strings"
	"sync"

	"dengbei/registry/text/locale"
)

// Chinese reports whether the environment asks for Chinese messages in UTF-8.
func Chinese(env func(string) string) bool {
	if env == nil {
		return false
	}
	name := strings.ToLower(cmp.Or(env("LC_ALL"), env("LC_MESSAGES"), env("LANG")))
	name, _, _ = strings.Cut(name, "@")
	name, charset, _ := strings.Cut(name, ".")
	language, _, _ := strings.Cut(strings.ReplaceAll(name, "-", "_"), "_")
	return language == "zh" && (charset == "" || strings.ReplaceAll(charset, "-", "") == "utf8")
}

//go:embed *.zh-CN.json
var files embed.FS

func catalogue(name string) func() map[string]string {
	return sync.OnceValue(func() map[string]string {
		texts, err := locale.Read(files, name+".zh-CN.json")
		if err != nil {
			panic(err) // it is part of the program
		}
		return texts
	})
}

var (
	// commandTexts has "record list" for a summary, "record list ..." for a description and "record list --limit" for a flag.
	commandTexts = catalogue("commands")
	otherTexts   = catalogue("texts")
)

func text(key string) string { return otherTexts()[key] }

func textWith(key, value string) string { return strings.Replace(text(key), "{}", value, 1) }
