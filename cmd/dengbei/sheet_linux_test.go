package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"dengbei/chunkstore/chunktest"
	"dengbei/cmd/dengbei/internal/clitest"
	"dengbei/node/identity"
	"dengbei/node/officer/escrow"
)

// sheetReader types the commands of a carrier's instructions into a shell that has no dengbei.
type sheetReader struct {
	dir      string
	commands []string
	used     map[string]bool
	words    map[string]string // what the words in capitals stand for
	password string
}

func readSheet(t *testing.T, carrier string) *sheetReader {
	t.Helper()
	r := &sheetReader{dir: t.TempDir(), used: map[string]bool{}, words: map[string]string{}}
	command := regexp.MustCompile(`(?m)^ {8}(echo '[^']*')?.*\n`) // an indented line; one has a quoted program of several lines
	for _, name := range []string{"README.txt", "说明.txt"} {
		text, err := os.ReadFile(filepath.Join(carrier, name))
		if err != nil {
			t.Fatal(err)
		}
		r.commands = append(r.commands, command.FindAllString(string(text), -1)...)
	}
	return r
}

// try runs the first command that contains part, and returns its output. typed is entered at a terminal, unless it is empty.
func (r *sheetReader) try(t *testing.T, part, typed string) (string, error) {
	t.Helper()
	i := slices.IndexFunc(r.commands, func(c string) bool { return strings.Contains(c, part) })
	if i < 0 {
		t.Fatalf("the sheet has no command with %q", part)
	}
	r.used[r.commands[i]] = true
	line := regexp.MustCompile(`\b[A-Z]{2,}\b`).ReplaceAllStringFunc(r.commands[i], func(word string) string {
		if r.words[word] == "" {
			t.Fatalf("nothing so far has said what %s is in %s", word, r.commands[i])
		}
		return r.words[word]
	})
	cmd := exec.CommandContext(t.Context(), "sh", "-c", line)
	if typed != "" {
		cmd = exec.CommandContext(t.Context(), "script", "-qec", line, os.DevNull)
		cmd.Stdin = strings.NewReader(typed + "\n")
	}
	cmd.Dir, cmd.Env = r.dir, []string{"PATH=/usr/bin:/bin", "HOME=" + r.dir, "TMPDIR=" + r.dir, "RESTIC_PASSWORD=" + r.password}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (r *sheetReader) do(t *testing.T, part string) string {
	t.Helper()
	out, err := r.try(t, part, "")
	if err != nil {
		t.Fatalf("the command with %q: %v\n%s", part, err, out)
	}
	return out
}

// fails wants a command to fail and to name what.
func (r *sheetReader) fails(t *testing.T, part, what string) {
	t.Helper()
	if out, err := r.try(t, part, ""); err == nil || !strings.Contains(out, what) {
		t.Fatalf("the command with %q: %v; want it to fail and name %q\n%s", part, err, what, out)
	}
}

// locate follows a certificate to its record's snapshot, and returns the certified digest of its manifest.
func (r *sheetReader) locate(t *testing.T, certificate string) string {
	t.Helper()
	r.words["CERTIFICATE"] = certificate
	fields := r.do(t, "base64 -d")
	r.words["SUBMISSION"] = match(t, fields, `"submission","value":"(.*)"`)
	r.words["ID"] = match(t, r.do(t, "find /records"), `in snapshot (\w+)`)
	return match(t, fields, `"manifest_sha256","value":"(.*)"`)
}

// restore gets one record into a new target and checks it.
func (r *sheetReader) restore(t *testing.T, certificate string, want map[string]string) {
	t.Helper()
	manifest := r.locate(t, certificate)
	r.words["TARGET"] = t.TempDir()
	r.do(t, "--include")
	if out := r.do(t, "%25"); out != "" {
		t.Errorf("the check of a sound record says %s", out)
	}
	if out := r.do(t, "sha256sum TARGET"); !strings.HasPrefix(out, manifest) {
		t.Errorf("the manifest has %s; the certificate says %s", out, manifest)
	}
	wantFiles(t, filepath.Join(r.words["TARGET"], "records", r.words["SUBMISSION"]), "data", want)
}

// useEnvelope puts the two shares of shares.txt into a holder's file and its envelope, and gets them back by the sheet.
func (r *sheetReader) useEnvelope(t *testing.T) {
	t.Helper()
	list := filepath.Join(r.dir, "shares.txt")
	text, errRead := os.ReadFile(list)
	first, second, _ := strings.Cut(string(text), "\n")
	own, errOwn := identity.ParseShare([]byte(first))
	third, errThird := identity.ParseShare([]byte(second))
	passphrase, slips := escrow.NewPassphrase(), escrow.NewPassphrase()+"-"+escrow.NewPassphrase()
	envelope, errEnvelope := escrow.File{Centre: &third}.Seal(slips)
	file, err := escrow.File{Centre: &own, Envelope: envelope}.Seal(passphrase)
	err = errors.Join(errRead, errOwn, errThird, errEnvelope, err, os.Remove(list), os.WriteFile(filepath.Join(r.dir, "own.age"), file, 0o600))
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range [][3]string{{"^centre", "own.age", passphrase}, {">envelope.age", "own.age", passphrase}, {"^centre", "envelope.age", slips}} {
		r.words["SHARE"] = step[1]
		if out, err := r.try(t, step[0], step[2]); err != nil {
			t.Fatalf("%s of %s: %v\n%s", step[0], step[1], err, out)
		}
	}
}

func match(t *testing.T, text, pattern string) string {
	t.Helper()
	m := regexp.MustCompile(pattern).FindStringSubmatch(text)
	if m == nil {
		t.Fatalf("no %s in\n%s", pattern, text)
	}
	return m[1]
}

// All that is left is two carriers, two of three shares and the certificates. Every command of the sheet is run as it stands there.
func TestSheetWordForWord(t *testing.T) {
	chunktest.Long(t)
	for _, program := range []string{"restic", "age", "python3", "script"} {
		if _, err := os.Stat("/usr/bin/" + program); err != nil {
			t.Skipf("NOT CHECKED: %v", err)
		}
	}
	o := openOffice(t)
	o.start(t)
	o.furnish(t)
	at := func(names ...string) string { return filepath.Join(append([]string{o.dir}, names...)...) }
	scan := make([]byte, 300<<10)
	_, _ = rand.NewChaCha8([32]byte{}).Read(scan)
	files, scans := awkwardFiles(), map[string]string{"扫描件.bin": string(scan)}
	_, first := o.register(t, o.dir, files, nil)
	o.splitKeys(t, o.dir, o.run)
	o.run(t, 0, "carrier", "write", at("K1"), "--set", "a", "--own-disk", "--config", o.config)
	_, second := o.register(t, o.dir, scans, nil)
	o.run(t, 0, "carrier", "write", at("K2"), "--set", "a", "--own-disk", "--config", o.config)
	if err := o.kill(); err != nil {
		t.Fatal(err)
	}

	r := readSheet(t, at("K2"))
	description, err := os.ReadFile(at("K2", "carrier.json"))
	if err != nil {
		t.Fatal(err)
	}
	repository := match(t, string(description), `"repository": "(.*)"`)
	r.words["REPOSITORY"], r.words["COPY"] = repository, at("copy")
	for _, r.words["CARRIER"] = range []string{at("K2"), at("K1")} {
		r.do(t, "cp -Rf CARRIER")
	}
	if out := r.do(t, "find data index"); out != "" {
		t.Errorf("the check of a sound copy says %s", out)
	}
	for _, officer := range []int{3, 1} {
		r.words["KEY"], r.words["SHARE"] = at(fmt.Sprint("key-", officer)), at("shares", fmt.Sprintf("share-%d.age", officer))
		if officer == 3 {
			r.do(t, "age -d -i")
			r.fails(t, "python3", "too few shares")
			continue
		}
		chunktest.Run(t, exec.Command("age", "-d", "-i", r.words["KEY"], "-o", at("share.json"), r.words["SHARE"]))
		r.words["SHARE"] = at("share.json")
		r.do(t, "awk 1")
	}
	phrase := r.do(t, "python3")
	if r.useEnvelope(t); r.do(t, "python3") != phrase {
		t.Error("a holder's file and the envelope give another passphrase")
	}
	bundle, err := r.try(t, "escrow.age", strings.TrimSpace(phrase))
	if err != nil {
		t.Fatalf("escrow.age: %v\n%s", err, bundle)
	}
	r.password = match(t, bundle, `"`+repository+`":"([^"]*)"`)

	r.words["SEALING"] = match(t, bundle, `"sealing":\["([^"]*)"`)
	if derived := strings.TrimSpace(r.do(t, "repository password v1")); derived != r.password {
		t.Errorf("the sheet derives the password %q; want %q", derived, r.password)
	}

	r.do(t, "check --read-data")
	r.words["TARGET"] = at("everything")
	for _, id := range regexp.MustCompile(`(?m)^[0-9a-f]{8}\b`).FindAllString(r.do(t, "--no-lock snapshots"), -1) {
		r.words["ID"] = id
		r.do(t, "restore ID")
	}
	if bags, err := filepath.Glob(at("everything", "records", "*", "*", "bagit.txt")); err != nil || len(bags) != 2 {
		t.Errorf("all snapshots give %q, %v; want two records", bags, err)
	}
	r.restore(t, first, files)
	clitest.WriteFile(t, filepath.Join(r.words["TARGET"], "records", r.words["SUBMISSION"], "data", "完成率100%.txt"), []byte("changed"))
	r.fails(t, "%25", "完成率100%.txt: FAILED")

	// The node's own directory, with a flipped bit in a file of each kind. The copy of the carriers has the sound ones.
	r.words["SOURCE"], r.words["COPY"] = at("data", "repositories", repository), at("damaged")
	r.do(t, "cp -Rf SOURCE")
	damage := func(pattern string) (name string) { // the largest file
		var content []byte
		all, _ := filepath.Glob(at("copy", pattern)) // the pattern is valid
		for _, path := range all {
			if b, err := os.ReadFile(path); err == nil && len(b) > len(content) {
				name, content = strings.TrimPrefix(path, at("copy")+"/"), b
			}
		}
		content[len(content)/2] ^= 1
		_ = os.Remove(at("damaged", name)) // it is read-only
		clitest.WriteFile(t, at("damaged", name), content)
		r.fails(t, "find data index", name+": FAILED")
		return name
	}
	for _, pattern := range []string{"index/*", "snapshots/*", "keys/*", "data/*/*"} {
		name := damage(pattern)
		chunktest.Run(t, exec.Command("cp", "-f", at("copy", name), at("damaged", name)))
		r.do(t, "find data index")
	}
	r.restore(t, second, scans)

	// Without a sound copy, the other record comes back, and the loss is named.
	if err := os.Remove(at("damaged", damage("data/*/*"))); err != nil {
		t.Fatal(err)
	}
	r.fails(t, "check --read-data", "")
	r.do(t, "rebuild-index")
	r.restore(t, first, files)
	r.locate(t, second)
	r.words["TARGET"] = t.TempDir()
	r.fails(t, "--include", "")
	r.fails(t, "%25", "manifest-sha256.txt")

	for _, command := range r.commands {
		if !r.used[command] {
			t.Errorf("this command of the sheet was never run:\n%s", command)
		}
	}
}
