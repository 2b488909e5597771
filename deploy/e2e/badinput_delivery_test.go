//go:build e2e

package e2e

import (
	"archive/zip"
	"bytes"
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
	"dengbei/node/nodepb"
)

// badFolders are refused before a byte leaves the unit's machine.
func badFolders(t *testing.T, b *badNetwork) {
	one := func(t *testing.T) string { return folder(t, map[string]string{"正文.txt": "text"}) }
	put := func(t *testing.T, dir, name string, err error) string {
		t.Helper()
		if err != nil {
			t.Fatalf("make %q: %v", name, err)
		}
		return dir
	}
	for _, tt := range []struct {
		name string
		make func(t *testing.T) string
		says []string // rule, item, way out
	}{
		{"missing", func(t *testing.T) string { return filepath.Join(t.TempDir(), "没有") },
			[]string{"rule 1-13 package structure", "没有", "folder does not exist", "check the spelling"}},
		{"empty", func(t *testing.T) string { return t.TempDir() },
			[]string{"rule 1-13 package structure", "folder holds no file", "put the record's files into it"}},
		{"only empty folders", func(t *testing.T) string {
			dir := t.TempDir()
			return put(t, dir, "空", os.Mkdir(filepath.Join(dir, "空"), 0o755))
		}, []string{"rule 1-13 package structure", "folder holds no file", "put the record's files into it"}},
		{"link out of the tree", func(t *testing.T) string {
			dir := one(t)
			return put(t, dir, "link", os.Symlink("../../secret.txt", filepath.Join(dir, "附件.txt")))
		}, []string{"rule X-7 path safety", "附件.txt", `out of the delivery, to "../../secret.txt"`, "replace it by a copy"}},
		{"link to an absolute path", func(t *testing.T) string {
			dir := one(t)
			return put(t, dir, "link", os.Symlink("/etc/passwd", filepath.Join(dir, "附件.txt")))
		}, []string{"rule X-7 path safety", "附件.txt", `absolute path "/etc/passwd"`, "replace it by a copy"}},
		{"folder that is a link out of the tree", func(t *testing.T) string {
			dir := one(t)
			return put(t, dir, "link", os.Symlink("/etc", filepath.Join(dir, "附件")))
		}, []string{"rule X-7 path safety", "附件", `absolute path "/etc"`, "replace it"}},
		{"name in invalid UTF-8", func(t *testing.T) string {
			dir := one(t)
			name := "\xb9\xab\xce\xc4.txt" // 公文 in GB 18030
			return put(t, dir, name, os.WriteFile(filepath.Join(dir, name), nil, 0o644))
		}, []string{"rule X-7 path safety", `\xb9\xab\xce\xc4.txt`, "not valid UTF-8", "rename it in UTF-8", "convmv -f gb18030"}},
		{"name with a backslash", func(t *testing.T) string {
			dir := one(t)
			return put(t, dir, `..\x`, os.WriteFile(filepath.Join(dir, `..\x`), nil, 0o644))
		}, []string{"rule X-7 path safety", "contains a backslash", "rename the file"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir := tt.make(t)
			b.refused(t, func() { b.submit(t, dir).want(t, 1, tt.says...) })
		})
	}
	t.Run("class that would be a path", func(t *testing.T) {
		dir := one(t)
		b.refused(t, func() {
			b.submit(t, dir, "--class", "/../../../x").want(t, 1, "rule 1-3 form", "class", "names no protection class", "give a class of the centre")
		})
	})
	t.Run("file that is written while it is read", func(t *testing.T) {
		dir := folder(t, map[string]string{"写.bin": strings.Repeat("x", 64<<20)})
		f, err := os.OpenFile(filepath.Join(dir, "写.bin"), os.O_APPEND|os.O_WRONLY, 0)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		ctx, stop := context.WithCancel(t.Context())
		written := make(chan error, 1)
		go func() {
			tick := time.NewTicker(time.Millisecond)
			defer tick.Stop()
			for {
				select {
				case <-ctx.Done():
					written <- nil
					return
				case <-tick.C:
				}
				if _, err := f.Write([]byte("more")); err != nil {
					written <- err
					return
				}
			}
		}()
		b.refused(t, func() {
			b.submit(t, dir).want(t, 1, "rule 2-7 content intact", "写.bin", "file changed while it was read", "close the program that writes it")
		})
		stop()
		if err := <-written; err != nil {
			t.Error(err)
		}
	})
	t.Run("unreadable file", func(t *testing.T) { b.unreadable(t, "密.txt", "file cannot be opened") })
	t.Run("unreadable folder", func(t *testing.T) { b.unreadable(t, "密", "folder cannot be opened") })
}

// unreadable hands in a folder as a user who may not read one thing in it.
func (b *badNetwork) unreadable(t *testing.T, name, what string) {
	if os.Geteuid() != 0 {
		t.Skip("only root can become a user who may not read a file")
	}
	shared, err := os.MkdirTemp("", "dengbei-e2e-nobody-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := os.RemoveAll(shared); err != nil {
			t.Error(err)
		}
	})
	attr := nobody()
	owner := int(attr.Credential.Uid)
	dir, unit, program := filepath.Join(shared, "folder"), filepath.Join(shared, "unit"), filepath.Join(shared, "dengbei")
	do := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	do(os.Chmod(shared, 0o755))
	do(os.CopyFS(unit, os.DirFS(b.unit)))
	do(os.CopyFS(dir, os.DirFS(folder(t, map[string]string{"正文.txt": "text", "密.txt": "text", "密/二.txt": "text"}))))
	exe, err := os.ReadFile(b.Programs.Dengbei)
	do(err)
	do(os.WriteFile(program, exe, 0o755))
	do(filepath.WalkDir(unit, func(p string, e os.DirEntry, err error) error {
		if err != nil {
			return err
		}
		mode := os.FileMode(0o600)
		if e.IsDir() {
			mode = 0o700
		}
		if err := os.Chmod(p, mode); err != nil {
			return err
		}
		return os.Chown(p, owner, owner)
	}))
	do(os.Chmod(dir, 0o755))
	do(os.Chmod(filepath.Join(dir, name), 0o000))
	args := []string{"submit", dir, "--node", b.county.Config.Peer.Listen, "--credential", unit}
	b.refused(t, func() {
		b.execute(t, program, attr, args...).want(t, 1, "rule 2-7 content intact", name, what, "grant this account the right to read it")
	})
	// The right that the error names is the way out.
	do(os.Chmod(filepath.Join(dir, name), 0o755))
	b.execute(t, program, attr, args...).want(t, 0, "receipt")
	b.settled(t)
}

// oddNames are accepted, and come back as they were.
func oddNames(t *testing.T, b *badNetwork) {
	long := strings.Repeat("档", 85) // 255 bytes, the most that Linux takes
	if len(long) != 255 {
		t.Fatalf("the long name has %d bytes", len(long))
	}
	dir := folder(t, map[string]string{
		"关于档案登记备份的请示·第三稿（二〇二六）.txt": "中文", "第一行\n第二行.txt": "newline", "附件/\t制表\r.txt": "control", long: "255 bytes", "长/" + long: "",
		"𠮷野家\u202e.txt": "beyond the BMP", "  空格  ": "spaces", "%0A.txt": "percent", "-rf": "option", "CON.txt": "device", "e\u0301.txt": "decomposed", "\u00e9.txt": "composed",
	})
	s := b.handIn(t, dir, "offsite=2")
	if len(s.Submission.Numbers) != 1 {
		t.Fatalf("numbers = %q; want one", s.Submission.Numbers)
	}
	b.restored(t, s.Submission.Numbers[0], dir)
	policy, restored := filepath.Join(t.TempDir(), "policy.txt"), filepath.Join(t.TempDir(), "restored")
	b.dengbei(t, "policy", "get", "--config", b.county.File, "-o", policy).want(t, 0)
	b.dengbei(t, "restore", s.Submission.Numbers[0], "--target", restored, "--policy", policy, "--config", b.county.File).want(t, 0, "every file equals its certificate")
}

// packages of other forms than a folder get their numbers, and come back byte for byte. A broken one never leaves the unit's machine.
func packages(t *testing.T, b *badNetwork) {
	content := map[string]string{
		"bagit.txt":        "BagIt-Version: 0.97\r\nTag-File-Character-Encoding: UTF-8\r\n",
		"manifest-md5.txt": "1cb251ec0d568de6a929b520c4aed8d1 *data/正文.txt\r\n",
		"data/正文.txt":      "text",
	}
	bag := folder(t, content)
	s := b.handIn(t, bag, "registered")
	b.restored(t, s.Submission.Numbers[0], bag)
	broken := folder(t, content)
	if err := os.WriteFile(filepath.Join(broken, "data/正文.txt"), []byte("TEXT"), 0o600); err != nil {
		t.Fatal(err)
	}
	b.refused(t, func() { b.submit(t, broken).want(t, 1, "RFC 8493 3", "data/正文.txt", "make the bag again") })

	const item = "移交/J019/WS/J019-WS·2025·Y-0001/"
	var packed bytes.Buffer
	z := zip.NewWriter(&packed)
	for name, text := range map[string]string{
		"移交/说明文件.TXT":        "移交单位：办公室\r\n内容描述：收文\r\n档案数量：1\r\n",
		"移交/目录文件.XML":        "<文件目录><文件><档号>J019-WS·2025·Y-0001</档号><题名>通知</题名></文件></文件目录>",
		item + "电子档案元数据.XML": "<电子档案元数据><档号>J019-WS·2025·Y-0001</档号></电子档案元数据>",
		item + "正文.txt":      "text",
	} {
		w, err := z.Create(name)
		if err == nil {
			_, err = io.WriteString(w, text)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	dir := folder(t, map[string]string{"移交.zip": packed.String()})
	s = b.handIn(t, filepath.Join(dir, "移交.zip"), "registered")
	b.restored(t, s.Submission.Numbers[0], dir)
}

// handedInTwice gives the same number again and says so.
func handedInTwice(t *testing.T, b *badNetwork) {
	dir := folder(t, map[string]string{"正文.txt": "once"})
	first := b.handIn(t, dir, "registered")
	before := b.remains(t)
	again := b.handIn(t, dir, "registered")
	if first.Existing || !again.Existing {
		t.Errorf("existing = %t, then %t; want false, then true", first.Existing, again.Existing)
	}
	if len(again.Submission.Numbers) != 1 || again.ID != first.ID || again.Submission.Numbers[0] != first.Submission.Numbers[0] {
		t.Errorf("the second answer is %s %q; want that of the first, %s %q", again.ID, again.Submission.Numbers, first.ID, first.Submission.Numbers)
	}
	b.submit(t, dir).want(t, 0, "handed in before; this is the first answer", first.Submission.Numbers[0])
	if now := b.remains(t); now.numbers != before.numbers || len(now.listed) != len(before.listed) {
		t.Errorf("handed in again: %d numbers, %d submissions; want %d and %d", now.numbers, len(now.listed), before.numbers, len(before.listed))
	}
}

// announced sends an announcement that a file system could not hold, and returns the node's answer.
func (b *badNetwork) announced(t *testing.T, submission, signature []byte, then ...*nodepb.SubmitRequest) error {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	client, err := b.county.Registrant.Client(ctx)
	if err != nil {
		t.Fatal(err)
	}
	stream, err := client.Submissions.Submit(ctx)
	if err != nil {
		t.Fatal(err)
	}
	announcement := &nodepb.SubmitRequest{Part: &nodepb.SubmitRequest_Announcement{Announcement: &nodepb.Announcement{Submission: submission, Signature: signature}}}
	for _, m := range append([]*nodepb.SubmitRequest{announcement}, then...) {
		if err := stream.Send(m); err != nil {
			break // it has answered already
		}
	}
	stream.CloseSend()
	_, err = stream.Recv()
	return err
}

// badAnnouncements come from a program of somebody's own, not from ours.
func badAnnouncements(t *testing.T, b *badNetwork) {
	const marker = "PLACE.txt"
	t.Run("path with ..", func(t *testing.T) {
		p, err := b.county.Registrant.Pack("path", map[string][]byte{marker: []byte("text")})
		must(t, err)
		encoded, signature := p.Announcement()
		changed := bytes.Replace(encoded, []byte(marker), []byte("../../x"), 1)
		b.refused(t, func() {
			reason(t, b.announced(t, changed, signature), "RULE", "rule X-7 path safety", `"../../x"`, "without . and ..")
		})
	})
	t.Run("of another unit", func(t *testing.T) {
		p, err := b.province.Registrant.Pack("other", map[string][]byte{marker: []byte("text")})
		if err != nil {
			t.Fatal(err)
		}
		encoded, signature := p.Announcement()
		b.refused(t, func() {
			reason(t, b.announced(t, encoded, signature), "DENIED", `registrant "330000/danwei"`, `credential is of "330282/danwei"`)
		})
	})
}

// badContent is other content than was announced and signed.
func badContent(t *testing.T, b *badNetwork) {
	file := func(data string, last bool) *nodepb.SubmitRequest {
		return &nodepb.SubmitRequest{Part: &nodepb.SubmitRequest_File{File: &nodepb.FileData{Data: []byte(data), Last: last}}}
	}
	t.Run("other bytes", func(t *testing.T) {
		p, err := b.county.Registrant.Pack("other bytes", map[string][]byte{"正文.txt": []byte("text")})
		must(t, err)
		encoded, signature := p.Announcement()
		b.refused(t, func() {
			reason(t, b.announced(t, encoded, signature, file("tExt", true)), "RULE", "rule 1-1a digest", "正文.txt")
		})
		if _, err := b.county.Registrant.Submit(t.Context(), p); err != nil {
			t.Errorf("sent as it was described: %v", err)
		}
	})
	t.Run("the unit goes away", func(t *testing.T) {
		p, err := b.county.Registrant.Pack("gone", map[string][]byte{"正文.txt": bytes.Repeat([]byte("x"), 1<<20)})
		if err != nil {
			t.Fatal(err)
		}
		client, err := b.county.Registrant.Client(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		b.refused(t, func() {
			ctx, leave := context.WithCancel(t.Context())
			defer leave()
			stream, err := client.Submissions.Submit(ctx)
			if err != nil {
				t.Fatal(err)
			}
			encoded, signature := p.Announcement()
			part := strings.Repeat("x", 64<<10)
			for _, m := range []*nodepb.SubmitRequest{{Part: &nodepb.SubmitRequest_Announcement{Announcement: &nodepb.Announcement{Submission: encoded, Signature: signature}}},
				file(part, false), file(part, false)} {
				if err := stream.Send(m); err != nil {
					t.Fatal(err)
				}
			}
			network.Until(t, 20*time.Second, "the delivery is being received", func(context.Context) error {
				_, err := os.Stat(b.county.Config.Path("quarantine", p.ID+".part"))
				return err
			})
			leave()
		})
	})
}
