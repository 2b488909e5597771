//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"dengbei/deploy/e2e/network"
	"dengbei/node/console"
	"dengbei/node/identity"
	"dengbei/node/status/message"
	"dengbei/registry/papers/reconciliation"
)

// isImportPage reports whether a page is one that [TestImportInBrowser] has to use.
func isImportPage(p console.Page) bool {
	return strings.Contains(p.Pattern, " /imports") || strings.HasSuffix(p.Pattern, " /items/correct") || strings.HasSuffix(p.Pattern, " /items/scan")
}

// importing is a lone centre whose custodian imports old holdings.
type importing struct {
	*shift
	t     *testing.T
	old   *oldHoldings
	page  string          // of the import, below the console
	shown strings.Builder // all pages and files that the officers have got
}

// TestImportInBrowser takes holdings with many kinds of mistakes from the choice of their folder to the report, and again after some repairs.
func TestImportInBrowser(t *testing.T) {
	t.Parallel()
	if os.Getenv(network.EnvRun) != "1" {
		t.Skipf("starts a node and a browser: set %s=1 to run it", network.EnvRun)
	}
	needs(t, "chromium")
	x := newImporting(t)
	b, h, repair := x.b, x.old, x.old.spoil()
	x.allowFolder()
	x.choose()

	x.as(identity.Custodian, x.page) // with JavaScript
	x.awaitState("planned").sees("预计用时")
	x.look("import-plan").click("#examples").sees("末页")
	x.as(identity.Custodian, x.page)
	b.fill("[name=rate]", "快", "[name=from]", "20").click("#start").
		until(`document.querySelector("[name=rate][aria-invalid]")?.value == "快" && document.querySelector("[name=from]").value == "20"`)
	b.fill("[name=rate]", "50", "[name=from]", "0").click("#save").until(`document.querySelector("[name=rate]:not([aria-invalid])").value == "50"`)
	x.run(true)
	x.answerQuestions()

	mistakes := map[string]string{ // a text of the problem's line, and its kind
		h.code(rowWithoutFiles): "no_files", strayCode: "no_row", h.code(rowRepeated): "repeated_code", h.code(rowMiscounted): "page_count",
		h.code(rowCutJPEG): "inspection", h.code(rowEmptyFile): "bad_file", h.code(rowLinked): "link",
		h.code(rowBadDate): "bad_value", h.code(rowBadTerm): "bad_value", h.code(rowGBK): "",
	}
	x.wantNamed(mistakes)
	const spoilt = 10 // the rows before rowGBK, except the cleared one
	items := int64(len(h.rows) - 2)
	x.wantReport(items-spoilt, 1)

	repair()
	x.as(identity.Custodian, x.page).click("#plan-again")
	x.awaitState("planned").until(`document.querySelector("#progress .figures b").innerText == "4"`)
	x.run(false)
	for _, row := range []int{rowWithoutFiles, rowMiscounted, rowBadDate, rowCutJPEG} {
		mistakes[h.code(row)] = ""
	}
	x.wantNamed(mistakes)
	x.wantReport(items-spoilt+4, 0)
	b.until(`/登记后有改动\s+1\s.*第 %d 行（登记号 330100-/.test(document.body.innerText)`, rowChangedLater+1)

	x.askToLetIn()
	x.as(identity.Custodian, x.page).click("#change").until(`document.querySelectorAll("[name=field]")[1].value == "题名"`)
	x.wantNoTrace(h.code(rowClassified), classifiedTitle)
	x.inEnglish()
	x.takeOver()
	x.as(identity.Custodian, x.page).press("#cancel summary").click("#cancel button").until(`document.querySelector("#cancel[open] .problem")`)
	x.as(identity.Custodian, x.page).press("#discard summary").click("#discard button").until(`document.querySelector("#discard[open] .problem")`).
		press("[name=sure]").click("#discard button").sees("还没有导入过")
	var item string
	network.Until(t, browserWait, "the index has the item with a name in GBK", func(context.Context) error {
		x.as(identity.Custodian, "items?text="+h.code(rowGBK))
		if item = b.text(`document.querySelector("#hits tbody:has(.badge.info) [name=items]")?.value ?? ""`); item == "" {
			return errors.New(b.text("document.body.innerText"))
		}
		return nil
	})
	x.as(identity.Custodian, "items/"+item).sees("第二页.jpg")
	x.addScan(item)
	x.correctItem(item)
	x.wantGoodPages()
}

func newImporting(t *testing.T) *importing {
	d := &doors{people: map[identity.Role]*person{}}
	d.Network = network.Start(t, programs, []network.Spec{{Code: "330100", Name: "杭州市", Voter: true, Bare: true, More: "log_level: debug\n"}})
	d.home = d.Centres[0]
	s := &shift{doors: d, b: openBrowser(t), sites: map[identity.Role]string{}, contents: map[string]string{}}
	for _, role := range []identity.Role{identity.Operator, identity.Registrar, identity.Custodian} {
		d.people[role] = d.load(t, d.home.Config.Path("credentials"), string(role))
		s.sites[role] = s.b.site(d.people[role])
	}
	s.b.lang, s.b.foreign = "zh-CN", map[string]string{}
	s.b.do(chromedp.EmulateViewport(s.b.width(), 720))
	return &importing{shift: s, t: t, old: digitise(t, filepath.Join(t.TempDir(), "扫描件", "县政府"))}
}

// look also holds a page to the width of a phone, and keeps it for [importing.wantNoTrace].
func (x *importing) look(name string) *browser {
	x.t.Helper()
	x.shown.WriteString(x.shift.look(name).text("document.body.innerHTML"))
	if x.b.do(chromedp.EmulateViewport(390, 720)).text("String(document.documentElement.scrollWidth > innerWidth)") == "true" {
		x.t.Errorf("%s is too wide for a phone", name)
	}
	return x.b.do(chromedp.EmulateViewport(x.b.width(), 720))
}

func (x *importing) allowFolder() {
	x.as(identity.Custodian, "items").click("#hits a[href$=imports]")
	x.look("imports-empty").click("#new").sees("请系统管理员")
	x.look("import-no-folder")
	x.as(identity.Operator, "settings/change").fill("[name=import_folders]", "/没有这个文件夹").click("#job .main").sees("读不到文件夹").
		fill("[name=import_folders]", filepath.Dir(x.old.dir)).click("#job .main").sees("已保存。")
}

// choose goes through the first two steps without JavaScript, which looking at a page needs.
func (x *importing) choose() {
	b := x.as(identity.Custodian, "imports/new").scripts(false)
	defer b.scripts(true)
	b.click(".folder").click(".folder").press("[name=catalogue]").click(".main").sees("请打开存放扫描件的文件夹").
		press("#this-folder").click(".folder").click("#up").until(`document.querySelectorAll(":checked").length == 2`)
	x.look("import-source").click(".main").sees(unknownHeading).sees("不能导入")
	b.fill("#columns tr:nth-child(2) select", "题名", "[name=pattern]", "{年度/{档号}").click("#preview").
		until(`document.querySelector("[name=pattern][aria-invalid]")?.value == "{年度/{档号}"`).
		fill("[name=match]", "code").click("[value=source]").click(".main").
		until(`document.querySelectorAll("[name=field]")[1].value == "题名" && !document.querySelector(".problem")`).sees(x.old.code(rowRepeated) + "/001.jpg")
	x.look("import-mapping").click(".main")
	x.page = "imports/" + x.here()
}

// awaitState waits on the import's page, which has to follow by itself.
func (x *importing) awaitState(state string) *browser {
	x.t.Helper()
	return x.b.until(`document.querySelector("#progress")?.dataset.state == %q && document.querySelector("#progress").dataset.stage.startsWith(%q)`,
		state, map[bool]string{true: "running", false: state}[state == "paused"])
}

// run has two officers approve the plan, and waits for the end. With pausing, the rate keeps it going until it was paused once.
func (x *importing) run(pausing bool) {
	x.b.fill("[name=rate]", map[bool]string{true: "0.01", false: "500"}[pausing]).click("#start").sees("已提交复核")
	x.look("import-approval")
	x.as(identity.Registrar, x.page).click("#review a").sees("县政府").click("[value=approve]")
	if x.as(identity.Custodian, x.page); pausing {
		x.b.click("#pause")
		x.awaitState("paused").sees("还需时间")
		x.look("import-paused").fill("[name=rate]", "500").click("#save").click("#resume")
	}
	x.awaitState("done")
}

// answerQuestions confirms the mark in a title from the list, and clears that in a file beside its page.
func (x *importing) answerQuestions() {
	b, h := x.b, x.old
	b.click("[data-kind=question] a").sees(h.code(rowMarked)).sees(h.code(rowMarkedInTitle))
	x.shift.look("import-questions").fill("[name=reason]", "尚未解密").click("[value=confirmed]").sees("请先勾选").
		until(`document.querySelector("[name=reason]").value == "尚未解密"`).
		press(fmt.Sprintf("[name=item][aria-label$=%q]", h.code(rowMarkedInTitle))).click("[value=confirmed]").
		until(`!document.querySelector("main").innerText.includes(%q)`, h.code(rowMarkedInTitle))
	x.as(identity.Registrar, x.page).click("#answer").sees("机密").until(pageIsShown)
	x.look("import-question").click("[value=cleared]").until(`document.querySelector("[name=reason][aria-invalid]")`).
		fill("[name=reason]", "保密期限已满").click("[value=cleared]").
		until(`document.querySelector("#sums tbody tr:nth-child(2) td:nth-child(3)")?.innerText == "0"`)
	x.as(identity.Custodian, x.page)
	x.awaitState("done")
	x.look("import-done")
}

// takeOver has two officers take over the page that was replaced after its registration.
func (x *importing) takeOver() {
	x.as(identity.Custodian, x.page).fill("[name=take_over_reason]", "重新扫描")
	x.look("import-changed").click("#take-over button").sees("已提请采用来源的改动")
	review := x.b.text(`document.querySelector("#take-over .notice a").hash`)
	x.as(identity.Registrar, "reviews").sees("1 件的改动").click(review + " [value=approve]")
	x.as(identity.Custodian, x.page).sees("登记新扫描件 1 件，未办完 0 件")
	x.awaitState("done").until(`!document.querySelector("[data-kind=changed]")`)
}

func (x *importing) reloadUntil(role identity.Role, page, condition string) {
	network.Until(x.t, browserWait, condition, func(context.Context) error {
		if x.as(role, page).text("String(!!("+condition+"))") != "true" {
			return errors.New(x.b.text("document.body.innerText"))
		}
		return nil
	})
}

// addScan submits two further pages on an item's page, and has the registrar accept them.
func (x *importing) addScan(item string) {
	dir := x.t.TempDir()
	pages := []string{filepath.Join(dir, "补2.jpg"), filepath.Join(dir, "补1.jpg")}
	for i, path := range pages {
		must(x.t, os.WriteFile(path, scannedPage(x.t, 2001+i), 0o600))
	}
	x.b.click("#add-scan").fill("[name=scan_mode]", "add", "[name=reason]", "漏扫").choose("[name=scan_files]", pages...)
	x.look("item-scan").click("#job .main").sees("补充扫描件")

	x.reloadUntil(identity.Registrar, "submissions/"+x.here(), `document.querySelector("[value=accept]")`)
	x.look("item-scan-submission").fill("[name=acknowledgement]", "本馆扫描").click("[value=accept]")
	x.reloadUntil(identity.Custodian, "items/"+item, `document.querySelector("#scans")?.innerText.includes("补充扫描，2 个文件")`)
	x.look("item-scanned")
}

// askToLetIn has one officer clear the item that was confirmed as classified. The second is told why it is out, and leaves it so.
func (x *importing) askToLetIn() {
	x.as(identity.Custodian, x.page+"/problems?kind=classified").press("#problems td [name=item]").fill("[name=reason]", "已解密")
	x.look("import-confirmed").click("[value=cleared]").sees("复核")
	x.as(identity.Registrar, "reviews").sees(fmt.Sprintf("目录第 %d 行的件已于", rowMarkedInTitle+1)).sees("经确认涉密")
	x.look("import-let-in")
}

// wantNamed looks for each mistake in the workbook, and on the page of its kind. One without a kind must not be listed.
func (x *importing) wantNamed(mistakes map[string]string) {
	x.t.Helper()
	var lines []string
	for name, rows := range sheetRows(x.t, x.as(identity.Custodian, x.page).download("#workbook", "*.xlsx")) {
		for _, row := range rows {
			lines = append(lines, name+"\t"+strings.Join(row, "\t"))
		}
	}
	x.shown.WriteString(strings.Join(lines, "\n"))
	pages := map[string]string{}
	for kind := range strings.FieldsSeq(x.b.text(`[...document.querySelectorAll("[data-kind]")].map(x => x.dataset.kind).join(" ")`)) {
		pages[kind] = x.as(identity.Custodian, x.page+"/problems?kind="+kind).readLanguage().text(`document.querySelector("#problems").innerText`)
		x.shown.WriteString(pages[kind])
	}
	x.look("import-problems")
	for text, kind := range mistakes {
		label := message.Code("import.kind." + kind).Label("")
		listed := slices.ContainsFunc(lines, func(line string) bool {
			return strings.Contains(line, text) && (kind == "" || strings.HasPrefix(line, label))
		})
		if want := kind != ""; listed != want || want && !strings.Contains(pages[kind], text) {
			x.t.Errorf("want %s as %q in:\n%s", text, kind, strings.Join(lines, "\n"))
		}
	}
	for _, row := range []int{rowClassified, rowMarkedInTitle} {
		if !strings.Contains(pages["classified"], fmt.Sprintf("第 %d 行", row+1)) || strings.Contains(pages["classified"], x.old.code(row)) {
			x.t.Errorf("want row %d by its number alone in:\n%s", row+1, pages["classified"])
		}
	}
}

// wantReport opens the report, and holds its signed file against the source as the test counts it.
func (x *importing) wantReport(registered, missing int64) {
	x.t.Helper()
	x.as(identity.Custodian, x.page).click("#report").sees("对账报告").sees("有文件、无目录")
	x.shown.WriteString(x.shift.look("import-report").text("document.body.innerHTML"))
	signed := textOf(x.t, x.b.download("#file", "*对账报告*"))
	x.shown.WriteString(signed)
	r, err := reconciliation.Parse([]byte(signed))
	must(x.t, err)
	files, size := x.old.measure()
	if s := r.Source; r.Verdict() != reconciliation.Agrees || s.Total.Rows != int64(len(x.old.rows)-1) || s.Total.Files != files ||
		s.Total.SizeBytes != size || r.Registry.Items != registered || s.Missing.Rows != missing || s.Waiting != (reconciliation.Count{}) {
		x.t.Errorf("%s: source %+v, registry %+v; want %d rows, %d files and %d bytes, of which %d items are registered and %d rows missing",
			r.Verdict(), s, r.Registry, len(x.old.rows)-1, files, size, registered, missing)
	}
}

// wantNoTrace searches all that was shown, the node's log and every file of the node.
func (x *importing) wantNoTrace(texts ...string) {
	x.t.Helper()
	places := map[string]string{"the pages": x.shown.String(), "the log": textOf(x.t, x.home.LogFile())}
	must(x.t, filepath.WalkDir(x.home.Config.DataDir, func(path string, e fs.DirEntry, err error) error {
		if err == nil && e.Type().IsRegular() {
			content, _ := os.ReadFile(path) // the node may have removed it since
			places[path] = string(content)
		}
		return nil
	}))
	for _, text := range texts {
		for place, content := range places {
			if strings.Contains(content, text) {
				x.t.Errorf("%s is in %s", text, place)
			}
		}
	}
}

func (x *importing) inEnglish() {
	x.b.lang = "en"
	x.b.do(chromedp.EmulateViewport(x.b.width(), 720))
	x.as(identity.Custodian, "imports?lang=en").sees("Finished")
	x.look("imports").click("td a").sees("Changed since registration")
	x.look("import-english")
	x.b.lang = "zh-CN"
	x.b.do(chromedp.EmulateViewport(x.b.width(), 720))
	x.as(identity.Custodian, "imports?lang=zh-CN")
}

// wantNoFlaws reports the barriers, the browser's errors and the foreign texts of the pages so far.
func (x *importing) wantNoFlaws() {
	if x.b.axe != "" {
		x.findBarriers(x.t)
	}
	x.b.mu.Lock()
	defer x.b.mu.Unlock()
	for _, found := range slices.Concat(x.b.barriers, x.b.troubles) {
		x.t.Error(found)
	}
	for _, text := range slices.Sorted(maps.Keys(x.b.foreign)) {
		x.t.Errorf("the Chinese page %s shows %s", x.b.foreign[text], text)
	}
}

func (x *importing) wantGoodPages() {
	x.wantNoFlaws()
	x.b.mu.Lock()
	defer x.b.mu.Unlock()
	for _, p := range console.Pages() {
		used := regexp.MustCompile(strings.NewReplacer(" ", " /console", "{id}", "[^/]+").Replace(p.Pattern) + "$").MatchString
		if isImportPage(p) && !slices.ContainsFunc(x.b.asked, used) {
			x.t.Errorf("nobody has used %s", p.Pattern)
		}
	}
}
