// Package message puts the node's English messages into Chinese: details of alarms and errors, reminders, and notes of events.
//
// The catalogue is keyed by the English text, because that is what is stored: in the registry for good, and by earlier releases too. A message
// is a chain of parts, joined by ": " or "; ", and each part is looked up by itself.
package message

import (
	"cmp"
	"embed"
	"regexp"
	"slices"
	"strings"
	"sync"
	"unicode"

	"dengbei/registry/locale"
)

//go:embed messages.zh-CN.json
var files embed.FS

// place matches those in a text of the catalogue. The name says what kind of value it holds; a digit tells two of a kind apart.
var place = regexp.MustCompile(`\{([a-z]+)\d?\}`)

// patterns has what a value of each kind looks like, unless that is one word.
var patterns = map[string]string{
	"n": `[0-9.]+`, "centre": `[0-9]{6}(?:-[0-9]+)?`, "id": `[0-9a-f]{8,}`, "code": `[^;]+?`,
	"text": `.+?`, "any": `[^;]+?`, "name": `[^;]+?`, "centres": `[0-9 or]+?`, "roles": `[a-z, ]+?`,
}

type entry struct {
	english *regexp.Regexp
	places  [][]string // as written, and the kind
	fixed   int        // length of the English text without its places
	chinese string
}

// catalogue has the most specific entries first.
var catalogue = sync.OnceValue(func() (all []entry) {
	texts, err := locale.Read(files, "messages.zh-CN.json")
	if err != nil {
		panic(err) // it is part of the program
	}
	for english, chinese := range texts {
		e, pattern := entry{places: place.FindAllStringSubmatch(english, -1), chinese: chinese}, ""
		for i, fixed := range place.Split(english, -1) {
			pattern, e.fixed = pattern+regexp.QuoteMeta(fixed), e.fixed+len(fixed)
			if i < len(e.places) {
				pattern += "(" + cmp.Or(patterns[e.places[i][1]], `[^\s;]+?`) + ")"
			}
		}
		if strings.HasSuffix(english, "{text}") { // a person's words run to the end, whatever is in them
			pattern += "$"
		}
		e.english = regexp.MustCompile(`(?s)^` + pattern + `(: |; |$)`)
		all = append(all, e)
	}
	slices.SortFunc(all, func(a, b entry) int {
		return cmp.Or(b.fixed-a.fixed, strings.Compare(a.english.String(), b.english.String()))
	})
	return all
})

// Translator translates messages. Commands and identifiers in what it returns stand in backquotes.
type Translator struct {
	// Word returns the Chinese for a value of a kind: centre, name, person, repository, role, class, result or act.
	Word func(kind, value string) string
}

// maxParts bounds the work on one message.
const maxParts = 40

// Detail translates the parts of a message that the catalogue knows, and leaves out the others. complete is false if it left out any.
func (t Translator) Detail(message string) (text string, complete bool) {
	return t.translate(message, false)
}

// Note translates a message that may hold a person's words, so it keeps what the catalogue does not know.
func (t Translator) Note(message string) string {
	if _, _, _, known := t.first(message); !known {
		return message
	}
	text, _ := t.translate(message, true)
	return text
}

func (t Translator) translate(rest string, keep bool) (text string, complete bool) {
	complete, separator := true, ""
	for n := 0; rest != ""; n++ {
		part, after, next, known := t.first(rest)
		if n == maxParts {
			part, next, known = rest, "", false
		}
		if known || keep {
			text += separator + part
			separator = map[string]string{": ": "：", "; ": "；"}[after]
		}
		complete, rest = complete && known, next
	}
	return text, complete
}

var (
	partEnd    = regexp.MustCompile(`: |; |$`)
	command    = regexp.MustCompile("`[^`]*`|dengbei [ -~]*")
	english    = regexp.MustCompile(`[a-z]{2} |[ "][a-z]{2}`)
	centreCode = regexp.MustCompile(`^[0-9]{6}(-[0-9]+)?$`)
	identifier = regexp.MustCompile(`^\S*[0-9/\\]\S*$`)
)

// first translates the first part of a message, and returns the separator after it and the rest.
func (t Translator) first(message string) (part, separator, rest string, known bool) {
	for _, e := range catalogue() {
		m := e.english.FindStringSubmatch(message)
		if m == nil || spansParts(e, m) {
			continue
		}
		var values []string
		for i, p := range e.places {
			values = append(values, p[0], t.value(p[1], m[i+1]))
		}
		return strings.NewReplacer(values...).Replace(e.chinese), m[len(m)-1], message[len(m[0]):], true
	}
	end := partEnd.FindStringIndex(message)
	part, separator, rest = message[:end[0]], message[end[0]:end[1]], message[end[1]:]
	switch {
	case centreCode.MatchString(part):
		return t.Word("centre", part), separator, rest, true
	case strings.ContainsFunc(part, func(r rune) bool { return unicode.Is(unicode.Han, r) }) && !english.MatchString(command.ReplaceAllString(part, "")):
		return part, separator, rest, true
	case identifier.MatchString(part):
		return "`" + part + "`", separator, rest, true
	}
	return part, separator, rest, false
}

// spansParts reports whether a value at the start of a match has swallowed an earlier part of the message.
func spansParts(e entry, m []string) bool {
	return len(e.places) > 0 && strings.HasPrefix(m[0], m[1]) && (strings.Contains(m[1], ": ") || strings.Contains(m[1], "; "))
}

func (t Translator) value(kind, value string) string {
	each := func(kind, separator string) string {
		words := strings.Split(value, separator)
		for i, w := range words {
			words[i] = t.Word(kind, w)
		}
		return strings.Join(words, "或")
	}
	switch kind {
	case "n", "text", "value", "any":
		return value
	case "code":
		return "`" + value + "`"
	case "id":
		return "`" + value[:min(len(value), 12)] + "`"
	case "centres":
		return each("centre", " or ")
	case "roles":
		return each("role", ", ")
	}
	return t.Word(kind, value)
}
