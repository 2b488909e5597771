// Package page makes pages for paper: from one template, with a catalogue of texts for each language. A page refers to nothing outside of it, and
// looks the same on a screen and on A4.
package page

import (
	_ "embed"
	"errors"
	"fmt"
	"html/template"
	"io"
	"io/fs"
	"slices"
	"strings"
	"sync"
	"time"

	"dengbei/registry/internal/beijing"
	"dengbei/registry/text/locale"
)

//go:embed page.css
var style string

// ErrLanguage is returned for a language that has no catalogue.
var ErrLanguage = errors.New("no such language")

// Languages returns the languages that pages are printed in, the first of which is the usual one.
func Languages() []string { return locale.Languages() }

// Catalogue is the texts of one language, by key. The template asks it for them.
type Catalogue struct {
	Lang  string
	texts map[string]string
}

// Load reads locale/<lang>.json. The empty string stands for the first of [Languages].
func Load(files fs.FS, lang string) (*Catalogue, error) {
	if lang == "" {
		lang = Languages()[0]
	}
	if !slices.Contains(Languages(), lang) {
		return nil, fmt.Errorf("%w %.20q: choose one of %s", ErrLanguage, lang, strings.Join(Languages(), ", "))
	}
	texts, err := locale.Load(files, lang)
	if err != nil {
		return nil, err
	}
	return &Catalogue{Lang: lang, texts: texts}, nil
}

// Builtin is [Load] for texts that are part of the program: they are read once, and it panics if they cannot be. A language that there is not gets
// the usual one.
func Builtin(files fs.FS) func(lang string) *Catalogue {
	all := sync.OnceValue(func() (all []*Catalogue) {
		for _, lang := range Languages() {
			c, err := Load(files, lang)
			if err != nil {
				panic("page: " + err.Error())
			}
			all = append(all, c)
		}
		return all
	})
	return func(lang string) *Catalogue { return all()[max(0, slices.Index(Languages(), lang))] }
}

// T returns the text of a key. pairs are names and values for its {name} places. A key without a text gives itself.
func (c *Catalogue) T(key string, pairs ...any) string {
	text, ok := c.texts[key]
	if !ok {
		return key
	}
	replace := make([]string, 0, len(pairs))
	for i := 0; i+1 < len(pairs); i += 2 {
		replace = append(replace, fmt.Sprintf("{%v}", pairs[i]), fmt.Sprint(pairs[i+1]))
	}
	return strings.NewReplacer(replace...).Replace(text)
}

// Day returns a date in UTC+8, At a date with its time. The zero time is blank.
func (c *Catalogue) Day(t time.Time) string { return c.format(t, time.DateOnly) }

// At is explained at [Catalogue.Day].
func (c *Catalogue) At(t time.Time) string { return c.format(t, "2006-01-02 15:04") }

func (c *Catalogue) format(t time.Time, layout string) string {
	if t.IsZero() {
		return ""
	}
	return t.In(beijing.Zone).Format(layout)
}

// Span returns how long something took or may take, in the largest unit that leaves no more than two digits out.
func (c *Catalogue) Span(d time.Duration) string {
	for _, unit := range []struct {
		key string
		is  time.Duration
	}{{"days", 24 * time.Hour}, {"hours", time.Hour}, {"minutes", time.Minute}} {
		if d >= 2*unit.is || d >= unit.is && d%unit.is == 0 {
			return c.T(unit.key, "n", trim(float64(d)/float64(unit.is)))
		}
	}
	return c.T("seconds", "n", trim(d.Seconds()))
}

func trim(f float64) string { return strings.TrimSuffix(fmt.Sprintf("%.1f", f), ".0") }

// Size returns a number of bytes in the largest unit that it fills, counted in powers of ten.
func Size(n uint64) string {
	if n < 1000 {
		return fmt.Sprint(n, " B")
	}
	v, units := float64(n)/1000, []string{"kB", "MB", "GB", "TB", "PB"}
	for v >= 999.95 && len(units) > 1 {
		v, units = v/1000, units[1:]
	}
	return fmt.Sprintf("%.1f %s", v, units[0])
}

// Choose returns those of all parts of a paper that were asked for by name, or with "all" or "none". Without a name it returns the usual ones.
func Choose[P ~string](all, usual []P, asked []string) ([]P, error) {
	for _, name := range asked {
		if name != "all" && name != "none" && !slices.Contains(all, P(name)) {
			return nil, fmt.Errorf("no part %.20q: choose from %v, all or none", name, all)
		}
	}
	if len(asked) == 0 {
		return usual, nil
	}
	unwanted := func(p P) bool { return !slices.Contains(asked, "all") && !slices.Contains(asked, string(p)) }
	return slices.DeleteFunc(slices.Clone(all), unwanted), nil
}

// Row is the number of a row, from 1.
func (*Catalogue) Row(i int) int { return i + 1 }

// Style is the style sheet of all pages.
func (*Catalogue) Style() template.CSS { return template.CSS(style) }

// Render fills a template with data, which has a [Catalogue] in it.
func Render(w io.Writer, text string, data any) error {
	t, err := template.New("page").Parse(text)
	if err == nil {
		err = t.Execute(w, data)
	}
	if err != nil {
		return fmt.Errorf("page: %w", err)
	}
	return nil
}
