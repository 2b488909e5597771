//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	cdpbrowser "github.com/chromedp/cdproto/browser"
	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/dom"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/log"
	cdppage "github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"

	"dengbei/deploy/e2e/network"
)

// Settings of the browser's tests.
const (
	envScreenshots = "DENGBEI_SCREENSHOTS" // directory that gets a picture of every page, in both widths and languages
	envAxe         = "DENGBEI_AXE"         // axe.min.js
)

const (
	browserWait = time.Minute
	actionWait  = 5 * time.Minute // on a busy machine axe needs more than a minute for the page of the API
)

// browser is one window of Chromium. Its methods end the test that it serves if they fail.
type browser struct {
	t         *testing.T
	owner     *testing.T // whose end ends the browser
	output    string     // file with what Chromium prints
	restarts  int
	ctx       context.Context
	firefox   *firefox // nil: Chromium
	lang      string
	downloads string
	axe       string
	barriers  []string // that axe has found

	foreign map[string]string // English words and bare IDs on Chinese pages, with a page that has them; nil: not looked for

	mu       sync.Mutex // guards the rest
	address  string     // of the page that it shows
	asked    []string   // "GET /console/…", of what has come through a site
	sent     strings.Builder
	breaks   []string // methods whose next large request breaks off, in this order
	troubles []string // of scripts, and what the pages' policy has blocked
}

func openBrowser(t *testing.T) *browser {
	b := &browser{t: t, owner: t, downloads: t.TempDir()}
	if axe, err := os.ReadFile(os.Getenv(envAxe)); err == nil {
		b.axe = string(axe)
	}
	must(t, b.start())
	return b
}

// chromium prefers the headless shell, which has the same engine and does not draw a window around each page.
func chromium() string {
	if _, err := exec.LookPath("chromium-headless-shell"); err == nil {
		return "chromium-headless-shell"
	}
	return "chromium"
}

// start starts Chromium with a new profile.
func (b *browser) start() error {
	t := b.owner
	dir, err := os.MkdirTemp("", "b") // short: a socket lies there
	if err != nil {
		return err
	}
	t.Cleanup(func() {
		network.Until(t, time.Minute, "the browser leaves", func(context.Context) error { return os.RemoveAll(dir) })
	})
	if program := os.Getenv(envFirefox); program != "" {
		return b.startFirefox(program, dir)
	}
	b.output = filepath.Join(dir, "output")
	output, err := os.Create(b.output)
	if err != nil {
		return err
	}
	t.Cleanup(func() { output.Close() })
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(chromium()), chromedp.Env("TMPDIR="+dir), chromedp.IgnoreCertErrors,
		chromedp.UserDataDir(filepath.Join(dir, "profile")), chromedp.Flag("disable-component-update", true), chromedp.StartTimeout(2*time.Minute),
		chromedp.DisableGPU, chromedp.Flag("disable-back-forward-cache", true), chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE 192.0.2.*"),
		// Chromium ends itself when its GPU process has failed a few times, and on a busy machine the watchdog makes it fail.
		chromedp.Flag("disable-gpu-watchdog", true), chromedp.Flag("disable-gpu-process-crash-limit", true), chromedp.CombinedOutput(output))
	if os.Geteuid() == 0 {
		options = append(options, chromedp.NoSandbox) // without which it does not start as root
	}
	ctx, stop := chromedp.NewExecAllocator(context.Background(), options...)
	t.Cleanup(stop)
	ctx, stop = chromedp.NewContext(ctx, chromedp.WithListener(b.note),
		chromedp.WithErrorf(func(string, ...any) {})) // about events that are newer than the library
	t.Cleanup(stop)
	b.ctx = ctx
	t.Cleanup(func() { _ = chromedp.Cancel(ctx) }) // else it is killed
	return chromedp.Do(ctx, cdpCommand(cdpbrowser.SetDownloadBehavior,
		cdpbrowser.SetDownloadBehaviorParams{Behavior: cdpbrowser.SetDownloadBehaviorBehaviorAllow, DownloadPath: b.downloads}))
}

// note keeps the troubles and the address that Chromium's events tell of.
func (b *browser) note(event any) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if e, ok := event.(*runtime.EventExceptionThrown); ok {
		b.troubles = append(b.troubles, (&chromedp.ExceptionError{ExceptionDetails: e.ExceptionDetails}).Error())
	} else if e, ok := event.(*log.EventEntryAdded); ok && strings.Contains(e.Entry.Text, "Content Security Policy") {
		b.troubles = append(b.troubles, e.Entry.Text)
	} else if e, ok := event.(*cdppage.EventFrameNavigated); ok && strings.HasPrefix(e.Frame.URL, "http") {
		b.address = e.Frame.URL
	}
}

// maxRestarts bounds how often Chromium may die in one test. A page cannot end the browser's own process, only its tab.
const maxRestarts = 2

// restart starts Chromium again after its process has died, on the page that it showed. What was typed there is lost.
func (b *browser) restart() error {
	output, _ := os.ReadFile(b.output) // it only helps to find the cause
	died := fmt.Errorf("the browser died; its output ends with:\n%s", output[max(0, len(output)-2000):])
	if b.restarts++; b.restarts > maxRestarts {
		return died
	}
	b.t.Log(died)
	b.mu.Lock()
	address := b.address
	b.mu.Unlock()
	if err := b.start(); err != nil || address == "" {
		return err
	}
	site, _, _ := strings.Cut(address, "/console/")
	_, err := b.run(chromedp.Steps(chromedp.EmulateViewport(b.width(), 720), chromedp.Navigate(site+"/console/?lang="+b.lang), chromedp.Navigate(address)))
	return err
}

// site returns where the browser reaches the console of the web port as a person. It stands in for a credential in the browser's own store.
func (b *browser) site(p *person) string {
	to, err := url.Parse(p.site)
	must(b.t, err)
	s := httptest.NewServer(&httputil.ReverseProxy{Transport: p.web, ErrorLog: slog.NewLogLogger(slog.DiscardHandler, 0), Rewrite: func(r *httputil.ProxyRequest) {
		if r.SetURL(to); p.secret != "" {
			r.Out.Header.Set("Cookie", "__Host-dengbei="+p.secret+"; "+r.In.Header.Get("Cookie"))
		}
		all, _ := httputil.DumpRequest(r.Out, true) // what broke off has not been sent
		b.mu.Lock()
		defer b.mu.Unlock()
		b.asked = append(b.asked, r.In.Method+" "+r.In.URL.Path)
		if b.sent.Write(all); len(b.breaks) > 0 && b.breaks[0] == r.In.Method && r.In.ContentLength > 1<<20 {
			b.breaks, r.Out.Body = b.breaks[1:], io.NopCloser(io.LimitReader(r.Out.Body, 1<<20))
		}
	}})
	b.t.Cleanup(func() {
		s.CloseClientConnections()
		s.Close()
	})
	return s.URL + "/console/"
}

// kept wants that the browser has never sent a text.
func (b *browser) kept(text string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if strings.Contains(b.sent.String(), text) {
		b.t.Errorf("the browser has sent %q", text)
	}
}

// cdpCommand is the action that sends a command of Chromium's protocol whose result is of no interest.
func cdpCommand[P, R any](command cdp.Command[P, R], params P) chromedp.Action[chromedp.Void] {
	return chromedp.Func(func(ctx context.Context, tab *chromedp.Target) error {
		_, err := cdp.Call(ctx, tab, command, params)
		return err
	})
}

// try runs an action, and once more in a new browser if this one has died.
func (b *browser) try[T any](action chromedp.Action[T]) (T, error) {
	v, err := b.run(action)
	// A command learns of the lost connection before the context does.
	if err == nil || b.ctx.Err() == nil && !errors.Is(err, context.Canceled) {
		return v, err
	}
	if err := b.restart(); err != nil {
		return v, err
	}
	return b.run(action)
}

func (b *browser) run[T any](action chromedp.Action[T]) (T, error) {
	ctx, cancel := context.WithTimeout(b.ctx, actionWait)
	defer cancel()
	return chromedp.Run(ctx, action)
}

func (b *browser) get[T any](action chromedp.Action[T]) T {
	b.t.Helper()
	v, err := b.try(action)
	must(b.t, err)
	return v
}

func (b *browser) do(steps ...chromedp.Action[chromedp.Void]) *browser {
	b.t.Helper()
	b.get(chromedp.Steps(steps...))
	return b
}

// scripts turns the pages' JavaScript on or off.
func (b *browser) scripts(on bool) *browser {
	b.t.Helper()
	return b.do(cdpCommand(emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: !on}))
}

// until waits for an expression to be true on a page that has loaded.
func (b *browser) until(format string, args ...any) *browser {
	b.t.Helper()
	script := fmt.Sprintf(format, args...)
	network.Until(b.t, browserWait, script, func(context.Context) error {
		page, err := b.try(chromedp.Evaluate[string](`document.readyState == "complete" && (` + script + `) ? "" : location.href + "\n" + document.body?.innerText`))
		if err == nil && page != "" {
			err = errors.New(page)
		}
		return err
	})
	return b
}

func (b *browser) text(script string) string {
	b.t.Helper()
	return b.get(chromedp.Evaluate[string](script, chromedp.EvalAwaitPromise))
}

// open goes to an address. It tries again if the page that it leaves reloads itself just then, which cancels the navigation.
func (b *browser) open(address string) *browser {
	b.t.Helper()
	for range 3 {
		script := fmt.Sprintf(`performance.getEntriesByType("navigation")[0]?.type == "reload" && location.href != %q`, address)
		if reloaded, err := b.navigate(address).run(chromedp.Evaluate[bool](script)); err != nil || !reloaded {
			break // after an error the next step finds out where it is
		}
	}
	return b
}

func (b *browser) navigate(address string) *browser {
	b.t.Helper()
	network.Until(b.t, browserWait, address, func(context.Context) error {
		if b.firefox != nil { // it answers when the page has loaded, and sends no events
			_, err := b.run(cdpCommand(cdppage.Navigate, cdppage.NavigateParams{URL: address}))
			return err
		}
		_, err := b.try(chromedp.Navigate(address))
		// A live page that reloads itself aborts a navigation away from it.
		if err != nil && !strings.Contains(err.Error(), "ERR_NETWORK_CHANGED") && !strings.Contains(err.Error(), "ERR_ABORTED") {
			b.t.Fatal(err)
		}
		return err
	})
	return b
}

// sees waits for a text: of two, the one in the browser's language.
func (b *browser) sees(texts ...string) *browser {
	b.t.Helper()
	if b.lang == "en" {
		texts = texts[len(texts)-1:]
	}
	return b.until(`(document.querySelector("main") ?? document.body).innerText.includes(%q)`, texts[0]).readLanguage()
}

// fill sets fields, given as selectors and values.
func (b *browser) fill(pairs ...string) *browser {
	b.t.Helper()
	for pair := range slices.Chunk(pairs, 2) {
		b.until("document.querySelector(%q).value = %q", pair[0], pair[1])
	}
	return b
}

func (b *browser) choose(selector string, paths ...string) *browser {
	b.t.Helper()
	input := b.get(chromedp.Evaluate[*runtime.RemoteObject](fmt.Sprintf("document.querySelector(%q)", selector)))
	return b.do(cdpCommand(dom.SetFileInputFiles, dom.SetFileInputFilesParams{Files: paths, ObjectID: input.ObjectID}))
}

// press is for what leaves the page in place, click for what leads to another.
func (b *browser) press(selector string) *browser {
	b.t.Helper()
	b.until(`document.querySelector(%q)?.checkVisibility() && !document.querySelector("[aria-busy]")`, selector)
	return b.do(chromedp.Evaluate[chromedp.Void](fmt.Sprintf("window.pressed = true; document.querySelector(%q).click()", selector),
		func(p *runtime.EvaluateParams) { p.UserGesture = new(true) }))
}

func (b *browser) click(selector string) *browser {
	b.t.Helper()
	return b.press(selector).until("!window.pressed")
}

// download presses something, and returns the file that comes of it.
func (b *browser) download(selector, pattern string) (path string) {
	b.t.Helper()
	b.press(selector)
	network.Until(b.t, browserWait, "a download", func(context.Context) error {
		files, err := filepath.Glob(filepath.Join(b.downloads, pattern))
		if len(files) == 0 {
			return fmt.Errorf("no %s: %v: %s", pattern, err, b.text("document.body.innerText"))
		}
		// Chromium reserves the name with an empty file, and then renames the download over it.
		if info, err := os.Stat(files[0]); err != nil || info.Size() == 0 {
			return fmt.Errorf("%s is not complete: %v", files[0], err)
		}
		path = filepath.Join(b.t.TempDir(), filepath.Base(files[0]))
		return os.Rename(files[0], path)
	})
	return path
}

// unwarnedPDF has the link to a certificate's PDF skip the warning about a local address, and returns its selector.
func (b *browser) unwarnedPDF() string {
	const link = "[href*='certificate.pdf']"
	b.until(`document.querySelector(%q).search = "local=1"`, link)
	return link
}

// width is that of a desk for one language and that of a phone for the other.
func (b *browser) width() int64 { return map[string]int64{"zh-CN": 1280, "en": 390}[b.lang] }

// look holds a page to what all have to be.
func (b *browser) look(name string) *browser {
	b.t.Helper()
	if wrong := b.text(fmt.Sprintf(`[
		document.documentElement.lang != %q && "another language",
		document.documentElement.scrollWidth > innerWidth && "too wide",
		document.documentElement.outerHTML.match(/ZgotmplZ|(<|&lt;)no value|&lt;nil/) ??
			document.body.innerText.match(/\{\}|\b(state|event|act|role)\.\w+/),
	].filter(Boolean).join()`, b.lang)); wrong != "" {
		b.t.Errorf("%s: %s", name, wrong)
	}
	if b.readLanguage(); b.axe != "" {
		found := b.text(b.axe + `;
			axe.run({resultTypes: ["violations"], preload: false}).then(r => r.violations.filter(v => /serious|critical/.test(v.impact))
			.map(v => v.id + " " + v.nodes[0].html.slice(0, 200)).join("\n"))`)
		if found != "" {
			b.barriers = append(b.barriers, name+" in "+b.lang+": "+found)
		}
	}
	if dir := os.Getenv(envScreenshots); dir != "" {
		for _, width := range []int64{1280 + 390 - b.width(), b.width()} {
			capture := chromedp.FullScreenshot(100)
			if b.do(chromedp.EmulateViewport(width, 720)).text(`String(document.documentElement.scrollHeight > 30000)`) == "true" {
				capture = chromedp.CaptureScreenshot() // Chromium refuses the whole of a very long page
			}
			png := b.get(capture)
			must(b.t, os.MkdirAll(dir, 0o755), os.WriteFile(filepath.Join(dir, fmt.Sprintf("%s-%d-%s.png", b.lang, width, name)), png, 0o644))
		}
	}
	return b
}
