// The tag spares go test ./... from compiling the browser's driver.

//go:build e2e

package clerk_test

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"dengbei/chunkstore/chunktest"
)

// browse starts a real browser without a window. DENGBEI_SCREENSHOTS names a directory for pictures of what it shows.
func browse(t *testing.T, width, height int64) (ctx context.Context, picture func(name string) chromedp.Action[chromedp.Void]) {
	t.Helper()
	path := ""
	for _, name := range []string{"chromium", "chromium-browser", "google-chrome"} {
		if found, err := exec.LookPath(name); err == nil {
			path = found
			break
		}
	}
	if path == "" {
		t.Skip("no browser is installed: the pages are not tried (Debian's package is chromium)")
	}
	dir, err := os.MkdirTemp("", "b") // it tidies up after itself only in part, and makes a socket there, whose path may have 107 bytes
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		err := os.RemoveAll(dir)
		for range 100 { // processes of the browser may outlive it for a moment, and write
			if err == nil {
				return
			}
			time.Sleep(50 * time.Millisecond)
			err = os.RemoveAll(dir)
		}
		t.Error(err)
	})
	opts := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(path), chromedp.Env("TMPDIR="+dir), chromedp.UserDataDir(filepath.Join(dir, "profile")),
		chromedp.Flag("disable-component-update", true), chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1")) // it asks nobody else
	if os.Geteuid() == 0 {
		opts = append(opts, chromedp.NoSandbox) // without which it does not start as root
	}
	ctx, stop := context.WithTimeout(t.Context(), 2*time.Minute)
	t.Cleanup(stop)
	ctx, stop = chromedp.NewExecAllocator(ctx, opts...)
	t.Cleanup(stop)
	ctx, stop = chromedp.NewContext(ctx)
	t.Cleanup(stop)
	if err := chromedp.Do(ctx, chromedp.EmulateViewport(width, height)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { chromedp.Cancel(ctx) }) // waits until the browser has left its directory
	return ctx, func(name string) chromedp.Action[chromedp.Void] {
		return chromedp.Func(func(ctx context.Context, tab *chromedp.Target) error {
			dir := os.Getenv("DENGBEI_SCREENSHOTS")
			if dir == "" {
				return nil
			}
			png, err := chromedp.FullScreenshot(100)(ctx, tab)
			if err != nil {
				return err
			}
			return os.WriteFile(filepath.Join(dir, name+".png"), png, 0o644)
		})
	}
}

// A clerk packs a folder from the first page to the forms, on a wide screen and on a phone.
func TestClerkPacksAFolder(t *testing.T) {
	chunktest.Long(t)
	for _, screen := range []struct {
		name          string
		width, height int64
	}{{"wide", 1280, 2000}, {"phone", 390, 2000}} {
		t.Run(screen.name, func(t *testing.T) {
			ctx, picture := browse(t, screen.width, screen.height)
			address := serve(t)
			dir := filepath.Join(t.TempDir(), "2025年收文")
			if err := os.MkdirAll(filepath.Join(dir, "关于年度考核的通知"), 0o755); err != nil {
				t.Fatal(err)
			}
			for name, text := range map[string]string{"会议纪要.txt": "时间、地点\n", "关于年度考核的通知/正文.txt": "各科室：\n", "关于年度考核的通知/名单.pdf": "no PDF at all"} {
				if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			link := filepath.Join(dir, "名单快捷方式")
			if err := os.Symlink("会议纪要.txt", link); err != nil {
				t.Fatal(err)
			}
			check := func(name string) chromedp.Action[chromedp.Void] {
				return chromedp.Steps(picture(screen.name+"-"+name), chromedp.Func(func(ctx context.Context, tab *chromedp.Target) error {
					sideways, err := chromedp.Evaluate[bool](`document.documentElement.scrollWidth > document.documentElement.clientWidth`)(ctx, tab)
					if sideways {
						t.Errorf("the page %s has to be moved sideways", name)
					}
					return err
				}))
			}
			var made, forms string
			walk, stop := context.WithTimeout(ctx, time.Minute)
			defer stop()
			err := chromedp.Do(walk,
				chromedp.Navigate(address+"?dir="+filepath.Dir(dir)),
				chromedp.Click(`//a[text()="2025年收文"]`), chromedp.WaitVisible(`//p[contains(.,"1 个子文件夹")]`), check("1-folder"),
				chromedp.Click(`//button[text()="打包这个文件夹"]`), chromedp.WaitVisible(chromedp.CSS(`[name=unit]`)),
				chromedp.SendKeys(chromedp.CSS(`[name=unit]`), "市民政局"), chromedp.SendKeys(chromedp.CSS(`[name=year]`), "2025"), check("2-slip"),
				chromedp.Click(`//button[text()="开始打包"]`), chromedp.WaitVisible(chromedp.CSS(`.stops`)), check("3-mend"),
				chromedp.Func(func(context.Context, *chromedp.Target) error { return os.Remove(link) }),
				chromedp.Click(`//button[contains(.,"已处理")]`), chromedp.WaitVisible(chromedp.CSS(`.good`)), check("4-made"),
			)
			if err == nil {
				made, err = chromedp.Run(walk, chromedp.Text(chromedp.CSS(`.good`)))
			}
			if err == nil {
				err = chromedp.Do(walk, chromedp.Click(`//a[contains(.,"打开表格")]`), chromedp.WaitVisible(chromedp.ID("transfer")), check("5-forms"))
			}
			if err == nil {
				forms, err = chromedp.Run(walk, chromedp.Text(chromedp.ID("transfer")))
			}
			if err != nil {
				where, _ := chromedp.Run(ctx, chromedp.Location()) // what it hangs at, if the browser still tells
				text, _ := chromedp.Run(ctx, chromedp.Text(chromedp.CSS("body")))
				t.Fatalf("%v\nat %s\n%s", err, where, text)
			}
			if !strings.Contains(made, dir+"-移交包") || !strings.Contains(forms, "市民政局") {
				t.Errorf("the last pages say:\n%s\n%s", made, forms)
			}
			if _, err := os.Stat(dir + "-移交包/bagit.txt"); err != nil {
				t.Error(err)
			}
		})
	}
}
