package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const declarations = `
type Part struct{ Size int }
type Store struct {
	Name  string
	Parts []Part
	List  List[Part]
}
func (*Store) Close() error { return nil }
type Closer interface{ Close() error }
type List[T any] struct{ First T }
func (l List[T]) Head() T { return l.First }
const Limit = 3
func Open(Part) *Store { return nil }
`

const aliases = `
import "m/node/internal/store"
type Part = store.Part
type Store = store.Store
type Closer = store.Closer
type List[T any] = store.List[T]
const Limit = store.Limit
func Open(p Part) *Store { return store.Open(p) }
`

// module writes a module with the packages node, node/internal/store, and user, which exposes a type of node.
func module(t *testing.T, node, store string) string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range map[string]string{
		"go.mod":                       "module m\ngo 1.27\n",
		"node/node.go":                 "package node\n" + node,
		"node/internal/store/store.go": "package store\n" + store,
		"user/user.go":                 "package user\nimport \"m/node\"\nfunc Use(*node.Store) {}\n",
	} {
		file := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestIncompatible(t *testing.T) {
	edit := func(text, from, to string) string { return strings.Replace(text, from, to, 1) }
	released, moved := module(t, declarations, "func Helper() {}"), module(t, aliases, declarations)
	const wrapper = `type Store struct{ *store.Store }`
	wrapped := edit(edit(aliases, "type Store = store.Store", wrapper), "store.Open(p)", "&Store{store.Open(p)}")
	for _, tt := range []struct{ name, from, node, store, want string }{
		{"an internal name is removed", released, declarations, "", ""},
		{"types move behind aliases", released, aliases, declarations, ""},
		{"a function is removed", released, edit(declarations, "func Open", "func open"), "", "node.Open: removed"},
		{"a constant changes", released, aliases, edit(declarations, "= 3", "= 4"), "node.Limit: value changed"},
		{"a moved type loses a field", released, aliases, edit(declarations, "Name ", "name "), "node.Store.Name: removed"},
		{"a moved type loses a method", released, aliases, edit(declarations, ") Close", ") close"), "Close: removed"},
		{"a moved generic type loses a method", released, aliases, edit(declarations, ") Head", ") head"), "Head: removed"},
		{"a moved field changes its type", released, aliases, edit(declarations, "Size int", "Size int64"), "node.Part.Size: changed from int to int64"},
		{"a moved interface gains a method", released, aliases, edit(declarations, "interface{", "interface{ Sync();"), "Sync: added"},
		{"a type released behind an alias loses a field", moved, aliases, edit(declarations, "Name ", "name "), "Store.Name: removed"},
		{"a wrapper breaks struct literals", released, wrapped, declarations, "node.Store.Name: removed"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			changes, err := incompatible(tt.from, module(t, tt.node, tt.store), []string{"./node", "./user"})
			if got := strings.Join(changes, "\n"); err != nil || !strings.Contains(got, tt.want) || tt.want == "" && got != "" {
				t.Errorf("incompatible = %q, %v; want %q", got, err, tt.want)
			}
		})
	}
}

func TestOtherPackagesChangeFreely(t *testing.T) {
	released := module(t, declarations, "")
	without := func(text string) string { return module(t, strings.Replace(declarations, text, "", 1), "") }
	for changed, want := range map[string]int{without("const Limit = 3"): 0, without("Name  string"): 1} { // user exposes the second
		if changes, err := incompatible(released, changed, []string{"./user"}); err != nil || len(changes) != want {
			t.Errorf("incompatible = %q, %v; want %d", changes, err, want)
		}
	}
}
