package config

import (
	"embed"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"reflect"
	"strings"
	"sync"
	"time"

	"dengbei/registry/text/locale"
)

// Setting is one key with its value.
type Setting struct {
	Key     string `json:"key"`   // such as "peer.listen"
	Value   string `json:"value"` // as YAML has it on one line; what may be a secret or a person is left out
	Default string `json:"default"`
	Line    int    `json:"line"` // of the file; 0: it says nothing of this
}

// File returns the absolute path that [Load] has read.
func (c Config) File() string { return c.file }

// Settings returns all that hold, in the order of the manual. A list is one.
func (c Config) Settings() (all []Setting) {
	var add func(section string, v, usual reflect.Value)
	add = func(section string, v, usual reflect.Value) {
		for name, f := range fields(v.Type()) {
			key, v, usual := join(section, name), v.FieldByIndex(f.Index), usual.FieldByIndex(f.Index)
			if isSection(f.Type) {
				add(key, v, usual)
			} else {
				all = append(all, Setting{key, show(v, f.Tag), show(usual, f.Tag), c.lines[key]})
			}
		}
	}
	add("", reflect.ValueOf(c), reflect.ValueOf(Default()))
	return all
}

func show(v reflect.Value, tag reflect.StructTag) string {
	var parts []string
	switch {
	case tag.Get("is") == "private" && v.Len() > 0:
		return `"…"`
	case isSection(v.Type()):
		for name, f := range fields(v.Type()) {
			if x := v.FieldByIndex(f.Index); !x.IsZero() {
				parts = append(parts, name+": "+show(x, f.Tag))
			}
		}
		return "{" + strings.Join(parts, ", ") + "}"
	case v.Kind() == reflect.Slice:
		for _, item := range v.Seq2() {
			parts = append(parts, show(item, tag))
		}
		return "[" + strings.Join(parts, ", ") + "]"
	case v.Kind() == reflect.String:
		return fmt.Sprintf("%q", v)
	}
	if day, ok := v.Interface().(time.Time); ok {
		return day.Format(time.DateOnly)
	}
	return strings.NewReplacer("h0m0s", "h", "m0s", "m").Replace(fmt.Sprint(v))
}

// The comments of the structs are the English manual.
//
//go:embed config.go accounts.go conversion.go import.go links.go network.go notifications.go oidc.go signer.go viewer.go volumes.go zh-CN.json
var sources embed.FS

// explanations has them by language, and there by "Type.Field".
var explanations = sync.OnceValue(func() map[string]map[string]string {
	english := map[string]string{}
	chinese, failed := locale.Read(sources, "zh-CN.json")
	files, err := fs.Glob(sources, "*.go")
	failed = errors.Join(failed, err)
	for _, name := range files {
		text, err := sources.ReadFile(name)
		failed = errors.Join(failed, err, readComments(text, english))
	}
	if failed != nil {
		panic("config: " + failed.Error()) // they are part of the program
	}
	return map[string]map[string]string{"zh-CN": chinese, "en": english}
})

func readComments(source []byte, into map[string]string) error {
	file, err := parser.ParseFile(token.NewFileSet(), "", source, parser.ParseComments)
	if err != nil {
		return err
	}
	within := ""
	for n := range ast.Preorder(file) {
		if t, ok := n.(*ast.TypeSpec); ok {
			within = t.Name.Name
		} else if f, ok := n.(*ast.Field); ok && f.Tag != nil {
			name, text := f.Names[0].Name, strings.TrimSpace(f.Doc.Text()+f.Comment.Text())
			if rest, ok := strings.CutPrefix(text, name); ok {
				text = reflect.StructTag(strings.Trim(f.Tag.Value, "`")).Get("yaml") + rest
			}
			into[within+"."+name] = text
		}
	}
	return nil
}

// Explain says in a language, zh-CN or en, what the key of a [Setting] or its section means; nothing for a key that there is not.
func Explain(key, lang string) (text string) {
	t := reflect.TypeFor[Config]()
	for name := range strings.SplitSeq(key, ".") {
		if !isSection(t) {
			return ""
		}
		f, ok := maps.Collect(fields(t))[name]
		if !ok {
			return ""
		}
		text, t = explanations()[lang][t.Name()+"."+f.Name], f.Type
	}
	return text
}

// Manual returns a configuration file that explains every key in 中文 and English. Explanations stand behind "## ", and keys with their
// defaults behind "# "; of a list of sections one empty item is shown.
func Manual() string {
	var b strings.Builder
	b.WriteString("## 节点配置。去掉行首的“# ”即生效；改后运行 dengbei config check，再重启节点。\n" +
		"## A node's configuration. Take \"# \" away to set a key; then run dengbei config check, and restart the node.\n")
	manual(&b, reflect.ValueOf(Default()), "")
	return b.String()
}

func manual(b *strings.Builder, v reflect.Value, indent string) {
	for name, f := range fields(v.Type()) {
		if indent == "" {
			b.WriteString("\n")
		}
		for _, lang := range []string{"zh-CN", "en"} {
			for line := range strings.SplitSeq(explanations()[lang][v.Type().Name()+"."+f.Name], "\n") {
				fmt.Fprintf(b, "## %s%s\n", indent, line)
			}
		}
		switch x := v.FieldByIndex(f.Index); {
		case isSection(f.Type):
			fmt.Fprintf(b, "# %s%s:\n", indent, name)
			manual(b, x, indent+"  ")
		case f.Type.Kind() == reflect.Slice && isSection(f.Type.Elem()):
			fmt.Fprintf(b, "# %s%s:\n# %[1]s  -\n", indent, name)
			manual(b, reflect.Zero(f.Type.Elem()), indent+"    ")
		default:
			fmt.Fprintf(b, "# %s%s: %s\n", indent, name, show(x, f.Tag))
		}
	}
}
