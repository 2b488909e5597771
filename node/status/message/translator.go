package message

import (
	"regexp"
	"strings"
	"unicode"
)

// Translator puts messages into Chinese. The zero value leaves parameters as they are.
type Translator struct {
	// Word returns the Chinese for a value of a kind: centre, name, person, repository, role, class, result or act. If it is set, commands
	// and identifiers stand in backquotes.
	Word func(kind, value string) string
}

// Detail translates the parts of a message that the catalogue knows, and leaves out the others. complete is false if it left out any.
func (t Translator) Detail(m *Message) (text string, complete bool) { return t.translate(m, false) }

// Note translates the note of an event. It may hold a person's words, so what the catalogue does not know is kept.
func (t Translator) Note(note string) string {
	if _, _, known := t.first(note, nil); !known {
		return note
	}
	text, _ := t.translate(&Message{Text: note}, true)
	return text
}

func (t Translator) translate(m *Message, keep bool) (text string, complete bool) {
	complete, separator := true, ""
	for n, rest := 0, m.Text; rest != ""; n++ {
		part, length, known := t.first(rest, m.Parts)
		if n == maxParts {
			part, length, known = rest, len(rest), false
		}
		after := partEnd.FindString(rest[length:])
		if known || keep {
			text += separator + part
			separator = map[string]string{": ": "：", "; ": "；"}[after]
		}
		complete, rest = complete && known, rest[length+len(after):]
	}
	return text, complete
}

var (
	partEnd      = regexp.MustCompile(`: |; |$`)
	command      = regexp.MustCompile("`[^`]*`|dengbei [ -~]*")
	englishWords = regexp.MustCompile(`[a-z]{2} |[ "][a-z]{2}`)
	centreCode   = regexp.MustCompile(`^` + centreShape + `$`)
	hexID        = regexp.MustCompile(`^[0-9a-f]{12,}$`)
	identifier   = regexp.MustCompile(`^\S*[0-9/\\]\S*$`)
)

// first translates the first part of a text, and returns its length in English.
func (t Translator) first(text string, coded []Part) (part string, length int, known bool) {
	for _, p := range coded {
		if rest, ok := strings.CutPrefix(text, p.Text); ok && len(p.Text) > length && partEnd.FindStringIndex(rest)[0] == 0 {
			if translated, ok := fill(chinese, p, t.value); ok {
				part, length = translated, len(p.Text)
			}
		}
	}
	if length > 0 {
		return part, length, true
	}
	if p, ok := match(text, ofNode); ok {
		part, _ = fill(chinese, p, t.value)
		return part, len(p.Text), true
	}
	length = partEnd.FindStringIndex(text)[0]
	switch part = text[:length]; {
	case centreCode.MatchString(part):
		return t.value("centre", part), length, true
	case strings.ContainsFunc(part, func(r rune) bool { return unicode.Is(unicode.Han, r) }) && !englishWords.MatchString(command.ReplaceAllString(part, "")):
		return part, length, true
	case identifier.MatchString(part):
		return t.value("path", part), length, true
	}
	return part, length, false
}

// value shows a parameter as the name of its placeholder asks.
func (t Translator) value(name, value string) string {
	if t.Word == nil {
		return value
	}
	each := func(kind, separator string) string {
		words := strings.Split(value, separator)
		for i, w := range words {
			words[i] = t.Word(kind, w)
		}
		return strings.Join(words, "或")
	}
	switch name {
	case "id":
		if hexID.MatchString(value) {
			value = value[:12]
		}
		return "`" + value + "`"
	case "address", "path", "command", "credential", "rollback":
		return "`" + value + "`"
	case "centre", "holder", "owner", "peer":
		return t.Word("centre", value)
	case "centres":
		return each("centre", " or ")
	case "roles":
		return each("role", ", ")
	case "name", "person", "repository", "class", "result", "act":
		return t.Word(name, value)
	}
	return value
}

// Bilingual returns an error that reads as m in Chinese and then in English, and unwraps to cause. It is for a refused start, because a
// service's journal does not know its reader's language.
func (m *Message) Bilingual(cause error) error { return bilingual{m, cause} }

type bilingual struct {
	why   *Message
	cause error
}

// Error implements error.
func (b bilingual) Error() string {
	chinese, _ := Translator{}.Detail(b.why)
	return chinese + "。\n" + b.why.Text
}

// Unwrap returns the cause.
func (b bilingual) Unwrap() error { return b.cause }
