//go:build e2e

package e2e

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
	"dengbei/node/client/launch"
	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/officer/account"
	"dengbei/node/officer/staff"
)

// followInstructions types every command of a set's 说明.txt, in its order, into a shell without a network and without dengbei.
func (s *shelf) followInstructions(t *testing.T, discs []string) {
	if err := exec.Command("unshare", "--map-root-user", "--net", "true").Run(); err != nil {
		t.Skipf("NOT CHECKED: no network namespace: %v", err)
	}
	dir, passphrase := t.TempDir(), ""
	words := map[string]string{"COPY": "copy", "TARGET": "target", "NUMBER": s.numbers[1]}
	capitals := regexp.MustCompile(`\b[A-Z]{2,}\b`)
	run := func(command string) string {
		line := capitals.ReplaceAllStringFunc(command, func(word string) string { return cmp.Or(words[word], word) })
		shell := []string{"sh", "-c", line}
		if strings.Contains(line, "escrow.age") || strings.Contains(command, "SHARE") { // age asks a terminal
			shell = []string{"script", "-qec", line, os.DevNull}
		}
		cmd := exec.CommandContext(t.Context(), "unshare", append([]string{"--map-root-user", "--net"}, shell...)...)
		cmd.Dir, cmd.Stdin, cmd.Env = dir, strings.NewReader(passphrase), []string{"PATH=/usr/bin:/bin", "HOME=" + dir, "TMPDIR=" + dir}
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", line, err, out)
		}
		for _, said := range regexp.MustCompile(`(REPOSITORY|BAG|in snapshot) (\S+)`).FindAllStringSubmatch(string(out), -1) {
			words[strings.Replace(said[1], "in snapshot", "ID", 1)] = said[2]
		}
		return string(out)
	}
	commands := regexp.MustCompile(`(?m)^ {8}(echo '[^']*')?.*`).FindAllString(textOf(t, filepath.Join(s.media, discs[len(discs)-1], "说明.txt")), -1)
	for _, number := range discs {
		words["MEDIUM"] = filepath.Join(s.media, number)
		run(commands[0])
		run(commands[1])
	}
	for _, command := range commands[2:] {
		switch {
		case strings.Contains(command, "KEY SHARE"), strings.Contains(command, "awk 1 SHARE"), strings.Contains(command, ">envelope.age"):
			// for other kinds of shares: TestSheetWordForWord runs them
		case strings.Contains(command, "SHARE"):
			for _, role := range account.First()[:3] {
				words["SHARE"], passphrase = s.c.shares[role], textOf(t, s.c.shares[role]+passphraseSuffix)+"\n"
				run(command)
			}
		case strings.Contains(command, "python3"):
			passphrase = run(command)
		default:
			run(command)
		}
	}
	words["NUMBER"] = s.numbers[0] // without its destroyed item
	for _, command := range commands[slices.IndexFunc(commands, func(c string) bool { return strings.Contains(c, "NUMBER") }):] {
		if strings.Contains(command, "--files") {
			command += " --order COPY/system/later/NUMBER.order.txt"
		}
		run(command)
	}
	if found := run(`grep -rhI -e 当夜无事 -e 第一章 . | sort -u`); found != "第一章\n" {
		t.Errorf("of a kept and a destroyed item came back: %q", found)
	}
}

// recoverAll rebuilds the centre from its discs and shares. The first disc is the one that should have been destroyed.
func (s *shelf) recoverAll(t *testing.T, discs []string) {
	dir := t.TempDir()
	ports, err := launch.FreePorts(3)
	must(t, err, os.WriteFile(filepath.Join(dir, "node.yaml"), fmt.Appendf(nil, "data_dir: data\ncentre: %q\nlongitude: 114.3\nlatitude: 30.6\ntiming: lan\n"+
		"peer: {listen: '127.0.0.1:%d'}\ngossip: {listen: '127.0.0.1:%d'}\nweb: {listen: '127.0.0.1:%d'}\ncarriers: {folders: [%q]}\n", s.c.code, ports[0], ports[1], ports[2], s.media), 0o600))
	command := func(line string) *exec.Cmd {
		cmd := exec.Command(programs.Dengbei, strings.Fields(line)...)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), "DENGBEI_CONFIG=node.yaml", "LC_ALL=C")
		return cmd
	}
	want := func(status int, line, text string) {
		t.Helper()
		cmd := command(line)
		if out, _ := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != status || !regexp.MustCompile(text).Match(out) {
			t.Fatalf("%s: %v\n%s\nwant status %d and %q", line, cmd.ProcessState, out, status, text)
		}
	}
	at := func(numbers ...string) string { return " " + s.media + "/" + strings.Join(numbers, " "+s.media+"/") }
	holders := []identity.Role{identity.Security, identity.Registrar, identity.Custodian}
	shares, caShares := s.c.shareFlags("--share", holders...), s.c.shareFlags("--ca-share", holders...)
	want(1, "carrier join --to joined"+at(discs[3], discs[0], discs[2]), `MISSING\s+`+discs[1])
	want(0, "carrier join --to joined"+at(discs[1])+shares, `certificates\s+3`)
	if !strings.Contains(textOf(t, filepath.Join(dir, "joined/system/node.yaml")), "disposal_wait") {
		t.Error("the configuration did not come back")
	}
	for i, number := range s.numbers {
		want(0, fmt.Sprintf("carrier restore joined/certificates/%s/certificate.txt --repo joined/%s-standard-1 --password-file joined/%[2]s-standard-1.password "+
			"--policy joined/system/policy.txt --target %[1]s", number, s.c.code), "every file equals")
		for name, content := range s.files[i] {
			if textOf(t, filepath.Join(dir, number, "data", name)) != content {
				t.Errorf("%s of %s differs", name, number)
			}
		}
	}

	want(0, "network snapshot import joined/system/registry --config node.yaml --all-lost --reason 洪水"+shares+caShares, "only centre")
	node := command("node run")
	must(t, s.launcher.Start(node))
	t.Cleanup(func() { _, _ = node.Process.Kill(), node.Wait() })
	for _, role := range append(holders, identity.Operator) {
		network.Until(t, time.Minute, "a sign-in", func(context.Context) error {
			cmd := command("account sign-in " + string(role))
			first, err := os.ReadFile(filepath.Join(dir, "data/credentials", string(role)+".password"))
			cmd.Stdin = strings.NewReader(string(first) + staff.NewPassword() + "\n")
			return errors.Join(err, cmd.Run())
		})
	}
	network.Until(t, time.Minute, "the carriers", func(context.Context) error { return command("carrier recover" + at(discs...)).Run() })
	for _, role := range holders {
		want(0, "escrow present"+s.c.shareFlags("", role)+" --as "+string(role), "")
	}
	want(0, "recover --json", `"records": ?3`)
	want(0, "node later-decisions", "may be missing")
	cfg, err := config.Load(filepath.Join(dir, "node.yaml"))
	must(t, err)
	must(t, staff.ByTwo(t.Context(), cfg, func() error { // certificates wait for that
		if out, err := command("node later-decisions --entered 1").CombinedOutput(); err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	}))
	for _, number := range s.numbers {
		want(0, "certificate get "+number+" -o "+number+".txt", "")
		if textOf(t, filepath.Join(dir, number+".txt")) != textOf(t, filepath.Join(dir, "joined/certificates", number, "certificate.txt")) {
			t.Errorf("the certificate of %s has changed", number)
		}
	}
	want(0, "carrier set check"+at(discs[3]), "done")
	want(0, "carrier set list", `3/3\s+3\s+`+discs[0])
}
