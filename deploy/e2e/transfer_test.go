//go:build e2e

package e2e

import (
	"archive/zip"
	"bytes"
	"cmp"
	"context"
	"crypto/ed25519"
	"encoding/hex"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/deploy/e2e/network"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
)

var transferKills = flag.Int("transfer-kills", 3, "how often TestTransfer kills the node during a transfer")

// transferShown is what `dengbei record transfer` prints.
type transferShown struct {
	ID, State, Statement string
	Records              []struct {
		Number, Opening, Result string
		Findings                []struct{ Code string }
	}
}

func (x transferShown) findings() (codes []string) {
	for _, r := range x.Records {
		for _, f := range r.Findings {
			codes = append(codes, f.Code)
		}
	}
	return codes
}

// archive is one centre without holders, so that nothing repairs damage, and its unit.
type archive struct {
	*network.Network
	home          *network.Centre
	officer, unit []string // flags of the command line
	kept          string   // number of a record that is not due
	opening       string   // opinion that records are submitted with
}

// TestTransfer passes custody from a unit to the archive on the command line. TestConsole does it in a browser.
func TestTransfer(t *testing.T) {
	t.Parallel()
	n := network.Start(t, programs, []network.Spec{{Code: "330102", Name: "上城区", Voter: true, More: "scrub_every: 0s\n"}})
	a := &archive{Network: n, home: n.Centres[0]}
	a.officer = []string{"--config", a.home.File}
	a.unit = []string{"--node", a.home.Config.Peer.Listen, "--credential", n.Path("registrants", a.home.Code)}
	for _, part := range []struct {
		name string
		run  func(*testing.T)
	}{{"AtTerm", a.atTerm}, {"Killed", a.killed}, {"Damaged", a.damaged}} {
		if !t.Run(part.name, part.run) {
			return
		}
	}
}

func (a *archive) try(ctx context.Context, who []string, into any, line string) error {
	return a.CLI(ctx, into, append(strings.Fields(line), who...)...)
}

func (a *archive) do(t *testing.T, who []string, line string) (x transferShown) {
	t.Helper()
	must(t, a.try(t.Context(), who, &x, line))
	return x
}

func (a *archive) refused(t *testing.T, who []string, line, want string) {
	t.Helper()
	if err := a.try(t.Context(), who, nil, line); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("%s: %v; want %s", line, err, want)
	}
}

func (a *archive) agree(t *testing.T, id, custody string) {
	t.Helper()
	must(t, a.try(t.Context(), a.officer, nil, "registrant agreement propose "+a.home.Registrant.ID+" "+id+" --custody "+custody))
	a.refused(t, a.unit, "registrant agreement sign "+id, "nothing was signed")
	must(t, a.try(t.Context(), a.unit, nil, "registrant agreement sign "+id+" --custody "+custody))
}

// register submits a record, and returns its number.
func (a *archive) register(t *testing.T, title, form string, files map[string][]byte, metadata ...intake.Element) (number string) {
	t.Helper()
	p, err := a.home.Registrant.Pack(title, files, func(r *intake.Record) { r.Opening, r.Form, r.Metadata = a.opening, form, metadata })
	must(t, err)
	handIn(t.Context(), []*delivery{{Parcel: p, centre: a.home}}, 1).wait(t)
	network.Until(t, time.Minute, title+" is registered", func(ctx context.Context) error {
		r, err := a.home.Registrar.Records.Show(ctx, &nodepb.ShowRecordRequest{Number: p.ID})
		number = r.GetRecord().GetNumber()
		return err
	})
	return number
}

func (a *archive) record(t *testing.T, number string) *nodepb.Record {
	t.Helper()
	r, err := a.home.Registrar.Records.Show(t.Context(), &nodepb.ShowRecordRequest{Number: number, Events: 100, Level: nodepb.ReadLevel_LINEARIZABLE})
	must(t, err)
	return r
}

func (a *archive) reminded(t *testing.T) uint32 {
	t.Helper()
	due, err := a.home.Registrar.Network.Due(t.Context(), &nodepb.DueRequest{Days: 366})
	must(t, err)
	for _, i := range due.GetItems() {
		if i.GetKind() == "transfer" {
			return i.GetCount()
		}
	}
	return 0
}

func (a *archive) atTerm(t *testing.T) {
	unit, year := a.home.Registrant.ID, registry.Year(time.Now().UnixMilli())
	formed := intake.Element{Name: "年度", Value: fmt.Sprint(year - 5)}
	files := map[string][]byte{
		"目录.csv": []byte("档号,题名,文件名,保管期限,附注 (1),密级\nJ001-1,<请示> & 批复,甲.txt,永久,一,\nJ001/2,会议纪要,乙:元数据.xml,30年,,\nJ001-3,配方,丙.txt,永久,,商业秘密\n"),
		"甲.txt":  []byte("请示的正文"), "乙:元数据.xml": []byte("<纪要>会议的正文</纪要>"), "丙.txt": []byte("配方的正文"),
	}
	listed := a.register(t, "文书档案", "table", files, formed)
	late := a.register(t, "许可办件", "", map[string][]byte{"申请.txt": []byte("申请人 11010519491231002X")}, formed,
		intake.Element{Name: "办结时间", Value: fmt.Sprint(year-5, "-10-12")})
	a.kept = a.register(t, "今年收文", "", map[string][]byte{"正文.txt": []byte("今年")})

	a.refused(t, a.officer, "registrant agreement propose "+unit+" 1 --custody central", "want distributed")
	a.agree(t, "2", registry.CustodyAtTerm) // which permits no restore without a request
	if due := a.do(t, a.unit, "record transfer due"); len(due.Records) != 2 || due.Records[0].Number != listed || a.reminded(t) != 2 {
		t.Fatalf("due: %+v, reminded of %d; want %s and %s", due, a.reminded(t), listed, late)
	}
	id := a.do(t, a.officer, "record transfer open "+unit).ID
	a.refused(t, a.officer, "record transfer opinion "+id+" open", byTable)
	if x := a.do(t, a.unit, "record transfer opinion "+id+" as-registered --wait"); !slices.Contains(x.findings(), "case_late") ||
		!slices.Contains(x.findings(), "case_without_opening") {
		t.Errorf("a late case without an opinion: %+v; want both findings", x)
	}
	a.refused(t, a.unit, "record transfer opinion "+id+" open --wait", "did not pass") // the case names a person
	x := a.do(t, a.unit, "record transfer opinion "+id+" open --controlled "+late+" --reason 个人信息 --wait")
	if x.State != "inspected" || x.Records[0].Opening != "OPEN" || x.Records[1].Opening != "CONTROLLED" || slices.Contains(x.findings(), "case_without_opening") {
		t.Fatalf("after the opinion: %+v", x)
	}
	a.awaitsUnit(t, id)
	a.refused(t, a.unit, "record transfer sign "+id+" --statement 00", "nothing was signed")
	a.do(t, a.unit, "record transfer sign "+id+" --statement "+x.Statement)
	a.refused(t, a.officer, "restore "+late+" --drill", "has signed no agreement")
	if err := a.Alone(t.Context(), "", nil, append([]string{"record", "transfer", "accept", id}, a.officer...)...); err == nil ||
		a.record(t, late).GetRecord().GetTransferredAtMillis() != 0 {
		t.Fatal("one officer alone has accepted")
	}
	if x := a.do(t, a.officer, "record transfer accept "+id); x.State != "transferred" || a.reminded(t) != 0 {
		t.Fatalf("after the acceptance: %+v, reminded of %d", x, a.reminded(t))
	}
	must(t, a.try(t.Context(), a.officer, nil, "restore "+late+" --drill"))
	a.refused(t, a.officer, "restore "+a.kept+" --drill", "has signed no agreement")
	for layout, form := range map[string]string{"dat93": "dat93+zip", "bag": "bagit+zip"} {
		a.exported(t, id, layout, form, listed)
	}
	var actions []string
	for _, e := range auditLog(t, a.home, a.home.ServerID()) {
		if e.Object == id {
			actions = append(actions, filepath.Base(e.Action))
		}
	}
	for _, want := range []string{"Opinion", "Sign", "Accept", "Export"} {
		if !slices.Contains(actions, want) {
			t.Errorf("the audit log has %v of the transfer; want %s", actions, want)
		}
	}
}

// awaitsUnit checks what the unit sees of a transfer that waits for its signature.
func (a *archive) awaitsUnit(t *testing.T, id string) {
	var list struct{ Transfers []transferShown }
	if must(t, a.try(t.Context(), a.unit, &list, "record transfer list")); len(list.Transfers) != 1 || list.Transfers[0].ID != id {
		t.Errorf("the unit lists %+v; want %s", list, id)
	}
	must(t, a.try(t.Context(), a.unit, nil, "record transfer form "+id+" -o "+a.Path("form.html")))
	if !strings.Contains(textOf(t, a.Path("form.html")), "文书档案") {
		t.Error("the form lacks a record of the transfer")
	}
	var due json.RawMessage
	if must(t, a.try(t.Context(), a.unit, &due, "due")); !bytes.Contains(due, []byte(id)) {
		t.Errorf("the unit is not reminded of its signature: %s", due)
	}
}

func (a *archive) exported(t *testing.T, id, layout, form, listed string) {
	file := a.Path(layout + ".zip")
	var written struct {
		Items   int
		Omitted []string
	}
	network.Until(t, time.Minute, "an export", func(ctx context.Context) error { // it needs the item lists and the certificates
		return a.try(ctx, a.officer, &written, "record export --transfer "+id+" --layout "+layout+" -o "+file)
	})
	if written.Items != 3 || !slices.Equal(written.Omitted, []string{listed + "-0003"}) {
		t.Errorf("%s: %+v; want 3 items, without the trade secret", layout, written)
	}
	var report fournature.Report
	err := a.try(t.Context(), nil, &report, "inspect "+file)
	if err != nil || !slices.ContainsFunc(report.Tools, func(x fournature.Tool) bool { return x.Data == form }) {
		t.Errorf("%s was read by %+v: %v; want it accepted as %s", layout, report.Tools, err, form)
	}
	for _, i := range report.Items {
		for _, f := range i.Findings {
			if f.Result == fournature.Fail {
				t.Errorf("%s: %s %s: %s", layout, i.ID, f.Path, f.Message.En)
			}
		}
	}
	z, err := zip.OpenReader(file)
	must(t, err)
	defer z.Close()
	members, all := map[string]string{}, ""
	for _, f := range z.File {
		r, err := f.Open()
		must(t, err)
		content, err := io.ReadAll(r)
		must(t, err, r.Close())
		members[filepath.Base(f.Name)], all = string(content), all+string(content)
	}
	for _, want := range []string{"请示的正文", "会议的正文", "<题名>&lt;请示&gt; &amp; 批复</题名>", "<原档号>J001/2</原档号>", "<开放利用意见>控制<", "<开放利用意见>开放<",
		"<eventDetail>TRANSFERRED<", "<eventType>validation<", "个人信息", "<登记题名>文书档案<", "<归档时间>"} {
		if !strings.Contains(all, want) {
			t.Errorf("%s lacks %s", layout, want)
		}
	}
	if strings.Contains(all, "配方的正文") {
		t.Errorf("%s has the trade secret", layout)
	}
	signed := regexp.MustCompile(`unit-key (\w+)\nunit-signature (\w+)`).FindStringSubmatch(members["移交签名.txt"])
	key, err1 := hex.DecodeString(signed[1])
	signature, err2 := hex.DecodeString(signed[2])
	if must(t, err1, err2); !ed25519.Verify(key, []byte(members["移交签署内容.txt"]), signature) {
		t.Errorf("%s: the unit's signature does not hold", layout)
	}
}

// advance takes whatever step is next for some records, until they are transferred.
func (a *archive) advance(ctx context.Context, numbers []string) error {
	for range 10 {
		r, err := a.home.Registrar.Records.Show(ctx, &nodepb.ShowRecordRequest{Number: numbers[0], Level: nodepb.ReadLevel_LINEARIZABLE})
		if err != nil || r.GetRecord().GetTransferredAtMillis() != 0 {
			return err
		}
		id := hex.EncodeToString(r.GetRecord().GetTransfer())
		var x *nodepb.CustodyTransfer
		if id != "" {
			if x, err = a.home.Registrar.Custody.Show(ctx, &nodepb.ShowTransferRequest{Id: id}); err != nil {
				return err
			}
		}
		switch x.GetState() {
		case "":
			err = a.try(ctx, a.officer, nil, "record transfer open "+a.home.Registrant.ID+" "+strings.Join(numbers, " "))
		case registry.TransferOpened:
			err = a.try(ctx, a.unit, nil, "record transfer opinion "+id+" open --wait")
		case registry.TransferInspected:
			err = a.try(ctx, a.unit, nil, "record transfer sign "+id)
		case registry.TransferSigned:
			err = a.try(ctx, a.officer, nil, "record transfer accept "+id)
		case registry.TransferComplete:
		default:
			err = errors.New("the transfer is " + x.GetState())
		}
		if err != nil {
			return err
		}
	}
	return errors.New("the transfer does not advance")
}

func (a *archive) killed(t *testing.T) {
	a.agree(t, "3", registry.CustodyAtRegistration)
	if due := a.do(t, a.officer, "record transfer due "+a.home.Registrant.ID); len(due.Records) != 1 || due.Records[0].Number != a.kept {
		t.Fatalf("due at registration: %+v; want %s", due, a.kept)
	}
	before := a.record(t, a.kept)
	var whole time.Duration // of the first round, in which nothing is killed
	for round := range *transferKills + 1 {
		var numbers []string
		for i := range 3 {
			title := fmt.Sprint("第", round, "批第", i, "件")
			numbers = append(numbers, a.register(t, title, "", map[string][]byte{"扫描.bin": content(title, 1<<20)}))
		}
		if began := time.Now(); round == 0 {
			must(t, a.advance(t.Context(), numbers))
			whole = time.Since(began)
			continue
		}
		ctx, stop := context.WithCancel(t.Context())
		ended, after := make(chan error), rand.N(whole)
		go func() { ended <- a.advance(ctx, numbers) }()
		time.Sleep(after)
		a.home.Kill(t)
		stop()
		t.Logf("killed after %s of %s: %.150v", after, whole, <-ended)
		a.home.Start(t)
		first := a.record(t, numbers[0]).GetRecord()
		for _, number := range numbers {
			if r := a.record(t, number).GetRecord(); !bytes.Equal(r.GetTransfer(), first.GetTransfer()) || r.GetTransferredAtMillis() != first.GetTransferredAtMillis() {
				t.Errorf("after the kill %s is %v, and %s is %v", number, r, numbers[0], first)
			}
		}
		network.Until(t, time.Minute, "the transfer is complete", func(ctx context.Context) error { return a.advance(ctx, numbers) })
		for _, number := range numbers {
			events := map[string]int{}
			for _, e := range a.record(t, number).GetEvents() {
				events[e.GetKind()]++
			}
			if events["TRANSFERRED"] != 1 || events["TRANSFER_INSPECTED"] != 1 {
				t.Errorf("%s has the events %v; want it inspected and transferred once", number, events)
			}
		}
	}
	after := a.record(t, a.kept)
	touched := slices.ContainsFunc(after.GetEvents(), func(e *nodepb.RecordEvent) bool { return strings.HasPrefix(e.GetKind(), "TRANSFER") })
	if touched || !proto.Equal(before.GetRecord(), after.GetRecord()) {
		t.Errorf("a record outside the transfers is %v; it was %v", after, before)
	}
}

func (a *archive) damaged(t *testing.T) {
	a.opening = intake.OpeningControlled
	number := a.register(t, "测绘成果", "", map[string][]byte{"图.bin": content("图", 3<<20)})
	largest := slices.MaxFunc(packs(t, a.Network, a.home, a.home.Code), func(x, y packFile) int { return cmp.Compare(x.size, y.size) })
	sound, err := os.ReadFile(largest.path)
	must(t, err)
	id := a.do(t, a.officer, "record transfer open "+a.home.Registrant.ID+" "+number+" "+a.kept).ID

	flip(t, largest.path)
	a.refused(t, a.unit, "record transfer opinion "+id+" open --wait", "did not pass")
	a.refused(t, a.officer, "record transfer inspect "+id+" --confirm 无碍 --wait", "did not pass")
	a.refused(t, a.unit, "record transfer sign "+id, "TRANSFER_STATE")
	if x := a.do(t, a.officer, "record transfer show "+id); x.Records[0].Result == "FAIL" || x.Records[1].Result != "FAIL" {
		t.Errorf("%+v; want only %s failed", x, number)
	}

	must(t, os.Remove(largest.path), os.WriteFile(largest.path, sound, 0o600))
	if x := a.do(t, a.officer, "record transfer inspect "+id+" --wait"); !slices.Contains(x.findings(), "opened") {
		t.Errorf("after the repair: %+v; want a warning that a controlled record is opened", x)
	}
	a.do(t, a.unit, "record transfer sign "+id)
	flip(t, largest.path)
	a.refused(t, a.officer, "record inspect "+number, "exit status 1")
	a.refused(t, a.officer, "record transfer accept "+id, "found damaged")
	a.do(t, a.unit, "record transfer withdraw "+id+" --reason 损坏")
	if r := a.record(t, a.kept).GetRecord(); len(r.GetTransfer()) > 0 || r.GetTransferredAtMillis() != 0 {
		t.Errorf("after the withdrawal: %v", r)
	}
}
