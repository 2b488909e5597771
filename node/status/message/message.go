// Package message gives codes and parameters to the alarms, reminders and errors that people read, and words them in English and Chinese.
//
// A message is an English text of parts joined by ": " or "; ". A part that [New] made keeps its code while the message is wrapped, sent
// and stored. Other parts, such as an error of the operating system, are only text.
//
// The catalogue is in locale/, with placeholders written {name}. The English has {name?} for a value that the Chinese leaves out.
package message

import (
	"cmp"
	"embed"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"dengbei/registry/life"
	"dengbei/registry/text/locale"
)

//go:embed locale/*.json
var files embed.FS

var catalogue = locale.Embedded(files)

const english, chinese = "en", "zh-CN"

var placeholder = regexp.MustCompile(`\{([a-z]+)(\??)\}`)

// Code is a key of the catalogue. Codes and the names of their parameters are stored and sent: add, never rename.
type Code string

// Label returns the text of a code that names a value, such as import.kind.no_files: in English for "en", and else in Chinese. A code that
// this build does not know gives the value itself.
func (c Code) Label(lang string) string {
	if lang != english {
		lang = chinese
	}
	return cmp.Or(catalogue()[lang][string(c)], string(c[strings.LastIndex(string(c), ".")+1:]))
}

var labelCode = regexp.MustCompile(`^(import\.(state|kind|advice)|gone|left)\.`)

// Params has the values of placeholders by name.
type Params map[string]string

// Part is a part of a message that has a code.
type Part struct {
	Code   Code   `json:"code"`
	Params Params `json:"params,omitempty"`
	Text   string `json:"text"` // as it stands in the message
}

// Message is an English text with those of its parts that have a code. It is an error, so that %w joins it to others. Callers must not
// change it.
type Message struct {
	Text  string `json:"text"`
	Parts []Part `json:"parts,omitempty"`
}

// New returns the message of a code. pairs are the name and the value of each placeholder. A test checks every call, so the code and the
// names must be literals.
func New(code Code, pairs ...string) *Message {
	params := paramsOf(pairs)
	text, ok := fill(english, Part{Code: code, Params: params}, func(_, value string) string { return value })
	if !ok {
		text = fmt.Sprint(code, pairs)
	}
	return single(Part{code, params, text})
}

// Worded is [New] for an English text from a package that cannot import this one. pairs has only what the Chinese needs.
func Worded(text string, code Code, pairs ...string) *Message {
	return single(Part{code, paramsOf(pairs), text})
}

func single(p Part) *Message { return &Message{p.Text, []Part{p}} }

func paramsOf(pairs []string) Params {
	if len(pairs) == 0 {
		return nil
	}
	params := Params{}
	for ; len(pairs) > 1; pairs = pairs[2:] {
		params[pairs[0]] = pairs[1]
	}
	return params
}

// fill words a part in a language. ok is false if the code is unknown or a parameter is missing.
func fill(lang string, p Part, show func(name, value string) string) (text string, ok bool) {
	text, ok = catalogue()[lang][string(p.Code)]
	text = placeholder.ReplaceAllStringFunc(text, func(written string) string {
		name := strings.Trim(written, "{?}")
		value, given := p.Params[name]
		ok = ok && given
		return show(name, value)
	})
	return text, ok
}

// Error returns the English text.
func (m *Message) Error() string { return m.Text }

// Carrier is an error that knows codes of its text.
type Carrier interface {
	error
	// Coded returns the message with the codes, or nil.
	Coded() *Message
}

// Coded implements [Carrier].
func (m *Message) Coded() *Message { return m }

// Wrap returns an error that reads "m: err" and unwraps to err.
func (m *Message) Wrap(err error) error {
	return &wrapper{&Message{fmt.Sprintf("%s: %v", m.Text, err), m.Parts}, err}
}

// Attach returns an error that reads like err and has the codes of m too. It serves callbacks that take the text of m as a string.
func (m *Message) Attach(err error) error {
	return &wrapper{&Message{fmt.Sprint(err), m.Parts}, err}
}

type wrapper struct {
	*Message
	cause error
}

func (w *wrapper) Unwrap() error { return w.cause }

// Of returns the text of err, which is not nil, with the codes of all that it wraps.
func Of(err error) *Message { return In(err.Error(), err) }

// In returns text with the parts of err that stand in it. So no parameter tells more than the text does.
func In(text string, err error) *Message {
	m := &Message{Text: text}
	m.collect(err)
	return m
}

// maxParts bounds the work on one message.
const maxParts = 40

func (m *Message) collect(err error) {
	if own := codesOf(err); own != nil {
		for _, p := range own.Parts {
			known := slices.ContainsFunc(m.Parts, func(q Part) bool { return q.Text == p.Text })
			if !known && len(m.Parts) < maxParts && utf8.ValidString(p.Text) && strings.Contains(m.Text, p.Text) {
				m.Parts = append(m.Parts, p)
			}
		}
	}
	switch err := err.(type) {
	case interface{ Unwrap() error }:
		m.collect(err.Unwrap())
	case interface{ Unwrap() []error }:
		for _, cause := range err.Unwrap() {
			m.collect(cause)
		}
	}
}

// codesOf returns the codes of err itself, or nil.
func codesOf(err error) *Message {
	switch err := err.(type) {
	case Carrier:
		return err.Coded()
	case *life.RefusedError:
		switch err.Guard {
		case life.Reasoned:
			return Worded(err.Error(), "decision.no_reason")
		case life.Sound:
			return Worded(err.Error(), "decision.not_sound")
		case life.Disinterested:
			return Worded(err.Error(), "decision.own_submission")
		}
	}
	return nil
}
