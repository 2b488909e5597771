package agent

// TestWindowsClient in deploy/e2e runs the tests named TestOffice… under Wine too.

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/unicode"

	"dengbei/cmd/dengbei/term"
	"dengbei/node/durable"
)

func TestOfficeTaskEveryTenMinutesDumpsOnceADay(t *testing.T) {
	c := &centre{have: map[string]string{}, decision: registered}
	cfg := &Config{State: tempDir(t), Jobs: []Job{{Name: "社保库", Daily: "02:30", Export: tool(t, "print", "rows")}}}
	now := time.Date(2026, 3, 1, 9, 5, 0, 0, term.ArchiveTime)
	run := func(how func(*Agent, context.Context) error) {
		a, err := Open(cfg, c, slog.New(slog.DiscardHandler))
		noError(t, err)
		a.now = func() time.Time { return now }
		noError(t, errors.Join(how(a, t.Context()), a.Close()))
		now = now.Add(10 * time.Minute)
	}
	for range 2 * 144 {
		run((*Agent).Due)
	}
	if len(c.have) != 2 {
		t.Errorf("two days give the versions %v; want two", c.have)
	}
	if run((*Agent).Once); len(c.have) != 3 {
		t.Errorf("%d versions after Once; want one more, although none was due", len(c.have))
	}
}

func savedAs(t *testing.T, e encoding.Encoding, text string) (path string) {
	encoded, err := e.NewEncoder().String(strings.ReplaceAll(text, "\n", "\r\n"))
	noError(t, err)
	path = filepath.Join(tempDir(t), "agent.yaml")
	put(t, path, encoded)
	return path
}

const officeConfig = "node: 192.0.2.1:7400\ncredential: unit\nstate: state\njobs:\n  - name: j\n    folder: "

func TestOfficeConfigurationAsNotepadSavesIt(t *testing.T) {
	for _, e := range []encoding.Encoding{unicode.UTF8, unicode.UTF8BOM, simplifiedchinese.GBK,
		unicode.UTF16(unicode.LittleEndian, unicode.UseBOM), unicode.UTF16(unicode.BigEndian, unicode.UseBOM)} {
		for _, folder := range []string{"待移交（收文）", "目录", "状态", "café", "WS·2024"} {
			if c, err := Load(savedAs(t, e, officeConfig+folder+"\n")); err != nil || filepath.Base(c.Jobs[0].Folder) != folder {
				t.Errorf("%s in %v: %+v, %v", folder, e, c, err)
			}
		}
	}
	plain, _ := parse([]byte(officeConfig + "收文"))
	if wide, err := parse([]byte(strings.ReplaceAll(officeConfig, ": ", "：") + "收文")); err != nil || !reflect.DeepEqual(wide, plain) {
		t.Errorf("with full-width colons: %+v, %v", wide, err)
	}
	for text, want := range map[string]string{
		officeConfig + `"D:\new"`: "single quotes", officeConfig + `"D:\档案"`: "single quotes", officeConfig + `"C:\Users"`: "single quotes",
		"": "no settings", "jobs:\n\t- name: j": "instead of tabs", officeConfig + "\x81\x20\xff": "code page 936",
	} {
		if _, err := Load(savedAs(t, encoding.Nop, text)); !errors.Is(err, ErrConfig) || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v; want %q", text, err, want)
		}
	}
}

func TestOfficeToolErrorsAreReadAsChinese(t *testing.T) {
	const said = "ORA-01017: 用户名/口令无效; 登录被拒绝"
	for _, e := range []encoding.Encoding{simplifiedchinese.GBK, unicode.UTF8} {
		for _, before := range []string{"", strings.Repeat("正在导出", 300) + "\n", strings.Repeat("正在导出", 300) + "x\n"} {
			err := tool(t, "fail", savedAs(t, e, before+said)).run(t.Context(), tempDir(t))
			if err == nil || !strings.HasSuffix(err.Error(), "1: "+said) {
				t.Errorf("%v after %d bytes: %v; want %q", e, len(before), err, said)
			}
		}
	}
}

func TestOfficeChildrenEndOnlyWithAnUnfinishedExport(t *testing.T) {
	for mode, survives := range map[string]bool{"wait-for-child": false, "leave-child": true} {
		dir := tempDir(t)
		tryLock := func() error {
			f, err := os.Open(filepath.Join(dir, "lock"))
			noError(t, err)
			defer f.Close()
			return durable.Lock(f)
		}
		ctx, timeOut := context.WithCancel(t.Context())
		defer timeOut()
		export, into, done := tool(t, mode, dir), tempDir(t), make(chan error, 1)
		go func() { done <- export.run(ctx, into) }()
		eventually(t, "the child starts", func() error {
			_, err := os.Stat(filepath.Join(dir, "locked"))
			return err
		})
		if survives {
			if err := <-done; err != nil || !errors.Is(tryLock(), durable.ErrLocked) {
				t.Errorf("the child of a finished export has ended: %v", err)
			}
			eventually(t, "the child is told to end", func() error { return os.Remove(filepath.Join(dir, "locked")) })
		} else if timeOut(); !errors.Is(<-done, context.Canceled) {
			t.Error("the export has not ended with its context")
		}
		eventually(t, "the child ends", tryLock)
	}
}

func TestChineseGuideHasValidConfigurations(t *testing.T) {
	page, err := os.ReadFile("../../../docs/handbook/zh/windows.md")
	noError(t, err)
	text := ""
	for _, block := range strings.Split(string(page), "```yaml\n")[1:] {
		part, _, _ := strings.Cut(block, "```")
		text += part
	}
	if c, err := Load(savedAs(t, simplifiedchinese.GBK, text)); err != nil || len(c.Jobs) != 3 {
		t.Errorf("Load = %+v, %v; want three jobs", c, err)
	}
}
