//go:build e2e

package runbook

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
)

// site is some machines in a network namespace that has only loopback.
type site struct {
	t      *testing.T
	dir    string
	blocks map[string]string // of the pages, by their heading's English and their number under it: "Join 2"
	done   map[string]bool
}

// host runs a script outside the machines.
func (s *site) host(format string, args ...any) string {
	s.t.Helper()
	script := fmt.Sprintf(format, args...)
	cmd := exec.Command("bash", "-euo", "pipefail", "-c", script)
	cmd.Dir = s.dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		s.t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return strings.TrimSpace(string(out))
}

func namespace() string { return fmt.Sprint("dengbei-runbook-", os.Getpid()) }

// newSite takes a script that makes the machines' root in the directory debian. With an empty /usr they get an overlay of this machine's.
func newSite(t *testing.T, makeRoot string) *site {
	s := &site{t: t, dir: t.TempDir(), blocks: map[string]string{}, done: map[string]bool{}}
	pages, err := filepath.Glob("../../docs/operations/runbook/*.md")
	for _, page := range pages {
		text, unread := os.ReadFile(page)
		err = errors.Join(err, unread)
		for _, section := range strings.Split(string(text), "\n## ")[1:] {
			heading := strings.TrimSpace(regexp.MustCompile(`[ -~]*\n`).FindString(section))
			for i, m := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(section, -1) {
				s.blocks[fmt.Sprint(heading, " ", i+1)] = m[1]
			}
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	s.host("ip netns add %s; ip -n %[1]s link set lo up; mkdir -m 1777 safe", namespace())
	t.Cleanup(func() { s.host("ip netns delete %s", namespace()) })
	s.host("%s", makeRoot)
	return s
}

// machine is a clean Debian with systemd as its first process. All have the same medium in /media/safe, where commands begin.
type machine struct {
	*site
	first string // PID
	off   func()
}

// groups begins a loop over the control groups of this process that systemd uses. Each machine needs its own below them.
const groups = `for g in $(for h in cgroup2:'^0::' 'cgroup -O name=systemd':'.*name=systemd:'; do
	findmnt -fno TARGET -t ${h%%:*} | sed "s,\$,$(sed -n "s/${h#*:}//p" /proc/self/cgroup)," || true; done)`

func (s *site) boot() *machine {
	s.t.Helper()
	root := s.host(`root=$(mktemp -d machine-XXXXXX); cp -a debian/. $root; : >$root/etc/machine-id; echo 127.0.0.1 $root >$root/etc/hosts
		echo $root >$root/etc/hostname; echo $root`)
	cmd := exec.Command("bash", "-ec", groups+`; do mkdir $g/$0; echo $$ >$g/$0/cgroup.procs; done; exec systemd-nspawn "$@"`, root,
		"--quiet", "--boot", "--register=no", "--keep-unit", "--console=passive", "--link-journal=no", "--resolv-conf=off",
		"--network-namespace-path=/run/netns/"+namespace(), "--bind="+s.dir+"/safe:/media/safe", "--directory="+filepath.Join(s.dir, root))
	if s.host("ls debian/usr") == "" {
		cmd.Args = append(cmd.Args, "--overlay=/usr:"+s.host("mkdir -m 755 %s-usr; realpath %[1]s-usr", root)+":/usr")
	}
	var said strings.Builder
	cmd.Stderr = &said
	if err := cmd.Start(); err != nil {
		s.t.Fatal(err)
	}
	m := &machine{site: s}
	m.off = sync.OnceFunc(func() { // as when the power goes
		if s.t.Failed() {
			out, _ := m.try("journalctl -u dengbei -o cat | grep -vE 'INFO|raft|memberlist|service' | tail -n 5", "")
			s.t.Log(out)
		}
		s.host("kill -KILL %s || true", cmp.Or(m.first, fmt.Sprint(cmd.Process.Pid)))
		if err := cmd.Wait(); m.first == "" {
			s.t.Log(err, &said)
		}
		s.host("%s; do find $g -depth -type d -path '*/%s*' -delete; done", groups, root)
	})
	s.t.Cleanup(m.off)
	network.Until(s.t, time.Minute, "a machine boots", func(context.Context) error {
		m.first = s.host("pgrep -x -P %d systemd || true", cmd.Process.Pid)
		_, err := m.try("systemctl is-active multi-user.target", "")
		return err
	})
	return m
}

func (m *machine) try(line, input string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "nsenter", "--target="+m.first, "--mount", "--uts", "--ipc", "--net", "--pid", "bash", "-ec", "cd /media/safe; "+line)
	cmd.Env, cmd.Stdin, cmd.WaitDelay = []string{"PATH=/usr/sbin:/usr/bin", "LANG=C.UTF-8"}, strings.NewReader(input), time.Second
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s", line, err, out)
	}
	return strings.TrimSpace(string(out)), err
}

// dengbei is a command on a node's own machine.
func dengbei(format string, args ...any) string {
	return "sudo -u dengbei dengbei " + fmt.Sprintf(format, args...) + " --config /etc/dengbei/node.yaml"
}

var reviewed = regexp.MustCompile("have the role (.*) run `dengbei review approve (\\w+)")

// run gives a command until it succeeds, as somebody does whose node has just started, and has a second officer approve where one has to.
func (m *machine) run(line string, input ...string) (out string) {
	m.t.Helper()
	network.Until(m.t, time.Minute, "a command succeeds", func(context.Context) (err error) {
		out, err = m.try(line, strings.Join(input, "\n")+"\n")
		if r := reviewed.FindStringSubmatch(out); err != nil && r != nil {
			roles := strings.Split(r[1], " or ") // of which one may have prepared it
			m.run(dengbei("review approve %s --as %s", r[2], roles[0]) + " || " + dengbei("review approve %s --as %s", r[2], roles[len(roles)-1]))
		} else if err != nil {
			<-time.After(time.Second)
		}
		return err
	})
	return out
}

// block returns the commands of one, with other examples in the place of some.
func (s *site) block(name string, others ...string) []string {
	if s.done[name] = true; s.blocks[name] == "" {
		s.t.Fatalf("the runbook has no %q", name)
	}
	return strings.Split(strings.TrimSpace(strings.NewReplacer(others...).Replace(s.blocks[name])), "\n")
}

// follow runs a block, and returns what it has printed.
func (m *machine) follow(name, input string, others ...string) (out string) {
	m.t.Helper()
	for _, line := range m.block(name, others...) {
		out += m.run(line, input) + "\n"
	}
	return out
}

// says gives a command until it prints something, however it ends.
func (m *machine) says(line, want string) {
	m.t.Helper()
	m.run(fmt.Sprintf(`out=$(%s 2>&1 || true); echo "$out"; grep -qE %q <<<"$out"`, line, want))
}
