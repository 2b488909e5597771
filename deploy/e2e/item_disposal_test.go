//go:build e2e

package e2e

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"dengbei/chunkstore"
	"dengbei/chunkstore/digest"
	"dengbei/chunkstore/repository"
	"dengbei/deploy/e2e/network"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
)

var disposalKills = flag.Int("disposal.kills", 3, "how many disposals TestDisposalByItem interrupts with SIGKILL")

// mixedItems is a centre with a delivery of items with different terms, and a centre that holds its copy.
type mixedItems struct {
	*network.Network
	owner, holder *network.Centre
	repositories  []repositoryFiles // at the owner and at the holder

	files               map[string]string // of the delivery
	gone                []string          // its files that are destroyed
	number, zip, other  string            // of the delivery, of one in a ZIP file, and of a record that nothing may touch
	policy, deputy, due string
}

// Ordinals in the delivery. From firstKilled on there is an item for each round of kills.
const permanentItem, sharingItem, plainItem, extendedItem, firstKilled = 1, 3, 4, 5, 6

// TestDisposalByItem destroys the ten-year items of a delivery at its centre and at the holder, and keeps the rest.
func TestDisposalByItem(t *testing.T) {
	t.Parallel()
	const noWait = "disposal_wait: 0s\n"
	n := network.Start(t, programs, []network.Spec{
		{Code: "330100", Name: "杭州市", Voter: true, Bare: true, More: noWait},
		{Code: "330102", Name: "上城区", Holders: []string{"330100"}, More: noWait},
		{Code: "330200", Name: "宁波市", Voter: true, Bare: true, More: noWait}, // so that the owner's death needs no election
	})
	m := &mixedItems{Network: n, holder: n.Centres[0], owner: n.Centres[1], policy: n.Path("policy.txt"), deputy: n.Path("deputy"), due: n.Path("due.csv")}
	for _, part := range []struct {
		name string
		run  func(*testing.T)
	}{{"Due", m.listDue}, {"Kills", m.killDisposals}, {"Browser", m.inBrowser}, {"Reports", m.reports}, {"WithoutANode", m.withoutANode}, {"Recovery", m.recoverOwner},
		{"Closure", m.closeOwner}} {
		if !t.Run(part.name, part.run) {
			return
		}
	}
}

func (m *mixedItems) id(ordinal int) string { return fmt.Sprintf("%s-%04d", m.number, ordinal) }

func (m *mixedItems) cli(ctx context.Context, into any, args ...string) error {
	return m.CLI(ctx, into, append(args, "--config", m.owner.File)...)
}

func (m *mixedItems) asUnit(ctx context.Context, into any, args ...string) error {
	return m.CLI(ctx, into, append(args, "--node", m.owner.Config.Peer.Listen, "--credential", m.Path("registrants", m.owner.Code))...)
}

func (m *mixedItems) submit(t *testing.T, path string) (number string) {
	var submitted struct {
		Submissions []struct{ Submission struct{ ID string } }
	}
	must(t, m.asUnit(t.Context(), &submitted, "submit", path))
	id := submitted.Submissions[0].Submission.ID
	awaitOffsite(t, []*delivery{{Parcel: &network.Parcel{ID: id}, centre: m.owner}}, 1)
	r, err := m.owner.Registrar.Records.Show(t.Context(), &nodepb.ShowRecordRequest{Number: id})
	must(t, err)
	return r.GetRecord().GetNumber()
}

func killedFile(round int) string { return fmt.Sprintf("收文%d.txt", round+1) }

// found returns nil if a search for a word finds so many items.
func (m *mixedItems) found(ctx context.Context, word string, want int) error {
	var found foundItems
	if err := m.asUnit(ctx, &found, "item", "list", "--text", word); err != nil || len(found.Items) != want {
		return fmt.Errorf("a search for %s finds %+v, %v; want %d", word, found, err, want)
	}
	return nil
}

func (m *mixedItems) listDue(t *testing.T) {
	m.files = map[string]string{"章程.txt": "第一章 总则", "附件.txt": "两件共用的附件", "合同.txt": "甲方乙方", "值班 100%.txt": "当夜平安无事", "通知.txt": "周一开会", "报表.txt": "合计"}
	catalogue := "档号,题名,责任者,日期,保管期限,文件名\n" +
		"J012-WS·2001-Y-0001,机关章程,办公室,20010305,永久,章程.txt;附件.txt\n" +
		"J012-WS·2020-D30-0002,房屋租赁合同,办公室,20200305,30年,合同.txt\n" +
		"J012-WS·2001-D10-0003,值班记录,办公室,20010305,10年,值班 100%.txt;附件.txt\n" +
		"J012-WS·2001-D10-0004,会议通知,办公室,20010305,10年,通知.txt\n" +
		"J012-WS·2001-D10-0005,季度报表,办公室,20010305,10年,报表.txt\n"
	for round := range *disposalKills {
		catalogue += fmt.Sprintf("J012-WS·2001-D10-%04d,第%d号收文,办公室,20010305,10年,%s\n", firstKilled+round, round+1, killedFile(round))
		m.files[killedFile(round)] = fmt.Sprintf("第%d号收文的正文", round+1)
	}
	m.files["目录.csv"] = catalogue
	m.other = m.submit(t, lay(t, map[string]string{"正文.txt": "另一份档案"}))
	packed := &yearOfItems{files: map[string]string{"J012-WS·2002-Y-0001.txt": "批复", "J012-WS·2002-D10-0002.txt": "便函",
		"目录.csv": "档号,题名,责任者,日期,保管期限\nJ012-WS·2002-Y-0001,关于退休档案的批复,办公室,20020305,永久\nJ012-WS·2002-D10-0002,便函,办公室,20020305,10年\n"}}
	m.zip, m.number = m.submit(t, packed.zipFile(t)), m.submit(t, lay(t, m.files))
	m.repositories = []repositoryFiles{repositories(t, m.Network, m.owner, m.owner.Code)[0], repositories(t, m.Network, m.holder, m.owner.Code)[0]}
	m.owner.AddOfficer(t, "deputy", identity.Registrar, m.deputy)
	must(t, m.cli(t.Context(), nil, "policy", "get", "-o", m.policy))

	network.Until(t, time.Minute, "the items in the due list", func(ctx context.Context) error {
		var due struct {
			Records, Items []struct{ Number string }
			Containers     []struct{ Number, Until string }
		}
		if err := m.cli(ctx, &due, "disposal", "due", "-o", m.due); err != nil {
			return err
		}
		if len(due.Records) > 0 || len(due.Items) != 3+*disposalKills || len(due.Containers) != 1 || due.Containers[0].Number != m.zip || due.Containers[0].Until != "permanent" {
			return fmt.Errorf("due are %+v", due)
		}
		return m.found(ctx, "平安无事", 1)
	})
	m.wantBytes(t)
}

// wantBytes fails unless the packs of both copies have the content of every file but those that are gone.
func (m *mixedItems) wantBytes(t *testing.T) {
	t.Helper()
	password := strings.TrimSpace(textOf(t, m.repositories[0].Password))
	for _, r := range m.repositories {
		files, err := chunkstore.Open(r.Path)
		must(t, err)
		repo, err := repository.Open(t.Context(), files, password, repository.Options{})
		must(t, err)
		stored := map[repository.ID]bool{}
		for pack, err := range files.List(t.Context(), chunkstore.Pack) { // by the packs' own headers: the index may have forgotten one
			must(t, err)
			blobs, err := repo.PackHeader(t.Context(), pack.Name, pack.SizeBytes)
			must(t, err)
			for _, b := range blobs {
				stored[b.ID] = true
			}
		}
		for name, content := range m.files {
			if has := stored[repository.IDOf(digest.Of([]byte(content)))]; has == slices.Contains(m.gone, name) {
				t.Errorf("%s has the bytes of %s: %t", r.Path, name, has)
			}
		}
	}
}

// deletedEverywhere returns nil once an appraisal is done, and both centres have signed for their deletion.
func (m *mixedItems) deletedEverywhere(ctx context.Context, id string) error {
	d, err := m.owner.Registrar.Disposals.Show(ctx, &nodepb.ShowDisposalRequest{Id: id})
	if err != nil || d.GetState() != "done" || len(d.GetReleases()) != 1 {
		return fmt.Errorf("the appraisal is %v, %v", d, err)
	}
	if copies := d.GetReleases()[0].GetCopies(); len(copies) != 2 || copies[0].GetDeletedAtMillis() == 0 || copies[1].GetDeletedAtMillis() == 0 {
		return fmt.Errorf("the copies are %v", copies)
	}
	return nil
}

// killDisposals destroys an item in each round, and kills its centre at a random instant of the rewrite, or of the order.
func (m *mixedItems) killDisposals(t *testing.T) {
	ctx, seed := t.Context(), rand.Uint64()
	t.Logf("seed %d", seed)
	random, took := rand.New(rand.NewPCG(seed, 0)), 300*time.Millisecond
	for round := range *disposalKills {
		var rows []string
		for row := range strings.Lines(textOf(t, m.due)) {
			if id := m.id(firstKilled + round); !strings.HasPrefix(row, m.number) || strings.HasPrefix(row, id) {
				rows = append(rows, strings.Replace(row, id+",,", id+",销毁,", 1))
			}
		}
		list := filepath.Join(t.TempDir(), "list.csv")
		var d struct{ ID string }
		must(t, os.WriteFile(list, []byte(strings.Join(rows, "")), 0o600),
			m.cli(ctx, &d, "disposal", "appraise", list, "--archive", "甲/区档案馆", "--unit", "乙/某局", "--opinion", "保管期限已满"))
		must(t, m.CLI(ctx, nil, "disposal", "approve", d.ID, "--node", m.owner.Config.Peer.Listen, "--credential", m.deputy))
		release := &nodepb.ReleaseDisposalRequest{Id: d.ID, Witnesses: []string{"丙", "丁"}}
		if round%2 == 1 { // the rewrite is done, so the kill meets the order
			began := time.Now()
			_, err := m.owner.Registrar.Disposals.Release(ctx, release)
			must(t, err)
			took = time.Since(began)
			m.awaitCopy(t)
		}
		answered, client := make(chan error, 1), m.owner.Registrar
		go func() { _, err := client.Disposals.Release(ctx, release); answered <- err }()
		after := time.Duration(random.Int64N(int64(took)))
		time.Sleep(after)
		m.owner.Kill(t)
		t.Logf("round %d: killed after %v of about %v: %v", round, after, took, <-answered)
		m.owner.Start(t)
		network.Until(t, 2*time.Minute, "the disposal to be resumed", func(ctx context.Context) error {
			return m.cli(ctx, nil, "disposal", "release", d.ID, "--witness", "丙", "--witness", "丁")
		})
		network.Until(t, 2*time.Minute, "both deletions", func(ctx context.Context) error { return m.deletedEverywhere(ctx, d.ID) })
		m.gone = append(m.gone, killedFile(round))
		m.wantBytes(t)
	}
	m.restoreAll(t)
}

// awaitCopy waits until the holder has all files that the owner has.
func (m *mixedItems) awaitCopy(t *testing.T) {
	network.Until(t, time.Minute, "the holder's receipt", func(ctx context.Context) error {
		s, err := m.holder.Status(ctx)
		if err != nil {
			return err
		}
		for _, h := range s.GetHoldings() {
			if h.GetReceiptedSequence() < h.GetRegisteredSequence() {
				return fmt.Errorf("it has %v", h)
			}
		}
		return nil
	})
}

// restoreAll restores every record, and compares it with its certificate and with what was submitted.
func (m *mixedItems) restoreAll(t *testing.T) {
	t.Helper()
	var v struct {
		Records            int
		Verified           bool
		Missing, Destroyed []struct{ Number, Path string }
	}
	dir := filepath.Join(t.TempDir(), "restored")
	must(t, m.cli(t.Context(), &v, "restore", "--all", "--target", dir, "--policy", m.policy))
	if v.Records != 3 || !v.Verified || len(v.Missing) > 0 || len(v.Destroyed) != len(m.gone) || textOf(t, filepath.Join(dir, m.other, "data", "正文.txt")) != "另一份档案" {
		t.Errorf("restored %+v; want three records, with %v destroyed", v, m.gone)
	}
	m.wantBag(t, filepath.Join(dir, m.number))
	if said := textOf(t, filepath.Join(dir, "destroyed.txt")); strings.Count(said, "destroyed by order") != len(m.gone) {
		t.Errorf("destroyed.txt has\n%s", said)
	}
	cert, order := filepath.Join(dir, "certificate.txt"), filepath.Join(dir, "order.txt")
	must(t, m.cli(t.Context(), nil, "certificate", "get", m.number, "-o", cert), m.cli(t.Context(), nil, "item", "order", m.number, "-o", order))
	policy := filepath.Join(dir, "policy.txt") // a recovery changes the keys
	must(t, m.cli(t.Context(), nil, "policy", "get", "-o", policy))
	out, err := exec.CommandContext(t.Context(), m.Programs.Verify, cert, "--policy", m.policy, "--policy", policy, "--files", filepath.Join(dir, m.number),
		"--order", order, "--lang", "en").CombinedOutput()
	if err != nil || strings.Count(string(out), ": destroyed by order") != len(m.gone) {
		t.Errorf("the bag with its order: %v, %s", err, out)
	}
	m.wantEvidence(t, policy)
}

// wantEvidence makes the record's evidence bundle, and runs the check that its text gives.
func (m *mixedItems) wantEvidence(t *testing.T, presentPolicy string) {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "evidence")
	must(t, m.cli(t.Context(), nil, "record", "evidence", m.number, "--target", dir, "--policy", m.policy, "--policy", presentPolicy))

	_, args, _ := strings.Cut(textOf(t, filepath.Join(dir, "README.txt")), "    dengbei-verify ")
	args, _, _ = strings.Cut(args, "\n")
	check := exec.CommandContext(t.Context(), m.Programs.Verify, strings.Fields(args+" --lang en")...)
	check.Dir = dir
	if out, err := check.CombinedOutput(); err != nil || strings.Count(string(out), ": destroyed by order") != len(m.gone) {
		t.Errorf("the evidence bundle: %v, %s", err, out)
	}
}

func (m *mixedItems) wantBag(t *testing.T, bag string) {
	t.Helper()
	for _, name := range slices.Sorted(maps.Keys(m.files)) {
		content, err := os.ReadFile(filepath.Join(bag, "data", name))
		if gone := slices.Contains(m.gone, name); gone != errors.Is(err, os.ErrNotExist) || !gone && string(content) != m.files[name] {
			t.Errorf("%s came back as %q, %v", name, content, err)
		}
	}
}

func (m *mixedItems) inBrowser(t *testing.T) {
	needs(t, "chromium")
	d := &doors{Network: m.Network, home: m.owner}
	s := &shift{doors: d, b: openBrowser(t), looked: map[string]bool{}, contents: map[string]string{}}
	s.sites = map[identity.Role]string{
		identity.Registrar: s.b.site(d.load(t, m.owner.Config.Path("credentials"), string(identity.Registrar))),
		secondRegistrar:    s.b.site(d.load(t, m.deputy, "client")),
	}
	s.b.lang = "zh-CN"
	s.b.do(chromedp.EmulateViewport(s.b.width(), 720))
	s.as(identity.Registrar, "disposals/appraise?lang=zh-CN").sees("须整体保存").sees("退休档案.zip").sees("1 个文件为其他件共用").look("items-due")
	s.looked = map[string]bool{"disposals/appraise": true, "disposals/approve": true, "disposals/destroy": true}
	s.submit(identity.Registrar, "disposals/appraise", "items-"+m.number, "destroy", m.id(extendedItem), "10", "archive_name", "区档案馆", "archive_people", "甲",
		"unit_name", "某局", "unit_people", "乙", "opinion", "保管期限已满").sees("已提出：")
	id := s.b.text(`new URLSearchParams(location.search).get("id")`)
	s.done(secondRegistrar, about("disposals/approve", id))
	network.Until(t, 2*time.Minute, "the order", func(context.Context) error { // the holder first has to fetch something
		if said := s.submit(identity.Registrar, about("disposals/destroy", id), "witness_one", "丙", "witness_two", "丁", "final", "on").
			text("document.body.innerText"); !strings.Contains(said, "已办结：") {
			return errors.New(said)
		}
		return nil
	})
	network.Until(t, 2*time.Minute, "both deletions", func(ctx context.Context) error { return m.deletedEverywhere(ctx, id) })
	m.gone = append(m.gone, "值班 100%.txt", "通知.txt")
	m.wantBytes(t)
	s.as(identity.Registrar, about("disposals/show", id)).sees("值班记录").sees("保存至").look("items-destroyed")
	s.as(identity.Registrar, about("disposals/print", id)).sees("销毁证明").sees(m.id(plainItem)).look("items-papers")
	s.as(identity.Registrar, "items/"+m.id(sharingItem)).sees("已按销毁令销毁").until(`!document.querySelector("td a")`).sees("下载销毁令").look("item-destroyed")
	s.as(identity.Registrar, "items/"+m.zip+"-0001").sees("压缩包的名称").look("item-names-container")
	s.as(identity.Registrar, "records/"+m.number).sees("已按销毁令销毁").sees("按件销毁").look("record-without-items")
	for _, found := range s.b.barriers {
		t.Error(found)
	}
	network.Until(t, time.Minute, "the text to leave the index", func(ctx context.Context) error {
		return errors.Join(m.found(ctx, "平安无事", 0), m.found(ctx, "值班记录", 1), m.found(ctx, "甲方乙方", 1))
	})
}

// reports has every reader of the record say that files were destroyed by order, and none that they are lost.
func (m *mixedItems) reports(t *testing.T) {
	ctx := t.Context()
	m.restoreAll(t)
	if err := m.cli(ctx, nil, "item", "get", m.id(firstKilled), "--target", filepath.Join(t.TempDir(), "gone"), "--reason", "查考"); err == nil ||
		!strings.Contains(err.Error(), "destroyed by order") {
		t.Errorf("download of a destroyed item: %v; want it refused, with the reason", err)
	}
	target, proof := filepath.Join(t.TempDir(), "item"), filepath.Join(t.TempDir(), "proof")
	must(t, m.cli(ctx, nil, "item", "get", m.id(permanentItem), "--target", target, "--reason", "查考"), m.cli(ctx, nil, "item", "proof", m.id(permanentItem), "-o", proof))
	if out, err := exec.CommandContext(ctx, m.Programs.Verify, proof, "--policy", m.policy, "--files", target).CombinedOutput(); err != nil {
		t.Errorf("the proof of an item that stays: %v, %s", err, out)
	}

	var inspection struct {
		Overall string
		Items   []struct{ Findings []struct{ Code string } }
	}
	must(t, m.cli(ctx, &inspection, "record", "inspect", m.number))
	if inspection.Overall == "FAIL" || !strings.Contains(fmt.Sprint(inspection), "destroyed_by_order") {
		t.Errorf("the re-inspection says %+v", inspection)
	}
	var drill struct {
		Report struct {
			Trials []struct {
				Result    string
				Destroyed int `json:"destroyed_items"`
			}
		}
	}
	must(t, m.cli(ctx, &drill, "drill", "run", "--whole"))
	if trials := drill.Report.Trials; len(trials) != 1 || trials[0].Result != "back" || trials[0].Destroyed != len(m.gone) {
		t.Errorf("the drill says %+v; want all back but %d items", trials, len(m.gone))
	}
}

// withoutANode restores the holder's copy by the certificate, and with stock restic as docs/operations/without-dengbei.md says.
func (m *mixedItems) withoutANode(t *testing.T) {
	ctx, dir, copied, password := t.Context(), t.TempDir(), m.repositories[1].Path, m.repositories[0].Password
	certificate := filepath.Join(dir, "certificate")
	var v struct{ Destroyed []string }
	must(t, m.cli(ctx, nil, "certificate", "get", m.number, "-o", certificate))
	must(t, m.CLI(ctx, &v, "carrier", "restore", certificate, "--repo", copied, "--password-file", password, "--policy", m.policy, "--target", filepath.Join(dir, "bag")))
	if m.wantBag(t, filepath.Join(dir, "bag")); len(v.Destroyed) != len(m.gone) {
		t.Errorf("carrier restore names %v; want %v", v.Destroyed, m.gone)
	}
	t.Run("Restic", func(t *testing.T) {
		needs(t, "restic")
		r, err := m.owner.Registrar.Records.Show(ctx, &nodepb.ShowRecordRequest{Number: m.number})
		must(t, err)
		const script = `set -eo pipefail
			restic -r "$1" --no-lock --no-cache check --read-data
			restic -r "$1" --no-lock --no-cache restore "$2" --target "$3"
			cd "$3/$4"
			cat destroyed-*.txt | grep -vxFf - manifest-sha256.txt | sed 's/^/\\/; s/%0A/\\n/g; s/%0D/\\r/g; s/%25/%/g' | sha256sum -c --quiet`
		path := r.GetRecord().GetContent().GetPath()
		cmd := exec.CommandContext(ctx, "bash", "-c", script, "bash", copied, r.GetRecord().GetSnapshot(), dir, path)
		cmd.Env = append(os.Environ(), "RESTIC_PASSWORD_FILE="+password)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		m.wantBag(t, filepath.Join(dir, path))
	})
}

func (m *mixedItems) recoverOwner(t *testing.T) {
	escrow := splitEscrow(t, m.Network, m.owner)
	mergeDivision(t, m.Network, m.owner, district)
	m.owner.Destroy(t)
	m.owner.Replace(t, m.holder)
	_, err := escrow.recover(t.Context(), m.Network, m.owner)
	must(t, err)
	m.restoreAll(t)
	m.wantBytes(t)
}
