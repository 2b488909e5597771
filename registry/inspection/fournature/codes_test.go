package fournature

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// codesInSources collects the codes of texts: arguments of find and leave calls, and code fields of problems.
func codesInSources(t *testing.T) []string {
	t.Helper()
	entries, err := os.ReadDir(".")
	if err != nil {
		t.Fatal(err)
	}
	var codes []string
	add := func(group string, e ast.Expr) {
		if lit, ok := e.(*ast.BasicLit); ok && lit.Kind == token.STRING {
			if s, err := strconv.Unquote(lit.Value); err == nil {
				codes = append(codes, group+s)
			}
		}
	}
	for _, e := range entries {
		if !strings.HasSuffix(e.Name(), ".go") || strings.HasSuffix(e.Name(), "_test.go") {
			continue
		}
		f, err := parser.ParseFile(token.NewFileSet(), e.Name(), nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(f, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.CallExpr:
				if f, ok := n.Fun.(*ast.Ident); ok && f.Name == "say" {
					add("page.", n.Args[0])
				}
				switch sel, _ := n.Fun.(*ast.SelectorExpr); {
				case sel != nil && (sel.Sel.Name == "find" || sel.Sel.Name == "note"):
					add("finding.", n.Args[0])
				case sel != nil && sel.Sel.Name == "leave":
					add("left.", n.Args[1])
				}
			case *ast.KeyValueExpr:
				if key, ok := n.Key.(*ast.Ident); ok && key.Name == "code" {
					add("finding.", n.Value)
				}
			}
			return true
		})
	}
	if len(codes) < 15 {
		t.Fatalf("only %d codes found in the sources: %v", len(codes), codes)
	}
	return codes
}

// parameters lists the parameters of a text, sorted.
func parameters(s string) []string {
	out := regexp.MustCompile(`\{[a-z]+\}`).FindAllString(s, -1)
	slices.Sort(out)
	return out
}

// TestPhrasesAreInChinese takes what checks say in English from the sources, here and in package structure, and wants it in Chinese too.
func TestPhrasesAreInChinese(t *testing.T) {
	sentence := regexp.MustCompile(`[a-z]{2,} [a-z]{2,}`)
	n := 0
	for _, pattern := range []string{"*.go", "../structure/*.go"} {
		names, err := filepath.Glob(pattern)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range names {
			if strings.HasSuffix(name, "_test.go") {
				continue
			}
			f, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
			if err != nil {
				t.Fatal(err)
			}
			ast.Inspect(f, func(node ast.Node) bool {
				call, ok := node.(*ast.CallExpr)
				if !ok {
					return true
				}
				f, ok := call.Fun.(*ast.Ident)
				if !ok || f.Name != "damaged" && f.Name != "unopened" && f.Name != "broken" && f.Name != "archiveUnread" && f.Name != "undecoded" {
					return true
				}
				ast.Inspect(call.Args[len(call.Args)-1], func(node ast.Node) bool {
					if lit, ok := node.(*ast.BasicLit); ok && lit.Kind == token.STRING {
						n++
						if s, _ := strconv.Unquote(lit.Value); sentence.MatchString(phrases().Replace(s)) {
							t.Errorf("%s: %q is not in locale/phrases.json", name, s)
						}
					}
					return true
				})
				return true
			})
		}
	}
	if n < 30 {
		t.Fatalf("only %d phrases found", n)
	}
}
