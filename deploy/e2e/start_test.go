//go:build e2e

package e2e

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	cdpnetwork "github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"
	"github.com/pquerna/otp/totp"

	"dengbei/deploy/e2e/network"
	"dengbei/deploy/internal/netns"
	"dengbei/node/client/launch"
	"dengbei/node/identity"
	"dengbei/node/officer/account"
	"dengbei/node/officer/staff"
)

// TestStart runs one command for each centre and does everything else in a browser: one centre alone, then three in Hubei, of which
// one is a county directly under the province, and then the loss and recovery of that county. A district with two people joins last.
func TestStart(t *testing.T) {
	t.Parallel()
	if os.Getenv(network.EnvRun) != "1" {
		t.Skipf("starts four nodes and a browser: set %s=1 to run it", network.EnvRun)
	}
	needs(t, "chromium")
	w := newWalk(t)

	city := w.start("420100", "武汉市")
	w.found(city)
	w.enrolOfficers(city)
	w.saveShares(city)
	w.confirmSheet(city)
	w.presentByCommand(city)
	beforeOwn := w.forms
	w.as(city, identity.Registrar, "")
	w.look("checklist")
	w.follow("#checklist [href*=archive]")
	w.register(city, "馆藏")
	alone := w.forms
	w.as(city, identity.Operator, "").until(`document.querySelectorAll("#checklist .good").length == 5`)
	if t.Logf("one centre: %d form submissions to its first certificate", alone); alone > 12 {
		t.Error("want at most 12")
	}

	province, county := w.start("420000", "湖北省"), w.start("429004", "仙桃市")
	w.join(province, "join", w.invite(city, "members/invite?id=local", "[name=division]", province.code))
	w.enrolOfficers(province)
	w.saveShares(province)
	w.confirmSheet(province)
	w.join(county, "join", w.invite(city, "members/invite?id=local", "[name=division]", county.code))
	w.enrolOfficers(county)
	w.run(county) // after a power failure, the browser and the officers go on where they were
	w.reload(county, identity.Operator, "../healthz", `document.body.innerText.includes('"quorum":true')`)
	w.saveShares(county)
	w.confirmSheet(county)
	w.agree(county, city)
	w.agree(county, province)
	w.as(county, identity.Registrar, "units/add").fill("[name=unit_name]", "仙桃市民政局", "[name=short_name]", "minzheng")
	w.submit("#job .main")
	w.as(county, identity.Registrar, "browsers?unit="+county.code+"/minzheng")
	number := w.register(county, "予以登记")
	// Either verdict is given only with two off-site copies. A busy machine may raise a warning.
	w.reload(county, identity.Custodian, "", `document.querySelector("#answers .mood")?.matches(".good") ||
		document.querySelector("#answers .mood:first-child > strong.look")?.innerText.includes("告警")`)
	three := w.forms - (alone - beforeOwn)
	if t.Logf("three centres: %d form submissions to the first certificate with two off-site copies, %d with the first centre's own record", three, w.forms); three > 40 {
		t.Error("want at most 40")
	}
	w.download(county, number, "予以登记")

	beforeRecovery := w.forms
	county.kill()
	must(t, os.RemoveAll(county.dir))
	again := w.startAt(county.code, county.name, county.ports) // where the unit's browser is enrolled
	w.replaceToken(again)
	w.join(again, "recover", w.invite(city, "members/reinvite?id="+county.code, "[name=lost]", ""))
	w.enrolOfficers(again)
	w.reload(again, identity.Security, "share", `document.querySelector("[name=share]")`)
	w.b.chooseShare(city.shares[identity.Security])
	w.submit("#share button")
	w.b.sees("此份额不属于本中心").look("share-refused")
	for _, role := range []identity.Role{identity.Security, identity.Registrar, identity.Custodian} {
		w.reload(again, role, "share", `document.querySelector("[name=share]")`)
		w.look("share-present").chooseShare(county.shares[role])
		w.submit("#share button")
	}
	w.b.open(again.site + "/setup/").sees("已恢复 1 批登记、1 个文件，全部与登记证书一致")
	w.look("setup-recovered")
	w.saveShares(again)
	w.confirmSheet(again)
	w.confirmDecisions(again, identity.Registrar, identity.Custodian)
	t.Logf("recovery: %d form submissions", w.forms-beforeRecovery)
	w.download(again, number, "予以登记")
	w.joinWithTwo(city)

	w.b.mu.Lock()
	defer w.b.mu.Unlock()
	for _, found := range append(w.b.barriers, w.b.troubles...) {
		t.Error(found)
	}
	if w.b.axe == "" {
		t.Run("Accessible", func(t *testing.T) { t.Skipf("set %s to axe.min.js", envAxe) })
	}
}

// joinWithTwo sets up a district with two people. Their third share is meant for an officer of the city, who does not collect it.
func (w *walk) joinWithTwo(city *started) {
	c := w.start("420102", "江岸区")
	c.people, c.third = 2, "superior"
	invitation := w.invite(city, "members/invite?id=local", "[name=division]", c.code)
	before := w.forms
	w.join(c, "join", invitation)
	w.enrolOfficers(c)
	w.b.open(c.site + "/setup/").sees("湖北省武汉市江岸区").sees("小型档案馆").until(`document.querySelector("#choose-third")`)
	w.look("setup-third").fill("select[name=third]", "registrar@"+city.code)
	w.submit("#choose-third").sees("李静（武汉市）")
	w.saveShares(c)
	w.b.open(c.site + "/setup/").sees("尚未领取").until(`!document.querySelector("[href$=sheet]")`)
	w.run(c) // which loses the uncollected share
	w.reload(c, identity.Operator, "../setup/", `document.querySelector("#again") && document.body.innerText.includes("尚未保存份额")`)
	w.submit("[value=envelope]").sees("保管人：王芳")
	w.saveShares(c)
	w.b.open(c.site + "/setup/sheet").sees("共 3 份，任意 2 份").sees("保管人：王芳").sees("两张纸条")
	w.confirmSheet(c)
	w.as(c, identity.Registrar, "")
	w.follow("#checklist [href*=archive]")
	w.register(c, "馆藏")
	if w.t.Logf("two people: %d form submissions to the first certificate", w.forms-before); w.forms-before > 10 {
		w.t.Error("want at most 10")
	}
}

// walk is the people of several centres, who take turns at one browser.
type walk struct {
	t         *testing.T
	b         *browser
	launcher  *launch.Launcher
	forms     int             // submitted so far
	approvals int             // among them, by second officers
	looked    map[string]bool // nil: no page is checked
}

func newWalk(t *testing.T) *walk {
	launcher := launch.New()
	t.Cleanup(launcher.Close)
	w := &walk{t: t, b: openBrowser(t), launcher: launcher, looked: map[string]bool{}}
	w.b.lang = "zh-CN"
	w.b.do(chromedp.EmulateViewport(w.b.width(), 720))
	return w
}

// started is a centre under `dengbei start`.
type started struct {
	code, name string
	dir, site  string
	program    string // of a release; empty for this tree's
	host       netns.Host
	ip, listen string // in a network of hosts
	ports      []int  // web, peer, gossip
	address    string // with the token
	kill       func()
	people     int    // 5, or 2: see [started.officers]
	third      string // with two people, "superior" in place of the envelope
	sessions   map[identity.Role]string
	shares     map[identity.Role]string // files
	caShares   map[identity.Role]string
	factors    map[identity.Role][2]string // password and seed
}

func (w *walk) start(code, name string) *started {
	ports, err := launch.FreePorts(3)
	must(w.t, err)
	return w.startAt(code, name, ports)
}

func (w *walk) startAt(code, name string, ports []int) *started {
	c := w.newStarted(code, name, ports)
	w.run(c)
	return c
}

func (w *walk) newStarted(code, name string, ports []int) *started {
	dir := filepath.Join(w.t.TempDir(), code)
	w.t.Cleanup(func() { must(w.t, network.CheckStores(dir)) })
	return &started{
		code: code, name: name, dir: dir, site: fmt.Sprint("https://127.0.0.1:", ports[0]), ports: ports, kill: func() {},
		sessions: map[identity.Role]string{}, shares: map[identity.Role]string{}, factors: map[identity.Role][2]string{},
		caShares: map[identity.Role]string{}, people: len(account.First()),
	}
}

// officers returns a role for each person, under which the walk knows them. Of two people, the first also acts as the custodian, and the
// second as the security administrator and the auditor.
func (c *started) officers() []identity.Role {
	if c.people == 2 {
		return []identity.Role{identity.Operator, identity.Registrar}
	}
	return account.First()
}

type setupAddress struct {
	URL string `json:"setup_url"`
}

// run starts the centre's process, after killing the one before.
func (w *walk) run(c *started) {
	c.kill()
	log, err := os.Create(filepath.Join(w.t.TempDir(), "log"))
	must(w.t, err)
	defer log.Close()
	cmd := c.host.Command(context.Background(), cmp.Or(c.program, programs.Dengbei), "start", "--dir", c.dir, "--listen", cmp.Or(c.listen, strings.TrimPrefix(c.site, "https://")), "--json")
	cmd.Stderr = log
	out, err := cmd.StdoutPipe()
	must(w.t, err, w.launcher.Start(cmd))
	c.kill = func() {
		_ = cmd.Process.Kill() // it may be gone
		_ = cmd.Wait()
	}
	kill := c.kill
	w.t.Cleanup(func() {
		if kill(); w.t.Failed() {
			w.t.Logf("%s:\n%s", c.code, launch.Tail(log.Name(), 15))
		}
	})
	var said setupAddress
	must(w.t, json.NewDecoder(out).Decode(&said))
	c.address = said.URL
}

const setupRefusal, localWarning = "此地址无效或已过期", "二维码里是内部地址"

func (w *walk) replaceToken(c *started) {
	out, err := exec.Command(programs.Dengbei, "start", "--dir", c.dir, "--new-token", "--json").Output()
	var said setupAddress
	must(w.t, err, json.Unmarshal(out, &said))
	w.b.open(c.address).sees(setupRefusal)
	c.address = said.URL
}

// submit sends a form, and counts it.
func (w *walk) submit(button string) *browser {
	w.t.Helper()
	w.forms++
	return w.b.click(button)
}

// follow clicks a link, which is no form.
func (w *walk) follow(link string) *browser {
	w.t.Helper()
	return w.b.until(`document.querySelector(%q)?.matches("a[href]")`, link).click(link)
}

// look checks a page the first time that it is shown, in both languages.
func (w *walk) look(name string) *browser {
	w.t.Helper()
	if w.looked != nil && !w.looked[name] {
		w.looked[name] = true
		address := w.b.text("location.origin + location.pathname")
		for _, w.b.lang = range []string{"en", "zh-CN"} {
			w.b.do(chromedp.EmulateViewport(w.b.width(), 720)).open(address + "?lang=" + w.b.lang).look(name)
		}
	}
	return w.b
}

func (w *walk) fillIn(c *started) *browser {
	w.fillMachine(c).fill("[name=authority]", c.name+"档案局", "[name=archive]", c.name+"档案馆")
	return w.fillStaff(c)
}

func (w *walk) fillMachine(c *started) *browser {
	place := map[string][2]string{"420000": {"114.34", "30.55"}, "420100": {"114.30", "30.59"}, "429004": {"113.44", "30.33"}}[c.code]
	return w.b.fill("[name=peer]", fmt.Sprint(c.ports[1]), "[name=gossip]", fmt.Sprint(c.ports[2]),
		"[name=longitude]", cmp.Or(place[0], "112.90"), "[name=latitude]", cmp.Or(place[1], "30.40"))
}

func (w *walk) fillStaff(c *started) *browser {
	for i, name := range []string{"赵明", "钱红", "孙立", "李静", "周平"}[:c.people] {
		w.b.fill(fmt.Sprintf("[name=name%d]", i), name)
	}
	if c.people == 2 {
		w.b.fill("[name=keeper]", "王芳").press("[name=third][value=" + cmp.Or(c.third, "envelope") + "]")
	}
	return w.b
}

// confirmHolders opens the form for a lost centre's officers, which has the names of its share holders.
func (w *walk) confirmHolders(c *started) *browser {
	w.follow("[href$=officers]").until(`document.querySelector("[name=name0]")?.value && document.querySelector("[name=name1]").value`)
	w.follow(fmt.Sprintf("[href$='people=%d']", c.people))
	for i, role := range c.officers() { // the accounts are still sealed
		name := string(role)
		if c.people == 2 {
			name = fmt.Sprint("staff", i+1)
		}
		w.b.fill(fmt.Sprintf("[name=account%d]", i), name)
	}
	return w.fillStaff(c)
}

func (w *walk) found(c *started) {
	w.b.open(c.site + "/setup/").sees(setupRefusal).open(c.address).open(c.site + "/setup/?lang=" + w.b.lang)
	w.look("setup-ways")
	w.follow("[href$=found]")
	w.look("setup-found")
	w.follow(fmt.Sprintf("[href$='people=%d']", c.people)).fill("[name=division]", c.name)
	w.fillIn(c)
	w.submit(".main").sees(c.name + " " + c.code)
}

func (w *walk) join(c *started, way, invitation string) {
	w.b.open(c.address).open(c.site + "/setup/?lang=" + w.b.lang)
	w.follow("[href$=" + way + "]")
	w.look("setup-" + way)
	if way == "recover" {
		w.fillMachine(c).fill("[name=invitation]", invitation)
		w.submit(".main")
		w.confirmHolders(c)
	} else {
		w.follow(fmt.Sprintf("[href$='people=%d']", c.people)).fill("[name=invitation]", invitation)
		w.fillIn(c)
	}
	w.submit(".main")
}

func (w *walk) enrolOfficers(c *started) {
	w.b.until(`document.querySelectorAll(".link").length == %d`, c.people)
	links := strings.Fields(w.look("setup-officers").text(`[...document.querySelectorAll(".link")].map(l => l.innerText).join(" ")`))
	for i, role := range c.officers() {
		w.enrol(c, role, links[i], "").sees("我的密钥份额")
	}
	if first, second := c.sessions[identity.Operator], c.sessions[identity.Registrar]; c.people == 2 {
		c.sessions[identity.Custodian], c.sessions[identity.Security], c.sessions[identity.Auditor] = first, second, second
	}
	w.b.open(links[0]).sees("此链接无效").sees("此链接已于")
	w.look("enrol-used")
}

// enrol uses an officer's link. A link of the set-up needs no password.
func (w *walk) enrol(c *started, role identity.Role, link, old string) *browser {
	w.b.do(c.noSession()).open(link)
	seed, password := w.look("enrol").text(`document.querySelector("#seed").innerText`), staff.NewPassword()
	at := time.Now()
	if c.factors[role] = [2]string{password, seed}; old != "" {
		at = at.Add(30 * time.Second) // the present step may have been used
		w.b.fill("[name=password]", old)
	}
	code, err := totp.GenerateCode(seed, at)
	must(w.t, err)
	w.b.until(`document.querySelector("main img").naturalWidth > 100`).fill("[name=new]", password, "[name=again]", password, "[name=code]", code)
	w.submit(".main")
	return w.keepSession(c, role)
}

// keepSession waits for a sign-in, and keeps its cookie as that of a role.
func (w *walk) keepSession(c *started, role identity.Role) *browser {
	jar := w.b.until(`document.querySelector("nav")`).get(func(ctx context.Context, tab *chromedp.Target) (cdpnetwork.GetCookiesResult, error) {
		return cdp.Call(ctx, tab, cdpnetwork.GetCookies, cdpnetwork.GetCookiesParams{})
	})
	for _, cookie := range jar.Cookies {
		if cookie.Name == officerCookie {
			c.sessions[role] = cookie.Value
		}
	}
	return w.b
}

const officerCookie = "__Host-dengbei"

// session gives the browser the cookie that an officer's own would have.
func (c *started) session(role identity.Role) chromedp.Action[chromedp.Void] {
	return cdpCommand(cdpnetwork.SetCookie,
		cdpnetwork.SetCookieParams{Name: officerCookie, Value: c.sessions[role], URL: c.site + "/", Secure: new(true), HTTPOnly: new(true)})
}

// noSession takes that cookie away.
func (c *started) noSession() chromedp.Action[chromedp.Void] {
	return cdpCommand(cdpnetwork.DeleteCookies, cdpnetwork.DeleteCookiesParams{Name: officerCookie, URL: c.site})
}

// pageAnswer is the value of an expression, empty if it is false, and the text of the page that gave it.
type pageAnswer struct{ Value, Page string }

// askPage opens a page as an officer, and evaluates an expression there.
func (c *started) askPage(role identity.Role, page, expression string) chromedp.Action[pageAnswer] {
	return func(ctx context.Context, tab *chromedp.Target) (pageAnswer, error) {
		if _, err := chromedp.Steps(c.session(role), chromedp.Navigate(c.site+"/console/"+page))(ctx, tab); err != nil {
			return pageAnswer{}, err
		}
		return chromedp.Evaluate[pageAnswer](`({Value: String((`+expression+`) || ""), Page: document.body.innerText})`)(ctx, tab)
	}
}

func (w *walk) as(c *started, role identity.Role, page string) *browser {
	w.t.Helper()
	return w.b.do(c.session(role)).open(c.site + "/console/" + page)
}

// reload opens a page until an expression is true there, and returns its value. A live page may reload itself meanwhile.
func (w *walk) reload(c *started, role identity.Role, page, expression string) string {
	w.t.Helper()
	var got pageAnswer
	network.Until(w.t, 2*time.Minute, expression, func(context.Context) (err error) {
		got, err = w.b.try(c.askPage(role, page, expression))
		if err == nil && got.Value == "" {
			err = errors.New(got.Page)
		}
		return err
	})
	return got.Value
}

// presentByCommand shows that accounts and shares from the set-up pages work on the command line too.
func (w *walk) presentByCommand(c *started) {
	factors, file := c.factors[identity.Custodian], c.shares[identity.Custodian]
	code, err := totp.GenerateCode(factors[1], time.Now().Add(30*time.Second)) // the present one may be the one that enrolled
	must(w.t, err)
	for _, args := range [][]string{{"account", "sign-in", "custodian"}, {"escrow", "present", file, "--passphrase-file", file + passphraseSuffix},
		{"escrow", "try", file, "--passphrase-file", file + passphraseSuffix}} {
		cmd := exec.Command(programs.Dengbei, append(args, "--config", filepath.Join(c.dir, "node.yaml"))...)
		cmd.Stdin = strings.NewReader(factors[0] + "\n" + code + "\n")
		if out, err := cmd.CombinedOutput(); err != nil {
			w.t.Errorf("%v: %v\n%s", args, err, out)
		}
	}
}

func (w *walk) confirmSheet(c *started) {
	w.b.open(c.site + "/setup/")
	w.follow("[href$=sheet]").sees(c.name + "档案局")
	w.look("setup-sheet").press("[name=names]").press("[name=printed]")
	w.submit(".main").until(`location.pathname == "/console/"`).open(c.address).sees(setupRefusal)
	if _, err := os.Stat(filepath.Join(c.dir, "setup.json")); !errors.Is(err, os.ErrNotExist) {
		w.t.Errorf("the node still has the shares: %v", err)
	}
}

func (w *walk) approve(c *started) {
	w.t.Helper()
	w.as(c, identity.Registrar, "reviews")
	w.submit("[value=approve]")
	w.approvals++
}

// invite returns an invitation. fields are selectors and values; an empty value ticks a box.
func (w *walk) invite(c *started, page string, fields ...string) string {
	w.reload(c, identity.Operator, page, `document.querySelector("#job")`)
	for i := 0; i < len(fields); i += 2 {
		if fields[i+1] == "" {
			w.b.press(fields[i])
		} else {
			w.b.fill(fields[i], fields[i+1])
		}
	}
	w.submit("#job .main")
	w.approve(c)
	w.as(c, identity.Operator, "reviews")
	return w.submit("[action$=collect] button").until(`document.querySelector("#secret")`).text(`document.querySelector("#secret").innerText`)
}

func (w *walk) agree(from, to *started) {
	w.as(from, identity.Operator, "agreements/propose").fill("[name=partner]", to.code)
	w.submit("#job .main")
	w.approve(from)
	// The two directions reach a replica one after the other.
	w.reload(to, identity.Operator, "agreements", `document.querySelector("tr:has([action*='agreements/accept'])")?.innerText.match(/互相存放|each holds/)`)
	w.submit("[action*='agreements/accept'] button")
	w.approve(to)
}

// register begins at the registrar's page of a unit's browsers. The unit enrols this one and submits a file, which the registrar accepts.
// It returns the number on the certificate.
func (w *walk) register(c *started, content string) string {
	w.submit("#invite-browser")
	w.follow("#enrol-link").until(`document.querySelector("[name=code]").value`)
	w.submit(".main").until(`document.querySelector("#hand-in")`).choose("#folder", lay(w.t, map[string]string{"正文.txt": content})).sees("1 个文件").
		fill("[name=secrecy]", "GK")
	submission := path.Base(w.submit(".main").sees("完整检测报告").text("location.pathname"))
	w.as(c, identity.Registrar, "submissions/"+submission).fill("[name=reason]", "已查杀病毒，并当面核对")
	w.submit("[value=accept]")
	number := path.Base(w.reload(c, identity.Registrar, "submissions/"+submission, `document.querySelector("#state a[href*=records]")?.pathname`))
	w.reload(c, identity.Registrar, "records/"+number+"/certificate", fmt.Sprintf(`document.body.innerText.includes(%q) && !document.querySelector("nav")`, number))
	return number
}

// download has the unit request its record, and fetch it once the custodian has approved.
func (w *walk) download(c *started, number, content string) {
	w.b.open(c.site+"/unit/uses").fill("[name=numbers]", number, "[name=purpose]", "核对")
	w.submit("form[method=post] .main").until(`document.querySelector("[name=signature]").value`)
	request := path.Base(w.submit(".main").sees("核对").text("location.pathname"))
	w.as(c, identity.Custodian, "uses/"+request)
	w.submit("[value=approve]").open(c.site + "/unit/uses/" + request)
	if got := unzipped(w.t, w.follow(".main").download(".main", "*.zip"))[number+"/data/正文.txt"]; got != content {
		w.t.Errorf("the download has %q; want %q", got, content)
	}
}
