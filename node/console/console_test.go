package console

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"dengbei/node/access"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
)

// Every text that a page, or the code, asks for is there in every language, and none that nobody asks for.
func TestCatalogueIsComplete(t *testing.T) {
	asked := map[string]bool{}
	for _, code := range []string{"result.PASS", "result.WARN", "result.FAIL", "result.SKIP", "result.MANUAL", "result.PENDING", "role.leader", "role.voter", "role.nonvoter",
		"role.none", "scope.livelihood", "scope.gov-unit", "scope.major-project", "scope.voluntary", "review.waiting", "review.approved", "review.refused", "review.done",
		"review.expired", "account.active", "account.new", "account.unused", "account.locked", "account.suspended", "account.closed"} {
		asked[code] = true
	}
	for _, role := range identity.OfficerRoles() {
		asked["role."+string(role)] = true
	}
	for _, method := range access.Methods() {
		if access.Of(method).Review != nil {
			asked["act."+access.Short(method)] = true
		}
	}
	for pattern, key := range map[string]*regexp.Regexp{"pages/*.html": regexp.MustCompile(`\bt "([^"]+)"|"top" "([^"]+)"`), "*.go": regexp.MustCompile(`"([a-z]+\.[a-z_]+)"`)} {
		files, err := filepath.Glob(pattern)
		if err != nil || len(files) == 0 {
			t.Fatalf("%s: %v", pattern, err)
		}
		for _, file := range files {
			if strings.HasSuffix(file, "_test.go") {
				continue
			}
			for _, m := range key.FindAllStringSubmatch(read(t, file), -1) {
				asked[strings.Join(m[1:], "")] = true
			}
		}
	}
	for _, kind := range dueKinds(t) {
		asked["due."+kind] = true
	}
	for lang, l := range catalogue() {
		for _, key := range slices.Sorted(maps.Keys(asked)) {
			if !l.has(key) {
				t.Errorf("%s has no text for %s", lang, key)
			}
		}
		for _, key := range slices.Sorted(maps.Keys(l.texts)) {
			if !asked[key] {
				t.Errorf("%s: nobody asks for %s", lang, key)
			}
			if other := catalogue()["en"].texts[key]; strings.Count(l.texts[key], "{}") != strings.Count(other, "{}") {
				t.Errorf("%s of %s has other places for values than in en", key, lang)
			}
		}
	}
}

func read(t *testing.T, file string) string {
	t.Helper()
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// dueKinds returns those that the API names, and those that the node makes.
func dueKinds(t *testing.T) []string {
	t.Helper()
	m := regexp.MustCompile(`message DueItem \{\n  // ([^\n]+)\n`).FindStringSubmatch(read(t, filepath.Join("..", "nodepb", "node.proto")))
	if m == nil {
		t.Fatal("the API names no kinds of what is due")
	}
	kinds := strings.Split(m[1], ", ")
	files, err := filepath.Glob("../*.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		for _, m := range regexp.MustCompile(`DueItem\{+Kind: "([a-z-]+)"|kind, text = "([a-z-]+)"`).FindAllStringSubmatch(read(t, file), -1) {
			if kind := m[1] + m[2]; !slices.Contains(kinds, kind) {
				t.Errorf("%s: the API does not name the kind %s", file, kind)
			}
		}
	}
	return kinds
}

func TestSafety(t *testing.T) {
	holder := func(has uint64, fault string) *nodepb.Holder {
		return &nodepb.Holder{Sequence: has, Newest: 3, Fault: fault}
	}
	for what, tt := range map[string]struct {
		stored  uint64
		holders []*nodepb.Holder
		want    string
	}{
		"nothing is registered in it":           {0, nil, "safe.nothing"},
		"nobody holds it":                       {3, nil, "safe.alone"},
		"the only holder lags behind":           {3, []*nodepb.Holder{holder(2, "")}, "safe.alone"},
		"the only holder cannot show its copy":  {3, []*nodepb.Holder{holder(3, "no answer")}, "safe.alone"},
		"one of two cannot show its copy":       {3, []*nodepb.Holder{holder(3, ""), holder(3, "no answer")}, "safe.faulty"},
		"one has everything, another lags":      {3, []*nodepb.Holder{holder(3, ""), holder(1, "")}, "safe.all"},
		"a holder knows of more than was asked": {3, []*nodepb.Holder{holder(4, "")}, "safe.all"},
	} {
		got := safety([]ownRepository{{&nodepb.Repository{Sequence: tt.stored}, tt.holders}})
		if got.Key != tt.want {
			t.Errorf("%s: %s; want %s", what, got.Key, tt.want)
		}
	}
}

func TestSizes(t *testing.T) {
	for n, want := range map[uint64]string{0: "0 B", 999: "999 B", 1000: "1.0 kB", 999_949: "999.9 kB", 999_999: "1.0 MB", 329_000_000_000: "329.0 GB", 1 << 62: "4611.7 PB"} {
		if got := size(n); got != want {
			t.Errorf("size(%d) = %s; want %s", n, got, want)
		}
	}
}
