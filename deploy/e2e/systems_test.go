//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime/multipart"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
)

const officeToken, officeSecret = "token-of-the-office-system", "secret-of-the-office-system"

const takenCode = "J001-WS·2026·Y-0001"

// caseOutcome is what an agent says of a case, or of a request that it refuses.
type caseOutcome struct {
	ID, State, Number, Item, Proof, Reason string
	Version                                int
	ReceivedAt                             string `json:"received_at"`
	Safe                                   bool
	Reasons                                []string
	Faults                                 []struct{ Field, File, Message string }
}

// office is a unit's agent, and the system that posts cases to it.
type office struct {
	*network.Network
	centre                   *network.Centre
	dir, address, callbackAt string
	client                   *http.Client
	agent                    *exec.Cmd
	callback                 *http.Server

	mu   sync.Mutex
	told map[string][]caseOutcome // by case ID
}

// officeNetwork is a county with the default policy, and a city that holds its copies.
func officeNetwork(t *testing.T) (*network.Network, *network.Centre) {
	if os.Getenv(network.EnvRun) != "1" {
		t.Skipf("starts several processes: set %s=1 to run it", network.EnvRun)
	}
	n := network.Start(t, programs, []network.Spec{
		{Code: "330100", Name: "杭州市", Voter: true, Bare: true, Majority: true},
		{Code: "330102", Name: "上城区", Holders: []string{"330100"}},
	})
	county := n.Centres[1]
	must(t, n.CLI(t.Context(), nil, "policy", "auto-approve", "--config", county.File, "--name", "routine"))
	return n, county
}

func newOffice(t *testing.T, period time.Duration) *office {
	n, county := officeNetwork(t)
	ports := freeAddresses(t, 2)
	o := &office{
		Network: n, centre: county, dir: t.TempDir(), address: ports[0], callbackAt: ports[1], told: map[string][]caseOutcome{},
		client: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 20}},
	}

	config := fmt.Sprintf("node: %s\ncredential: %s\nstate: state\njobs:\n  - name: 办件\n    cases: {listen: %q, token_file: token, period: %s, callback: %q, secret_file: secret}\n",
		county.Config.Peer.Listen, n.Path("registrants", county.Code), o.address, period, "http://"+o.callbackAt)
	for name, text := range map[string]string{"agent.yaml": config, "token": officeToken + "\r\n", "secret": officeSecret} {
		must(t, os.WriteFile(filepath.Join(o.dir, name), []byte(text), 0o600))
	}
	o.startCallback(t)
	o.startAgent(t)
	t.Cleanup(func() {
		o.killAgent()
		o.callback.Close()
		o.client.CloseIdleConnections()
		if log, _ := os.ReadFile(filepath.Join(o.dir, "state", "agent.log")); t.Failed() {
			t.Logf("agent.log ends with:\n%s", log[max(0, len(log)-4000):])
		}
	})
	return o
}

func (o *office) startAgent(t *testing.T) {
	o.agent = exec.Command(programs.Dengbei, "agent", "run", "--config", filepath.Join(o.dir, "agent.yaml"))
	must(t, o.agent.Start())
	network.Until(t, time.Minute, "the agent listens", func(context.Context) error {
		conn, err := net.Dial("tcp", o.address)
		if err == nil {
			conn.Close()
		}
		return err
	})
}

func (o *office) killAgent() {
	_ = o.agent.Process.Signal(syscall.SIGKILL)
	_ = o.agent.Wait()
}

// startCallback checks signatures as the vendor's page says.
func (o *office) startCallback(t *testing.T) {
	listener, err := net.Listen("tcp", o.callbackAt)
	must(t, err)
	o.callback = &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			panic(http.ErrAbortHandler)
		}
		mac := hmac.New(sha256.New, []byte(officeSecret))
		fmt.Fprintf(mac, "%s.%s.%s", r.Header.Get("Webhook-Id"), r.Header.Get("Webhook-Timestamp"), body)

		var told caseOutcome
		if r.Header.Get("Webhook-Signature") != "v1,"+base64.StdEncoding.EncodeToString(mac.Sum(nil)) || json.Unmarshal(body, &told) != nil {
			t.Errorf("a call is not signed, or no outcome: %s", body)
		}
		o.mu.Lock()
		defer o.mu.Unlock()
		o.told[told.ID] = append(o.told[told.ID], told)
	})}
	go o.callback.Serve(listener)
}

func (o *office) ask(ctx context.Context, method, path, mediaType string, body io.Reader) (status int, said caseOutcome, _ error) {
	req, err := http.NewRequestWithContext(ctx, method, "http://"+o.address+path, body)
	if err != nil {
		return 0, said, err
	}
	req.Header.Set("Authorization", "Bearer "+officeToken)
	req.Header.Set("Content-Type", mediaType)
	answer, err := o.client.Do(req)
	if err != nil {
		return 0, said, err
	}
	defer answer.Body.Close()

	err = json.NewDecoder(answer.Body).Decode(&said)
	return answer.StatusCode, said, err
}

// post sends a case with further names and values. A name that begins with @ is that of a file.
func (o *office) post(ctx context.Context, id string, fields ...string) (int, caseOutcome, error) {
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	for pair := range slices.Chunk(append([]string{"id", id, "title", "食品经营许可"}, fields...), 2) {
		if name, isFile := strings.CutPrefix(pair[0], "@"); isFile {
			w, _ := form.CreateFormFile("file", name) // a buffer cannot fail
			io.WriteString(w, pair[1])
		} else {
			form.WriteField(pair[0], pair[1])
		}
	}
	form.Close()
	return o.ask(ctx, http.MethodPost, "/v1/cases", form.FormDataContentType(), &body)
}

func (o *office) store(t *testing.T, id string, fields ...string) caseOutcome {
	t.Helper()
	status, said, err := o.post(t.Context(), id, fields...)
	if err != nil || status != http.StatusAccepted {
		t.Fatalf("post %s = %d %+v, %v", id, status, said, err)
	}
	return said
}

// outcome waits until the callback has heard of a version in some state.
func (o *office) outcome(t *testing.T, id string, version int, state string) (told caseOutcome) {
	t.Helper()
	network.Until(t, time.Minute, fmt.Sprintf("version %d of %s is %s", version, id, state), func(ctx context.Context) error {
		o.mu.Lock()
		all := slices.Clone(o.told[id])
		o.mu.Unlock()
		for _, told = range slices.Backward(all) {
			if told.Version == version && told.State == state {
				return nil
			}
		}
		_, now, err := o.ask(ctx, http.MethodGet, "/v1/cases?id="+url.QueryEscape(id), "", nil)
		return fmt.Errorf("it is %s %q, %v", now.State, now.Reasons, err)
	})
	return told
}

// undecided waits until so many submissions are left to an officer.
func (o *office) undecided(t *testing.T, count int) (all []*nodepb.Submission) {
	t.Helper()
	network.Until(t, time.Minute, "submissions wait for an officer", func(ctx context.Context) error {
		r, err := o.centre.Registrar.Submissions.List(ctx, &nodepb.ListSubmissionsRequest{State: "inspected"})
		if all = r.GetSubmissions(); err == nil && len(all) != count {
			err = fmt.Errorf("%d wait; want %d", len(all), count)
		}
		return err
	})
	return all
}

func (o *office) officer(t *testing.T, args ...string) {
	t.Helper()
	must(t, o.CLI(t.Context(), nil, append(args, "--config", o.centre.File)...))
}

func (o *office) items(t *testing.T) (all []*nodepb.Item) {
	t.Helper()
	for req := (&nodepb.ListItemsRequest{Limit: 1000}); ; {
		r, err := o.centre.Registrar.ItemSearch.List(t.Context(), req)
		must(t, err)
		for _, hit := range r.GetHits() {
			all = append(all, hit.GetItem())
		}
		if req.After = r.GetNext(); req.GetAfter() == "" {
			return all
		}
	}
}

func TestSystemArchivesCases(t *testing.T) {
	t.Parallel()
	o := newOffice(t, 2*time.Second)
	for _, part := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"Page", o.followThePage}, {"Faults", o.faultsAtOnce}, {"Sharing", o.shareRecords}, {"Amendment", o.amend}, {"Split", o.splitOff},
		{"Endings", o.endCases}, {"Repeated", o.repeatAtTheCentre},
	} {
		if !t.Run(part.name, part.run) {
			return
		}
	}
}

// followThePage runs the curl command and the Java program of the vendor's page, and verifies the proof offline.
func (o *office) followThePage(t *testing.T) {
	needs(t, "curl")
	block := func(language, kind string) string {
		page, err := os.ReadFile(filepath.Join("..", "..", "docs", "handbook", language, "systems.md"))
		must(t, err)
		return string(regexp.MustCompile("(?s)```" + kind + "\n(.*?)```").FindSubmatch(page)[1])
	}
	if block("zh", "sh") != block("en", "sh") || block("zh", "java") != block("en", "java") || strings.Count(block("zh", "java"), "\n") > 40 {
		t.Error("the pages have different programs, or the one in Java has more than 40 lines")
	}

	dir := t.TempDir()
	run := func(args ...string) (said caseOutcome) {
		cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), "DENGBEI_AGENT=http://"+o.address, "DENGBEI_TOKEN="+officeToken)
		out, err := cmd.Output()
		if err != nil || json.Unmarshal(out, &said) != nil || said.State != "registered" {
			t.Fatalf("%s: %v: %s", args[0], err, out)
		}
		return said
	}
	proof, policy := filepath.Join(dir, "case.item-proof"), filepath.Join(t.TempDir(), "policy.txt")
	must(t, os.WriteFile(proof, []byte(run("sh", "-c", block("zh", "sh")).Proof), 0o600))
	o.officer(t, "policy", "get", "-o", policy)
	if out, err := exec.Command(programs.Verify, proof, "--policy", policy, "--files", dir).CombinedOutput(); err != nil {
		t.Errorf("dengbei-verify: %v: %s", err, out)
	}

	needs(t, "java")
	must(t, os.WriteFile(filepath.Join(dir, "Archive.java"), []byte(block("zh", "java")), 0o600))
	if said := run("java", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData", "Archive.java", "BJ-2027-0002", "食品经营许可", "决定书.txt"); !strings.Contains(said.Proof, "决定书.txt") {
		t.Errorf("the proof lacks the file: %s", said.Proof)
	}
}

func (o *office) faultsAtOnce(t *testing.T) {
	for field, fields := range map[string][]string{
		"file": {"@通知.txt", "机密★10年\n\n关于某事的通知\n"},
		"meta": {"@a.txt", "同意", "meta.密级", "机密"},
	} {
		status, said, err := o.post(t.Context(), "secret", fields...)
		if err != nil || status != http.StatusUnprocessableEntity || len(said.Faults) == 0 || said.Faults[0].Field != field {
			t.Errorf("post %q = %d %+v, %v; want a fault of %s", fields, status, said, err, field)
		}
	}
	if left, _ := filepath.Glob(filepath.Join(o.dir, "state", "*", "cases", "*", "*", "secret*")); len(left) > 0 {
		t.Errorf("refused cases are left: %q", left)
	}
}

func (o *office) shareRecords(t *testing.T) {
	first := o.store(t, "A-1", "@决定书.txt", "同意", "meta.责任者", "市场监管局", "meta.文种", "决定")
	o.store(t, "A-2", "@决定书.txt", "同意")
	o.store(t, "coded", "@a.txt", "同意", "meta.档号", takenCode)
	o.store(t, "A-3", "@决定书.txt", "同意", "@申请材料/申请表.txt", "申请")
	o.store(t, "internal", "@决定书.txt", "同意", "meta.密级", "内部")
	o.store(t, "joint", "@决定书.txt", "同意", "agency", o.centre.Registrant.ID)

	numbers := map[string]string{}
	for _, id := range []string{"A-1", "A-2", "A-3", "internal", "joint"} {
		told := o.outcome(t, id, 1, "registered")
		if numbers[id] = told.Number; !strings.Contains(told.Proof, "办件/"+id) || id != "A-2" && strings.Contains(told.Proof, "办件/A-2") {
			t.Errorf("the proof of %s is not of that case alone: %s", id, told.Proof)
		}
	}
	if numbers["A-1"] != numbers["A-2"] || numbers["A-1"] != numbers["A-3"] || numbers["A-1"] == numbers["internal"] || numbers["A-1"] == numbers["joint"] {
		t.Errorf("records = %v; want one for the three alike, and others for the rest", numbers)
	}

	again := o.store(t, "A-1", "meta.文种", "决定", "meta.责任者", "市场监管局", "@决定书.txt", "同意")
	if again.Version != 1 || again.ReceivedAt != first.ReceivedAt {
		t.Errorf("the same case again = %+v; want %+v", again, first)
	}
}

// amend changes two cases of one record, one after the other. The first then has just the files and the title of its neighbour.
func (o *office) amend(t *testing.T) {
	before := map[string]string{}
	for _, id := range []string{"A-1", "A-2", "A-3"} {
		before[id] = o.outcome(t, id, 1, "registered").Item
	}

	o.store(t, "A-3", "@决定书.txt", "同意")
	lacking := o.undecided(t, 1)[0].GetId()
	o.store(t, "A-1", "@新决定.txt", "不同意", "@决定书.txt", "同意")
	o.officer(t, "record", "accept", lacking, "--same-items")
	third := o.outcome(t, "A-3", 2, "registered").Item
	o.officer(t, "record", "accept", o.undecided(t, 1)[0].GetId())
	first := o.outcome(t, "A-1", 2, "registered").Item

	network.Until(t, time.Minute, "the search has each case once", func(context.Context) error {
		var ids []string
		for _, it := range o.items(t) {
			if strings.HasPrefix(it.GetFiles()[0].GetPath(), "A-") {
				ids = append(ids, it.GetId())
			}
		}
		if slices.Sort(ids); !slices.Equal(ids, []string{before["A-2"], third, first}) {
			return fmt.Errorf("items %q; want %s, %s and %s", ids, before["A-2"], third, first)
		}
		return nil
	})
}

func (o *office) splitOff(t *testing.T) {
	o.store(t, "B-1", "@a.txt", "一")
	o.store(t, "B-2", "@a.txt", "二", "meta.档号", takenCode)
	o.store(t, "B-3", "@a.txt", "三")
	for _, id := range []string{"B-4", "B-44"} {
		o.store(t, id, "@a.txt", id, "meta.办结时间", "2020-01-01") // too late, which is a warning
	}
	if first, third := o.outcome(t, "B-1", 1, "registered"), o.outcome(t, "B-3", 1, "registered"); first.Number != third.Number {
		t.Errorf("the sound cases have the records %s and %s; want one", first.Number, third.Number)
	}

	for _, s := range o.undecided(t, 2) {
		reason := map[uint64]string{2: "档号重复", 4: "B-4的办结时间有误"}[s.GetFiles()]
		o.officer(t, "record", "return", s.GetId(), "--reason", reason)
	}
	if told := o.outcome(t, "B-2", 1, "returned"); !slices.Equal(told.Reasons, []string{"档号重复"}) {
		t.Errorf("reasons = %q", told.Reasons)
	}
	o.outcome(t, "B-4", 1, "returned")
	o.officer(t, "record", "accept", o.undecided(t, 1)[0].GetId())
	o.outcome(t, "B-44", 1, "registered")

	o.store(t, "B-2", "@a.txt", "二")
	o.outcome(t, "B-2", 2, "registered")

	for _, id := range []string{"7", "2"} {
		o.store(t, id, "@a.txt", "第"+id, "meta.办结时间", "2020-01-01")
	}
	o.officer(t, "record", "refuse", o.undecided(t, 1)[0].GetId(), "--reason", "办件 7 不予受理，其余办件2个工作日内重报")
	o.outcome(t, "7", 1, "refused")
	o.outcome(t, "2", 1, "returned")
	o.store(t, "2", "@a.txt", "第2", "meta.办结时间", "2020-01-01")
	o.officer(t, "record", "accept", o.undecided(t, 1)[0].GetId())
	o.outcome(t, "2", 2, "registered")
}

// endCases has officers cancel one record, purge another, and purge a case out of a third before it is safe.
func (o *office) endCases(t *testing.T) {
	o.store(t, "E-1", "@a.txt", "留下")
	o.store(t, "E-2", "@隐秘的名字.txt", "清除")
	o.store(t, "E-3", "@a.txt", "注销", "secrecy", "XZ")
	o.store(t, "E-4", "@隐秘的名字.txt", "全部清除", "agency", o.centre.Registrant.ID) // a joint case has its own record
	purged, cancelled := o.outcome(t, "E-2", 1, "registered").Item, o.outcome(t, "E-3", 1, "registered").Number
	purgedWhole := o.outcome(t, "E-4", 1, "registered").Number

	deputy := o.Path("deputy")
	o.centre.AddOfficer(t, "deputy", identity.Registrar, deputy)
	approve := func(args ...string) func(context.Context) error {
		return func(ctx context.Context) error {
			return o.Alone(ctx, "", nil, append(args, "--node", o.centre.Config.Peer.Listen, "--credential", deputy)...)
		}
	}
	o.officer(t, "record", "cancel", cancelled, "--reason", "误登记")
	must(t, approve("record", "approve-cancellation", cancelled)(t.Context()))
	for _, id := range []string{purged, purgedWhole} {
		o.officer(t, "record", "purge", id, "--reason", "保密局通知")
		network.Until(t, time.Minute, "the purge is approved", approve("record", "approve-purge", id))
	}

	splitEscrow(t, o.Network, o.centre)
	network.Until(t, time.Minute, "the agent has followed", func(ctx context.Context) error {
		o.killAgent() // a start asks at once
		o.startAgent(t)
		_, gone, _ := o.ask(ctx, http.MethodGet, "/v1/cases?id=E-2", "", nil)
		_, alone, _ := o.ask(ctx, http.MethodGet, "/v1/cases?id=E-4", "", nil)
		time.Sleep(time.Second)

		haveEnded := gone.State == "ended" && alone.State == "ended"
		if _, kept, err := o.ask(ctx, http.MethodGet, "/v1/cases?id=E-1", "", nil); err != nil || !kept.Safe || !haveEnded {
			return fmt.Errorf("the neighbour is safe: %t; the purged cases are %s and %s; %v", kept.Safe, gone.State, alone.State, err)
		}
		return nil
	})
	if told := o.outcome(t, "E-3", 1, "ended"); told.Safe || told.Proof != "" {
		t.Errorf("the cancelled case is told as %+v", told)
	}
	if out, _ := exec.Command("grep", "-rl", "隐秘的名字", filepath.Join(o.dir, "state")).Output(); len(out) > 0 {
		t.Errorf("the purged case is still named in %s", out)
	}

	o.store(t, "E-3", "@a.txt", "注销", "secrecy", "XZ")
	o.outcome(t, "E-3", 2, "registered")
	o.store(t, "E-1", "@a.txt", "留下", "@b.txt", "补充")
	o.officer(t, "record", "accept", o.undecided(t, 1)[0].GetId())
	o.outcome(t, "E-1", 2, "registered")

	// The agent is off from before the registration until after the purge.
	o.store(t, "E-5", "@隐秘的名字.txt", "来不及", "meta.办结时间", "2020-01-01")
	o.store(t, "E-6", "@a.txt", "邻件", "meta.办结时间", "2020-01-01")
	waiting := &nodepb.ShowSubmissionRequest{Id: o.undecided(t, 1)[0].GetId()}
	o.killAgent()
	o.officer(t, "record", "accept", waiting.GetId())
	var number string
	network.Until(t, time.Minute, "the batch is registered", func(ctx context.Context) error {
		s, err := o.centre.Registrar.Submissions.Show(ctx, waiting)
		if !s.GetPublished() {
			return fmt.Errorf("%v, %v", s, err)
		}
		number = s.GetNumbers()[0]
		return nil
	})
	o.officer(t, "record", "purge", number+"-0001", "--reason", "保密局通知")
	network.Until(t, time.Minute, "the purge is approved", approve("record", "approve-purge", number+"-0001"))
	network.Until(t, time.Minute, "the record is purged", func(ctx context.Context) error {
		if r, err := o.centre.Registrar.Records.Show(ctx, &nodepb.ShowRecordRequest{Number: number}); r.GetRecord().GetPurgedAtMillis() == 0 {
			return fmt.Errorf("%v, %v", r, err)
		}
		return nil
	})

	o.startAgent(t)
	o.outcome(t, "E-5", 1, "ended")
	if told := o.outcome(t, "E-6", 1, "registered"); !strings.Contains(told.Proof, "办件/E-6") {
		t.Errorf("the neighbour's proof is %q", told.Proof)
	}
	if out, _ := exec.Command("grep", "-rl", "隐秘的名字", filepath.Join(o.dir, "state")).Output(); len(out) > 0 {
		t.Errorf("the purged case is still named in %s", out)
	}
}

// repeatAtTheCentre has an agent without its state post a case again, and a unit submit one twice by command.
func (o *office) repeatAtTheCentre(t *testing.T) {
	o.killAgent()
	must(t, os.RemoveAll(filepath.Join(o.dir, "state")))
	o.startAgent(t)
	o.store(t, "B-1", "@a.txt", "一", "meta.备注", "重试")
	o.store(t, "C-1", "@a.txt", "一")
	o.outcome(t, "C-1", 1, "registered")
	o.undecided(t, 1)

	folder := t.TempDir()
	must(t, os.WriteFile(filepath.Join(folder, "决定书.txt"), []byte("同意"), 0o600))
	for _, note := range []string{"第一次", "重试"} {
		must(t, o.CLI(t.Context(), nil, "submit", folder, "--case", "D-1", "--note", note,
			"--node", o.centre.Config.Peer.Listen, "--credential", o.Path("registrants", o.centre.Code)))
	}
	network.Until(t, time.Minute, "both wait for an answer", func(context.Context) error {
		isPending := func(s *nodepb.Submission) bool { return s.GetInspection() == "PENDING" }
		if all := o.undecided(t, 2); !isPending(all[0]) || !isPending(all[1]) {
			return errors.New("an inspection has no question")
		}
		return nil
	})
}
