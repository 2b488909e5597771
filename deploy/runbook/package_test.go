//go:build e2e

package runbook

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"dengbei/deploy/e2e/network"
	"dengbei/deploy/internal/release"
	"dengbei/node/officer/account"
	"dengbei/registry"
)

// borrowed makes a root with this machine's programs and none of its services, which saves installing LibreOffice again.
const borrowed = `mkdir -p debian/{usr,etc,var/lib/dpkg,var/cache,var/log,srv,root}; cp -a /{bin,sbin,lib*} debian/
	cp -L /etc/{os-release,passwd,group,login.defs,nsswitch.conf,sudoers,ld.so.cache} debian/etc/; pwconv --root $PWD/debian
	for dir in /etc/{alternatives,pam.d,security,fonts,ghostscript,libreoffice} /var/lib/{ghostscript,libreoffice} /var/cache/fontconfig; do
		[ ! -e $dir ] || cp -a --parents $dir debian/; done
	dpkg --status passwd libc6 libstdc++6 >debian/var/lib/dpkg/status`

// TestPackage does a centre's job with the package as it is installed, under systemd.
func TestPackage(t *testing.T) {
	if os.Getenv(envRun) != "1" {
		t.Skip("boots a machine: bash .ci/run package")
	}
	source, err := network.ModuleRoot()
	if err != nil {
		t.Fatal(err)
	}
	_, released, err := release.Newest().Build(source, cmp.Or(os.Getenv(release.EnvBuilds), t.TempDir()))
	if err != nil {
		t.Fatal(err)
	}
	s := newSite(t, borrowed)
	s.host(`git clone -q --shared %q old; git -C old checkout -q %s; build=%[1]q/deploy/packages/build
		export GNUPGHOME=$(mktemp -d); trap 'gpgconf --kill all; rm -rf $GNUPGHOME' EXIT
		gpg -q --batch --passphrase '' --quick-generate-key builder rsa2048; gpg -a --export-secret-keys >key.asc; gpg -a --export >safe/builder.asc
		DENGBEI_SOURCE=$PWD/old DENGBEI_PROGRAMS=%[3]q KINDS=deb OCR=no $build safe/old; DENGBEI_SIGNING_KEY=$PWD/key.asc $build safe
		cd safe; gpg --verify SHA256SUMS.asc; sha256sum --check SHA256SUMS
		mkdir record; printf '{\\rtf1 Minutes of the pension committee}' >record/minutes.rtf
		convert -size 1400x400 xc:white -font /usr/share/fonts/truetype/wqy/wqy-microhei.ttc -pointsize 64 -annotate +100+200 '关于发放养老保险的通知' record/scan.png`,
		source, release.Newest().Commit, released)
	m := s.boot()
	number := m.upgradeFromRelease()
	m.viewAndConvert(number)
	m.confineWithoutLandlock()
	m.readWithPPOCR()
	m.addVolume(number)
	m.reachSockets()
	m.run(`grep -q pkg:golang/github.com/hashicorp/raft@ /usr/share/doc/dengbei/sbom.cdx.json`)
	m.run("dpkg --purge dengbei dengbei-ocr")
	m.wantRemoved()

	m.run("rm -rf /var/lib/dengbei /etc/dengbei; rpm --import builder.asc; rpm --checksig dengbei-*.rpm | grep 'signatures OK'")
	m.run("rpm --install --nodeps dengbei-*.rpm; rpm --verify --nodeps dengbei dengbei-ocr; dengbei-ocr --check") // dpkg has installed what it depends on
	m.setUpOnPort443()
	m.run("rpm --erase dengbei dengbei-ocr")
	m.wantRemoved()
}

// upgradeFromRelease returns the number of a record that the release has registered.
func (m *machine) upgradeFromRelease() string {
	m.downgrade().configure("330102").follow("Found 1", "")
	m.signIn()
	m.addUnit()
	number := m.submitFolder("record")
	m.says("dengbei --version", fmt.Sprintf(" %s, level %d", release.Newest().Version, release.Newest().Level))
	m.follow("Install 1", "")
	// The level may be that of the release, so it does not show that the node runs the new program.
	m.run("cmp " + runtime.GOARCH + "/dengbei /proc/$(systemctl show --property MainPID --value dengbei)/exe")
	m.says(dengbei("network members --json"), fmt.Sprint(`"level": `, registry.BuildLevel))
	m.run(`for unit in dengbei{,-agent,-clock,-render@1}.service dengbei-render.socket system-dengbei_render.slice; do test -z "$(systemd-analyze verify $unit 2>&1 | tee /dev/stderr)"; done`)
	return number
}

func (m *machine) submitFolder(name string) (number string) {
	return regexp.MustCompile(`330102-\d{4}-\d+-\w`).FindString(m.run(asUnit("submit %s --wait published", name)))
}

func (m *machine) waitUntilFound(number string) {
	found := dengbei("item list --text 养老保险")
	m.run(fmt.Sprintf("for i in $(seq 240); do if %s | grep -q %s; then break; fi; sleep 1; done", found, number)) // OCR runs behind other work
	m.says(found, number)
}

// viewAndConvert uses LibreOffice and Tesseract, which no file names.
func (m *machine) viewAndConvert(number string) {
	m.waitUntilFound(number)
	var page struct {
		JPEG  []byte
		Notes []string
	}
	var request struct{ ID string }
	if err := json.Unmarshal([]byte(m.run(asUnit("use request %s --purpose 查阅 --json", number)+" 2>/dev/null")), &request); err != nil {
		m.t.Fatal(err)
	}
	m.run(dengbei("use approve %s", request.ID))
	out := m.run(fmt.Sprintf(`curl -sSk --fail-with-body --cert unit/client.crt --key unit/client.key \
		--json '{"number": %q, "path": "minutes.rtf"}' https://%s:7443/api/v1/Viewer/RecordPage`, number, addresses["330102"]))
	if err := json.Unmarshal([]byte(out), &page); err != nil || len(page.JPEG) == 0 || slices.Contains(page.Notes, "text-only") {
		m.t.Errorf("the viewer gives %d bytes with %v: %v: %.200s", len(page.JPEG), page.Notes, err, out)
	}
	if out := m.run(dengbei("record convert --all --wait --json")); !strings.Contains(out, `"registered": 1`) {
		m.t.Errorf("the conversion: %s", out)
	}
}

func (m *machine) addVolume(number string) {
	m.run("install -d -m 0700 -o dengbei /srv/disk2; echo 'volumes: [{name: disk2, path: /srv/disk2}]' >>/etc/dengbei/node.yaml")
	m.run(dengbei("backup volume add disk2"))
	m.run(dengbei("backup volume drain data"))
	m.run("ls /srv/disk2/repositories/*/config && ! ls /var/lib/dengbei/repositories/*/config")
	m.run(asUnit("submit record/scan.png --wait published"))
	m.run(dengbei("restore %s --reason 核对 --target back", number))
	m.run("diff -r record back/data")
}

// reachSockets connects from the agent's unit to where PostgreSQL and MySQL listen, as packaged and as built from source.
func (m *machine) reachSockets() {
	const sockets = "/run/postgresql/.s.PGSQL.5432 /tmp/.s.PGSQL.5432 /run/mysqld/mysqld.sock /var/lib/mysql/mysql.sock /tmp/mysql.sock"
	m.run(`useradd --system dengbei-agent; dir=/etc/systemd/system; mkdir -p $dir/dengbei-agent.service.d
		{ echo '[Socket]'; printf 'ListenStream=%s\n' ` + sockets + `; } >$dir/database.socket
		printf '[Service]\nExecStart=sleep 600\n' >$dir/database.service
		{ printf '[Service]\nType=oneshot\nRestart=no\nExecStartPre=\nExecStart=\nExecStart=mktemp\n'
		  printf 'ExecStart=socat -u /dev/null UNIX-CONNECT:%s\n' ` + sockets + `; } >$dir/dengbei-agent.service.d/test.conf`)
	m.run("systemctl daemon-reload; systemctl start database.socket; systemctl start dengbei-agent")
}

// setUpOnPort443 fills in the set-up pages, whose address is in the journal.
func (m *machine) setUpOnPort443() {
	m.run("mkdir -p /etc/default; echo DENGBEI_LISTEN=127.0.0.1:443 >/etc/default/dengbei; systemctl enable --now dengbei")
	const curl = "curl -sSkL --fail-with-body -b cookies -c cookies "
	m.run(curl + `"$(journalctl -u dengbei -o cat | grep -om1 'https://127.0.0.1/setup/[!-~]*')"`)
	form := "division=330100&authority=杭州市档案局&archive=杭州市档案馆&storage=/var/lib/dengbei&host=127.0.0.1&peer=7400&gossip=7401&longitude=120.2&latitude=30.2&distinct=yes"
	for i := range account.First() {
		form += fmt.Sprintf("&name%d=经办人%[1]d&account%[1]d=officer%[1]d", i)
	}
	m.run(curl + "-d '" + form + "' https://127.0.0.1/setup/found")
	m.says(curl+"https://127.0.0.1/healthz", `"quorum":true`)
}

func (m *machine) wantRemoved() {
	m.run("test ! -e /usr/bin/dengbei && test -s /var/lib/dengbei/credentials/node.key && ! pgrep -u dengbei,dengbei-render && test ! -e /run/dengbei-render.socket")
}
