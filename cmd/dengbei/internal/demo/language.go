package demo

import (
	"cmp"
	"embed"
	"fmt"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/internal/help"
	"dengbei/registry/text/locale"
)

//go:embed timeline.zh-CN.json
var catalogue embed.FS

// chinese returns the translations of the timeline, by their English formats.
func chinese() map[string]string {
	texts, err := locale.Read(catalogue, "timeline.zh-CN.json")
	if err != nil {
		panic(err) // it is part of the program
	}
	return texts
}

// textsFor returns the translations that the locale asks for, or nil. A run with --json stays English, because its report quotes failures.
func textsFor(a *cli.App) map[string]string {
	if a.JSON || !help.Chinese(a.Env) {
		return nil
	}
	return chinese()
}

// word translates a text without arguments.
func (d *demo) word(english string) string { return cmp.Or(d.texts[english], english) }

// text is [fmt.Sprintf] in the language of the run.
func (d *demo) text(format string, args ...any) string {
	if translated, ok := d.texts[format]; ok {
		return fmt.Sprintf(translated, args...)
	}
	return fmt.Sprintf(format, args...) // in this form vet checks the callers' formats
}
