//go:build e2e

package runbook

import (
	"fmt"
	"os"
	"regexp"
	"testing"

	"dengbei/deploy/e2e/network"
	"dengbei/deploy/internal/release"
	"dengbei/node/officer/account"
)

const (
	envRun  = "DENGBEI_INSTALL"     // 1 runs the test, which needs root
	envRoot = "DENGBEI_DEBIAN_ROOT" // what debootstrap has made before
)

// previous is what is upgraded from.
var previous = release.Newest().Commit

const password = "Dang-an-2027-runbook"

// TestRunbook is the life of a network of four centres, in which everything goes wrong once. After each mishap a record has to come back as certified.
func TestRunbook(t *testing.T) {
	if os.Getenv(envRun) != "1" {
		t.Skip("boots several machines: bash .ci/run install")
	}
	makeRoot := "debootstrap --variant=minbase --include=systemd,systemd-sysv,dbus,sudo bookworm debian"
	if root := os.Getenv(envRoot); root != "" {
		makeRoot = fmt.Sprintf("ln -s %q debian", root)
	}
	l := &life{site: newSite(t, makeRoot)}
	for _, stage := range []func(){l.pack, l.found, l.upgrade, l.fullDisk, l.move, l.lostKeys, l.intruder, l.lostVoters, l.allLost} {
		stage()
	}
	for name := range l.blocks {
		if !l.done[name] {
			t.Errorf("nobody has tried %q", name)
		}
	}
	t.Logf("%d blocks of commands", len(l.done))
}

type life struct {
	*site
	province, hangzhou, ningbo, county *machine
	officers                           []string // examples of the runbook, and their real recipients
	number                             string
}

// pack also wants the same bytes from a build in other surroundings.
func (l *life) pack() {
	source, err := network.ModuleRoot()
	if err != nil {
		l.t.Fatal(err)
	}
	l.t.Log(l.host(`git clone -q %q old; git -C old checkout -q %s; build=%[1]q/deploy/packages/build; arch=$(go env GOARCH)
		DENGBEI_SOURCE=$PWD/old $build safe/old $arch; $build safe $arch
		umask 077; TMPDIR=$PWD TZ=Asia/Shanghai $build again $arch | cmp - safe/SHA256SUMS`, source, previous))
}

var addresses = map[string]string{"330000": "127.0.0.10", "330100": "127.0.0.11", "330200": "127.0.0.12", "330102": "127.0.0.13"}

func (m *machine) install(code string) *machine {
	m.follow("Install 1", "")
	return m.configure(code)
}

func (m *machine) configure(code string) *machine {
	m.run("cat >>/etc/dengbei/node.yaml", fmt.Sprintf("centre: %q\npeer: {listen: '%s:7400'}\ngossip: {listen: '%[2]s:7401'}\nweb: {listen: '%[2]s:7443'}",
		code, addresses[code]))
	m.follow("Install 2", "")
	return m
}

func (m *machine) downgrade() *machine {
	m.run("dpkg -i old/dengbei_*.deb")
	return m
}

func (m *machine) signIn() {
	for _, role := range account.First() {
		once := m.run("cat /var/lib/dengbei/credentials/" + string(role) + ".password")
		m.follow("The first day 1", once+"\n"+password, "operator", string(role))
	}
}

func (m *machine) join(invitation string) *machine {
	m.follow("Join 2", regexp.MustCompile(`\S{60,}`).FindString(invitation))
	m.signIn()
	return m
}

// asUnit is a command of the county's registrant.
func asUnit(format string, args ...any) string {
	return "sudo -u dengbei dengbei " + fmt.Sprintf(format, args...) + " --credential unit --node " + addresses["330102"] + ":7400"
}

func (m *machine) addUnit() {
	m.run(dengbei("policy auto-approve --name routine --accept PASS,WARN"))
	m.run(dengbei("registrant add 330102/minzheng --name 民政局 --out unit"))
	m.run(dengbei("registrant agreement propose 330102/minzheng 1 --use"))
	m.run(asUnit("registrant agreement sign 1 --use"))
}

// found does with the previous version.
func (l *life) found() {
	l.province = l.boot().install("330000")
	l.t.Log(l.province.run(`for unit in dengbei dengbei-agent; do
		test -z "$(systemd-analyze verify $unit.service 2>&1 | tee /dev/stderr)"
		systemd-analyze security --threshold=20 $unit.service >/tmp/security; tail -n1 /tmp/security; done`))
	l.province.downgrade().follow("Found 1", "")
	l.province.signIn()
	l.hangzhou = l.boot().install("330100").downgrade().join(l.province.follow("Join 1", "", "330102", "330100 --voter"))
	l.ningbo = l.boot().install("330200").downgrade().join(l.province.follow("Join 1", "", "330102", "330200 --voter"))
	l.county = l.boot()
	l.county.run("mount --mkdir -t tmpfs -o size=20G disk /var/lib/dengbei")
	l.county.install("330102").downgrade().join(l.province.follow("Join 1", ""))
	for code, holder := range map[string]*machine{"330100": l.hangzhou, "330200": l.ningbo} {
		l.county.follow("The first day 2", "", "330200", code)
		holder.follow("The first day 3", "", "330200", code)
	}
	l.county.addUnit()
	l.county.run("mkdir -p record; seq 100000 >record/a.txt")
	l.number = regexp.MustCompile(`330102-\d{4}-\d+-\w`).FindString(l.county.run(asUnit("submit record --wait offsite")))
	l.county.run(dengbei("policy get --number %s -o first-policy.txt", l.number))
	for i, example := range []string{"age1FIRST", "age1SECOND", "age1THIRD"} {
		made := l.county.run(fmt.Sprintf("sudo -u dengbei dengbei escrow officer-key -o officer-%d.key", i+1))
		l.officers = append(l.officers, example, regexp.MustCompile(`age1\w+`).FindString(made))
	}
	l.backUp(l.county)
	l.province.follow("Back up the node itself 2", "")
}

func (l *life) backUp(m *machine) {
	m.run("rm -rf shares kit.html")
	m.follow("Back up the node itself 1", "", l.officers...)
}

func (l *life) wantRecord() {
	l.t.Helper()
	l.county.run(dengbei("restore %s --reason 核对 --target back --policy first-policy.txt", l.number))
	l.county.run("cmp record/a.txt back/data/a.txt; rm -r back")
}

func (l *life) upgrade() {
	l.county.follow("Upgrade 1", "")
	l.wantRecord()
	for _, m := range []*machine{l.province, l.hangzhou, l.ningbo} {
		m.follow("Upgrade 1", "")
	}
	l.county.run(dengbei("supervision add assessment 330102/minzheng --text 评估"))
	l.county.run(dengbei("policy auto-approve --name routine"))
	l.wantRecord()
	l.t.Log(l.county.follow("The daily look 1", ""))
	l.county.says(dengbei("supervision list"), "评估")
}

func (l *life) fullDisk() {
	l.county.run("mount -o remount,size=$(df --output=used /var/lib/dengbei | tail -n1 | tr -d ' ')k /var/lib/dengbei")
	l.county.says(asUnit("submit record --title another"), "FULL|UNWRITABLE|cannot be reached")
	l.county.says(dengbei("node doctor"), "bad +disk")
	l.county.follow("The disk is full 1", "")
	l.county.run("mount -o remount,size=20G /var/lib/dengbei")
	l.county.follow("The disk is full 2", "")
	l.county.run(asUnit("submit record --title another --wait offsite"))
	l.wantRecord()
}

func (l *life) move() {
	l.county.follow("Move to new hardware 1", "")
	l.county.says(dengbei("node run"), "marked for a move")
	l.county.run("dpkg --purge dengbei; test ! -e /usr/bin/dengbei; test -s /var/lib/dengbei/credentials/node.key; test -s /etc/dengbei/node.yaml")
	l.county.off()
	l.county = l.boot()
	l.county.follow("Install 1", "")
	l.county.follow("Move to new hardware 2", "")
	l.wantRecord()
}

func (l *life) lostKeys() {
	l.county.follow("Keys are lost 1", "")
	l.backUp(l.county)
	l.county.run("systemctl stop dengbei; rm $(find /var/lib/dengbei -name '*330102-standard-1.password'); systemctl start dengbei")
	l.county.follow("A centre is lost 2", "")
	l.wantRecord()
}

func (l *life) intruder() {
	l.county.follow("A node is compromised 1", "")
	l.county.off()
	l.county = l.boot().install("330102").join(l.province.follow("A centre is lost 1", ""))
	l.t.Log(l.county.follow("A centre is lost 2", ""))
	l.county.follow("A centre is lost 3", "")
	l.backUp(l.county)
	l.province.follow("A node is compromised 2", "")
	l.wantRecord()
}

func (l *life) lostVoters() {
	l.province.off()
	l.ningbo.off()
	m := l.hangzhou
	m.says(dengbei("alarm list"), "no quorum")
	m.follow("The quorum is lost 1", "")
	m.follow("Are they really gone? 1", "")
	look := m.block("Look; nothing is changed 1")
	m.run(look[0])
	m.says(look[1], "take-ca")
	m.follow("Look; nothing is changed 2", "")
	m.says(look[1], "lost 330200")
	m.follow("Go on 1", password+"\n"+password)
	m.follow("Go on 2", "")
	m.follow("Add voters today 1", "")
	l.wantRecord()
}

func (l *life) allLost() {
	l.backUp(l.hangzhou)
	l.county.run(dengbei("certificate get %s -o newest.txt", l.number))
	l.hangzhou.follow("Before it happens 1", "")
	l.hangzhou.off()
	l.county.off()
	m := l.boot().install("330100")
	m.follow("Every centre is gone 1", "", "share-", "shares/share-")
	m.signIn()
	m.says(dengbei("record list"), l.number)
}
