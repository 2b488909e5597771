//go:build e2e

package e2e

import (
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"

	"dengbei/deploy/e2e/network"
	"dengbei/node/identity"
	"dengbei/node/officer/account"
)

// countyJobs are the forms that [TestArchiveWithoutAShell] submits.
var countyJobs = []string{"escrow/retire", "escrow/try-mine", "escrow/take-ca", "escrow/replace-ca", "people/rescue", "inspection/batch", "decision/batch"}

// TestArchiveWithoutAShell runs three centres with no command but `dengbei start`, and touches no file of theirs. The first has the CA, does
// the daily work, replaces a share holder, and is then destroyed and recovered.
func TestArchiveWithoutAShell(t *testing.T) {
	t.Parallel()
	if os.Getenv(network.EnvRun) != "1" {
		t.Skipf("starts three nodes and a browser: set %s=1 to run it", network.EnvRun)
	}
	for _, program := range []string{"chromium", "pdftoppm", "zbarimg"} {
		needs(t, program)
	}
	w := newWalk(t)
	w.looked, w.b.axe, w.b.foreign = nil, "", map[string]string{} // TestStart and TestConsole run axe
	city := w.start("420100", "武汉市")
	w.found(city)
	w.enrolOfficers(city)
	w.saveShares(city)
	w.b.open(city.site+"/setup/sheet").press("#names summary").fill("[name=archive]", "武汉市国家档案馆").click("#names button").sees("武汉市国家档案馆").look("sheet")
	w.confirmSheet(city)
	w.as(city, identity.Operator, "settings/change").fill("[name=audit_days]", "0.0002").press("[name=restart]").click("#job .main").sees("重启后生效")
	w.reload(city, identity.Operator, "settings", `document.querySelector("nav") && !document.querySelector(".notice.look")`)
	w.reload(city, identity.Operator, "../healthz", `document.body.innerText.includes('"quorum":true')`)
	province, county := w.start("420000", "湖北省"), w.start("429004", "仙桃市")
	w.setUp(province, w.invite(city, "members/invite?id=local", "[name=division]", province.code))
	w.setUp(county, w.invite(city, "members/invite?id=local", "[name=division_code]", county.code, "[name=division_name]", county.name, "[name=parent]", province.code))
	w.agree(city, province)
	w.agree(city, county)

	d := w.deliver(city)
	w.acceptForty(city)
	w.acceptRoutine(city)
	w.printPapers(city, d)
	w.useHoldings(city, d)
	w.checkPaper(city, d)
	outdated := w.replaceHolder(city)
	w.rescueOperator(city)
	w.reload(city, identity.Custodian, "copies", `document.querySelectorAll("[id^=copies-] tbody tr").length == 2 && !document.querySelector("[id^=copies-] .bad")`)
	for _, c := range []*started{county, city} {
		w.reload(c, identity.Operator, "copies", wouldComeBack)
	}
	w.b.sees("网络根密钥也凭这些文件取回").look("recoverable")
	w.reload(province, identity.Registrar, "network", `[...document.querySelectorAll("#lower .badge")].some((b) => b.innerText.startsWith("能恢复"))`)
	w.as(province, identity.Registrar, "network").sees("下级中心").look("recoverable-centres")
	// One click from the overview says why a copy is no remote one.
	w.as(city, identity.Registrar, "").click("#safety a").sees("不算异地副本").sees("相距只有 5 公里，须 50 公里以上")
	w.readEveryPage(city)
	w.reload(county, identity.Operator, "network", `!document.querySelector("#no-spare")`)

	city.kill()
	must(t, os.RemoveAll(city.dir))
	w.takeCA(province, city, county, outdated)
	again := w.recoverWith(city, province, outdated)
	w.checkPaper(again, d)
	w.wantForms(again, d)
	w.as(again, identity.Registrar, "submissions/"+d.submission).sees("李静").sees("已在移交单位查杀病毒")

	w.b.mu.Lock()
	defer w.b.mu.Unlock()
	for _, text := range slices.Sorted(maps.Keys(w.b.foreign)) {
		if page := w.b.foreign[text]; !strings.HasPrefix(page, "/setup/") {
			t.Errorf("%s shows %s", page, text)
		}
	}
	for _, trouble := range w.b.troubles {
		t.Error(trouble)
	}
}

func (w *walk) setUp(c *started, invitation string) {
	w.join(c, "join", invitation)
	w.enrolOfficers(c)
	w.saveShares(c)
	w.confirmSheet(c)
}

// byTwo sends the form that is open, and has a second officer approve it.
func (w *walk) byTwo(c *started, second identity.Role) {
	w.t.Helper()
	w.submit("#job .main").sees("已提交复核")
	w.as(c, second, "reviews").readLanguage()
	w.submit("[value=approve]").until(`!document.querySelector("[role=alert]")`)
}

func (w *walk) collect(c *started, role identity.Role) string {
	w.as(c, role, "reviews")
	return w.submit("[action$=collect] button").until(`document.querySelector("#secret")`).text(`document.querySelector("#secret").innerText`)
}

// replaceHolder puts a new custodian in the old one's place, and returns a share from before.
func (w *walk) replaceHolder(c *started) (outdated string) {
	w.as(c, identity.Operator, "people/add").fill("[name=full_name]", "王芳", "[name=account]", "wangfang", "[name=role]", "custodian")
	w.byTwo(c, identity.Security)
	link := w.collect(c, identity.Operator)
	w.as(c, identity.Registrar, "people/reset").sees("王芳（保管员）").fill("[name=account]", "wangfang")
	w.byTwo(c, identity.Security)
	w.enrol(c, identity.Custodian, link, w.collect(c, identity.Registrar))

	w.as(c, identity.Operator, "people/close?id=custodian").sees("此人保管着密钥份额").look("close-holder").press("[name=final]")
	w.byTwo(c, identity.Security)
	w.as(c, identity.Operator, "due").sees("这位分存人的账户已注销").sees("周平")
	w.as(c, identity.Operator, "copies").sees("分存人周平的账户已注销").sees("有分存人离岗").look("holder-left")
	w.as(c, identity.Operator, "escrow").sees("账户已注销").look("escrow").click("[href$=retire]").until(`document.querySelector("[value=wangfang]").checked`).
		until(`document.querySelector("[name=threshold]").value == 3`).look("split")
	w.byTwo(c, identity.Registrar)
	w.b.sees("王芳")
	w.reload(c, identity.Operator, "escrow", `document.body.innerText.includes("上一次分存的份额仍然有效")`) // once another centre has the split
	w.b.sees("新的加密密钥尚未生效").look("retiring")
	w.as(c, identity.Operator, "alarms").until(`!document.body.textContent.includes("份额不足以恢复")`)
	outdated = c.shares[identity.Auditor]
	for _, role := range account.First() {
		c.shares[role] = w.as(c, role, "share").collectShare()
	}
	w.as(c, identity.Auditor, "share").click("#try").look("try-mine").chooseShare(outdated).click("#job .main").sees("已过时")
	w.as(c, identity.Auditor, "escrow/try-mine").chooseShare(c.shares[identity.Auditor]).click("#job .main").sees("验证成功")
	w.as(c, identity.Custodian, "share").until(`document.querySelectorAll("#uses tbody tr").length == 2`).sees("127.0.0.1").look("my-share")
	w.reload(c, identity.Operator, "escrow", `document.querySelectorAll("section.good").length == 2`)
	w.b.sees("加密密钥已于").look("retired")
	return outdated
}

func (w *walk) rescueOperator(c *started) {
	w.as(c, identity.Security, "people").click("[href$=rescue]").sees("赵明").look("rescue")
	w.byTwo(c, identity.Registrar)
	link := w.collect(c, identity.Security)
	w.as(c, identity.Operator, "").sees("忘记口令").sees("武汉市档案局").look("sign-in-named") // the lost phone's session has ended
	w.enrol(c, identity.Operator, link, c.factors[identity.Operator][0])
}

// readEveryPage opens the menu of each role, and the first thing on each page.
func (w *walk) readEveryPage(c *started) {
	read := func() {
		for address := range strings.FieldsSeq(w.b.text(`[...document.querySelectorAll("nav a")].map(a => a.href).join(" ")`)) {
			if first := w.b.open(address).readLanguage().text(`document.querySelector("td a")?.href ?? ""`); first != "" {
				w.b.open(first).readLanguage()
			}
		}
	}
	for _, role := range account.First() {
		if role != identity.Operator {
			w.as(c, role, "")
			read()
		}
	}
	w.b.open(c.site + "/unit/").until(`document.querySelector("nav")`)
	read()
	w.as(c, identity.Operator, "escrow/plan").sees("王芳").sees("恢复损毁的中心").look("plan")
	robot := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	w.t.Cleanup(robot.Close)
	w.as(c, identity.Operator, "recipients/add").fill("[name=recipient]", "值班室", "[name=webhook]", robot.URL).click("#job .main")
	w.reload(c, identity.Operator, "copies", `!document.body.innerText.includes("告警无人接收")`) // the node tries the recipient by itself
	w.as(c, identity.Registrar, "").look("healthy")
	w.as(c, identity.Registrar, "statistics").until(`document.querySelector("#holdings").innerText.endsWith("72")`).look("holdings")
}

// takeCA has a surviving voter take over and replace the CA of a lost centre.
func (w *walk) takeCA(at, lost, third *started, outdated string) {
	w.reload(at, identity.Operator, "members", `document.querySelector("section.look [href$=lost]")`)
	w.b.look("ca-lost")
	w.reload(at, identity.Operator, "../healthz", `document.body.innerText.includes('"quorum":true')`)
	w.as(at, identity.Operator, "escrow").click("main [href$=take-ca]").sees("还差 3 份")
	present := func(file string) *browser { return w.b.chooseShare(file).click("#job .main") }
	present(at.shares[identity.Custodian]).sees("这不是本网络根密钥的份额")
	present(outdated).sees("已过时").sees("还差 3 份")
	present(lost.shares[identity.Custodian])
	present(lost.shares[identity.Custodian]).sees("还差 2 份").sees("份 王芳").look("take-ca")
	present(lost.shares[identity.Auditor])
	present(lost.shares[identity.Registrar]).sees("份额已经足够").click("[href$=replace-ca]").look("replace-ca")
	w.byTwo(at, identity.Security)
	w.as(at, identity.Operator, "escrow").sees("这是新的根密钥")
	w.as(at, identity.Operator, "copies").sees("网络根密钥还没有更换完毕")
	w.reload(third, identity.Operator, "copies", `document.querySelector("#recoverable.look")?.innerText.includes("还没有更换或重新分存")`)
	for _, role := range account.First() {
		at.caShares[role] = w.as(at, role, "share").collectShare()
	}
	w.reload(at, identity.Operator, "escrow", `document.querySelectorAll("section.good").length == 2`)
}

func (w *walk) recoverWith(lost, inviter *started, outdated string) *started {
	c := w.startAt(lost.code, lost.name, lost.ports)
	w.join(c, "recover", w.invite(inviter, "members/reinvite?id="+lost.code, "[name=lost]", ""))
	w.enrolOfficers(c)
	present := func(role identity.Role, file string) *browser {
		w.reload(c, role, "share", `document.querySelector("[name=share]")`)
		return w.b.chooseShare(file).click("#share button")
	}
	present(identity.Auditor, inviter.caShares[identity.Auditor]).sees("这是网络根密钥的份额")
	present(identity.Auditor, outdated).sees("已过时").sees("还差 3 份")
	present(identity.Custodian, lost.shares[identity.Custodian]).sees("份 王芳").sees("还差 2 份").look("presented")
	w.b.open(c.site + "/setup/").sees("提交的份额已过时").sees("还差 2 份").look("setup-presented")
	present(identity.Security, lost.shares[identity.Security])
	present(identity.Registrar, lost.shares[identity.Registrar])
	w.b.open(c.site + "/setup/").sees("已恢复 43 批登记、73 个文件，全部与登记证书一致")
	w.saveShares(c)
	w.confirmSheet(c)
	w.confirmDecisions(c, identity.Registrar, identity.Custodian)
	return c
}
