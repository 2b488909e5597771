package dualcontrol

import (
	"cmp"
	"crypto/sha256"
	"embed"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"dengbei/node/identity"
	"dengbei/node/internal/host/beijing"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/declaration"
	"dengbei/registry/certificate"
	"dengbei/registry/papers/page"
	"dengbei/registry/text/locale"
)

// The catalogue describes a request by its method's name, and a message inside it by its type's name. For a KEY of these it has:
//
//	KEY            the main text, with places for fields: {account}, or with a format {account:person}
//	KEY if FIELD   replaces the main text if the field is set
//	KEY FIELD      is added if the field is set and has no place in the main text
//	KEY !FIELD     is added if the field is not set
//
// The formats are person, centre, unit, degrees, size, start (of a long ID), count (of a list), and the name of a family of words:
// {role:role} looks up "role.custodian". That of a message is one of its fields: {records:number}. The format bare is for values that
// share a pair of quotation marks in the text. [Lines] leaves out what stands in ⟦ ⟧, and [Sentence] a label in ⟨ ⟩.
//
//go:embed locale/*.json
var localeFiles embed.FS

// catalogue joins the texts of this package with the sentence and the fields of each method's [declaration.Entry].
var catalogue = sync.OnceValue(func() map[string]map[string]string {
	all := map[string]map[string]string{}
	for lang, texts := range locale.Embedded(localeFiles)() {
		all[lang] = maps.Clone(texts)
		for method, entry := range declaration.Catalogue()[lang] {
			all[lang][method] = entry.Sentence
			for field, text := range entry.Fields {
				all[lang][method+" "+field] = text
			}
		}
	}
	return all
})

var place = regexp.MustCompile(`\{(\w+)(?::(\w+))?\}`)

// writer describes requests in one language.
type writer struct {
	texts  map[string]string
	centre string
	name   func(id string) string

	inLines bool
}

// Sentence says what a request to a centre does, with every value that it has. name is that of [Config].
func Sentence(lang, method string, request proto.Message, centre string, name func(id string) string) string {
	return writer{texts: catalogue()[lang], centre: centre, name: name}.message(method, withoutAssigned(request).ProtoReflect())
}

func (w writer) message(key string, m protoreflect.Message) string {
	fields, said := m.Descriptor().Fields(), map[string]bool{}
	fill := func(text string) string { return w.fill(text, m, said) }
	main := w.texts[key]
	for i := range fields.Len() {
		name := string(fields.Get(i).Name())
		if other, ok := w.texts[key+" if "+name]; ok && m.Has(fields.Get(i)) {
			main, said[name] = other, true
			break
		}
	}
	parts := []string{fill(main)}
	for i := range fields.Len() {
		f, name := fields.Get(i), string(fields.Get(i).Name())
		switch text, ok := w.texts[key+" "+name]; {
		case !m.Has(f), f.Message() != nil && !f.IsList() && proto.Size(m.Get(f).Message().Interface()) == 0:
			parts = append(parts, fill(w.texts[key+" !"+name]))
		case said[name]:
		case ok:
			parts = append(parts, fill(text))
		default: // a test keeps the catalogue complete, but the approver must see the value in any case
			parts = append(parts, "["+name+": "+w.field(m, f, "")+"]")
		}
	}
	return strings.Join(slices.DeleteFunc(parts, func(p string) bool { return p == "" }), w.texts["space"])
}

// fill puts fields of m into the places of a text, and notes them in said.
func (w writer) fill(text string, m protoreflect.Message, said map[string]bool) string {
	for _, parts := range place.FindAllStringSubmatch(text, -1) {
		said[parts[1]] = true
	}
	return place.ReplaceAllStringFunc(w.layOut(text), func(p string) string {
		parts := place.FindStringSubmatch(p)
		return w.field(m, m.Descriptor().Fields().ByName(protoreflect.Name(parts[1])), parts[2])
	})
}

func (w writer) field(m protoreflect.Message, f protoreflect.FieldDescriptor, format string) string {
	if !f.IsList() {
		return w.value(f, m.Get(f), format)
	}
	list := m.Get(f).List()
	if format == "count" {
		return strconv.Itoa(list.Len())
	}
	values := make([]string, list.Len())
	for i := range values {
		values[i] = w.value(f, list.Get(i), format)
	}
	if w.inLines && f.Message() != nil && format == "" {
		label := ""
		if len(values) > 0 && strings.Contains(values[0], "\t") { // each has labels of its own, and the next must not stand under the last
			label = w.texts["label.action"]
		}
		return strings.Join(values, "\n"+label+"\t")
	}
	return strings.Join(values, w.texts["comma"])
}

func (w writer) value(f protoreflect.FieldDescriptor, v protoreflect.Value, format string) string {
	switch name := string(f.Name()); {
	case f.Kind() == protoreflect.MessageKind && format != "":
		inner := f.Message().Fields().ByName(protoreflect.Name(format))
		return w.field(v.Message(), inner, map[string]string{"prepared_by": "person"}[format])
	case f.Kind() == protoreflect.MessageKind:
		return w.message(string(f.Message().Name()), v.Message())
	case f.Kind() == protoreflect.StringKind:
		return w.text(v.String(), format)
	case f.Kind() == protoreflect.BytesKind:
		sum := sha256.Sum256(v.Bytes())
		if key, err := identity.RequestKeySHA256(v.Bytes()); err == nil && name == "csr" {
			sum = key
		}
		return fmt.Sprintf("%X %X %X %X", sum[0:2], sum[2:4], sum[4:6], sum[6:8])
	case strings.HasSuffix(name, "_millis"):
		return time.UnixMilli(v.Int()).In(beijing.Zone).Format("2006-01-02 15:04")
	case strings.HasSuffix(name, "_seconds") && f.Kind() == protoreflect.Uint64Kind:
		return w.duration(int64(v.Uint()))
	case strings.HasSuffix(name, "_seconds"):
		return w.duration(v.Int())
	case format == "size":
		return page.Size(uint64(max(v.Int(), 0)))
	case format == "degrees":
		return strconv.FormatFloat(float64(v.Int())/1e6, 'f', -1, 64) + "°"
	}
	return cmp.Or(w.texts[format+"."+v.String()], v.String())
}

// plain matches identifiers that need no quotation marks.
var plain = regexp.MustCompile(`^[\w./@-]+$`)

// text shows a name or a word for a value that has one. Anything else is quoted, so that it cannot pass for a part of the sentence.
func (w writer) text(value, format string) string {
	if word, ok := w.texts[format+"."+value]; ok {
		return word
	}
	var name string
	switch format {
	case "person":
		name = w.name(call.AccountOf(identity.Subject{Account: value, Code: w.centre}))
	case "centre", "unit":
		name = w.name(value)
	case "bare":
		return quotes.Replace(certificate.Printable(value))
	case "start":
		value = fmt.Sprintf("%.12s", value)
	}
	if name != "" && plain.MatchString(value) { // two may have the same name
		return w.quote(name) + w.format("aside", strings.TrimPrefix(value, w.centre+"/"))
	}
	return w.quote(value)
}

var quotes = strings.NewReplacer("“", "‘", "”", "’", `"`, "'")

func (w writer) quote(text string) string {
	return "“" + quotes.Replace(certificate.Printable(text)) + "”"
}

func (w writer) format(key, value string) string {
	return strings.Replace(w.texts[key], "{}", value, 1)
}

// duration is exact, in the largest unit that divides it.
func (w writer) duration(seconds int64) string {
	unit, size := "second", int64(1)
	switch {
	case seconds%86400 == 0:
		unit, size = "day", 86400
	case seconds%3600 == 0:
		unit, size = "hour", 3600
	case seconds%60 == 0:
		unit, size = "minute", 60
	}
	if seconds != size {
		unit += "s"
	}
	return w.format(unit, strconv.FormatInt(seconds/size, 10))
}
