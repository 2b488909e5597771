package archtest

import (
	"flag"
	"fmt"
	"go/ast"
	"go/token"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// An offline set carries docs/formats and no source, so those pages have to say all that a reader needs.

var writeMessages = flag.Bool("write-messages", false, "rewrite the definitions in docs/formats/messages.md")

// computedPart stands in a string for what is known only at run time.
const computedPart = "%s"

// formatHeader also matches a header with a computed part. No page has such a one, so it has to be spelt out in the source.
var formatHeader = regexp.MustCompile(`dengbei[/-][\w%/-]+/v(\d+|%\w)`)

// textsOf joins the module's files that match a pattern.
func textsOf(t *testing.T, pattern string) string {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(root(t), pattern))
	if err != nil || len(names) == 0 {
		t.Fatalf("no file matches %s: %v", pattern, err)
	}
	var all strings.Builder
	for _, name := range names {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		all.Write(text)
	}
	return all.String()
}

// spelling returns the text of a literal, or of a sum of them.
func spelling(n ast.Node) string {
	switch n := n.(type) {
	case *ast.BasicLit:
		if text, err := strconv.Unquote(n.Value); err == nil {
			return text
		}
	case *ast.ParenExpr:
		return spelling(n.X)
	case *ast.BinaryExpr:
		if n.Op == token.ADD {
			return spelling(n.X) + spelling(n.Y)
		}
	}
	return computedPart
}

// formatHeaders returns those in a file's strings, sorted.
func formatHeaders(s source) (found []string) {
	ast.Inspect(s.file, func(n ast.Node) bool {
		if text := spelling(n); strings.Contains(text, "dengbei") {
			found = append(found, formatHeader.FindAllString(text, -1)...)
		}
		_, isImport := n.(*ast.ImportSpec)
		return !isImport
	})
	slices.Sort(found)
	return slices.Compact(found)
}

func TestFormatPagesNameEveryHeader(t *testing.T) {
	used := map[string]string{} // a file for each header
	seen := map[string]bool{}
	add := func(file string, headers []string) {
		seen[file] = true
		for _, header := range headers {
			used[header] = file
		}
	}
	for _, s := range sources(t) {
		if strings.Contains(s.path, ".pb.") { // it has no header, and its descriptor is a sum of thousands of literals
			seen[s.path] = true
			continue
		}
		add(s.path, formatHeaders(s))
	}
	for _, file := range files(t) {
		switch {
		case seen[file] || strings.HasSuffix(file, "_test.go") || strings.Contains(file, "testdata/"):
		case path.Ext(file) == ".go": // of another platform or build tag
			add(file, formatHeaders(parse(t, file, textsOf(t, file))))
		case path.Ext(file) == ".js":
			add(file, formatHeader.FindAllString(textsOf(t, file), -1))
		}
	}
	if len(used) == 0 {
		t.Fatal("no header was found")
	}

	described := formatHeader.FindAllString(textsOf(t, "docs/formats/*.md"), -1)
	for _, header := range slices.Sorted(maps.Keys(used)) {
		if !slices.Contains(described, header) {
			t.Errorf("%s has %s, which no page of docs/formats describes", used[header], header)
		}
	}
}

func TestFormatHeadersAreFound(t *testing.T) {
	got := formatHeaders(parse(t, "x.go", `package x
		import "dengbei/imported/v2"
		// dengbei/comment/v1
		var _ = f("dengbei/a/v10\n%s", "dengbei/" + ("b" + "/v1") + x, "dengbei/" + x + "/v1", "dengbei/c/v%d", "dengbei-d/v1", "dengbei/record.json")`))
	if want := []string{"dengbei-d/v1", "dengbei/%s/v1", "dengbei/a/v10", "dengbei/b/v1", "dengbei/c/v%d"}; !slices.Equal(got, want) {
		t.Errorf("found %q; want %q", got, want)
	}
}

func TestFormatPagesListEveryStateKey(t *testing.T) {
	kinds := regexp.MustCompile(`(?m)^\t(key\w+) += ('.'|0x\w\w)`).FindAllStringSubmatch(textsOf(t, "registry/keys.go"), -1)
	if len(kinds) == 0 {
		t.Fatal("no kind of key was found")
	}
	page, asCell := textsOf(t, "docs/formats/registry.md"), strings.NewReplacer("'", "`", "|", `\|`)
	for _, kind := range kinds {
		if !strings.Contains(page, "\n| "+asCell.Replace(kind[2])+" |") {
			t.Errorf("docs/formats/registry.md has no row for %s, %s", kind[1], kind[2])
		}
	}
}

// protoDefinition matches a top-level message or enumeration with its comment, and captures its name.
var protoDefinition = regexp.MustCompile(`(?m)^(?://.*\n)*(?:message|enum) (\w+) \{(?:\}|(?s:.*?)^\})`)

// storedNodeMessages returns the definitions of the API's messages that are stored too, and of those in their fields.
func storedNodeMessages(t *testing.T) (stored []string) {
	byName := map[string]string{}
	for _, m := range protoDefinition.FindAllStringSubmatch(textsOf(t, "node/nodepb/*.proto"), -1) {
		byName[m[1]] = m[0]
	}
	fieldType := regexp.MustCompile(`(\w+)>? \w+ = \d`)
	names := []string{"UseRequest", "SubmittedPackage", "DisposedRecord", "Appointed", "StandInDecision", "StaffReport"}
	for i := 0; i < len(names); i++ {
		definition, ok := byName[names[i]]
		if !ok {
			t.Fatalf("node/nodepb has no message %s", names[i])
		}
		stored = append(stored, definition)
		for _, field := range fieldType.FindAllStringSubmatch(definition, -1) {
			if byName[field[1]] != "" && !slices.Contains(names, field[1]) {
				names = append(names, field[1])
			}
		}
	}
	return stored
}

func TestFormatPagesDefineStoredMessages(t *testing.T) {
	const name = "docs/formats/messages.md"
	section := func(title, protoPackage string, definitions []string) string {
		return fmt.Sprintf("\n## %s\n\n```proto\nsyntax = \"proto3\";\npackage %s;\n\n%s\n```\n", title, protoPackage, strings.Join(definitions, "\n\n"))
	}
	page := textsOf(t, name)
	want, _, _ := strings.Cut(page, "\n## ")
	want += section("Registry", "dengbei.registry.v1", protoDefinition.FindAllString(textsOf(t, "registry/registrypb/*.proto"), -1))
	want += section("Node", "dengbei.node.v1", storedNodeMessages(t))

	if *writeMessages {
		if err := os.WriteFile(filepath.Join(root(t), name), []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if page != want {
		t.Errorf("%s differs from the proto files: run `go test ./node/internal/archtest -run %s -write-messages`", name, t.Name())
	}
}
