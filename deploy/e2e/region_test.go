//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"dengbei/deploy/e2e/network"
	"dengbei/node/identity"
)

// regionJobs are the pages that this file's test uses.
var regionJobs = []string{"members/region", "members/describe-region", "members/approve-region", "members/decline-region", "agreements/accept-all"}

// TestCityBringsTenCountiesIn does in a browser what the handbook says, in a network whose CA is at the province, and counts the steps.
func TestCityBringsTenCountiesIn(t *testing.T) {
	if os.Getenv(network.EnvRun) != "1" {
		t.Skipf("starts twelve nodes and a browser: set %s=1 to run it", network.EnvRun)
	}
	needs(t, "chromium")
	w := newWalk(t)

	// The walk puts the province in Wuhan, and all others 140 km to the west.
	province, city := w.start("420000", "湖北省"), w.start("420500", "宜昌市")
	province.people, city.people = 2, 2
	w.found(province)
	w.finishSetUp(province)
	w.join(city, "join", w.invite(province, "members/invite?id=local", "[name=division]", city.code))
	w.finishSetUp(city)

	var invitations map[string]string
	w.within("the city", 3, 1, func() { invitations = w.describeRegion(city, "420527", "420528", "420529") })
	if len(invitations) != 10 {
		t.Fatalf("the city has the invitations of %d counties; want 10", len(invitations))
	}
	w.within("the province", 1, 1, func() {
		w.reload(province, identity.Operator, "due", `document.querySelector("main a[href$='members/region']")`)
		w.follow("main a[href$='members/region']").sees("宜昌市 420500 的方案")
		w.look("region-waits")
		w.submit("[action*=approve-region] button")
		w.lookAtReview(province, "region-approval")
		w.approve(province)
	})

	// Each county accepts, and gets its copies, before the next has joined.
	var counties []*started
	for line := range strings.Lines(yichangCounties) {
		code, name, _ := strings.Cut(strings.TrimSpace(line), " ")
		c := w.start(code, name)
		c.people, counties = 2, append(counties, c)
		w.join(c, "join", invitations[code])
		w.finishSetUp(c)
		w.within(name, 1, 1, func() { w.acceptAgreements(c) })

		w.as(c, identity.Registrar, "")
		w.follow("#checklist [href*=archive]")
		w.register(c, name+"的馆藏")
	}

	for _, c := range counties {
		w.reload(c, identity.Operator, "copies", fmt.Sprintf(copiesInPlace, province.name, city.name))
	}
	w.look("region-county-copies")
	w.reload(city, identity.Operator, "members/region", `document.body.innerText.split("协议均已生效").length == 11`)
	w.look("region-done")
	w.as(city, identity.Operator, "network")
	w.look("region-network")
	w.withdrawPlan(city)

	w.b.mu.Lock()
	defer w.b.mu.Unlock()
	for _, found := range append(w.b.barriers, w.b.troubles...) {
		t.Error(found)
	}
}

// yichangCounties are ten of the thirteen below 420500. The network's table has none of them at first.
const yichangCounties = `420502 西陵区
420503 伍家岗区
420504 点军区
420505 猇亭区
420506 夷陵区
420525 远安县
420526 兴山县
420581 宜都市
420582 当阳市
420583 枝江市`

// copiesInPlace is true on the page of a centre's copies if they meet its class, and it would come back from two others.
const copiesInPlace = `!document.querySelector("#safety .figures .badge") &&
	["本中心和全部档案都能恢复", "档案从%s、%s取回"].every(text => document.querySelector("#recoverable")?.innerText.includes(text))`

func (w *walk) finishSetUp(c *started) {
	w.enrolOfficers(c)
	w.saveShares(c)
	w.confirmSheet(c)
}

// within fails the test if some steps take more forms or approvals than given. An approval is not counted as a form.
func (w *walk) within(who string, forms, approvals int, steps func()) {
	w.t.Helper()
	formsBefore, approvalsBefore := w.forms, w.approvals
	steps()

	approved := w.approvals - approvalsBefore
	sent := w.forms - formsBefore - approved
	if w.t.Logf("%s: %d forms, %d approvals", who, sent, approved); sent > forms || approved > approvals {
		w.t.Errorf("%s: want at most %d forms and %d approvals", who, forms, approvals)
	}
}

// describeRegion takes some counties off the list that the form offers, and returns the invitations of the others by code.
func (w *walk) describeRegion(city *started, leftOut ...string) map[string]string {
	w.reload(city, identity.Operator, "network", `document.querySelector("[href$='members/region']")`)
	w.follow("[href$='members/region']")
	w.follow("[href$=describe-region]")
	w.follow("[href$='describe-region?id=local']")

	var list strings.Builder
	for line := range strings.Lines(w.b.until(`document.querySelector("[name=region_list]")`).text(`document.querySelector("[name=region_list]").value`)) {
		if code, _, _ := strings.Cut(line, " "); !strings.Contains(strings.Join(leftOut, " "), code) {
			list.WriteString(line)
		}
	}
	w.b.fill("[name=region_list]", list.String())
	w.submit("#job .main").sees("湖北省、宜昌市").until(`document.querySelectorAll("td .badge.good").length == 10`).look("region-plan")
	w.submit("#job .main")
	w.lookAtReview(city, "region-review")
	w.approve(city)

	w.as(city, identity.Operator, "reviews")
	rows := w.submit("[action$=collect] button").sees("批准后才能使用").look("region-invitations").
		text(`[...document.querySelectorAll("tr:has(.secret)")].map(r => r.querySelector(".soft").innerText + " " + r.querySelector(".secret").innerText).join("\n")`)

	invitations := map[string]string{}
	for row := range strings.Lines(rows) {
		code, token, _ := strings.Cut(strings.TrimSpace(row), " ")
		invitations[code] = token
	}
	return invitations
}

// withdrawPlan makes one for a further county, after a mistake in its list, and takes it back.
func (w *walk) withdrawPlan(city *started) {
	w.as(city, identity.Operator, "members/describe-region?id=local").fill("[name=region_list]", "秭归县\n长阳")
	w.submit("#job .main").sees("第 2 行").look("region-refused").fill("[name=region_list]", "秭归县")
	w.submit("#job .main").sees("方案预览")
	w.submit("#job .main")
	w.approve(city)
	w.as(city, identity.Operator, "reviews")
	w.submit("[action$=collect] button").sees("秭归县")

	w.as(city, identity.Operator, "members/region")
	w.follow("[href*=decline-region]").sees("不能再使用").look("region-decline")
	w.submit("#job .main").sees("方案已撤回")
}

func (w *walk) lookAtReview(c *started, name string) {
	w.as(c, identity.Registrar, "reviews")
	w.look(name)
}

// acceptAgreements follows the task in a county's inbox.
func (w *walk) acceptAgreements(c *started) {
	w.reload(c, identity.Operator, "due", `document.querySelector("main a[href$=agreements]")`)
	w.follow("main a[href$=agreements]")
	w.look("region-agreements")
	w.follow("[href$=accept-all]")
	w.look("region-accept")
	w.submit("#job .main")
	w.lookAtReview(c, "region-acceptance")
	w.approve(c)
}
