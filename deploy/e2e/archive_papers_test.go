//go:build e2e

package e2e

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/chromedp/cdproto/cdp"
	cdpnetwork "github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"
	"github.com/xuri/excelize/v2"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/registry/certificate"
	"dengbei/registry/papers/form"
	"dengbei/registry/tlog"
)

// delivered is a batch of thirty items with its papers.
type delivered struct {
	submission, number string
	folder, pdf, proof string // paths; proof is that of the first item
	link, itemLink     string // from the QR codes
}

const deliveredUnit, deliveredTitle, firstItemTitle = "武汉市民政局", "2024年度文书档案", "关于社会救助工作的通知"

func (w *walk) handIn(c *started, title, folder string) string {
	w.b.open(c.site+"/unit/hand-in").until(`document.querySelector("#hand-in")?.checkVisibility()`).choose("#folder", folder).
		until(`document.querySelector("#chosen").innerText`).fill("[name=secrecy]", "GK", "[name=title]", title)
	return path.Base(w.b.click(".main").text("location.pathname"))
}

// deliver fills in the catalogue template, and has the batch accepted with its checks open.
func (w *walk) deliver(c *started) *delivered {
	w.as(c, identity.Registrar, "units/add").fill("[name=unit_name]", deliveredUnit, "[name=short_name]", "minzheng", "[name=fonds]", "0056").click("#job .main")
	w.as(c, identity.Registrar, "browsers?unit="+c.code+"/minzheng").click("#invite-browser")
	w.follow("#enrol-link").until(`document.querySelector("[name=code]").value`).click(".main").until(`document.querySelector("#hand-in")`)
	book, err := excelize.OpenFile(w.b.download("#template", "*.xlsx"))
	must(w.t, err)
	files := map[string]string{}
	for i := range 30 {
		title := "关于" + []string{"社会救助", "养老服务", "婚姻登记", "儿童福利", "区划地名", "慈善事业"}[i%6] + "工作的" + []string{"通知", "请示", "报告", "批复", "意见"}[i/6]
		term := [][2]string{{"Y", "永久"}, {"D30", "30年"}}[i/20]
		name := fmt.Sprintf("%04d.txt", i+1)
		files[name] = title + "\n\n各区民政局：\n" + strings.Repeat("　　为做好本年度有关工作，请各单位结合实际，明确分工，按时报送进展情况。\n", 6)
		must(w.t, book.SetSheetRow("Sheet1", fmt.Sprint("A", i+2), &[]string{
			fmt.Sprintf("0056-WS·2024·%s-%04d", term[0], i+1), title, "局办公室", fmt.Sprintf("武民发〔2024〕%d号", i+1), "2024-03-01", "2024", term[1], "1", name,
		}))
	}
	catalogue, err := book.WriteToBuffer()
	must(w.t, err, book.Close())
	files["目录.xlsx"] = catalogue.String()
	d := &delivered{folder: lay(w.t, files)}
	d.submission = w.handIn(c, deliveredTitle, d.folder)
	receipt := w.b.sees("完整检测报告").text(`document.querySelector("#receipt").innerText`)
	w.wantForms(c, d)

	w.as(c, identity.Operator, "due").until(`!document.querySelector("#due").innerText.includes("移交件")`)
	w.as(c, identity.Registrar, "submissions").fill("[name=receipt]", strings.ReplaceAll(receipt, "-", " ")).click("main button").click("td a").
		until(`!document.body.innerText.includes("不符合规则")`).look("accept").
		click("#files td a").sees(firstItemTitle).click("#next-file").sees("关于养老服务工作的通知").
		until(`document.querySelector(".sheet img").getBoundingClientRect().bottom <= innerHeight`).look("viewer-titled").click("#wide").look("viewer-wide").
		click("#previous-file").sees(firstItemTitle).click("[href$='#files']").
		click("[value=accept]").sees("请先确认，或填写未确认即受理的理由")
	w.as(c, identity.Registrar, "submissions/"+d.submission).fill("[name=acknowledgement]", "已在移交单位查杀病毒").click("[value=accept]")
	d.number = path.Base(w.reload(c, identity.Registrar, "submissions/"+d.submission, `document.querySelector("#state a[href*=records]")?.pathname`))
	return d
}

func (w *walk) wantForms(c *started, d *delivered) {
	w.t.Helper()
	b := w.as(c, identity.Custodian, "submissions/"+d.submission+"/forms?part=all")
	for _, text := range []string{"文件总数\t31", "件数\t30", "全宗号\t0056", "年度\t2024", "保管期限\t30 年、永久", "密级\t公开", "武汉市国家档案馆", "0056-WS·2024·D30-0030"} {
		b.sees(text)
	}
}

// acceptForty has routine submissions checked and accepted in batches. One with a secrecy mark among them passes neither.
func (w *walk) acceptForty(c *started) {
	for i := range 40 {
		w.handIn(c, fmt.Sprint("婚姻登记档案第 ", i+1, " 批"), lay(w.t, map[string]string{"登记表.txt": fmt.Sprint("予以登记 ", i)}))
	}
	marked := w.handInMarked(c)
	w.reload(c, identity.Custodian, "inspection/batch", `document.querySelectorAll("[name=submissions]").length == 41`)
	const tickAll = `[...document.querySelectorAll("#job [type=checkbox]")].every(box => box.checked = true)`
	before := w.forms
	w.b.until(`document.querySelectorAll("[name=submissions]:checked").length == 40`).look("settle-batch").until(tickAll).fill("[name=grounds]", "已查杀病毒并逐页查看")
	w.submit("#job .main").sees("已办理 41 批")
	w.as(c, identity.Registrar, "decision")
	w.follow("[href$='decision/batch']").look("decide-batch").until(tickAll).fill("[name=decision]", "accept")
	w.submit("#job .main").sees("已办理 40 批").sees("会议纪要").look("batch-done")
	if w.t.Logf("forty submissions: %d form submissions", w.forms-before); w.forms-before > 5 {
		w.t.Error("want at most 5")
	}
	w.as(c, identity.Registrar, "submissions/"+marked).sees("现在不能受理").look("held")
	w.clearSomeQuestions(c)
	w.as(c, identity.Registrar, "decision/batch").until(tickAll).fill("[name=decision]", "return", "[name=return_reasons]", "请先解密").click("#job .main").sees("已办理 1 批")
	w.reload(c, identity.Registrar, "records?state=certified&registrant="+c.code+"/minzheng", `document.querySelectorAll("tbody tr").length == 41`)
}

// handInMarked is stopped at four marks, and goes on with a statement.
func (w *walk) handInMarked(c *started) string {
	folder := lay(w.t, map[string]string{"一.txt": "机密★10年\n\n通知\n", "二.txt": "秘密\n\n会议纪要\n", "三.txt": "机密\n\n报告\n", "秘密★5年.txt": "正文\n"})
	w.b.open(c.site+"/unit/hand-in").until(`document.querySelector("#hand-in")?.checkVisibility()`).choose("#folder", folder).
		until(`document.querySelector("#chosen").innerText`).fill("[name=secrecy]", "GK", "[name=title]", "会议纪要").
		press(".main").sees("以下内容疑似涉密").look("hand-in-asks")
	return path.Base(w.b.fill("[name=statement]", "已于2020年解密").click(".main").text("location.pathname"))
}

// clearSomeQuestions goes from the to-do list to the questions, and clears one in the viewer and one in the list.
func (w *walk) clearSomeQuestions(c *started) {
	w.as(c, identity.Custodian, "due").sees("移交件疑似涉密").look("due-secrecy").click("#due [data-kind=secrecy] .button").
		sees("4 处待核实").sees("已于2020年解密").look("questions").click("#answer td a").sees("第 1 处，共 4 处").look("question").
		fill("[name=reason]", "见解密通知").click("[value=pass]").sees("第 2 处，共 4 处").click("[href$='#questions']").sees("3 处待核实").
		until(`document.querySelector("[name=finding]").checked = true`).click("[value=pass]").sees("2 处待核实")
}

// print has the browser print the page that it shows.
func (w *walk) print(name string) string {
	file := filepath.Join(cmp.Or(os.Getenv(envScreenshots), w.t.TempDir()), name+".pdf")
	must(w.t, os.WriteFile(file, w.b.readLanguage().get(chromedp.PrintToPDF(chromedp.PDFPreferCSSPageSize())), 0o644))
	return file
}

// scan returns the text of the only QR code on a PDF's first page.
func (w *walk) scan(pdf string) string {
	picture := filepath.Join(cmp.Or(os.Getenv(envScreenshots), w.t.TempDir()), filepath.Base(pdf))
	must(w.t, exec.Command("pdftoppm", "-png", "-singlefile", "-r", "120", pdf, picture).Run())
	out, err := exec.Command("zbarimg", "--quiet", "--raw", "-Sdisable", "-Sqrcode.enable", picture+".png").Output()
	if err != nil || len(strings.Fields(string(out))) != 1 {
		w.t.Fatalf("the first page of %s has the codes %q: %v", pdf, out, err)
	}
	return strings.TrimSpace(string(out))
}

func (w *walk) printPapers(c *started, d *delivered) {
	w.wantForms(c, d)
	w.as(c, identity.Custodian, "submissions/"+d.submission+"/forms").sees("李静").until(`document.querySelector("#print").checkVisibility()`)
	w.wantPages(w.print("forms"), 2)
	w.b.click("[value=inspection]").sees("检验结论").click("#back").until(`location.pathname.endsWith(%q)`, d.submission)
	w.as(c, identity.Registrar, "submissions/"+d.submission+"/report").sees("件数\t30").sees(deliveredUnit).until(`!document.body.innerText.includes("1 件")`)
	w.print("report")
	d.pdf = w.as(c, identity.Registrar, "records/"+d.number).click("[href$='certificate.pdf']").sees(localWarning).download("#anyway", "*.pdf")
	d.link = w.scan(w.wantPages(d.pdf, 1))
	w.as(c, identity.Registrar, "records/"+d.number).click(".main").sees(localWarning).sees("件数\t30").sees("共 30 件")
	if printed := w.scan(w.wantPages(w.print("certificate"), 1)); printed != d.link {
		w.t.Errorf("the page leads to %s, and the PDF to %s", printed, d.link)
	}
	w.b.click("[value=items]").sees(firstItemTitle)
	w.wantPages(w.print("certificate-items"), 2)
	w.wantPages(w.b.click("#file").download("#anyway", "*.pdf"), 2)
	w.as(c, identity.Registrar, "items?text=养老服务工作的通知").sees("共 1 件").look("search-filled")
	d.proof = w.as(c, identity.Registrar, "items/"+d.number+"-0001").download("[href$='proof.txt']", "*.item-proof")
	w.b.click("[href$='/proof']").sees(localWarning).sees("武汉市档案局")
	d.itemLink = w.scan(w.print("item-proof"))
	w.printLongest()
}

func (w *walk) wantPages(pdf string, want int) string {
	w.t.Helper()
	text, err := exec.Command("pdftotext", pdf, "-").Output()
	if got := strings.Count(string(text), "\f"); err != nil || got != want || strings.Contains(string(text), "打印内容") {
		w.t.Errorf("%s has %d pages, %v; want %d, without the tools above it", filepath.Base(pdf), got, err, want)
	}
	return pdf
}

// printLongest prints English papers, which are the longer ones, with more in every field than has room.
func (w *walk) printLongest() {
	defer func(lang string) { w.b.lang = lang }(w.b.lang)
	w.b.lang = "en"
	long, number := strings.Repeat("档案", 200), "330100-2026-000017-3"
	printed := func(name string, pages int, render func(io.Writer) error) {
		var page strings.Builder
		must(w.t, render(&page))
		w.b.open("file://" + filepath.Join(lay(w.t, map[string]string{"paper.html": page.String()}), "paper.html"))
		w.wantPages(w.print(name), pages)
	}
	v := &certificate.Verified{Number: number}
	for id := range tlog.RegistrationFieldCount {
		v.Fields = append(v.Fields, certificate.FieldValue{ID: tlog.FieldID(id), Disclosed: true, Value: strings.Repeat("0", 64)})
	}
	v.Fields[tlog.FieldTitle].Value, v.Fields[tlog.FieldRegistrant].Value = long, long
	face := certificate.Page{Lang: "en", Brief: true, Authority: long, AuthorityNow: long, Ended: "cancelled", NoProof: true,
		Check: certificate.Check{URL: "https://dengbei.example/verify", Code: "0000-0000-0000-0000"}}
	printed("certificate-longest", 1, func(out io.Writer) error { return certificate.RenderHTML(out, v, face) })

	party, sums := form.Party{Unit: long}, []digest.Digest{digest.Of(nil), digest.OfSM3(nil)}
	h := &form.Handover{Brief: true, Name: long, Content: long, Fonds: long, Retention: long, Medium: long, Sender: party, Receiver: party,
		Numbers: slices.Repeat([]string{number}, 200), Packages: slices.Repeat([]form.Package{{Content: long, Digests: sums}}, 200)}
	_, usual := h.Forms()
	printed("forms-longest", 2, func(out io.Writer) error { return form.Render(out, h, "en", usual...) })
}

// checkPaper is a member of the public with a phone.
func (w *walk) checkPaper(c *started, d *delivered) {
	b := w.b.do(chromedp.EmulateViewport(390, 720), cdpCommand(cdpnetwork.ClearBrowserCookies, cdp.Empty{}))
	defer func() { b.do(chromedp.EmulateViewport(b.width(), 720)) }()
	b.do(cdpCommand(cdpnetwork.SetExtraHTTPHeaders, cdpnetwork.SetExtraHTTPHeadersParams{Headers: cdpnetwork.Headers{"Accept-Language": "zh-CN"}}))
	hides := func(texts ...string) {
		for _, text := range texts {
			b.until(`!document.documentElement.outerHTML.includes(%q)`, text)
		}
	}
	form := func() *browser { return b.open(c.site + "/verify") }
	b.open(d.link).sees("登记属实，现在有效").sees(deliveredUnit).sees(deliveredTitle).sees("武汉市档案局").look("paper-checked")
	hides(firstItemTitle)
	b.open(d.itemLink).sees(firstItemTitle).sees(deliveredUnit)
	hides(deliveredTitle)

	for _, code := range []string{"", "0000-0000-0000-0000", path.Base(d.itemLink)} {
		form().fill("[name=number]", d.number, "[name=code]", code+" ").click(".main").sees("没有查到")
		hides(deliveredUnit, deliveredTitle)
	}
	b.look("paper-unknown")
	form().fill("[name=number]", d.number, "[name=code]", strings.ToLower(strings.ReplaceAll(path.Base(d.link), "-", " "))).click(".main").sees(deliveredTitle)

	with := func(paper, file string) *browser {
		return form().choose("[name=certificate]", paper).choose("[data-digest]", filepath.Join(d.folder, file)).
			until(`document.querySelector("[name=files]").value`).click(".main")
	}
	with(d.pdf, "0002.txt").sees(deliveredTitle).sees("所选文件与登记的一致")
	with(d.proof, "0002.txt").sees(firstItemTitle).until(`document.querySelector("h1.bad").innerText.includes("所选文件不在其中")`)
	hides(deliveredUnit)
}
