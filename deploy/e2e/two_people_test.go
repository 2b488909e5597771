//go:build e2e

package e2e

import (
	"archive/zip"
	"context"
	"fmt"
	"io/fs"
	"maps"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	cdppage "github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
	"github.com/pquerna/otp/totp"

	"dengbei/deploy/e2e/network"
	"dengbei/node/identity"
	"dengbei/node/officer/staff"
)

// pairJobs are submitted in package node, by TestAHealthyPairHasAnEmptyInbox.
var pairJobs = []string{"copies/acknowledge", "escrow/sheet"}

// smallJobs are the forms that [TestTwoPeopleRunACounty] submits.
var smallJobs = []string{"escrow/among", "people/invite", "people/lost", "people/roles", "people/staffing", "people/appoint", "people/read-decision", "reviews/refer",
	"escrow/lower-collect", "escrow/lower-try", "escrow/lower-present", "copies/guard-on", "copies/guard-off", "copies/countersign",
	"copies/refuse-deletion", "copies/stop-deletions", "copies/resume-deletions", "copies/revert"}

// The roles under which the walk knows the people. Both of the county have all duties.
const (
	stays, leaves                        = identity.Operator, identity.Registrar // 张敏; 李强, and then 刘洋 in his place
	cityStandIn, cityHolder, cityAuditor = identity.Registrar, identity.Custodian, identity.Auditor
)

// TestTwoPeopleRunACounty follows a county with two people from an empty server to its recovery, in Chinese. Its city has five.
func TestTwoPeopleRunACounty(t *testing.T) {
	t.Parallel()
	if os.Getenv(network.EnvRun) != "1" {
		t.Skipf("starts two nodes and a browser: set %s=1 to run it", network.EnvRun)
	}
	needs(t, "chromium")
	s := &smallCounty{walk: newWalk(t)}
	s.looked, s.b.axe = nil, "" // TestStart and TestConsole run axe
	s.recordForms(s.b)
	for _, part := range []struct {
		name string
		do   func(*testing.T)
	}{
		{"City", s.foundCity}, {"FirstCertificate", s.firstCertificate}, {"Superior", s.appoint}, {"Reader", s.serveReader}, {"Disposal", s.dispose}, {"Guard", s.keepGuard},
		{"Password", s.forgetPassword}, {"Colleague", s.replaceColleague}, {"Shares", s.splitAgain}, {"Recovery", s.recover}, {"Staffing", s.shrinkCity},
	} {
		began := time.Now() // no subtests, whose end would stop the nodes that they start
		part.do(t)
		t.Logf("%s: %.1f s", part.name, time.Since(began).Seconds())
	}
	for _, job := range smallJobs {
		if !slices.ContainsFunc(s.submitted(), func(form *url.URL) bool { return form.Path == "/console/"+job }) {
			t.Errorf("nobody has submitted %s", job)
		}
	}
	s.b.mu.Lock()
	defer s.b.mu.Unlock()
	for _, trouble := range s.b.troubles {
		t.Error(trouble)
	}
}

type smallCounty struct {
	*walk
	formLog
	city, county        *started
	kept, destroyed     string // numbers of records
	outdated, cityShare string // share files: of the colleague who left, and of the city's officer
}

// formLog is what a browser has submitted.
type formLog struct {
	mu   sync.Mutex
	sent []*url.URL // the action of each form
}

// recordForms has the browser report every form that is submitted. One that a script submits again, with its signature, counts once.
func (s *formLog) recordForms(b *browser) {
	const script = `addEventListener("submit", ({target: form}) => {
		if (!form.reported) reportForm(new URL(form.getAttribute("action") ?? "", location).href);
		form.reported = true;
	}, true)`
	must(b.t, chromedp.Listen(b.ctx, func(event any) {
		if e, ok := event.(*runtime.EventBindingCalled); ok {
			s.mu.Lock()
			defer s.mu.Unlock()
			action, _ := url.Parse(e.Payload) // the browser has written it
			s.sent = append(s.sent, action)
		}
	}))
	b.do(cdpCommand(runtime.AddBinding, runtime.AddBindingParams{Name: "reportForm"}),
		cdpCommand(cdppage.AddScriptToEvaluateOnNewDocument, cdppage.AddScriptToEvaluateOnNewDocumentParams{Source: script}))
}

func (s *formLog) submitted() []*url.URL {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.sent)
}

// shot checks the open page, and saves its picture if that is asked for.
func (s *smallCounty) shot(name string) *browser { return s.b.look("two-" + name) }

// skipDisposalWait restarts a centre without the 30 days that a disposal waits. No page changes that.
func (s *smallCounty) skipDisposalWait(c *started) {
	file := filepath.Join(c.dir, "node.yaml")
	must(s.t, os.WriteFile(file, []byte(textOf(s.t, file)+"\ndisposal_wait: 0s\n"), 0o600))
	s.run(c)
	s.reload(c, identity.Operator, "../healthz", `document.body.innerText.includes('"quorum":true')`)
}

func (s *smallCounty) foundCity(*testing.T) {
	s.city = s.start("430100", "长沙市")
	s.found(s.city)
	s.enrolOfficers(s.city)
	s.saveShares(s.city)
	s.confirmSheet(s.city)
	s.skipDisposalWait(s.city)
}

// setUpTwo fills in the first form for two people, who then enrol.
func (s *smallCounty) setUpTwo(c *started, way, invitation, second, account string) {
	c.people = 2
	s.b.open(c.address).open(c.site + "/setup/?lang=zh-CN")
	s.follow("[href$="+way+"]").fill("[name=invitation]", invitation)
	machine := []string{"[name=longitude]", "113.08", "[name=latitude]", "28.25", "[name=public_url]", "https://dangan.example.cn"}
	if way == "recover" {
		s.fillMachine(c).fill(machine...).click(".main")
		s.confirmHolders(c)
	} else {
		s.fillIn(c).fill(machine...)
	}
	s.b.fill("[name=name0]", "张敏", "[name=account0]", "zhangmin", "[name=name1]", second, "[name=account1]", account)
	s.shot("setup-" + way).click(".main").sees("湖南省长沙市长沙县 430121").sees("小型档案馆")
	s.shot("setup-links-" + way)
	s.enrolOfficers(c)
}

const keptTitle, keptText = "关于张桂兰同志退休的通知", "张桂兰同志自一九九八年三月起退休。"

func (s *smallCounty) firstCertificate(t *testing.T) {
	c := s.start("430121", "长沙县")
	s.county = c
	const form = "members/invite?id=local"
	named := s.reload(s.city, identity.Operator, form, `[...document.querySelectorAll("[name=division] option")].find(o => o.text.includes("长沙县"))?.value`)
	s.shot("invitation")
	invitation := s.invite(s.city, form, "[name=division]", named)
	before := len(s.submitted())
	s.setUpTwo(c, "join", invitation, "李强", "liqiang")
	s.saveShares(c)
	s.shot("share").open(c.site + "/setup/sheet").sees("共 3 份，任意 2 份")
	s.shot("sheet")
	s.confirmSheet(c)
	s.as(c, stays, "")
	s.shot("home")
	s.as(c, stays, "units/add").fill("[name=unit_name]", "长沙县民政局", "[name=short_name]", "minzheng", "[name=fonds]", "0056").click("#job .main")
	s.as(c, stays, "browsers?unit="+c.code+"/minzheng").click("#invite-browser")
	s.follow("#enrol-link").until(`document.querySelector("[name=code]").value`).click(".main").until(`document.querySelector("#hand-in")`)
	s.kept = s.certify("1998年度文书档案", "0056-WS·1998·Y-0001,"+keptTitle+",1998-03-01,1998,永久", keptText)
	s.b.sees("长沙县档案局").sees("长沙县民政局").until(`!document.body.innerText.includes(%q)`, localWarning)
	s.shot("certificate")

	forms := s.submitted()[before:]
	if t.Logf("%d forms from the empty server to the first certificate: %v", len(forms), forms); len(forms) > 10 || len(forms) < 5 {
		t.Error("want at most 10, and all counted")
	}
}

// certify has the unit deliver one item, and an officer accept it. It opens the certificate and returns its number.
func (s *smallCounty) certify(title, row, text string) string {
	c := s.county
	folder := lay(s.t, map[string]string{"目录.csv": "档号,题名,日期,年度,保管期限,责任者,文件名\n" + row + ",局办公室,0001.txt\n", "0001.txt": text})
	submission := "submissions/" + s.handIn(c, title, folder)
	s.b.sees("完整检测报告")
	s.as(c, stays, submission).fill("[name=reason]", "已查杀病毒，并当面核对")
	s.shot("accept").click("[value=accept]")
	number := path.Base(s.reload(c, stays, submission, `document.querySelector("#state a[href*=records]")?.pathname`))
	s.reload(c, stays, "records/"+number+"/certificate", fmt.Sprintf(`document.body.innerText.includes(%q) && !document.querySelector("nav")`, number))
	return number
}

// appoint has the city hold the county's copy, audit it, and stand in.
func (s *smallCounty) appoint(*testing.T) {
	c := s.county
	s.skipDisposalWait(c)
	const incident = `[...document.querySelectorAll("#due tr")].find(r => r.innerText.includes("没有正常停止"))` // of that restart
	s.as(c, leaves, "alarms").until(`%s.querySelector("button").id = "acknowledge"`, incident).click("#acknowledge").until("!%s", incident)
	s.agree(c, s.city)
	s.as(c, stays, "people").click("[href$='people/superior']").click("[href$='people/appoint']").
		fill("[name=auditor]", "auditor@430100", "[name=stand_in]", "registrar@430100")
	s.shot("appoint").click("#job .main").sees("已提交复核")
	s.as(c, stays, "reviews").sees("李静").until(`!document.querySelector("[value=approve]")`)
	s.shot("own-review")
	s.approve(c)
	s.as(c, stays, "people/roles?id=liqiang").press("[name=roles][value=auditor]")
	s.byTwo(c, leaves)
	s.as(c, stays, "people").until(`!document.querySelector("table").innerText.includes("安全审计员")`)
	s.shot("people")
	s.reload(s.city, cityStandIn, "network", `document.querySelector("main").innerText.includes("小型档案馆")`)
	s.shot("centres")
}

// serveReader gives out an item that is only backed up here, so the colleague approves.
func (s *smallCounty) serveReader(t *testing.T) {
	c := s.county
	s.reload(c, stays, "items?text=张桂兰", `document.querySelector("[name=items]")`)
	s.shot("search").press("td [name=items]").click("#ticked [value=request]").sees(keptTitle).sees("李强").
		fill("[name=recipient]", "张桂兰", "[name=purpose]", "办理退休待遇", "[name=basis]", "民政局介绍信")
	request := "uses/" + path.Base(s.shot("reader").click("#reader .main").text("location.pathname"))
	s.b.sees("李强").until(`!document.querySelector("[value=approve], #download")`)
	s.shot("reader-waits")
	s.as(c, leaves, request).click("[value=approve]")
	s.as(c, stays, request)
	s.wantCopy(t, s.shot("reader-approved").download("#download", "*.zip"))
}

// wantCopy wants the kept item and its proof in a ZIP file.
func (s *smallCounty) wantCopy(t *testing.T, file string) {
	z, err := zip.OpenReader(file)
	must(t, err)
	defer z.Close()
	files := map[string]string{}
	for _, f := range z.File {
		content, _ := fs.ReadFile(z, f.Name) // a directory has none
		files[f.Name] = string(content)
	}
	names := slices.Collect(maps.Keys(files))
	if !slices.Contains(slices.Collect(maps.Values(files)), keptText) ||
		!slices.ContainsFunc(names, func(name string) bool { return strings.HasSuffix(name, ".item-proof") }) {
		t.Errorf("the reader gets %q; want the item and its proof", names)
	}
}

func (s *smallCounty) dispose(t *testing.T) {
	c := s.county
	s.destroyed = s.certify("2001年度值班记录", "0056-WS·2001·D10-0001,值班记录,2001-03-05,2001,10年", "当夜无事。")
	s.reload(c, stays, "disposals/appraise", `document.querySelector("#job select")`)
	s.b.fill("#job select", "destroy", "[name=archive_name]", "长沙县档案馆", "[name=archive_people]", "张敏\n李强", "[name=unit_name]", "长沙县民政局",
		"[name=unit_people]", "陈静", "[name=opinion]", "保管期满，已无保存价值")
	id := s.shot("appraise").click("#job .main").sees("还须另一名登记员确认").until(`!document.querySelector("[href*='disposals/approve']")`).
		text(`new URLSearchParams(location.search).get("id")`)
	s.as(c, stays, "due").until(`!document.querySelector("#due [href*='disposals/show']")`)
	s.as(c, stays, about("disposals/approve", id)).click("#job .main").until(`document.querySelector("[role=alert]")`)
	s.shot("approve-own")
	s.as(c, leaves, "due")
	s.shot("due").click("#due [href*='disposals/show']").click("[href*='disposals/approve']").click("#job .main")
	destroy := func() *browser {
		return s.as(c, stays, about("disposals/destroy", id)).fill("[name=witness_one]", "李强", "[name=witness_two]", "陈静").press("[name=final]").click("#job .main")
	}
	network.Until(t, 2*time.Minute, "the city is asked", func(context.Context) error { // it may first have to fetch something
		if said := destroy().text("document.body.innerText"); !strings.Contains(said, "的人员同意") {
			return fmt.Errorf("refused: %s", said)
		}
		return nil
	})
	s.shot("guard-waits")
	s.as(s.city, cityHolder, "due")
	s.shot("guard-due").click("#due [href*='copies/countersign']").sees(s.destroyed)
	s.shot("guard-agree").press("[name=telephoned]").click("#job .main").sees("已办结")
	destroy().sees("已办结")
	s.reload(c, stays, about("disposals/show", id), `[...document.querySelectorAll("tr")].some(r => /长沙市[^]*已销毁/.test(r.innerText))`)
	s.shot("disposed").sees("销毁令已签发")
	s.as(c, stays, about("disposals/print", id)).sees("销毁证明").sees("张敏").sees("李强")
	s.shot("disposal-papers")
	s.as(c, stays, "records/"+s.destroyed).sees("已销毁")
}

// keepGuard has the city refuse a purge and the end of the guard, and stop the county's deletions.
func (s *smallCounty) keepGuard(*testing.T) {
	c := s.county
	s.as(c, stays, "copies/guard").click("[href*=guard-off]").click("#job .main").sees("尚未同意")
	s.as(c, stays, about("records/purge", s.destroyed)).fill("[name=reason]", "保密局通知").click("#job .main")
	s.as(c, leaves, about("records/approve-purge", s.destroyed)).press("[name=final]").click("#job .main")
	s.reload(c, stays, about("records/purge-progress", s.destroyed), `document.body.innerText.includes("的人员同意")`)
	s.shot("guard-purge")
	s.as(s.city, cityHolder, "due").click("#due [data-kind=guard] a.button")
	s.shot("guard").click("[href*=refuse-deletion]").click("#job .main").click("[href*=guard-on]").click("#job .main").
		click("[href*=stop-deletions]").click("#job .main").sees("删除已被长沙市")
	s.as(s.city, cityStandIn, about("copies/resume-deletions", c.code))
	s.byTwo(s.city, cityHolder)
	s.as(c, stays, about("records/unblock", s.destroyed)).fill("[name=reason]", "不涉密")
	s.byTwo(c, leaves)
}

// openAsStranger opens a link in a browser where nobody is signed in.
func (s *smallCounty) openAsStranger(link string) *browser {
	return s.b.do(s.county.noSession()).open(link)
}

// signIn sends the open enrolment form with a new password and a seed's code, and keeps the session.
func (s *smallCounty) signIn(who identity.Role, seed string, at time.Time) {
	password := staff.NewPassword()
	code, err := totp.GenerateCode(seed, at)
	must(s.t, err)
	s.b.fill("[name=new]", password, "[name=again]", password, "[name=code]", code).click(".main")
	s.keepSession(s.county, who)
}

func (s *smallCounty) secret() string {
	return s.b.until(`document.querySelector("#secret")`).text(`document.querySelector("#secret").innerText`)
}

func (s *smallCounty) forgetPassword(*testing.T) {
	s.as(s.county, leaves, "people/lost").fill("[name=account]", "zhangmin", "[name=lost]", "password").click("#job .main")
	s.openAsStranger(s.secret())
	s.shot("new-password")
	s.signIn(stays, s.county.factors[stays][1], time.Now().Add(30*time.Second)) // the present step may be the one that enrolled
}

// byStandIn sends the open form, refers it to the city, and leaves the browser on the page that the stand-in's approval leads to.
func (s *smallCounty) byStandIn(name string) *browser {
	s.shot(name).click("#job .main").sees("已提交复核")
	s.as(s.county, stays, "reviews").click("[href$='reviews/refer']").
		until(`document.querySelector("[name=matter]").selectedIndex = 1`).fill("[name=absence]", "李强已调离")
	s.shot("refer").click("#job .main")
	s.reload(s.city, cityStandIn, "reviews", `document.querySelector("[action$=lower] [value=approve]")`)
	return s.shot(name + "-referred").sees("李强已调离").click("[action$=lower] [value=approve]").until(`!document.querySelector("[role=alert]")`)
}

func (s *smallCounty) replaceColleague(*testing.T) {
	c := s.county
	s.as(c, stays, "people/invite").fill("[name=full_name]", "刘洋", "[name=account]", "liuyang")
	for _, role := range []string{"registrar", "custodian", "operator", "security"} {
		s.b.press("[name=roles][value=" + role + "]")
	}
	s.byStandIn("invite")
	code := s.secret()
	s.shot("code").until(`!document.body.innerText.includes("/enrol")`)
	link := s.collect(c, stays)
	s.shot("link").until(`!document.body.innerText.includes(%q)`, code)
	s.as(c, leaves, "due").sees("李静") // who has left is told too, as long as the account is open
	s.as(c, stays, "people/close?id=liqiang").sees("此人保管着密钥份额").press("[name=final]")
	s.byStandIn("close")
	s.as(c, leaves, "").until(`document.querySelector("[name=password]")`)

	seed := s.openAsStranger(link).sees("刘洋").fill("[name=proof]", code).text(`document.querySelector("#seed").innerText`)
	s.shot("enrol")
	s.signIn(leaves, seed, time.Now())
	s.as(c, stays, "due").sees("这位分存人的账户已注销")
	s.shot("due-after")
	s.as(c, stays, "people/superior").sees("李静")
	s.shot("decisions").click("[action*=read-decision] button").click("[action*=read-decision] button").sees("没有您未阅的决定")
	s.reload(s.city, cityAuditor, "audit?centre="+c.code, `document.querySelector("table")?.innerText.includes("张敏（长沙县）")`)
	s.shot("audit")
}

// splitAgain gives the third share to an officer of the city, in place of the envelope.
func (s *smallCounty) splitAgain(*testing.T) {
	c := s.county
	s.outdated = c.shares[leaves]
	s.as(c, stays, "escrow").sees("账户已注销").until(`document.querySelector("main [href$=retire]")`)
	s.as(c, stays, "escrow/among").sees("请更换加密密钥").until(`document.querySelector("[value=liuyang]").checked`).
		press("[value='custodian@430100']").
		press("[name=holders]:checked:not([value=zhangmin], [value=liuyang], [value*='@'])").until(`document.querySelector("[name=threshold]").value == 2`)
	s.shot("split")
	s.byTwo(c, leaves)
	for _, who := range []identity.Role{stays, leaves} {
		c.shares[who] = s.as(c, who, "share").collectShare()
	}
	s.reload(s.city, cityHolder, "share", `document.querySelector("[href*=lower-collect]")`)
	s.shot("share-at-city").click("[href*=lower-collect]").click("#job .main")
	passphrase := s.secret()
	s.cityShare = s.shot("share-collected").download("a[download]", "*.age")
	must(s.t, os.WriteFile(s.cityShare+passphraseSuffix, []byte(passphrase), 0o600))
	s.as(s.city, cityHolder, "escrow/lower-try?id="+c.code).chooseShare(s.cityShare).click("#job .main").sees("验证成功")
	s.reload(c, stays, "escrow", `document.querySelector("section.good")?.innerText.includes("刘洋")`)
	s.shot("escrow")
}

// recover rebuilds the county with the shares of the new colleague and of the city's officer.
func (s *smallCounty) recover(t *testing.T) {
	lost := s.county
	s.reload(lost, stays, "copies", `document.querySelector("[id^=copies-] tbody tr") && !document.querySelector("[id^=copies-] tbody .bad")`)
	s.shot("copies")
	lost.kill()
	must(t, os.RemoveAll(lost.dir))
	c := s.startAt(lost.code, lost.name, lost.ports)
	s.county = c
	invitation := s.invite(s.city, "members/reinvite?id="+c.code, "[name=lost]", "")
	s.as(s.city, cityStandIn, "copies/guard").click("[href*='copies/revert']").fill("[name=break_in]", "2001-01-01 00:00").press("[name=final]").
		click("#job .main").sees("开启删除保护之后")
	s.shot("guard-revert")
	s.setUpTwo(c, "recover", invitation, "刘洋", "liuyang")
	present := func(file string) *browser {
		s.reload(c, leaves, "share", `document.querySelector("[name=share]")`)
		return s.b.chooseShare(file).click("#share button")
	}
	present(s.outdated).sees("已过时").sees("还差 2 份")
	present(lost.shares[leaves]).sees("还差 1 份")
	s.shot("presented")
	s.reload(s.city, cityHolder, "share", `document.querySelector("[href*=lower-present]")`)
	s.b.click("[href*=lower-present]").chooseShare(s.cityShare)
	s.shot("present-at-city").click("#job .main").sees("已收到您的份额")
	s.b.open(c.site + "/setup/").sees("已恢复 1 批登记、2 个文件，全部与登记证书一致")
	s.shot("recovered")
	s.saveShares(c)
	s.confirmSheet(c)

	s.as(c, stays, "records/"+s.destroyed).sees("已销毁")
	s.as(c, stays, "records/"+s.kept+"/certificate").sees("补办决定")
	s.as(c, stays, "due")
	s.shot("due-recovered")
	s.confirmDecisions(c, stays, leaves)
	s.reload(c, stays, "records/"+s.kept+"/certificate", `document.body.innerText.includes("长沙县民政局")`)
	s.reload(c, stays, "reader?items="+s.kept+"-0001", `document.querySelector("#reader td")`)
	request := "uses/" + path.Base(s.b.fill("[name=recipient]", "张桂兰", "[name=purpose]", "补办").click("#reader .main").sees("刘洋").text("location.pathname"))
	s.as(c, leaves, request).click("[value=approve]")
	s.wantCopy(t, s.as(c, stays, request).download("#download", "*.zip"))
}

// shrinkCity gives up the city's full separation, which takes its security administrator and another officer.
func (s *smallCounty) shrinkCity(*testing.T) {
	s.as(s.city, identity.Security, "people/staffing")
	s.shot("staffing")
	s.byTwo(s.city, identity.Operator)
	s.as(s.city, identity.Security, "people").until(`document.querySelector("#staffing")?.innerText.includes("小型档案馆")`)
}
