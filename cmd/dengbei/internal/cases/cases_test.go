package cases

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"dengbei/chunkstore/chunktest"
	"dengbei/registry/intake"
)

const testToken = "a-token-of-some-length"

// bench is a port on loopback, with its store.
type bench struct {
	*Store
	t   *testing.T
	url string
}

func secretFile(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "secret")
	chunktest.Must(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

func newBench(t *testing.T) *bench {
	store, err := Open(filepath.Join(t.TempDir(), "办件 100% #1"))
	chunktest.Must(t, err)
	check := func(ctx context.Context, folder string, _ Terms) ([]intake.File, []Fault, error) {
		files, err := intake.ReadFolder(ctx, folder, intake.FolderOptions{})
		return files, nil, err
	}
	config := &Config{Listen: "127.0.0.1:0", Token: secretFile(t, "\ufeff"+testToken+"\r\n")}
	port, err := Listen(config, Job{Name: "办件", Check: check}, store, slog.New(slog.DiscardHandler))
	chunktest.Must(t, err)

	served := make(chan error)
	go func() { served <- port.Serve(t.Context()) }()
	t.Cleanup(func() {
		<-served
		chunktest.Must(t, store.Close())
	})
	return &bench{store, t, port.URL()}
}

// bodyOf takes names and values. A name that begins with @ is that of a file.
func bodyOf(fields ...string) []byte {
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	_ = form.SetBoundary("boundary")
	for pair := range slices.Chunk(fields, 2) {
		if name, isFile := strings.CutPrefix(pair[0], "@"); isFile {
			w, _ := form.CreateFormFile("file", name) // a buffer cannot fail
			_, _ = io.WriteString(w, pair[1])
		} else {
			_ = form.WriteField(pair[0], pair[1])
		}
	}
	_ = form.Close()
	return body.Bytes()
}

type reply struct {
	problem
	Answer
}

func (b *bench) send(token string, body []byte) (r reply) {
	b.t.Helper()
	req, err := http.NewRequest(http.MethodPost, b.url+"/v1/cases", bytes.NewReader(body))
	chunktest.Must(b.t, err)
	req.Header.Set("Authorization", "Bearer "+token)
	req.Header.Set("Content-Type", "multipart/form-data; boundary=boundary")
	answer, err := http.DefaultClient.Do(req)
	chunktest.Must(b.t, err)
	defer answer.Body.Close()

	chunktest.Must(b.t, json.NewDecoder(answer.Body).Decode(&r))
	r.Status = answer.StatusCode
	return r
}

func (b *bench) post(id string, more ...string) reply {
	b.t.Helper()
	return b.send(testToken, bodyOf(append([]string{"id", id, "title", "许可", "@a.txt", "同意"}, more...)...))
}

func (b *bench) wantDirectories(count int) {
	b.t.Helper()
	if found, _ := filepath.Glob(filepath.Join(b.dir, "*", "*")); len(found) != count {
		b.t.Errorf("the store has %q; want %d directories", found, count)
	}
}

// batches returns the IDs of the cases in each batch after a time.
func (b *bench) batches(after time.Duration) (all []Batch, ids []string) {
	b.t.Helper()
	chunktest.Must(b.t, b.MakeBatches(time.Now().Add(after), time.Hour))
	all, err := b.Batches()
	chunktest.Must(b.t, err)
	for _, batch := range all {
		var own []string
		for _, c := range b.casesOf(batch) {
			own = append(own, c.ID)
		}
		ids = append(ids, strings.Join(own, " "))
	}
	return all, ids
}

func (b *bench) casesOf(batch Batch) []*Case {
	all, err := b.CasesOf(batch)
	chunktest.Must(b.t, err)
	return all
}

func TestFaultsAreNamedByField(t *testing.T) {
	b := newBench(t)
	for _, tt := range [][3]string{
		{"secrecey", "XZ"}, {"secrecy", "JM"}, {"opening", "open"}, {"class", "A B"}, {"agency", "minzheng"}, {"title", "第二个"},
		{"meta.责任者", "\xc3\xf1\xd5\xfe"}, {"meta.责任者", "a\x00"}, {"meta.<a>", "b"}, {"meta.", "b"}, {"meta.题名", "b"},
		{"meta.日期", "3/5/2024"}, {"meta.保管期限", "3"}, {"meta.备注", strings.Repeat("a", maxFieldBytes+1)},
		{"@../a", "b", "file"}, {"@/a", "b", "file"}, {`@C:\a`, "b", "file"}, {"@", "b", "file"}, {"@A.TXT", "b", "file"}, {"@a.txt/b", "c", "file"},
		{"@Thumbs.db", "b", "file"}, {"@b.txt", "", "file"}, {"@" + strings.Repeat("档", 100), "b", "file"}, {"file", "b"},
	} {
		field := tt[0]
		if tt[2] != "" {
			field = tt[2]
		}
		r := b.post("1", tt[0], tt[1])
		if r.Status != http.StatusUnprocessableEntity || len(r.Faults) != 1 || r.Faults[0].Field != field || r.Faults[0].Chinese == "" {
			t.Errorf("%.40q = %+v; want one fault of %s", tt, r.problem, field)
		}
	}

	if r := b.send(testToken, bodyOf("meta.备注", "无")); len(r.Faults) != 3 {
		t.Errorf("without ID, title and file: %+v", r.Faults)
	}
	b.wantDirectories(0)
}

func TestRequestsThatStoreNothing(t *testing.T) {
	b := newBench(t)
	whole := bodyOf("id", "1", "title", "许可", "@a.txt", "同意", "@b.txt", "附件")
	if r := b.send(testToken+"x", whole); r.Reason != "TOKEN" {
		t.Errorf("with another token: %+v", r.problem)
	}
	for length := 0; length < len(whole)-len("\r\n"); length++ {
		r := b.send(testToken, whole[:length])
		for ; r.Reason == "TOO_OFTEN"; time.Sleep(10 * time.Millisecond) {
			r = b.send(testToken, whole[:length])
		}
		if r.Reason != "MALFORMED" {
			t.Errorf("a body that is cut off after %d bytes: %+v", length, r)
		}
	}

	time.Sleep(100 * time.Millisecond) // for the rate limit
	var many []string
	for i := range maxFields {
		many = append(many, "meta.备注", strconv.Itoa(i))
	}
	if r := b.post("1", many...); r.Reason != "TOO_LARGE" {
		t.Errorf("with too many fields: %+v", r.problem)
	}
	b.wantDirectories(0)
}

func TestOnlyAChangedCaseIsANewVersion(t *testing.T) {
	b := newBench(t)
	first := b.post("1", "meta.甲", "a", "meta.乙", "b")
	if again := b.post(" 1 ", "meta.乙", "b", "meta.甲", "a", "secrecy", "GK", "opening", ""); again.Answer != first.Answer || first.Version != 1 {
		t.Errorf("the same case again = %+v; want %+v", again.Answer, first.Answer)
	}
	b.wantDirectories(1)

	for i, change := range [][]string{{"meta.甲", "b"}, {"secrecy", "XZ"}, {"@b.txt", "附件"}} {
		if r := b.post("1", change...); r.Version != i+2 {
			t.Errorf("with %q it is version %d; want %d", change, r.Version, i+2)
		}
	}
}

func TestWhichCasesShareARecord(t *testing.T) {
	b := newBench(t)
	b.post("a")
	b.post("a", "meta.备注", "第二版")
	b.post("b")
	b.post("c", "secrecy", "XZ")
	b.post("d", "meta.密级", "内部")
	b.post("e", "meta.密级", "商业秘密")
	b.post("f", "opening", "OPEN")
	b.post("g", "opening", "OPEN", "meta.开放利用意见", "控制")
	b.post("h", "statement", "已解密")
	b.post("i", "agency", "330102/minzheng")
	b.post("j", "agency", "330102/minzheng")

	if _, got := b.batches(time.Minute); !slices.Equal(got, []string{"i", "j"}) {
		t.Errorf("within the period the batches are %q; want only the joint cases", got)
	}
	all, got := b.batches(time.Hour)
	if want := []string{"i", "j", "a b", "c d", "e", "f", "g", "h"}; !slices.Equal(got, want) {
		t.Fatalf("batches = %q; want %q", got, want)
	}

	registered := b.casesOf(all[2])
	for _, c := range registered {
		c.Number, c.HeldIn = "330102-2027-000001-8", "330102-2027-000001-8"
	}
	chunktest.Must(t, b.Register(all[2], registered, true))
	if all, got = b.batches(time.Hour); got[len(got)-1] != "a" || all[len(all)-1].Amends != registered[0].Number {
		t.Errorf("then the batches are %q, %+v; want the second version as an amendment", got, all)
	}
	b.wantDirectories(9)
}

func TestStartKeepsWhatWasAnswered(t *testing.T) {
	b := newBench(t)
	b.post("1")
	c, err := b.find("1", 0)
	chunktest.Must(t, err)
	chunktest.Must(t, os.Rename(b.filesOf(c), filepath.Join(b.dir, incomingName, c.dir)))
	chunktest.Must(t, os.Mkdir(filepath.Join(b.dir, incomingName, "unanswered"), 0o700))

	again, err := Open(b.dir)
	chunktest.Must(t, err)
	defer again.Close()
	if _, err := os.Stat(filepath.Join(b.dir, filesName, c.dir, c.Folder, "a.txt")); err != nil {
		t.Error(err)
	}
	b.wantDirectories(1)
}

func TestCallbackIsRepeatedUntilItIsTaken(t *testing.T) {
	b := newBench(t)
	var calls atomic.Int32
	system := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if calls.Add(1) == 1 {
			http.Redirect(w, r, "/sign-in", http.StatusFound)
		}
	}))
	defer system.Close()
	callback, err := NewCallback(&Config{Token: secretFile(t, testToken), Callback: system.URL, Secret: secretFile(t, testToken)}, b.Store, slog.New(slog.DiscardHandler))
	chunktest.Must(t, err)

	b.post("1")
	all, _ := b.batches(time.Hour)
	chunktest.Must(t, b.Dissolve(all[0], b.casesOf(all[0]), "", func(*Case) Verdict { return Verdict{State: Returned} }))
	b.wantDirectories(1) // a returned case keeps its files
	undelivered := func() int {
		n, err := Count(b.dir, true, time.Time{})
		chunktest.Must(t, err)
		return n.Undelivered
	}
	if _, err := callback.DeliverDue(t.Context()); err == nil || undelivered() != 1 || calls.Load() != 1 {
		t.Fatalf("after a redirect: %v, with %d calls", err, calls.Load())
	}

	for until := time.Now().Add(time.Minute); undelivered() > 0 && time.Now().Before(until); time.Sleep(50 * time.Millisecond) {
		_, err := callback.DeliverDue(t.Context())
		chunktest.Must(t, err)
	}
	if calls.Load() != 2 {
		t.Errorf("%d calls; want 2", calls.Load())
	}
}

func TestConfigurationKeepsCasesOffTheWire(t *testing.T) {
	for _, tt := range []struct {
		give Config
		key  string
	}{
		{Config{Listen: "7500", Token: "t"}, ""},
		{Config{Listen: "[::1]:7500", Token: "t", Callback: "http://localhost/a", Secret: "s"}, ""},
		{Config{Listen: "0.0.0.0:7500", Token: "t", Certificate: "c", Key: "k"}, ""},
		{Config{Listen: "0.0.0.0:7500", Token: "t"}, "listen"},
		{Config{Token: "t"}, "listen"},
		{Config{Listen: "7500"}, "token_file"},
		{Config{Listen: "7500", Token: "t", Callback: "http://192.0.2.1/a", Secret: "s"}, "callback"},
		{Config{Listen: "7500", Token: "t", Callback: "https://192.0.2.1/a"}, "callback"},
	} {
		var keys string
		if tt.give.Check(func(_, key string) { keys += key }); keys != tt.key {
			t.Errorf("%+v has faults at %q; want %q", tt.give, keys, tt.key)
		}
	}

	c := Config{Listen: ":7500", Token: "t"}
	if c.Check(func(string, string) {}); c.Listen != "127.0.0.1:7500" {
		t.Errorf("a port alone listens on %s", c.Listen)
	}
}

func TestWhichCaseAReasonNames(t *testing.T) {
	for id, reasons := range map[string]map[string]Mention{
		"BJ-4": {"BJ-4缺少附件": Named, "BJ-44、BJ-4有误": Named, "见 BJ-4_0123/a.txt": Named, "BJ-44 有误": Unnamed, "XBJ-4": Unnamed, "": Unnamed},
		"2": {
			"办件 2 未盖章": Named, "办件2、3有误": Named, "办件“2”有误": Named, "办件 12 有误": Unnamed,
			"第2页均未盖章": MaybeNamed, "办件 1、2 缺少附件": MaybeNamed, "其余办件2个工作日内重报": MaybeNamed, "该办件 2 月才受理": MaybeNamed,
		},
	} {
		c := &Case{ID: id, Folder: id + "_0123"}
		for reason, want := range reasons {
			if got := c.MentionIn(reason); got != want {
				t.Errorf("the mention of %s in %q is %d; want %d", id, reason, got, want)
			}
		}
	}
}
