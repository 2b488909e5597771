package main

import (
	"bytes"
	"context"
	"encoding/hex"
	"encoding/json"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/chunktest"
	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/internal/clitest"
	"dengbei/cmd/dengbei/term"
)

// The catalogue goes ahead, the files follow on discs, by other names, from two people, with the node killed between them.
func TestDeliveryInParts(t *testing.T) {
	chunktest.Long(t)
	o := openOffice(t)
	o.start(t)
	o.furnish(t)
	folder, discs := filepath.Join(o.dir, "2025年收文"), filepath.Join(o.dir, "discs")
	noise := make([]byte, 1_800_000) // as hex it is sent compressed, and is still longer than any connection lasts
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	texts := []string{"第一份", "第二份", hex.EncodeToString(noise), ""}
	for i, text := range texts {
		clitest.WriteFile(t, filepath.Join(folder, "正文", string(rune('a'+i))+".txt"), []byte(text))
		clitest.WriteFile(t, filepath.Join(discs, []string{"1", "2", "1", "2"}[i], "CD", string(rune('A'+i))), []byte(text))
	}
	clitest.WriteFile(t, filepath.Join(discs, "1", "autorun.inf"), []byte("nobody asks for it"))
	unit := []string{"--node", o.address, "--credential", o.credential}
	submit := func(want int, args ...string) (s submitOutput) {
		t.Helper()
		out := o.run(t, want, append([]string{"submit", "--json"}, args...)...)
		var v struct {
			Submissions []submitOutput `json:"submissions"`
		}
		if want != 0 {
			return s
		}
		if err := json.Unmarshal([]byte(out), &v); err != nil || len(v.Submissions) != 1 {
			t.Fatalf("submit prints %s: %v", out, err)
		}
		return v.Submissions[0]
	}

	s := submit(0, append(unit, "--announce", folder)...)
	if s.Submission.State != "announced" || s.Receipt.Submission != "" || s.Submission.Lacking.Files != 4 {
		t.Fatalf("announced it is %+v", s)
	}
	if err := os.RemoveAll(folder); err != nil {
		t.Fatal(err)
	}
	submit(1, append(unit, "--continue", s.ID, filepath.Join(o.dir, "unit"))...) // nothing of it is there
	if p := submit(0, "--config", o.config, "--continue", s.ID[:12], filepath.Join(discs, "2")); p.Submission.Lacking.Files != 2 || p.Receipt.Submission != "" {
		t.Errorf("after the second disc it is %+v", p)
	}
	if err := o.kill(); err != nil {
		t.Fatal(err)
	}
	o.start(t)
	var shown bytes.Buffer
	if err := cli.Poll(t.Context(), time.Minute, "the node knows the unit again", func(ctx context.Context) (bool, error) {
		shown.Reset()
		return run(ctx, append([]string{"submission", "show", s.ID}, unit...), &term.Console{Out: &shown, Err: io.Discard, Env: os.Getenv}) == 0, nil
	}); err != nil {
		t.Fatal(err)
	}
	if text := shown.String(); !strings.Contains(text, "2 files, ") || !strings.Contains(text, "record 0: 正文/a.txt") {
		t.Errorf("shown is\n%s", text)
	}
	line := newBadLine(t, o.address, func() int64 { return 256<<10 + rand.Int64N(1<<20) })
	last := submit(0, append([]string{"--node", line.Addr().String(), "--credential", o.credential}, "--continue", s.ID, filepath.Join(discs, "1"), "--wait", "registered")...)
	if last.Receipt.Files != 4 || last.Submission.State != "registered" {
		t.Fatalf("after the last disc it is %+v", last)
	}
	// It never holds for the whole file, so what arrived was kept. A break may cost what was on the way.
	if broke := line.broke.Load(); broke == 0 || line.carried.Load() > 4<<20+int64(broke)<<20 {
		t.Errorf("the line broke %d times, and carried %d bytes for %d", line.broke.Load(), line.carried.Load(), len(texts[2]))
	}
	back := filepath.Join(o.dir, "back")
	o.run(t, 0, "restore", last.Submission.Numbers[0], "--target", back, "--config", o.config)
	for i, text := range texts {
		if got, err := os.ReadFile(filepath.Join(back, "data", "正文", string(rune('a'+i))+".txt")); err != nil || string(got) != text {
			t.Errorf("file %d comes back with %d bytes, %v", i, len(got), err)
		}
	}

	// The same folder handed in whole goes on with what was announced.
	clitest.WriteFile(t, filepath.Join(folder, "a.txt"), []byte("another"))
	clitest.WriteFile(t, filepath.Join(folder, "b.txt"), []byte("one"))
	s = submit(0, append(unit, "--announce", folder)...)
	submit(0, append(unit, "--continue", s.ID, filepath.Join(folder, "b.txt"))...)
	if whole := submit(0, append(unit, folder)...); whole.ID != s.ID || whole.Receipt.Files != 2 {
		t.Errorf("handed in whole it is %+v", whole)
	}

	// A catalogue that is announced without its files shows no mark, so the part is searched.
	marked, markedPackage := filepath.Join(o.dir, "marked"), filepath.Join(o.dir, "marked package")
	clitest.WriteFile(t, filepath.Join(marked, "通知.txt"), []byte("机密★10年\n通知\n"))
	o.run(t, 0, "pack", marked, "--disc-gb", "0.01", "--unit", "某单位", "--statement", "已解密", "-o", markedPackage)
	s = submit(0, append(unit, filepath.Join(markedPackage, "marked package-目录"))...)
	var said bytes.Buffer
	part := append([]string{"submit", "--continue", s.ID, filepath.Join(markedPackage, "盘01")}, unit...)
	if code := run(t.Context(), part, &term.Console{Out: io.Discard, Err: &said, Env: os.Getenv}); code != 0 || !strings.Contains(said.String(), "under the announced statement") {
		t.Errorf("a part with a mark and a statement ends with %d:\n%s", code, &said)
	}

	// A machine without a network makes the package. Its catalogue is carried to another one, and the disc to the centre.
	packed := filepath.Join(o.dir, "package")
	o.run(t, 0, "pack", folder, "--disc-gb", "0.01", "--unit", "某单位", "-o", packed)
	s = submit(0, append(unit, filepath.Join(packed, "package-目录"))...)
	if s.Submission.State != "announced" || s.Submission.Lacking.Files != 2 {
		t.Errorf("by its catalogue it is %+v", s)
	}
	disc := []string{"--continue", s.ID, filepath.Join(packed, "盘01"), "--carrier", "D1"}
	clitest.WriteFile(t, filepath.Join(packed, "盘01", "autorun.inf"), []byte("nobody asks for it"))
	submit(1, append(disc, unit...)...)                                                 // which examines no carrier of its own
	submit(1, "--continue", s.ID, t.TempDir(), "--carrier", "D1", "--config", o.config) // the drive shows nothing at first
	if whole := submit(0, append(disc, "--config", o.config)...); whole.Receipt.Files != 7 {
		t.Errorf("with its disc it is %+v", whole)
	}
	if err := cli.Poll(t.Context(), time.Minute, "its report", func(ctx context.Context) (bool, error) {
		shown.Reset()
		run(ctx, append([]string{"submission", "report", s.ID, "--json"}, unit...), &term.Console{Out: &shown, Err: io.Discard, Env: os.Getenv})
		return strings.Contains(shown.String(), "overall"), nil
	}); err != nil || !strings.Contains(shown.String(), "PENDING") || !strings.Contains(shown.String(), `"1 files on carrier D1`) {
		t.Errorf("%v; want it to wait for one file too many: %s", err, &shown)
	}
	if !strings.Contains(shown.String(), "carrier_useless") {
		t.Error("the report does not say that the carrier gave nothing at first")
	}
}
