package console

import (
	"context"
	"errors"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"

	"dengbei/node/console/internal/copies"
	"dengbei/node/console/internal/menu"
	"dengbei/node/console/internal/picture"
	"dengbei/node/console/internal/tasks"
	"dengbei/node/console/internal/verdict"
	"dengbei/node/identity"
	"dengbei/node/internal/host/declaration"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/node/rpc"
)

// Every text that a page, or the code, asks for is there in every language, and none that nobody asks for.
func TestCatalogueIsComplete(t *testing.T) {
	asked := map[string]bool{}
	for _, code := range []string{"result.PASS", "result.WARN", "result.FAIL", "result.SKIP", "result.MANUAL", "result.PENDING", "role.leader", "role.voter", "role.nonvoter",
		"role.none", "role.replaced", "scope.livelihood", "scope.gov-unit", "scope.major-project", "scope.voluntary", "review.waiting", "review.approved", "review.refused", "review.done",
		"review.expired", "review.running", "review.failed", "review.interrupted", "account.active", "account.new", "account.unused", "account.locked", "account.suspended", "account.closed"} {
		asked[code] = true
	}
	for family, codes := range map[string]string{
		"role": "registrant", "weekday": "1 2 3 4 5 6 7", "phase": "state keys files verify done failed",
		"outcome": "begun done failed refused review stored_result", "class": "standard important critical", "lack": "medium certificates",
		"menu": "members", "kept": "own media set", "escrowed": "held departed uncollected uncopied outdated none unknown",
		"recoverable": "ready unwatched at_risk partial blocked empty unknown",
		"condition":   "silent unrecoverable critical unknown attention sound",
		"remedy":      "damaged recovering holder shortfall lag line paused escrow quorum draining unreachable web volume interrupted clock failure undelivered rollback",
		"drill":       "copies keys back failed not_run", "use": "open approved refused withdrawn expired used-up suspended", "imported": "entered known new refused",
		"share": "none preparing ready collected lost wanted presented", "checklist": "officers recovery sheet escrow ca address unit record copies guard notifications stand_in",
		"grounds": "4-1 4-2 4-7 X-2",
		"closed":  "request shared trade-secret withheld limits unavailable",
		"imports": "pattern_hint differences_hint name_hint most_items_hint most_bytes_hint rate_hint sure_hint" +
			" code_from_hint confirmed_volumes_hint title_from_hint path_from_hint volume_tables_hint without_files_hint",
		"find":    "items audit pages",
		"part":    "proof items transfer digests backup inspection lists report list certificate kit sheet",
		"suspect": "empty collapsed incomplete other-kind rewritten reload-failed",
		"target":  "reached open missed", "volume.state": "new ready draining drained unreachable read-only",
		"problem": "unsupported damaged encrypted limit no-page shared", "note": "text-only truncated font-missing scan-omitted incomplete",
	} {
		for _, code := range strings.Fields(codes) {
			asked[family+"."+code] = true
		}
	}
	for _, s := range menu.Sections() {
		asked["section."+s.Name] = true
		for _, t := range s.Tabs {
			asked["menu."+t.Path] = true
		}
	}
	for _, role := range identity.OfficerRoles() {
		asked["role."+string(role)] = true
	}
	for _, method := range access.Methods() {
		if access.Of(method).Review != nil || declaration.Catalogue()["en"][access.Short(method)].Label != "" { // or a second step
			asked["act."+access.Short(method)] = true
		}
	}
	for _, key := range jobKeys(t) {
		asked[key] = true
	}
	for pattern, key := range map[string]*regexp.Regexp{"pages/*.html": regexp.MustCompile(`\bt "([^"]+)"|"([a-z]+\.[a-z_]+)"`), "*.go": regexp.MustCompile(`"([a-z]+\.[a-z_]+)"`),
		"internal/[^r]*/*.go": regexp.MustCompile(`"([a-z]+\.[a-z_]+)"`)} { // jobKeys has those of package routine
		files, err := filepath.Glob(pattern)
		if err != nil || len(files) == 0 {
			t.Fatalf("%s: %v", pattern, err)
		}
		for _, file := range files {
			if strings.HasSuffix(file, "_test.go") || filepath.Base(file) == "unitkeys.go" { // which has names of files, and no text
				continue
			}
			source := strings.ReplaceAll(read(t, file), `message.New("`, "") // those codes are in the catalogue of package message
			for _, m := range key.FindAllStringSubmatch(source, -1) {
				if key := strings.Join(m[1:], ""); !slices.Contains([]string{".js", ".css", ".pdf", ".txt"}, filepath.Ext(key)) {
					asked[key] = true
				}
			}
		}
	}
	for kind := range tasks.Kinds() {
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

// A missing template shows only when its page is opened.
func TestEveryTemplateThatIsCalledExists(t *testing.T) {
	pages := newRenderer().pages
	for _, page := range pages.Templates() {
		if page.Tree == nil {
			continue
		}
		for _, m := range regexp.MustCompile(`\{\{template "([^"]+)"`).FindAllStringSubmatch(page.Tree.Root.String(), -1) {
			if pages.Lookup(m[1]) == nil {
				t.Errorf("%s calls %s, which does not exist", page.Name(), m[1])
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

func TestYearsAreDrawnByMonths(t *testing.T) {
	var days []*nodepb.Day
	for i := range 730 {
		at := time.Date(2026, 1, 1+i, 0, 0, 0, 0, time.UTC)
		days = append(days, &nodepb.Day{Day: at.Format(time.DateOnly), SizeBytes: uint64(i), LagSeconds: uint64(40 - at.Day())})
	}
	growth, lag := copies.OverTime(catalogue()["en"].span, days)
	if len(growth.Columns) != 24 || growth.Columns[0].Value != 30 || lag.Columns[0].Value != 39 {
		t.Fatalf("growth %v\nlag %v", growth, lag)
	}
	for _, c := range []picture.Chart{growth, {Columns: make([]picture.Column, 500)}, {Columns: []picture.Column{{Value: 1, Target: 1e18}}}} {
		right := 0
		for _, d := range c.Drawn() {
			if d.X <= right || d.Right > 480 || d.Width < 1 || d.TextY < 15 || d.Y+d.Height != 150 || d.Height > 0 != (d.Value > 0) {
				t.Errorf("%+v, behind %d", d, right)
			}
			right = d.Right
		}
	}
}

// What no test with a healthy node gets to see.
func TestPagesInTrouble(t *testing.T) {
	behind := &nodepb.OffsiteCopy{Newest: 2, BehindRecords: 1, Progress: &nodepb.CopyProgress{State: "fetching", LeftBytes: 600, BytesPerSecond: 2}}
	halfway := &nodepb.RecoveryProgress{Phase: "files", Done: 1, Total: 3, SinceMillis: time.Now().Add(-119 * time.Minute).UnixMilli()}
	for _, tt := range []struct {
		page string
		data any
		want string
	}{
		{"repository", copies.OwnRepository{Repository: &nodepb.Repository{}, Copies: []verdict.OffsiteCopy{{OffsiteCopy: behind}, {OffsiteCopy: &nodepb.OffsiteCopy{Newest: 1}}}}, "about 5 min left"},
		{"recovery", recoveryPage{RecoveryProgress: halfway}, "about 4 h left"},
		{"recovery", recoveryPage{Needed: true}, "has to be recovered"},
		{"network", networkPage{Status: &nodepb.StatusReply{}, Verdict: verdict.OfNetwork(nil, nil, nil), Members: []member{{MemberStatus: &nodepb.MemberStatus{}}}}, "mood bad"},
		{"audit", auditPage{Books: []*nodepb.Logbook{{}}}, "No such entry"},
		{"drills", map[string]any{"Rows": []drillRow{{Drill: &nodepb.Drill{}}}}, "do not open"},
		{"use", usePage{Use: &nodepb.Use{State: "expired"}}, "expired"},
	} {
		w := httptest.NewRecorder()
		(&console{me: &nodepb.MeReply{Role: "operator"}}).render(&visit{w: w, r: httptest.NewRequest("GET", "/", nil), l: catalogue()["en"]}, 200, tt.page, tt.data)
		if w.Code != 200 || !strings.Contains(w.Body.String(), tt.want) {
			t.Errorf("%s does not say %q:\n%s", tt.page, tt.want, w.Body)
		}
	}
}

type dueNode struct {
	nodepb.NetworkClient
	items []*nodepb.DueItem
}

func (n dueNode) Due(context.Context, *nodepb.DueRequest, ...grpc.CallOption) (*nodepb.DueReply, error) {
	return &nodepb.DueReply{Items: n.items}, nil
}

// The calendar too says that it is incomplete.
func TestWhatHasNoPageIsSaidInEveryLanguage(t *testing.T) {
	node := dueNode{items: []*nodepb.DueItem{
		{Kind: "inspection", UntilMillis: 1, Text: "such as 330100-2026-000060-3: see dengbei record inspect"}, {Kind: "failure", Text: "no policy"},
	}}
	for lang := range catalogue() {
		w, c := httptest.NewRecorder(), &console{Client: &rpc.Client{Network: node}, me: &nodepb.MeReply{Role: "operator"}}
		c.serve(w, httptest.NewRequest("GET", "/?lang="+lang, nil), (*console).calendar)
		for _, i := range node.items {
			if !strings.Contains(w.Body.String(), i.GetText()) {
				t.Errorf("%s does not say %q", lang, i.GetText())
			}
		}
	}
}

func TestCommandsAreSetOff(t *testing.T) {
	if got := commands("see `dengbei <b>`, or `"); got != "see <code>dengbei &lt;b&gt;</code>, or <code></code>" {
		t.Error(got)
	}
}

func TestSizes(t *testing.T) {
	for n, want := range map[uint64]string{0: "0 B", 999: "999 B", 1000: "1.0 kB", 999_949: "999.9 kB", 999_999: "1.0 MB", 329_000_000_000: "329.0 GB", 1 << 62: "4611.7 PB"} {
		if got := size(n); got != want {
			t.Errorf("size(%d) = %s; want %s", n, got, want)
		}
	}
}

// failingNode sends one whole file of a restore, and then fails.
type failingNode struct {
	nodepb.UsesClient
	grpc.ClientStream
	replies []*nodepb.RestoreReply
	end     error
}

func (n *failingNode) Restore(context.Context, *nodepb.RestoreRequest, ...grpc.CallOption) (nodepb.Uses_RestoreClient, error) {
	return n, nil
}

func (n *failingNode) Confirm(context.Context, *nodepb.ConfirmRestoreRequest, ...grpc.CallOption) (*nodepb.Restored, error) {
	return nil, n.end
}

func (n *failingNode) Recv() (r *nodepb.RestoreReply, _ error) {
	if len(n.replies) == 0 {
		return nil, n.end
	}
	r, n.replies = n.replies[0], n.replies[1:]
	return r, nil
}

func TestAPartOfARestoreIsNoDownload(t *testing.T) {
	for _, end := range []error{io.EOF, io.ErrClosedPipe} {
		node := &failingNode{end: end, replies: []*nodepb.RestoreReply{
			{Part: &nodepb.RestoreReply_Start{Start: &nodepb.RestoreStart{Restore: "1"}}},
			{Part: &nodepb.RestoreReply_File{File: &nodepb.RestoredFile{Number: "330100-2026-000060-3", Path: "bagit.txt", SizeBytes: 1 << 20}}},
			{Part: &nodepb.RestoreReply_Data{Data: make([]byte, 1<<20)}},
		}}
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			(&console{Client: &rpc.Client{Uses: node}}).serve(w, r, (*console).restore)
		}))
		answer, err := s.Client().PostForm(s.URL, nil)
		if err == nil {
			_, err = io.ReadAll(answer.Body)
			answer.Body.Close()
		}
		if s.Close(); !errors.Is(err, io.ErrUnexpectedEOF) || len(node.replies) > 0 {
			t.Errorf("after %v the download ends with %v", end, err)
		}
	}
}
