//go:build e2e

package e2e

import (
	"archive/zip"
	"bytes"
	"context"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"google.golang.org/protobuf/proto"

	"dengbei/deploy/e2e/network"
	"dengbei/node/identity"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/registry/inspection/structure/structuretest"
)

var conversionKills = flag.Int("conversion.kills", 3, "how often the node is killed in TestConversion")

// wordFile returns a DOCX file whose body is some XML.
func wordFile(t *testing.T, body string) string {
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	const schemas = "http://schemas.openxmlformats.org/"
	for _, part := range [][2]string{
		{"[Content_Types].xml", `<Types xmlns="` + schemas + `package/2006/content-types"><Default Extension="rels" ContentType="application/vnd.openxmlformats-package.relationships+xml"/>` +
			`<Override PartName="/word/document.xml" ContentType="application/vnd.openxmlformats-officedocument.wordprocessingml.document.main+xml"/></Types>`},
		{"_rels/.rels", `<Relationships xmlns="` + schemas + `package/2006/relationships">` +
			`<Relationship Id="r1" Type="` + schemas + `officeDocument/2006/relationships/officeDocument" Target="word/document.xml"/></Relationships>`},
		{"word/document.xml", `<w:document xmlns:w="` + schemas + `wordprocessingml/2006/main"><w:body>` + body + `</w:body></w:document>`},
	} {
		w, err := z.Create(part[0])
		must(t, err)
		_, err = io.WriteString(w, `<?xml version="1.0" encoding="UTF-8"?>`+part[1])
		must(t, err)
	}
	must(t, z.Close())
	return b.String()
}

func wordParagraph(text string) string { return "<w:p><w:r><w:t>" + text + "</w:t></w:r></w:p>" }

// converting is a centre with a delivery of Office and PDF files.
type converting struct {
	*network.Network
	home     *network.Centre
	original string // its number
}

// TestConversion converts with real LibreOffice and Ghostscript.
func TestConversion(t *testing.T) {
	t.Parallel()
	needs(t, "soffice", "gs")
	n := network.Start(t, programs, []network.Spec{{Code: "330100", Name: "杭州市", Voter: true}})
	c := &converting{Network: n, home: n.Centres[0]}
	for _, part := range []struct {
		name string
		run  func(*testing.T)
	}{{"Command", c.byCommand}, {"Browser", c.inBrowser}, {"Kills", c.kills}, {"Purge", c.purge}} {
		if !t.Run(part.name, part.run) {
			return
		}
	}
}

func (c *converting) officer(args ...string) []string { return append(args, "--config", c.home.File) }

func (c *converting) item(t *testing.T, id string) (x *nodepb.Item) {
	t.Helper()
	network.Until(t, time.Minute, "item "+id, func(ctx context.Context) (err error) {
		x, err = c.home.Registrar.Items.Show(ctx, &nodepb.ShowItemRequest{Id: id})
		return err
	})
	return x
}

// conversionOf returns an item and its only conversion.
func (c *converting) conversionOf(t *testing.T, id string) (original, converted *nodepb.Item) {
	t.Helper()
	network.Until(t, time.Minute, "the conversion of "+id, func(context.Context) error {
		if original = c.item(t, id); len(original.GetConversions()) != 1 {
			return fmt.Errorf("conversions %v; want one", original.GetConversions())
		}
		return nil
	})
	return original, c.item(t, original.GetConversions()[0].GetRecord()+"-0001")
}

func (c *converting) submitFolder(t *testing.T, files map[string]string) string {
	var submitted struct {
		Submissions []struct{ Submission struct{ ID string } }
	}
	must(t, c.CLI(t.Context(), &submitted, "submit", lay(t, files), "--node", c.home.Config.Peer.Listen, "--credential", c.Path("registrants", c.home.Code)))
	var s *nodepb.Submission
	network.Until(t, 2*time.Minute, "the registration", func(ctx context.Context) (err error) {
		if s, err = c.home.Registrar.Submissions.Show(ctx, &nodepb.ShowSubmissionRequest{Id: submitted.Submissions[0].Submission.ID}); err == nil && len(s.GetNumbers()) == 0 {
			err = fmt.Errorf("submission %v", s)
		}
		return err
	})
	c.item(t, s.GetNumbers()[0]+"-0001")
	return s.GetNumbers()[0]
}

type conversionRun struct {
	State                     string
	Items, Registered, Failed int
	Failures                  []struct{ Item, Title, Reason, Detail string }
}

func (c *converting) byCommand(t *testing.T) {
	const code = "J012-WS·2005-"
	c.original = c.submitFolder(t, map[string]string{
		"目录.xlsx": workbook(t, []any{"档号", "题名", "责任者", "日期", "保管期限", "密级", "开放利用意见"},
			[]any{code + "Y-0001", "关于调整养老金的通知", "人事科", "20050315", "永久", "公开", "开放"},
			[]any{code + "D30-0002", "技术转让合同", "办公室", "20050401", "30年", "商业秘密", "控制"},
			[]any{code + "D10-0003", "年度工作总结", "办公室", "20051220", "10年", "内部", "控制"},
			[]any{code + "Y-0004", "会议纪要", "办公室", "20050601", "永久", "公开", "开放"}),
		code + "Y-0001.wps":   wordFile(t, wordParagraph("各区县：自七月起调整基本养老金。")),
		code + "D30-0002.pdf": string(structuretest.TextPDF("甲方转让酿造配方。", "第二页")),
		code + "D10-0003.pdf": string(structuretest.TextPDF("全年办结事项一百二十件。")),
		code + "Y-0004.docx":  wordFile(t, "<w:p>"),
	})
	risk := func(items, converted, convertible int) {
		t.Helper()
		network.Until(t, time.Minute, "the count", func(ctx context.Context) error {
			var v struct{ Items, Converted, Convertible int }
			if err := c.CLI(ctx, &v, c.officer("record", "conversions")...); err != nil || v.Items != items || v.Converted != converted || v.Convertible != convertible {
				return fmt.Errorf("at risk: %+v, %v; want %d, %d and %d", v, err, items, converted, convertible)
			}
			return nil
		})
	}
	risk(4, 0, 4)
	secret := c.original + "-0002"
	if err := c.Alone(t.Context(), "", nil, c.officer("record", "convert", c.original+"-0005")...); err == nil || strings.Contains(err.Error(), "review approve") {
		t.Errorf("convert an item that does not exist: %v; want it refused before anybody is asked", err)
	}
	if err := c.Alone(t.Context(), "", nil, c.officer("record", "convert", secret, "--wait")...); err == nil || !strings.Contains(err.Error(), "review approve") {
		t.Fatalf("one officer converts: %v; want it to wait for a second", err)
	}
	var run conversionRun
	if err := c.CLI(t.Context(), &run, c.officer("record", "convert", secret, "--wait")...); err != nil || run.State != "done" || run.Items != 1 || run.Registered != 1 {
		t.Fatalf("run %+v, %v; want one item registered", run, err)
	}
	risk(4, 1, 3)
	c.wantAsRestricted(t, secret, "原件 2 页，转换件 2 页，文字保留 100.0%")
}

// wantAsRestricted checks the conversion of an item against the item.
func (c *converting) wantAsRestricted(t *testing.T, id, note string) {
	t.Helper()
	original, converted := c.conversionOf(t, id)
	terms := func(x *nodepb.Item) string {
		return fmt.Sprint(x.GetUnit(), x.GetTradeSecret(), x.GetRestricted(), x.GetOpening(), x.GetRetention(), x.GetYear(), x.GetFonds(), x.GetDate())
	}
	if terms(converted) != terms(original) || converted.GetConverts() != id || !strings.HasPrefix(converted.GetTitle(), original.GetTitle()) {
		t.Errorf("item %v was converted to %v", original, converted)
	}
	if !slices.ContainsFunc(converted.GetMetadata(), func(e *nodepb.ItemElement) bool { return strings.Contains(e.GetValue(), note) }) {
		t.Errorf("metadata %v; want %q", converted.GetMetadata(), note)
	}
	rec, err := c.home.Registrar.Records.Show(t.Context(), &nodepb.ShowRecordRequest{Number: converted.GetRecord()})
	must(t, err)
	if public := rec.GetRecord().GetContent().GetTitle(); public != "" || rec.GetConverts() != original.GetRecord() {
		t.Errorf("the conversion of %s shows every centre the title %q, and converts %q", id, public, rec.GetConverts())
	}
	err = c.CLI(t.Context(), nil, c.officer("item", "get", converted.GetId(), "--reason", "核对", "--target", filepath.Join(t.TempDir(), "item"))...)
	if refused := err != nil && strings.Contains(err.Error(), "trade secret"); refused != original.GetTradeSecret() || !refused && err != nil {
		t.Errorf("two officers get the conversion of %s, a trade secret: %t: %v", id, original.GetTradeSecret(), err)
	}
}

func (c *converting) inBrowser(t *testing.T) {
	needs(t, "chromium")
	b := openBrowser(t)
	site := func(role identity.Role) string {
		return b.site((&doors{Network: c.Network, home: c.home}).load(t, c.home.Config.Path("credentials"), string(role)))
	}
	registrar, custodian := site(identity.Registrar), site(identity.Custodian)
	b.lang, b.foreign = "zh-CN", map[string]string{}
	b.do(chromedp.EmulateViewport(b.width(), 720)).open(registrar + "conversions?lang=zh-CN").sees("共 4 件，其中 1 件已转换，另有 3 件可以转换").look("conversions").
		click("[href*='conversions/start']").look("conversion-start").click("#job .main")
	b.open(custodian + "reviews").sees("范围为本中心全部有效档案").look("conversion-review").click("[value=approve]")
	b.open(registrar + "conversions").look("conversion-running")
	c.awaitRun(t)
	b.open(registrar + "conversions").sees("已登记 2 件，待登记 0 件，未能转换 1 件").sees("会议纪要").sees("原件已损坏").look("conversion-done")
	c.wantAsRestricted(t, c.original+"-0001", "转换件 1 页，文字保留 100.0%")
	c.wantAsRestricted(t, c.original+"-0003", "原件 1 页，转换件 1 页")
	validation := "验证符合 PDF/A-2b"
	if _, err := exec.LookPath("verapdf"); err != nil {
		validation = "not validated"
	}
	c.wantAsRestricted(t, c.original+"-0003", validation)
	for text, page := range b.foreign {
		t.Errorf("the Chinese page %s shows %s", page, text)
	}
	b.open(registrar + "items/" + c.original + "-0001").look("converted-item").click("#conversions a").sees("LibreOffice").look("conversion-item").click("#original")
	for _, found := range b.barriers {
		t.Error(found)
	}
	if failed := c.item(t, c.original+"-0004"); len(failed.GetConversions()) > 0 {
		t.Errorf("the damaged item has conversions %v", failed.GetConversions())
	}
	if !slices.ContainsFunc(auditLog(t, c.home, c.home.ServerID()), func(e logbook.Entry) bool {
		return e.Action == "conversion" && e.Outcome == logbook.Failed && e.Object == c.original+"-0004 damaged"
	}) {
		t.Error("the audit log does not name the item that failed")
	}
}

func (c *converting) awaitRun(t *testing.T) (run *nodepb.ConversionRun) {
	t.Helper()
	network.Until(t, 5*time.Minute, "the end of the run", func(ctx context.Context) (err error) {
		if run, err = c.home.Registrar.Conversions.Show(ctx, &nodepb.ShowConversionRequest{}); err == nil && run.GetState() != "done" {
			err = fmt.Errorf("run %v", run)
		}
		return err
	})
	return run
}

// converters returns the processes that work in the node's directory for conversions.
func (c *converting) converters() (found []string) {
	all, _ := filepath.Glob("/proc/[0-9]*/cwd")
	for _, link := range all {
		if dir, _ := os.Readlink(link); strings.HasPrefix(dir, c.home.Config.Path("conversion")) {
			found = append(found, link)
		}
	}
	return found
}

func (c *converting) kills(t *testing.T) {
	bystander := c.item(t, c.original+"-0001")
	for round := range *conversionKills {
		files := map[string]string{fmt.Sprintf("-o $(第%d轮) 'a'.pdf", round): string(structuretest.TextPDF(fmt.Sprintf("第%d轮", round)))}
		if round%3 == 0 {
			files["附件.docx"] = wordFile(t, wordParagraph(fmt.Sprintf("第%d轮的附件", round)))
		}
		number := c.submitFolder(t, files)
		must(t, c.CLI(t.Context(), nil, c.officer("record", "convert", number)...))
		delay := rand.N(time.Duration(len(files)) * 800 * time.Millisecond)
		time.Sleep(delay)
		c.home.Kill(t)
		network.Until(t, time.Minute, "the converter to end with the node", func(context.Context) error {
			if left := c.converters(); len(left) > 0 {
				return fmt.Errorf("still there: %v", left)
			}
			return nil
		})
		c.home.Start(t)
		if run := c.awaitRun(t); int(run.GetRegistered()) != len(files) || run.GetFailed() > 0 {
			t.Fatalf("killed after %s: %v; want %d registered", delay, run, len(files))
		}
		for i := range len(files) {
			c.conversionOf(t, fmt.Sprintf("%s-%04d", number, i+1))
		}
		waiting, err := c.home.Registrar.Submissions.List(t.Context(), &nodepb.ListSubmissionsRequest{})
		must(t, err)
		if i := slices.IndexFunc(waiting.GetSubmissions(), func(s *nodepb.Submission) bool { return s.GetState() != "registered" }); i >= 0 {
			t.Errorf("killed after %s: submission %v is left over", delay, waiting.GetSubmissions()[i])
		}
		if _, err := os.Stat(c.home.Config.Path("conversion", "work")); err == nil {
			t.Errorf("killed after %s: the converter's files are still there", delay)
		}
	}
	if now := c.item(t, c.original+"-0001"); !proto.Equal(now, bystander) {
		t.Errorf("another record's item was %v, and is %v", bystander, now)
	}
	must(t, c.CLI(t.Context(), nil, c.officer("backup", "check", "--read-data")...))
}

// purge has the conversions of a record go the way of their original.
func (c *converting) purge(t *testing.T) {
	_, converted := c.conversionOf(t, c.original+"-0002")
	shown := func() error {
		_, err := c.home.Registrar.Items.Show(t.Context(), &nodepb.ShowItemRequest{Id: converted.GetId()})
		return err
	}
	block := func() {
		must(t, c.CLI(t.Context(), nil, c.officer("record", "purge", c.original, "--reason", "疑似涉密", "--as", "custodian")...))
		if err := shown(); err == nil || !strings.Contains(err.Error(), "blocked") {
			t.Fatalf("the conversion of a blocked record: %v; want it blocked", err)
		}
	}
	block()
	must(t, c.CLI(t.Context(), nil, c.officer("record", "unblock", c.original, "--reason", "不涉密")...))
	must(t, shown())
	block()
	must(t, c.CLI(t.Context(), nil, c.officer("record", "approve-purge", c.original)...))
	p, err := c.home.Registrar.Purges.Show(t.Context(), &nodepb.ShowPurgeRequest{Number: converted.GetRecord()})
	if err != nil || p.GetState() == "blocked" || p.GetState() == "unblocked" {
		t.Errorf("the purge of the conversion is %v, %v; want it approved with the original's", p, err)
	}
}

// conversionJobs submits the forms in vain: TestConversion converts.
func (s *shift) conversionJobs(*testing.T) {
	s.visit(identity.Registrar, "conversions").sees("格式有风险的件")
	s.submit(identity.Registrar, "conversions/start", "convert_numbers", "330100-2026-000001-x").sees("登记号的格式")
	s.submit(identity.Custodian, "conversions/stop").sees("这次转换已经结束")
}
