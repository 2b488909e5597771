package archtest

import (
	"flag"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// namesFile lists the exported names, so that a change shows what it adds to the promise of docs/compatibility.md.
const namesFile = "exported.txt"

var writeNames = flag.Bool("write-names", false, "rewrite "+namesFile)

// exportedNames returns what a file exports, as "dir.Name" and "dir.Type.Member". Programs and generated files export nothing.
func exportedNames(s source) (names []string) {
	if s.file.Name.Name == "main" || ast.IsGenerated(s.file) {
		return nil
	}
	add := func(parts ...string) {
		if !slices.ContainsFunc(parts, func(part string) bool { return !ast.IsExported(part) }) {
			names = append(names, path.Dir(s.path)+"."+strings.Join(parts, "."))
		}
	}
	ast.Inspect(s.file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			if n.Recv == nil {
				add(n.Name.Name)
			} else {
				add(typeName(n.Recv.List[0].Type), n.Name.Name)
			}
		case *ast.ValueSpec:
			for _, name := range n.Names {
				add(name.Name)
			}
		case *ast.TypeSpec:
			add(n.Name.Name)
			for _, member := range memberNames(n.Type) {
				add(n.Name.Name, member)
			}
		default:
			return true
		}
		return false // declarations inside these are local
	})
	return names
}

// memberNames returns the fields of a struct or the methods of an interface. An embedded type counts under its own name.
func memberNames(e ast.Expr) (names []string) {
	var members []*ast.Field
	switch e := e.(type) {
	case *ast.StructType:
		members = e.Fields.List
	case *ast.InterfaceType:
		members = e.Methods.List
	}
	for _, member := range members {
		if len(member.Names) == 0 {
			names = append(names, typeName(member.Type))
		}
		for _, name := range member.Names {
			names = append(names, name.Name)
		}
	}
	return names
}

// typeName returns the name of a receiver or an embedded type, without pointer, package or type parameters.
func typeName(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return e.Sel.Name
	case *ast.StarExpr:
		return typeName(e.X)
	case *ast.IndexExpr:
		return typeName(e.X)
	case *ast.IndexListExpr:
		return typeName(e.X)
	}
	return ""
}

// promisedPackages returns those that the manual offers to other programs.
func promisedPackages(t *testing.T) (dirs []string) {
	t.Helper()
	page, err := os.ReadFile(filepath.Join(root(t), "docs", "reference", "go-packages.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, table, _ := strings.Cut(string(page), "### For other programs")
	table, _, _ = strings.Cut(table, "\n#")

	for _, m := range regexp.MustCompile("`([a-z/]+)`").FindAllStringSubmatch(table, -1) {
		dirs = append(dirs, m[1])
	}
	return dirs
}

// publicNames returns the sorted names that those packages export. It reads files without go list, which leaves out those of other platforms.
func publicNames(t *testing.T) (names []string) {
	t.Helper()
	tree := os.DirFS(root(t))
	for _, dir := range promisedPackages(t) {
		files, err := fs.Glob(tree, dir+"/*.go")
		if err != nil || len(files) == 0 {
			t.Fatalf("package %s has no files: %v", dir, err)
		}

		for _, file := range slices.DeleteFunc(files, func(name string) bool { return strings.HasSuffix(name, "_test.go") }) {
			parsed, err := parser.ParseFile(token.NewFileSet(), filepath.Join(root(t), file), nil, parser.ParseComments|parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			names = append(names, exportedNames(source{path: file, file: parsed})...)
		}
	}

	slices.Sort(names)
	return slices.Compact(names)
}

func TestExportedNamesAreListed(t *testing.T) {
	names := publicNames(t)
	if *writeNames {
		if err := os.WriteFile(namesFile, []byte(strings.Join(names, "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	text, err := os.ReadFile(namesFile)
	if err != nil {
		t.Fatal(err)
	}
	listed := strings.Fields(string(text))
	if slices.Equal(listed, names) {
		return
	}
	for _, name := range names {
		if _, found := slices.BinarySearch(listed, name); !found {
			t.Error("not listed:", name)
		}
	}
	for _, name := range listed {
		if _, found := slices.BinarySearch(names, name); !found {
			t.Error("not exported:", name)
		}
	}
	t.Errorf("the tree differs from %s. A released name stays for good: if the change is meant, run `make names`", namesFile)
}

func TestExportedNamesAreFound(t *testing.T) {
	got := exportedNames(parse(t, "a/b/c.go", `package b
		const A, b = 1, 2
		var C = func() { type Local int }
		type D[T any] struct { E, f int; *io.G }
		type H interface { I(); j() }
		type k struct { L int }
		func (*D[T]) M() { var Local int }
		func (k) N()
		func O()`))
	if want := "a/b.A a/b.C a/b.D a/b.D.E a/b.D.G a/b.H a/b.H.I a/b.D.M a/b.O"; strings.Join(got, " ") != want {
		t.Errorf("exportedNames = %q; want %s", got, want)
	}
}
