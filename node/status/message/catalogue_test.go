package message

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// names returns the placeholders of a text in order, with or without those that only the English has.
func names(text string, englishOnly bool) (all []string) {
	for _, m := range placeholder.FindAllStringSubmatch(text, -1) {
		if englishOnly || m[2] == "" {
			all = append(all, m[1])
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func TestLanguagesAgree(t *testing.T) {
	for _, texts := range catalogue() {
		for code := range texts {
			en, zh := catalogue()[english][code], catalogue()[chinese][code]
			if en == "" || zh == "" || !slices.Equal(names(en, false), names(zh, true)) || strings.ContainsAny(placeholder.ReplaceAllString(en+zh, ""), "{}") {
				t.Errorf("%s is %q and %q; want both languages with the same placeholders", code, en, zh)
			}
		}
	}
}

// sources returns the Go files that write messages, by path.
func sources(t *testing.T) map[string]string {
	all := map[string]string{}
	for _, tree := range []string{"cmd", "node", "registry/closure.go", "registry/transfer.go"} {
		err := filepath.WalkDir(filepath.Join("..", "..", "..", tree), func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") || strings.HasSuffix(path, ".pb.go") {
				return err
			}
			b, err := os.ReadFile(path)
			all[path] = string(b)
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return all
}

// literal returns the value of a string literal, and "" for any other expression.
func literal(e ast.Expr) string {
	text, _ := strconv.Unquote(types.ExprString(e))
	return text
}

// checkSource returns the codes that a file uses, and a sentence for each wrong use.
func checkSource(t *testing.T, path, source string) (used, faults []string) {
	file, err := parser.ParseFile(token.NewFileSet(), path, source, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	use := func(lang string, args []ast.Expr) {
		code := literal(args[0])
		var given []string
		for i := 1; i < len(args); i += 2 {
			given = append(given, literal(args[i]))
		}
		slices.Sort(given)
		if text := catalogue()[lang][code]; text == "" || len(args)%2 == 0 || !slices.Equal(given, names(text, true)) {
			faults = append(faults, fmt.Sprintf("%s gets %q, and its text is %q", types.ExprString(args[0]), given, text))
		}
		used = append(used, code)
	}
	for n := range ast.Preorder(file) {
		switch n := n.(type) {
		case *ast.CallExpr:
			switch types.ExprString(n.Fun) {
			case "message.New":
				use(english, n.Args)
			case "New":
				if file.Name.Name == "message" {
					use(english, n.Args)
				}
			case "message.Worded", "Worded":
				use(chinese, n.Args[1:])
			case "add", "call.Remind":
				if len(n.Args) == 2 && alarmOrReminder.MatchString(types.ExprString(n)) && uncoded(types.ExprString(n.Args[1])) {
					faults = append(faults, types.ExprString(n)+" has no code")
				}
			}
		case *ast.KeyValueExpr:
			if types.ExprString(n.Key) == "Text" && strings.Contains(source, "nodepb.DueItem{") && strings.Contains(types.ExprString(n.Value), `"`) {
				faults = append(faults, types.ExprString(n.Value)+" has no code: use call.Remind")
			}
		}
	}
	return used, faults
}

var alarmOrReminder = regexp.MustCompile(`^add\(alarm\.|^call\.Remind`)

func uncoded(expr string) bool {
	return strings.Contains(expr, `"`) && !strings.Contains(expr, "message.New")
}

func TestSourceAndCatalogueAgree(t *testing.T) {
	var used []string
	var all strings.Builder
	for path, source := range sources(t) {
		codes, faults := checkSource(t, path, source)
		for _, fault := range faults {
			t.Errorf("%s: %s", path, fault)
		}
		used = append(used, codes...)
		all.WriteString(source)
	}
	for code, text := range catalogue()[english] {
		switch Code(code).group() {
		case "cobra": // worded by the library
		case "text": // worded in Go and kept without a code, so the English here has to follow the source
			phrases := regexp.MustCompile(`\{[a-z?]+\}|[:;,] `).Split(text, -1)
			longest := slices.MaxFunc(phrases, func(a, b string) int { return len(a) - len(b) })
			if !slices.ContainsFunc(phrases, func(p string) bool {
				return 2*len(p) >= len(longest) && strings.Contains(all.String(), strings.TrimSpace(p))
			}) {
				t.Errorf("%s: the node no longer says %q", code, text)
			}
		default:
			if !slices.Contains(used, code) && !labelCode.MatchString(code) {
				t.Errorf("%s is not used", code)
			}
		}
	}
}

func TestLabelsAreThoseOfTheProtocol(t *testing.T) {
	proto, err := os.ReadFile("../../nodepb/import.proto")
	if err != nil {
		t.Fatal(err)
	}
	var want, got []string
	for group, field := range map[string]string{"state": "state = 2", "kind": "kind = 1", "advice": "kind = 1"} {
		comment := regexp.MustCompile(`((?:  //.*\n)+)  string ` + field).FindSubmatch(proto)[1]
		for _, value := range strings.Fields(regexp.MustCompile(`\(.*?\)|//|,| or `).ReplaceAllString(string(comment), " ")) {
			want = append(want, "import."+group+"."+value)
		}
	}
	for code := range catalogue()[english] {
		if labelCode.MatchString(code) && strings.HasPrefix(code, "import.") {
			got = append(got, code)
		}
	}
	slices.Sort(want)
	if slices.Sort(got); !slices.Equal(got, want) {
		t.Errorf("labels %q; want %q", got, want)
	}
	if zh, unknown := Code("import.kind.page_count").Label(""), Code("import.kind.newer").Label("en"); zh != "页数不符" || unknown != "newer" {
		t.Errorf("labels %q and %q; want 页数不符 and newer", zh, unknown)
	}
}

func TestWrongUsesAreFound(t *testing.T) {
	for expr, want := range map[string]int{
		`message.New("link.unsteady", "centre", c)`: 0,
		`message.New("link.unknown")`:               1,
		`message.New(code)`:                         1,
		`message.New("link.unsteady")`:              1,
		`message.New("link.unsteady", "centre")`:    1,
		`message.New("link.unsteady", "holder", c)`: 1,
		`message.New("copy.stopped", "centre", c)`:  1,
		`message.Worded(text, "link.unsteady")`:     1,
		`add(alarm.Lag, errors.New("it lags"))`:     1,
		`call.Remind(item, errors.New("do it"))`:    1,
		`nodepb.DueItem{Text: "do it"}`:             1,
	} {
		if _, faults := checkSource(t, "x.go", "package p; var _ = "+expr); len(faults) != want {
			t.Errorf("%s: faults %q; want %d", expr, faults, want)
		}
	}
}
