//go:build e2e

package e2e

import (
	"archive/zip"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/pquerna/otp/totp"
	"github.com/xuri/excelize/v2"

	"dengbei/deploy/e2e/network"
	"dengbei/node/console"
	"dengbei/node/identity"
	"dengbei/node/officer/staff"
	"dengbei/registry/intake"
)

// TestConsole has the people of a centre do their work in a real browser, once in each language.
func TestConsole(t *testing.T) {
	t.Parallel()
	if os.Getenv(network.EnvRun) != "1" {
		t.Skipf("starts two nodes and a browser: set %s=1 to run it", network.EnvRun)
	}
	needs(t, "chromium")
	targets := filepath.Join(lay(t, map[string]string{"a": "targets: [{name: 进馆单位登记备份, area: 330100, by: 2099-12-31, percent: 80}]"}), "a")
	d := openDoors(t, "audit_every: 5s\ndisposal_wait: 0s\ncertificate_title: 登记证明\ncoverage_targets: "+targets+"\n"+
		"notifications: {rules: [{name: 值班室, file: told.jsonl}]}\n")
	s := &shift{doors: d, b: openBrowser(t), sites: map[identity.Role]string{}, credential: d.Path("registrants", d.home.Code)}
	s.b.foreign = map[string]string{}
	for role, p := range d.people {
		s.sites[role] = s.b.site(p)
	}
	must(t, d.CLI(t.Context(), nil, "policy", "auto-approve", "--name", "none", "--valid", "0", "--config", d.home.File))
	for _, s.b.lang = range []string{"zh-CN", "en"} {
		s.b.t = t
		s.b.do(chromedp.EmulateViewport(s.b.width(), 720)).open(s.sites[stranger] + "?lang=" + s.b.lang)
		for _, part := range []struct {
			name string
			do   func(*testing.T)
		}{
			{"SignIn", s.signIn}, {"Catalogue", s.catalogue}, {"HandIn", s.handIn}, {"Verify", s.verify}, {"Search", s.search}, {"Restore", s.restore}, {"Drill", s.drill},
			{"Item", s.item}, {"Units", s.units}, {"Supervision", s.supervise}, {"Pages", s.pages},
		} {
			t.Run(s.b.lang+"/"+part.name, func(t *testing.T) {
				s.b.t = t
				part.do(t)
			})
		}
	}
	t.Run("Jobs", s.jobs)
	t.Run("EnrolledBrowser", func(t *testing.T) {
		s.b.t, s.b.lang = t, "zh-CN"
		s.b.do(chromedp.EmulateViewport(s.b.width(), 720))
		s.enrolledBrowser(t)
	})
	t.Run("Accessible", func(t *testing.T) {
		if s.b.axe == "" {
			t.Skipf("set %s to axe.min.js", envAxe)
		}
		for _, found := range s.b.barriers {
			t.Error(found)
		}
	})
	t.Run("Chinese", func(t *testing.T) {
		for _, text := range slices.Sorted(maps.Keys(s.b.foreign)) {
			t.Errorf("the Chinese page %s shows %s", s.b.foreign[text], text)
		}
	})
	t.Run("EveryPage", s.everyPage)
}

// accepting is the form that accepts a submission with open checks.
const accepting = "verdict=accept&acknowledgement=已当面核对"

// shift is the work of one day.
type shift struct {
	*doors
	b          *browser
	sites      map[identity.Role]string
	credential string // of the unit

	files       map[string]string // of the record that is handed in
	number      string
	certificate string
	looked      map[string]bool   // paths of the routine jobs
	contents    map[string]string // of their pages, by name
}

func (s *shift) as(role identity.Role, page string) *browser {
	s.b.t.Helper()
	return s.b.open(s.sites[role] + page)
}

// here is the ID of what the page is about.
func (s *shift) here() string { return path.Base(s.b.text("location.pathname")) }

func (s *shift) signIn(t *testing.T) {
	var made struct {
		Seed string `json:"code_seed"`
		Once string `json:"one_time_password"`
	}
	name, password := "clerk-"+s.b.lang[:2], staff.NewPassword()
	must(t, s.CLI(t.Context(), &made, "account", "add", name, "--role", "registrar", "--codes", "--out", s.Path(name), "--config", s.home.File),
		s.CLI(t.Context(), &made, "account", "reset", name, "--config", s.home.File))
	b := s.as(stranger, "records?text=x").sees("杭州市").look("sign-in")
	send := func(at time.Time) *browser {
		code, err := totp.GenerateCode(made.Seed, at)
		must(t, err)
		return b.fill("[name=account]", name, "[name=password]", made.Once, "[name=code]", code, "[name=new]", password, "[name=again]", password).click(".main")
	}
	send(time.Now().Add(-time.Hour)).until(`document.querySelector("[role=alert]")`)
	send(time.Now()).until(`location.search == "?text=x" && document.querySelector("nav")`).click("header button").until(`document.querySelector("[name=code]")`)
}

func workbook(t *testing.T, rows ...[]any) string {
	book := excelize.NewFile()
	for i, row := range rows {
		must(t, book.SetSheetRow("Sheet1", fmt.Sprint("A", i+1), &row))
	}
	content, err := book.WriteToBuffer()
	must(t, err, book.Close())
	return content.String()
}

// lay writes files into a new folder.
func lay(t *testing.T, files map[string]string) string {
	dir := filepath.Join(t.TempDir(), "婚姻登记")
	for name, content := range files {
		must(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755), os.WriteFile(filepath.Join(dir, name), []byte(content), 0o644))
	}
	return dir
}

// ownConsole runs `dengbei console` for the unit.
func (s *shift) ownConsole(t *testing.T) string {
	cmd := exec.CommandContext(t.Context(), s.Programs.Dengbei, "console", "--browser=false", "--json", "--node", s.home.Config.Peer.Listen, "--credential", s.credential)
	out, err := cmd.StdoutPipe()
	must(t, err, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // it was killed
	var said struct{ URL string }
	must(t, json.NewDecoder(out).Decode(&said))
	return said.URL
}

// catalogue lists the item that handIn brings later.
func (s *shift) catalogue(t *testing.T) {
	choose := func(day string) *browser {
		book := workbook(t, []any{"档号", "题名", "日期"}, []any{"J001-2026-" + s.b.lang, "结婚登记审查处理表", day})
		return s.b.choose("#catalogue", filepath.Join(lay(t, map[string]string{"文书目录.xlsx": book}), "文书目录.xlsx"))
	}
	s.as(identity.Registrant, "hand-in").fill("[name=secrecy]", "GK").choose("#key", filepath.Join(s.credential, "signing.key"))
	choose("昨天").press(".main").sees("第 2 行“日期”（C2", "row 2, 日期 (C2").look("catalogue-faults")
	choose("2026-03-01").click(".main").sees("完整检测报告", "whole report").sees("仅目录，不含原文（1 条）").look("catalogue")
	s.people[identity.Registrar].form(t, "submissions/"+s.here()+"/decide", accepting).want(t, http.StatusSeeOther)
	s.b.click("#state a[href*=records]").sees("文书目录（仅目录）", "文书目录 (catalogue only)")
}

// The link to 正文.txt in a file list, and the sign that the viewer shows a page.
const linkToText, pageIsShown = "#files a[href*='%E6%AD%A3%E6%96%87']", `document.querySelector(".sheet img")?.naturalWidth > 1000`

func (s *shift) handIn(t *testing.T) {
	b, key := s.b, filepath.Join(s.credential, "signing.key")
	s.files = map[string]string{"目录.xlsx": workbook(t, []any{"档号", "题名", "文件名"}, []any{"J001-2026-" + b.lang, "结婚登记审查处理表", "正文.txt"})}
	for _, size := range []int{55, 56, 64, 2<<20 - 1} { // where padding changes
		s.files[fmt.Sprint("附件/", size, ".txt")] = strings.Repeat("x", size)
	}
	drop := func() *browser {
		if b.firefox != nil { // WebDriver cannot drop a folder
			return b.choose("#folder", lay(t, s.files)).sees(fmt.Sprint(len(s.files), " 个文件"), fmt.Sprint("files: ", len(s.files)))
		}
		b.text(`String(scrollTo(0, 0))`) // or the drop may hit a file field
		data := &input.DragData{Items: []*input.DragDataItem{}, Files: []string{lay(t, s.files)}, DragOperationsMask: 1}
		for _, what := range []input.DispatchDragEventType{input.DispatchDragEventTypeDragEnter, input.DispatchDragEventTypeDragOver, input.DispatchDragEventTypeDrop} {
			b.do(cdpCommand(input.DispatchDragEvent, input.DispatchDragEventParams{Type: what, X: 300, Y: 20, Data: data}))
		}
		return b.sees(fmt.Sprint(len(s.files), " 个文件"), fmt.Sprint("files: ", len(s.files)))
	}
	s.as(identity.Registrant, "hand-in").fill("[name=secrecy]", "XZ", "[name=note]", "第一批").choose("#key", filepath.Join(s.credential, "client.key"))
	drop().press(".main").sees("这不是本单位的签名密钥", "not your unit's key").choose("#key", key).press(".main").sees("正文.txt").look("hand-in")
	s.files["正文.txt"] = "予以登记 " + b.lang
	s.files["a.txt"] = textOf(t, key)
	drop().press(".main").sees("a.txt 是本单位的签名密钥", "a.txt is your unit's key")
	delete(s.files, "a.txt")
	b.mu.Lock()
	b.breaks = []string{http.MethodPost, http.MethodPatch} // of the description, and of the files
	b.mu.Unlock()
	drop().click(".main").sees("完整检测报告", "whole report") // it resumes by itself
	b.mu.Lock()
	if len(b.breaks) > 0 {
		t.Errorf("no %s request was interrupted", b.breaks)
	}
	b.mu.Unlock()
	first := s.here()

	s.as(identity.Custodian, "inspection").look("inspection-desk").click("td a").fill("[name^=grounds]", "已查看").click("[value=pass]").sees(intake.ReceiptNumber(first))
	s.as(identity.Registrar, "decision").look("decision-desk").click("td a").sees("J001-2026").sees("第一批").sees("限制级", "restricted").
		look("submission").
		click(linkToText).until(pageIsShown).look("viewer").click("[href$='#files']").
		fill("[name^=item]", "请补附身份证明").click("[value=return]").sees("请补附身份证明")
	s.as(identity.Registrant, "").sees("请补正后再移交", "correct it, and submit again")

	s.files["附件/身份证明.txt"] = "已核对"
	b.open(s.ownConsole(t)+"submissions/"+first+"?lang="+b.lang).click(".main").choose("#key", key).choose("#folder", lay(t, s.files)).sees("婚姻登记").
		fill("[name=secrecy]", "GK").click(".main").sees("完整检测报告", "whole report").sees(intake.ReceiptNumber(first))
	// The unit's page follows by itself while an officer decides elsewhere.
	second := s.here()
	s.as(identity.Registrant, "submissions/"+second)
	s.people[identity.Registrar].form(t, "submissions/"+second+"/decide", accepting).want(t, http.StatusSeeOther)
	b.click("#state a[href*=records]").sees("已发证", "certified")
	s.number = s.here()
	s.certificate = textOf(t, b.download("[href$='certificate.txt']", "*.tlog-proof"))
	s.policyFile(t)
	if pdf := textOf(t, s.b.download(s.b.unwarnedPDF(), "*.pdf")); !strings.HasPrefix(pdf, "%PDF-") {
		t.Errorf("the certificate's PDF begins with %.20q", pdf)
	}
	b.click(".main").sees(s.number).until(`(document.querySelector("h1").innerText == "登记证明") == %t`, b.lang != "en").look("certificate")
	s.as(identity.Registrant, "records/"+s.number).click("[href$=report]").look("inspection-report")
	s.as(identity.Custodian, "submissions/"+second+"/questions").until(`location.hash == "#questions" && document.querySelector("#state .main")`).look("delivered")
	s.as(identity.Custodian, "submissions/"+second).click("[href$=forms]").sees(s.number).sees("330100 浙江省杭州市").
		until(`document.querySelectorAll("h1").length == 2`).look("forms")
	b.kept(strings.Split(textOf(t, key), "\n")[1])
}

func (s *shift) verify(t *testing.T) {
	dir := lay(t, map[string]string{"certificate": s.certificate, "good": s.files["正文.txt"], "altered": "不" + s.files["正文.txt"]})
	hashed := func(file string) *browser {
		return s.b.choose("[data-digest]", filepath.Join(dir, file)).until(`document.querySelector("[name=files]").value`)
	}
	public := func(file string) *browser {
		s.as(stranger, "../verify?lang="+s.b.lang).choose("[name=certificate]", filepath.Join(dir, "certificate"))
		return hashed(file)
	}
	public("good").look("verify").click("#report").sees("：已登记", "it is registered").look("verified")
	public("altered").click("#report").sees("不在所问的登记之内", "does not belong").until(`document.querySelector(".answer.no")`)
	s.b.kept("不" + s.files["正文.txt"])

	s.as(identity.Verifier, "verifications").fill("[name=purpose]", "诉讼举证")
	hashed("good").click(".main").sees("待答复", "waits for an answer")
	s.as(identity.Registrar, "verifications?waiting=1").look("verifications").click("td a").click(".main").sees(s.number).look("verification").
		click(".main").sees(s.number).look("verification-report")
}

// unzipped returns the files of a ZIP file by their names.
func unzipped(t *testing.T, file string) map[string]string {
	t.Helper()
	z, err := zip.OpenReader(file)
	must(t, err)
	defer z.Close()
	files := map[string]string{}
	for _, f := range z.File {
		content, err := fs.ReadFile(z, f.Name)
		must(t, err)
		files[f.Name] = string(content)
	}
	return files
}

// wantRestored compares a ZIP file with what was handed in.
func (s *shift) wantRestored(t *testing.T, file, below string) {
	got := unzipped(t, file)
	for name, want := range s.files {
		if got[below+name] != want {
			t.Errorf("%s has not come back: %q", name, slices.Sorted(maps.Keys(got)))
		}
	}
}

func (s *shift) restore(t *testing.T) {
	b := s.as(identity.Registrant, "records/"+s.number).sees("须有经批准", "takes an approved").until(`!document.querySelector("#files td a")`).
		look("viewer-refused").click("#request").fill("[name=purpose]", "补办证明").click(".main").
		choose("#key", filepath.Join(s.credential, "signing.key")).until(`document.querySelector("[name=signature]").value`).look("sign").click(".main")
	id := s.here()
	b.text(`setTimeout(() => history.back()); ""`)
	b.until(`location.pathname.endsWith("/uses") && document.querySelector("nav")`)
	s.as(identity.Custodian, "uses?waiting=1").look("uses").click("td a").look("use").click("[value=approve]")
	s.as(identity.Registrant, "records/"+s.number).click(linkToText).until(pageIsShown)
	s.as(identity.Registrant, "uses/"+id).click(".main").look("restore-plan").press("[value=files]")
	s.wantRestored(t, b.download(".main", s.number+" *.zip"), s.number+"/")
	b.until(`!document.querySelector("[aria-busy]")`).press("[value=records]") // the form lives on after a download
	s.wantRestored(t, b.download(".main", s.number+" *.zip"), s.number+"/data/")

	// Without a request it takes two people, and no JavaScript.
	b.scripts(false)
	defer b.scripts(true)
	plan := func() *browser {
		return s.as(identity.Custodian, "restore").fill("[name=numbers]", s.number, "[name=reason]", "原件损毁").click(".main")
	}
	plan().click(".main").sees("等待双人复核", "A second officer").click(".main").sees("等待双人复核", "A second officer")
	b.scripts(true).look("second-officer").scripts(false) // axe is a script
	s.as(identity.Custodian, "reviews").sees("原件损毁").until(`!document.querySelector("[value=approve]")`)
	s.as(identity.Registrar, "reviews").click("[value=approve]")
	s.wantRestored(t, s.as(identity.Custodian, "reviews").download("[action$=collect] button", "*.zip"), s.number+"/data/")
}

func (s *shift) drill(*testing.T) {
	s.as(identity.Custodian, "drills").click(".main").sees("成功", "succeeded").look("drills").click("td a").sees(s.holder.Code).look("drill-report")
}

func (s *shift) units(t *testing.T) {
	id := "shuili-" + s.b.lang[:2]
	file := filepath.Join(lay(t, map[string]string{"名册.xlsx": workbook(t, []any{"登记单位名册"}, []any{"单位名称", "id", "登记范围"},
		[]any{"市水利局", id, "民生"}, []any{"市水利局", id}, []any{"市水务局", id}, []any{"市林业局", "林业"})}), "名册.xlsx")
	s.as(identity.Registrar, "units").choose("[name=file]", file).click("[name=dry]").sees("新单位", "new;").choose("[name=file]", file).click(".main").
		sees("已列入名册", "entered").sees("未改动", "left as it is").until(`document.querySelectorAll("td .bad:not(:empty)").length == 2`).look("imported")
	s.as(identity.Registrar, "units?text="+id).sees("市水利局").sees("民生", "livelihood").look("units")
	// The new unit has no credential, and counts. Only a target makes a figure good or bad.
	b := s.as(identity.Supervisor, "statistics").sees("尚未达到", "not yet reached").until(`!document.querySelector("main .good")`).look("statistics")
	got := textOf(t, b.download("#coverage [href*=csv]", "*.csv"))
	if want := map[string]string{"zh-CN": "1,2,50", "en": "1,3,33.3"}[b.lang] + ",进馆单位登记备份,80,"; !strings.Contains(got, want) {
		t.Errorf("the coverage has no %s:\n%s", want, got)
	}
	book, err := excelize.OpenFile(b.download("#tallies [href*=xlsx]", "*.xlsx"))
	must(t, err)
	if cell, err := book.GetCellValue("Sheet1", "A2"); cell != "杭州市 330100" {
		t.Errorf("the statistics have %q, %v", cell, err)
	}
	must(t, book.Close())
}

func (s *shift) supervise(*testing.T) {
	term := time.Now().AddDate(0, 0, 3).Format(time.DateOnly)
	step := func(kind, text string) *browser {
		return s.b.fill("form:has([value="+kind+"]) textarea", text).click("[value=" + kind + "]").sees(text)
	}
	s.as(identity.Registrar, "supervision?unit="+s.home.Registrant.ID).fill("[name=until]", term)
	step("plan", "年度登记备份检查")
	step("finding", "上年度办件未按期归档").fill("[name=until]", term)
	step("notice", "请补办登记")
	s.as(identity.Registrar, "calendar?month="+term[:7]).sees("督促检查待办理", "a check of a unit").look("calendar")
	s.as(identity.Registrant, "due").click("[href*=matters]").until(`!document.querySelector("#notice")`).fill("[name=evidence]", s.number)
	step("reply", "已补办")
	s.as(identity.Registrar, "supervision").look("supervision").click("td a").sees(s.number).look("check")
	step("closure", "复查合格").until(`!document.querySelector("textarea")`)

	s.as(identity.Registrar, "assessments?unit="+s.home.Registrant.ID)
	step("assessment", "本年度评估").fill("[name=result]", "partly", "[name=evidence]", s.number)
	step("rating", "见任命文件").until(`document.querySelector("td a")`).look("assessment")
}

func (s *shift) pages(*testing.T) {
	s.as(identity.Operator, "").sees("密钥尚未分存", "not in escrow").look("overview")
	s.as(identity.Operator, "due").sees("杭州市一般档案第 1 库", "standard repository 1").look("due")
	s.as(identity.Operator, "alarms").click("#test").sees("已送出", "delivered").
		until(`[...document.querySelectorAll("#due td > details:last-of-type")].every(d => d.open = true)`).sees("的口令尚未分存", "is not in escrow").look("alarms")
	s.as(identity.Registrar, "records/330100-2026-000001-x").sees("登记号的格式", "not a registration number").look("bad-number")
	s.as(identity.Registrar, "series").sees("尚无数据系列", "no series yet").look("series")
	s.as(identity.Operator, "records").sees("没有这项权限", "may not call").look("no-right")
	s.as(identity.Auditor, "share/file").until(`document.querySelector(".mood.bad")`) // only set-up makes one: see TestStart
	s.as(identity.Auditor, "share/collect").until(`document.querySelector(".mood.bad")`)
	s.as(identity.Registrant, "decision").sees("此项业务由登记员办理", byTable)
	s.as(identity.Registrar, "records/"+s.number).sees("宁波市 330200").look("record")
	for _, p := range [][3]string{
		{"operator", "copies", "宁波市"}, {"security", "copies", "宁波市"}, {"operator", "network", "宁波市"}, {"operator", "recovery", ""},
		{"operator", "settings", "登记证明"}, {"auditor", "audit?refused=1&text=Submissions/Decide", "127.0.0.1"}, {"security", "people", "clerk-zh"},
		{"custodian", "reviews?all", "原件损毁"}, {"custodian", "restore", ""}, {"custodian", "share", ""}, {"supervisor", "submissions", closedTitle},
		{"supervisor", "records?text=退休", s.record.number}, {"supervisor", "assessments", "本年度评估"},
		{"supervisor", "network", ""}, {"auditor", "dossier", ""},
	} {
		name, _, _ := strings.Cut(p[1], "?")
		s.as(identity.Role(p[0]), p[1]).sees(p[2]).look(name)
	}
	if s.b.lang == "en" { // it has no other
		s.as(identity.Operator, "../api/v1/").press("summary").sees("openapi.json").look("api")
	}
}

func (s *shift) everyPage(t *testing.T) {
	s.b.mu.Lock()
	defer s.b.mu.Unlock()
	for _, trouble := range s.b.troubles {
		t.Error(trouble)
	}
	for _, p := range console.Pages() {
		pattern := regexp.MustCompile(`\{\w+\}`).ReplaceAllString(strings.NewReplacer(" ", " /console", "{$}", "").Replace(p.Pattern), "[^/]+")
		if strings.HasPrefix(pattern, "GET") && !slices.Contains(slices.Concat(offlineJobs, seedingJobs, recoveryJobs, trustJobs, amendmentJobs, smallJobs, pairJobs, lossJobs, regionJobs, []string{"people/superior"}), strings.TrimPrefix(p.Pattern, "GET /")) &&
			!isImportPage(p) && !slices.ContainsFunc(s.b.asked, regexp.MustCompile(pattern+"$").MatchString) {
			t.Errorf("nobody has looked at %s", p.Pattern)
		}
	}
}
