package config

import (
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"dengbei/node/internal/host/datadisk"
	"dengbei/node/status/message"
	"dengbei/registry/text/typed"
)

// keyError is about one key, such as "links.0.hours". It matches [ErrInvalid].
type keyError struct{ key, text string }

// Error implements error.
func (e *keyError) Error() string { return ErrInvalid.Error() + ": " + e.text }

// Unwrap returns [ErrInvalid].
func (e *keyError) Unwrap() error { return ErrInvalid }

func invalid(key, format string, args ...any) error {
	return &keyError{key, fmt.Sprintf(format, args...)}
}

// below says in which section, or item of a list, the key of an error lies.
func below(section string, err error) error {
	if e, ok := errors.AsType[*keyError](err); ok {
		name, _, _ := strings.Cut(section, ".")
		return &keyError{section + "." + e.key, name + ": " + e.text}
	}
	return err
}

// maxFileBytes bounds a configuration file; one is a few hundred bytes.
const maxFileBytes = 1 << 20

// Load reads the YAML file at path over [Default] and validates the result. An error about what the file says matches [ErrInvalid] and names the
// line; unknown keys are one. Relative paths in the file are relative to its directory.
func Load(path string) (c Config, err error) {
	text, err := read(path)
	if err == nil {
		c.file, err = filepath.Abs(path)
	}
	if err != nil {
		if unmounted := datadisk.CheckMounted(filepath.Dir(path)); unmounted != nil {
			err = fmt.Errorf("%w; %w", err, unmounted)
		}
		return Config{}, fmt.Errorf("read configuration %s: %w", path, err)
	}
	c, err = fromText(c.file, string(text))
	if e, ok := errors.AsType[*keyError](err); ok {
		path += c.lineOf(e.key)
	}
	if err != nil {
		return Config{}, fmt.Errorf("configuration %s: %w", path, err)
	}
	return c, nil
}

// fromText parses and validates the text of a file. After an error the result still knows the lines of its keys.
func fromText(file, text string) (Config, error) {
	c := Default()
	c.file, c.text, c.lines = file, text, map[string]int{}
	err := c.parse()
	if err == nil {
		err = c.Validate()
	}
	return c, err
}

// parse reads on behind a line "---": nothing in the file is passed over.
func (c *Config) parse() error {
	text, ok := typed.YAML([]byte(c.text))
	if !ok {
		return invalid("", "no text in UTF-8, UTF-16 or GBK: save it as UTF-8")
	}
	for documents := yaml.NewDecoder(strings.NewReader(text)); ; {
		var doc yaml.Node
		if err := documents.Decode(&doc); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return fmt.Errorf("%w: %w", ErrInvalid, message.ExplainYAML(err))
		}
		if err := c.take("", doc.Content[0], reflect.ValueOf(c).Elem(), ""); err != nil {
			return err
		}
	}
}

// Changed reports whether the file is no longer what [Load] has read.
func (c Config) Changed() bool {
	text, err := read(c.file)
	return err != nil || string(text) != c.text
}

func read(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxFileBytes+1))
	if len(text) > maxFileBytes {
		return nil, invalid("", "a device or longer than %d bytes", maxFileBytes)
	}
	return text, err
}

// lineOf returns ":12" for a key, or for the section that lacks it; nothing if the file has neither.
func (c *Config) lineOf(key string) string {
	for ; key != ""; key = key[:max(0, strings.LastIndex(key, "."))] {
		if line := c.lines[key]; line > 0 {
			return ":" + strconv.Itoa(line)
		}
	}
	return ""
}

// fields gives those of a struct that a file can set, by their keys.
func fields(t reflect.Type) iter.Seq2[string, reflect.StructField] {
	return func(yield func(string, reflect.StructField) bool) {
		for f := range t.Fields() {
			if name := f.Tag.Get("yaml"); name != "" && name != "-" && !yield(name, f) {
				return
			}
		}
	}
}

func isSection(t reflect.Type) bool {
	return t.Kind() == reflect.Struct && t != reflect.TypeFor[time.Time]()
}

func join(section, name string) string { return strings.TrimPrefix(section+"."+name, ".") }

// take sets v to what the file says of a key.
func (c *Config) take(key string, n *yaml.Node, v reflect.Value, tag reflect.StructTag) error {
	if n.Alias != nil {
		n = n.Alias
	}
	switch {
	case n.Tag == "!!null":
	case isSection(v.Type()):
		return c.takeSection(key, n, v)
	case v.Kind() == reflect.Slice:
		items := n.Content
		if n.Kind != yaml.SequenceNode {
			items = []*yaml.Node{n}
		}
		v.Set(reflect.MakeSlice(v.Type(), len(items), len(items)))
		for i, item := range items {
			key := join(key, strconv.Itoa(i))
			c.lines[key] = item.Line
			if err := c.take(key, item, v.Index(i), tag); err != nil {
				return err
			}
		}
	case n.Value == "0" && v.CanInt(): // also of a duration
		v.SetInt(0)
	case n.Decode(v.Addr().Interface()) != nil:
		return invalid(key, "%s %.40q, want %s", key, n.Value, wanted(v))
	case tag.Get("is") == "path" && v.String() != "" && !filepath.IsAbs(v.String()):
		v.SetString(filepath.Join(filepath.Dir(c.file), v.String()))
	}
	return nil
}

func (c *Config) takeSection(section string, n *yaml.Node, v reflect.Value) error {
	if n.Kind != yaml.MappingNode {
		return invalid(section, "want keys with values, as `dengbei config doc` shows them")
	}
	known := maps.Collect(fields(v.Type()))
	for pair := range slices.Chunk(n.Content, 2) {
		key := join(section, pair[0].Value)
		before := c.lines[key]
		c.lines[key] = pair[0].Line
		f, ok := known[pair[0].Value]
		if !ok {
			return invalid(key, "unknown key %.60q: `dengbei config doc` lists all", key)
		}
		if before > 0 {
			return invalid(key, "%s stands in line %d already", key, before)
		}
		if err := c.take(key, pair[1], v.FieldByIndex(f.Index), f.Tag); err != nil {
			return err
		}
	}
	return nil
}

func wanted(v reflect.Value) string {
	switch v.Interface().(type) {
	case time.Duration:
		return "a time with its unit, such as 30m or 720h"
	case time.Time:
		return "a day such as 2030-12-31"
	case bool:
		return "true or false"
	case int, int64, float64:
		return "a number"
	}
	return "a text"
}
