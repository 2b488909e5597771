package fournature

import (
	"embed"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"dengbei/chunkstore/digest"
	"dengbei/registry/text/typed"
)

// ErrScheme is returned for bytes that are no scheme.
var ErrScheme = errors.New("malformed inspection scheme")

// The links of DA/T 70-2018 that have a scheme.
const (
	Archiving    = "GD" // 归档
	Transfer     = "YJ" // 移交与接收
	Preservation = "BC" // 长期保存
)

// Scheme is the list of items for one link. A centre that wants other items, or others to block, makes a scheme with a version of its own.
//
// A blocking item that nobody has looked at keeps the report pending. So does an external one, blocking or not, whose service is set up
// and did not answer. A failed item fails the report, whatever it is.
type Scheme struct {
	Link     string   `yaml:"link"`      // [Archiving], [Transfer] or [Preservation]
	Version  string   `yaml:"version"`   // who changes the lists changes it
	Blocking []string `yaml:"blocking"`  // items by ID
	Others   []string `yaml:"others"`    // items by ID that do not block
	LongTerm []string `yaml:"long_term"` // formats by PUID, or "ofd", that can be kept for long (3-5)
	Refused  []string `yaml:"refused"`   // formats that are not taken at all (3-8)

	digest digest.Digest // of the bytes it was read from
}

//go:embed schemes/*.yaml
var schemeFiles embed.FS

// SchemeOf returns the scheme for a link that comes with the program.
func SchemeOf(link string) (Scheme, error) {
	b, err := schemeFiles.ReadFile("schemes/" + link + ".yaml")
	if err != nil {
		return Scheme{}, fmt.Errorf("%w: no link %q: want GD, YJ or BC", ErrScheme, link)
	}
	return ParseScheme(b)
}

// maxSchemeBytes bounds a scheme; ours take 1 KB.
const maxSchemeBytes = 1 << 20

// ParseScheme reads a scheme in YAML, or returns [ErrScheme]. Every item must be one of [Items] and stand once.
func ParseScheme(b []byte) (Scheme, error) {
	var s Scheme
	if err := parseYAML(b, &s); err != nil {
		return Scheme{}, fmt.Errorf("%w: %w", ErrScheme, err)
	}
	s.digest = digest.Of(b)
	if err := s.validate(); err != nil {
		return Scheme{}, err
	}
	return s, nil
}

// parseYAML reads one document without fields that v does not have.
func parseYAML(b []byte, v any) error {
	if len(b) > maxSchemeBytes {
		return fmt.Errorf("%d bytes, at most %d", len(b), maxSchemeBytes)
	}
	text, ok := typed.YAML(b)
	if !ok {
		return errors.New("no text in UTF-8, UTF-16 or GBK: save it as UTF-8")
	}
	dec := yaml.NewDecoder(strings.NewReader(text))
	dec.KnownFields(true)
	if err := dec.Decode(v); err != nil {
		if strings.Contains(err.Error(), "cannot start any token") { // all that the parser says of a tab
			return fmt.Errorf("indent with spaces instead of tabs, and put a value that begins with a sign in single quotes: %w", err)
		}
		return err
	}
	if err := dec.Decode(new(yaml.Node)); err != io.EOF {
		return errors.New("more than one document")
	}
	return nil
}

func (s Scheme) validate() error {
	if !slices.Contains([]string{Archiving, Transfer, Preservation}, s.Link) {
		return fmt.Errorf("%w: link %q: want GD, YJ or BC", ErrScheme, s.Link)
	}
	if s.Version == "" {
		return fmt.Errorf("%w: no version", ErrScheme)
	}
	all := slices.Concat(s.Blocking, s.Others)
	if len(all) == 0 {
		return fmt.Errorf("%w: no items", ErrScheme)
	}
	known := make(map[string]bool)
	for _, item := range Items() {
		known[item.ID] = true
	}
	for _, id := range all {
		left, ok := known[id]
		if !ok {
			return fmt.Errorf("%w: this program knows no item %q", ErrScheme, id)
		}
		if !left {
			return fmt.Errorf("%w: item %s stands twice", ErrScheme, id)
		}
		known[id] = false
	}
	if slices.Contains(all, "3-5") && len(s.LongTerm) == 0 {
		return fmt.Errorf("%w: item 3-5 needs the list long_term", ErrScheme)
	}
	return nil
}

// Name says which scheme s is.
func (s Scheme) Name() SchemeName {
	return SchemeName{Name: s.Link, Version: s.Version, Digest: s.digest}
}
