package message

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"sync"

	"dengbei/registry/text/locale"
)

const centreShape = `[0-9]{6}(?:-[0-9]+)?`

// shape returns what the value of a placeholder looks like in a finished text.
func shape(name string) string {
	switch name {
	case "n", "want", "places", "every", "year", "seconds", "records", "files", "bytes", "missing":
		return `[0-9.]+`
	case "centre", "holder", "owner", "peer":
		return centreShape
	case "centres":
		return `[0-9 or]+?`
	case "roles":
		return `[a-z, ]+?`
	case "id":
		return `[0-9a-f]{8,}`
	case "address", "record", "item", "date", "carrier", "set", "state", "version", "repository", "person", "class", "result", "act":
		return `[^\s;]+?`
	case "text", "volume", "location", "rule", "carriers", "scheme", "size", "file", "argument":
		return `.+?`
	}
	return `[^;]+?`
}

// pattern finds the code and parameters of a part that came without them.
type pattern struct {
	code    Code
	english func() *regexp.Regexp
	start   string // the text before the first placeholder
	names   []string
	fixed   int // length of the text without its placeholders
}

func newPattern(code, text string) pattern {
	literals, places := placeholder.Split(text, -1), placeholder.FindAllStringSubmatch(text, -1)
	p, expr := pattern{code: Code(code), start: literals[0]}, ""
	for i, literal := range literals {
		expr, p.fixed = expr+regexp.QuoteMeta(literal), p.fixed+len(literal)
		if i < len(places) {
			expr, p.names = expr+"("+shape(places[i][1])+")", append(p.names, places[i][1])
		}
	}
	end := `: |; |$`
	switch {
	case slices.Contains([]string{"text.fonds", "text.case", "text.only", "text.items"}, code): // a restore's note goes on after its selection
		end = `; for |; without a request |$`
	case strings.HasSuffix(text, "{text}"): // a person's words run to the end, whatever is in them
		end = `$`
	}
	p.english = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(?s)^(` + expr + `)(?:` + end + `)`) })
	return p
}

// released has the English of the releases that stored and sent no codes. It never changes.
var released = sync.OnceValue(func() map[string]string {
	texts, err := locale.Load(files, "released")
	if err != nil {
		panic(err) // it is part of the program
	}
	return texts
})

// patterns has the released and the present English, the most specific first.
var patterns = sync.OnceValue(func() (all []pattern) {
	for code, text := range catalogue()[english] {
		if labelCode.MatchString(code) { // never part of a message
			continue
		}
		all = append(all, newPattern(code, text))
		if former, ok := released()[code]; ok && former != text {
			all = append(all, newPattern(code, former))
		}
	}
	slices.SortStableFunc(all, func(a, b pattern) int { return cmp.Or(b.fixed-a.fixed, cmp.Compare(a.code, b.code)) })
	return all
})

// group returns what stands before the dot.
func (c Code) group() string {
	group, _, _ := strings.Cut(string(c), ".")
	return group
}

func ofNode(c Code) bool { return c.group() != "usage" && c.group() != "cobra" }

// match recognises the first part of a text.
func match(text string, among func(Code) bool) (Part, bool) {
	for _, p := range patterns() {
		if !strings.HasPrefix(text, p.start) || !among(p.code) {
			continue
		}
		m := p.english().FindStringSubmatch(text)
		if m == nil || p.start == "" && partEnd.FindString(m[2]) != "" { // the first value would hold an earlier part
			continue
		}
		params := Params{}
		for i, name := range p.names {
			params[name] = m[i+2]
		}
		return Part{p.code, params, m[1]}, true
	}
	return Part{}, false
}

// Match returns text as a message, with a code "group.…" if its first part is the English of one. It is for text that a library has worded
// or passed on.
func Match(text, group string) *Message {
	m := &Message{Text: text}
	if p, ok := match(text, func(c Code) bool { return c.group() == group }); ok {
		m.Parts = []Part{p}
	}
	return m
}
