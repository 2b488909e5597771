//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/pquerna/otp/totp"

	"dengbei/deploy/e2e/network"
	"dengbei/node/identity"
)

// TestGuidesCommandsAtASmallArchive loses the founder of two centres with two people each, and follows the commands of the guides.
// A new colleague then takes over an account, and the old audit log keeps her predecessor's name.
func TestGuidesCommandsAtASmallArchive(t *testing.T) {
	t.Parallel()
	if os.Getenv(network.EnvRun) != "1" {
		t.Skipf("starts three nodes and a browser: set %s=1 to run it", network.EnvRun)
	}
	needs(t, "chromium")
	w := newWalk(t)
	w.looked = nil

	county, city := w.start("429004", "仙桃市"), w.start("420100", "武汉市")
	county.people, city.people = 2, 2
	w.found(county)
	w.finishSetup(county)
	file := filepath.Join(county.dir, "node.yaml")
	must(t, os.WriteFile(file, fmt.Appendf(nil, "%s\ninspection: {ocr_every_page: true}\nimport: {folders: [%q]}\n", textOf(t, file), t.TempDir()), 0o600))
	w.join(city, "join", w.invite(county, "members/invite?id=local", "[name=division]", city.code, "[name=voter]", "on"))
	w.finishSetup(city)
	w.agree(county, city)
	w.as(county, identity.Registrar, "browsers?unit="+county.code+"/archive")
	number := w.register(county, "馆藏")

	at := guideShell{w, county, county}
	at.signIn(operatorGuide)
	at.run(at.command(operatorGuide, "policy get"))
	w.reload(county, identity.Operator, "copies", `document.querySelector("[id^=copies-] tbody tr") && !document.querySelector("[id^=copies-] tbody .bad")`)
	at.run(at.command(operatorGuide, "account sign-out"))
	(&consoleNetwork{walk: w, voters: 2, centres: []*consoleCentre{{started: county}, {started: city}}}).wantVoters()
	county.kill()
	must(t, os.RemoveAll(county.dir))

	at.c = city
	at.continueNetwork()
	invitation := regexp.MustCompile(`dbt1_\S+`).FindString(at.byTwo(at.command(lossRunbook, "network invite")))

	again := w.startAt(county.code, county.name, county.ports)
	again.people = 2
	w.b.open(again.address).open(again.site+"/setup/recover?lang=zh-CN").
		fill("[name=invitation]", invitation, "[name=peer]", fmt.Sprint(again.ports[1]), "[name=gossip]", fmt.Sprint(again.ports[2]))
	w.submit(".main")
	w.follow("[href$=officers]").look("officers-sealed").fill("[name=account0]", "staff1", "[name=name1]", "孙立", "[name=account1]", "staff2")
	w.submit(".main")
	w.enrolOfficers(again)
	guideShell{w, again, county}.recover()

	at.byTwo(strings.Replace(at.command(lossRunbook, "network promote"), "promote", "demote", 1))
	at.byTwo(at.command(lossRunbook, "network promote"))

	const predecessorOnly = `(text => text.includes("钱红") && !text.includes("孙立"))(document.querySelector(%q)?.textContent ?? "")`
	w.reload(again, identity.Auditor, "audit?text=钱红&book="+county.code+"-1", fmt.Sprintf(predecessorOnly, "main table"))
	w.b.look("audit-predecessor")
	w.as(again, identity.Operator, "records/"+number).until(`!document.querySelector("main").textContent.includes("孙立")`)
	w.as(again, identity.Operator, "submissions").click("tbody a").until(predecessorOnly, "main").
		until(`!document.body.innerText.includes("读不出")`).look("delivery-recovered")
	w.as(again, identity.Operator, "settings/change").until(`document.querySelector("[name=longitude]").value == 113.44`)
	w.reload(again, identity.Operator, "due", `document.body.innerText.includes("缺少灾前的程序或检测设置")`)
	w.b.look("inbox-reduced")
	w.as(again, identity.Operator, "due/recovered").sees("逐页查找密级标志").sees("允许导入的文件夹").look("proposals")
}

const operatorGuide, lossRunbook = "../../docs/handbook/zh/verify.md", "../../docs/operations/runbook/most-voters-lost.md"

// guideShell is the first officer of the centre c at its server.
type guideShell struct {
	*walk
	c, lost *started
}

// command returns the first of a guide's commands that begins with some words, with this network's paths and codes.
func (s guideShell) command(guide, words string) string {
	s.t.Helper()
	line := regexp.MustCompile(`(?m)^sudo -u dengbei (dengbei ` + words + ` .*)`).FindStringSubmatch(textOf(s.t, guide))
	if line == nil {
		s.t.Fatalf("%s has no command %q", guide, words)
	}
	return strings.NewReplacer("/etc/dengbei", s.c.dir, "/var/lib/dengbei", s.c.dir, "330000", s.lost.code, "330102", s.lost.code,
		"share-1.age", s.lost.shares[identity.Operator], "share-2.age", s.lost.shares[identity.Registrar]).Replace(line[1])
}

func (s guideShell) try(command string, typed ...string) (string, error) {
	cmd := exec.CommandContext(s.t.Context(), "sh", "-c", `"$0"`+strings.TrimPrefix(command, "dengbei"), programs.Dengbei)
	cmd.Dir, cmd.Stdin, cmd.Env = s.t.TempDir(), strings.NewReader(strings.Join(typed, "\n")+"\n"), append(os.Environ(), "LC_ALL=C")
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (s guideShell) run(command string, typed ...string) string {
	s.t.Helper()
	out, err := s.try(command, typed...)
	if err != nil {
		s.t.Fatalf("%s: %v\n%s", command, err, out)
	}
	return out
}

// byTwo runs a command, has the colleague approve it in the console, and runs it again.
func (s guideShell) byTwo(command string) string {
	s.t.Helper()
	if out, err := s.try(command); err == nil || !strings.Contains(out, "--as staff2 --config") {
		s.t.Fatalf("%s: %v; want it to name the colleague:\n%s", command, err, out)
	}
	s.approve(s.c)
	return s.run(command)
}

func (s guideShell) signIn(guide string) {
	s.t.Helper()
	factors := s.c.factors[identity.Operator]
	code, err := totp.GenerateCode(factors[1], time.Now().Add(30*time.Second)) // the present step may be the one that enrolled
	must(s.t, err)
	s.run(s.command(guide, "account sign-in"), factors[0], code)
}

// continueNetwork follows the runbook until the survivor can invite again.
func (s guideShell) continueNetwork() {
	s.signIn(lossRunbook)
	s.run(s.command(lossRunbook, "network members"))
	s.reload(s.c, identity.Operator, "../healthz", `document.body.innerText.includes('"quorum":false')`)
	s.as(s.c, identity.Operator, "escrow/replace-ca").click("#job .main").sees("有中心损毁").look("take-ca-without-quorum")
	s.c.kill()

	var passphrases, passwords []string
	for _, who := range s.c.officers() {
		passphrases, passwords = append(passphrases, textOf(s.t, s.lost.shares[who]+passphraseSuffix)), append(passwords, s.c.factors[who][0])
	}
	s.run(s.command(lossRunbook, "network take-ca --share"), passphrases...)
	report := s.run(s.command(lossRunbook, "network recover"))
	s.run(regexp.MustCompile(`dengbei network recover .*`).FindString(report), passwords...)

	s.walk.run(s.c)
	s.reload(s.c, identity.Operator, "../healthz", `document.body.innerText.includes('"quorum":true')`)
	if out, _ := s.try(s.command(lossRunbook, "network status")); !regexp.MustCompile(`quorum +true`).MatchString(out) { // the kill is an alarm
		s.t.Errorf("the status is:\n%s", out)
	}
	s.run(s.command(lossRunbook, "policy get"))

	s.reload(s.c, identity.Operator, "escrow", `document.querySelector("[href$=replace-ca]")`)
	s.b.press("details:has([href$=replace-ca]) > summary")
	s.follow("[href$=replace-ca]")
	s.walk.byTwo(s.c, identity.Security)
	for _, who := range s.c.officers() {
		s.as(s.c, who, "share").look("share-of-ca").collectShare()
	}

	// The new CA has taken over. No other centre is left to have it, so the old shares are still needed.
	s.reload(s.c, identity.Operator, "escrow", `document.querySelectorAll("section.good").length == 1 &&
		document.body.innerText.includes("新旧份额都要保留") && !document.body.innerText.includes("这是新的根密钥")`)
}

// recover has set-up recover the centre, and repeats that by command.
func (s guideShell) recover() {
	for _, who := range s.c.officers() {
		s.reload(s.c, who, "share", `document.querySelector("[name=share]")`)
		s.b.chooseShare(s.lost.shares[who]).click("#share button")
	}
	s.b.open(s.c.site + "/setup/").sees("已恢复 1 批登记")
	s.saveShares(s.c)

	for _, who := range s.c.officers() {
		s.as(s.c, who, "escrow/present").chooseShare(s.c.shares[who]).click("#job .main")
	}
	s.signIn(lossRunbook)
	s.run(s.command(lossRunbook, "recover"))
}
