package settings

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"dengbei/node/config"
	"dengbei/node/durable"
	"dengbei/node/rpc"
	"dengbei/registry/text/typed"
)

// file is the configuration file as a YAML tree, so that a change keeps its comments and its other keys.
type file struct {
	path     string
	revision string
	text     string
	config   config.Config
	doc      *yaml.Node // nil if the file has several documents, which only a person should edit
}

func readFile(path string) (*file, error) {
	if path == "" {
		return nil, fmt.Errorf("the node runs without a configuration file: %w", rpc.ErrState)
	}
	raw, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", rpc.ErrState, err)
	}
	f := &file{path: path, revision: fmt.Sprintf("%x", sha256.Sum256(raw))[:16]}
	if f.config, err = config.Load(path); err != nil {
		return nil, fmt.Errorf("%w: %v", rpc.ErrState, err)
	}
	f.text, _ = typed.YAML(raw) // Load has accepted the encoding
	var doc yaml.Node
	documents := yaml.NewDecoder(strings.NewReader(f.text))
	if documents.Decode(&doc) == nil && errors.Is(documents.Decode(&yaml.Node{}), io.EOF) {
		f.doc = &doc
	}
	return f, nil
}

// writable reports whether save can replace the file. A symbolic link is left to whoever made it.
func (f *file) writable() bool {
	if info, err := os.Lstat(f.path); err != nil || !info.Mode().IsRegular() || f.doc == nil {
		return false
	}
	return writableDir(filepath.Dir(f.path))
}

func writableDir(dir string) bool {
	probe, err := os.CreateTemp(dir, ".tmp-")
	return err == nil && errors.Join(probe.Close(), os.Remove(probe.Name())) == nil
}

// node returns the value of a key such as "notifications.rules", and adds the key if it is missing.
func (f *file) node(key string) *yaml.Node {
	at := f.doc.Content[0]
	for name := range strings.SplitSeq(key, ".") {
		if at.Kind != yaml.MappingNode {
			*at = yaml.Node{Kind: yaml.MappingNode}
		}
		at = child(at, name)
	}
	return at
}

// remove takes a top-level key out of the file.
func (f *file) remove(key string) {
	root := f.doc.Content[0]
	for i := 0; i+1 < len(root.Content); i += 2 {
		if root.Content[i].Value == key {
			root.Content = slices.Delete(root.Content, i, i+2)
		}
	}
}

func child(mapping *yaml.Node, name string) *yaml.Node {
	for i := 0; i+1 < len(mapping.Content); i += 2 {
		if mapping.Content[i].Value == name {
			return mapping.Content[i+1]
		}
	}
	value := &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!null"}
	mapping.Content = append(mapping.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: name}, value)
	return value
}

// set changes a key, unless it has that value already: a default then stays a default.
func set[T comparable](f *file, key string, old, value T) error {
	if old == value {
		return nil
	}
	n := f.node(key)
	comment := n.LineComment
	err := n.Encode(value)
	n.LineComment = comment
	return err
}

// quoteFullWidth quotes the texts that [typed.YAML] would take for syntax, such as one with a Chinese comma in a list on one line.
func quoteFullWidth(n *yaml.Node) {
	if n.Kind == yaml.ScalarNode && n.Style == 0 && typed.Narrow(n.Value) != n.Value {
		n.Style = yaml.DoubleQuotedStyle
	}
	for _, below := range n.Content {
		quoteFullWidth(below)
	}
}

// save replaces the file in one step, and only with one that the node can start with.
func (f *file) save() (err error) {
	quoteFullWidth(f.doc)
	var text bytes.Buffer
	out := yaml.NewEncoder(&text)
	out.SetIndent(2)
	if err := errors.Join(out.Encode(f.doc), out.Close()); err != nil {
		return err
	}
	trial, err := os.CreateTemp(filepath.Dir(f.path), ".tmp-") // beside the file, for paths in it are relative
	if err != nil {
		return err
	}
	defer os.Remove(trial.Name())
	_, err = trial.Write(text.Bytes())
	if err := errors.Join(err, trial.Close()); err != nil {
		return err
	}
	if _, err := config.Load(trial.Name()); err != nil {
		return fmt.Errorf("%w: %v", rpc.ErrInvalid, errors.Unwrap(err))
	}
	return durable.WriteFile(f.path, text.Bytes(), 0o600, true) // a webhook's URL is a secret
}
