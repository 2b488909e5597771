//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"dengbei/deploy/e2e/network"

	"github.com/chromedp/cdproto"
	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/dom"
	"github.com/chromedp/cdproto/emulation"
	cdppage "github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/cdproto/target"
	"github.com/chromedp/chromedp"
	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"
)

// envFirefox names a Firefox program that takes Chromium's place in TestConsole.
const envFirefox = "DENGBEI_FIREFOX"

// firefox carries out the few commands of Chromium's protocol that the test uses, by WebDriver BiDi. It takes one call at a time.
// To chromedp it is both the allocator of a browser and the connection to it.
type firefox struct {
	b       *browser
	conn    net.Conn
	tab     string
	sent    int
	replies chan *cdproto.Message
}

// firefoxPreferences keep it from every host but loopback, and have it save downloads without showing them.
const firefoxPreferences = `user_pref("network.dns.disabled", true); user_pref("network.proxy.type", 0); user_pref("browser.chrome.site_icons", false);
	user_pref("browser.download.folderList", 2); user_pref("browser.download.dir", %q); user_pref("pdfjs.disabled", true);
	user_pref("browser.download.alwaysOpenPanel", false); user_pref("dom.max_script_run_time", 0);`

func (b *browser) startFirefox(program, dir string) error {
	address := freeAddresses(b.owner, 1)[0]
	if err := os.WriteFile(filepath.Join(dir, "user.js"), fmt.Appendf(nil, firefoxPreferences, b.downloads), 0o600); err != nil {
		return err
	}
	serve(b.owner, address, "env", "HOME="+dir, "TMPDIR="+dir, program, "--headless", "--no-remote", "--profile", dir, "--remote-debugging-port", strings.Split(address, ":")[1])
	f := &firefox{b: b, replies: make(chan *cdproto.Message, 1)}
	network.Until(b.owner, browserWait, "Firefox takes commands", func(ctx context.Context) (err error) {
		f.conn, _, _, err = ws.Dial(ctx, "ws://"+address+"/session")
		return err
	})
	_, unstarted := f.call("session.new", `"capabilities": {"alwaysMatch": {"acceptInsecureCerts": true}}`)
	_, deaf := f.call("session.subscribe", `"events": ["log.entryAdded"]`)
	ctx, stop := chromedp.NewAllocatorContext(context.Background(), f)
	b.owner.Cleanup(stop)
	ctx, stop = chromedp.NewContext(ctx)
	b.owner.Cleanup(stop)
	b.firefox, b.ctx = f, ctx
	return errors.Join(unstarted, deaf, chromedp.Do(ctx))
}

// Allocate implements [chromedp.Allocator].
func (f *firefox) Allocate(ctx context.Context, options ...chromedp.BrowserOption) (*chromedp.Browser, error) {
	return chromedp.NewBrowserTransport(ctx, f, options...)
}

// Wait implements [chromedp.Allocator]. The process ends with the test.
func (f *firefox) Wait() {}

// Attaches implements [chromedp.Attacher]: Firefox runs already, and chromedp asks it for a tab.
func (f *firefox) Attaches() bool { return true }

// Write implements [chromedp.Transport]. It carries out a command, and leaves the reply for Read.
func (f *firefox) Write(ctx context.Context, command *cdproto.Message) error {
	reply := &cdproto.Message{ID: command.ID, SessionID: command.SessionID}
	result, err := f.execute(command)
	if err == nil {
		reply.Result, err = jsonv2.Marshal(result, chromedp.DefaultMarshalOptions)
	}
	if err != nil {
		reply.Error = &cdproto.Error{Message: err.Error()}
	}
	select {
	case f.replies <- reply:
		return nil
	case <-ctx.Done():
		return nil // nobody waits for it
	}
}

// Read implements [chromedp.Transport].
func (f *firefox) Read(ctx context.Context, into *cdproto.Message) error {
	select {
	case reply := <-f.replies:
		*into = *reply
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Close implements [chromedp.Transport].
func (f *firefox) Close() error { return f.conn.Close() }

func quoted(text string) string {
	b, _ := json.Marshal(text) // a string cannot fail
	return string(b)
}

// bidiResult has the members of all results that are used.
type bidiResult struct {
	Context          string
	Data             []byte
	ExceptionDetails struct{ Text string }
	Result           struct {
		SharedID string
		Value    json.RawMessage
	}
}

func (f *firefox) call(method string, members ...string) (bidiResult, error) {
	f.sent++
	err := errors.Join(f.conn.SetDeadline(time.Now().Add(actionWait)),
		wsutil.WriteClientText(f.conn, fmt.Appendf(nil, `{"id": %d, "method": %q, "params": {%s}}`, f.sent, method, strings.Join(members, ","))))
	for err == nil {
		var m struct {
			ID             int
			Error, Message string
			Result         bidiResult
			Params         struct{ Type, Level, Text string }
		}
		text, unread := wsutil.ReadServerText(f.conn)
		if unread != nil {
			return bidiResult{}, unread
		}
		switch err = json.Unmarshal(text, &m); {
		case m.Params.Type == "javascript" && m.Params.Level == "error":
			f.b.mu.Lock()
			f.b.troubles = append(f.b.troubles, m.Params.Text)
			f.b.mu.Unlock()
		case m.ID != f.sent:
		case m.Error+m.Result.ExceptionDetails.Text != "":
			err = fmt.Errorf("%s: %s %s%s", method, m.Error, m.Message, m.Result.ExceptionDetails.Text)
		default:
			return m.Result, err
		}
	}
	return bidiResult{}, err
}

// execute returns the result of a command.
func (f *firefox) execute(command *cdproto.Message) (any, error) {
	switch method := string(command.Method); method {
	case target.CreateTarget.Method:
		r, err := f.call("browsingContext.create", `"type": "tab"`)
		f.tab = `"context": ` + quoted(r.Context)
		return target.CreateTargetResult{TargetID: target.ID(r.Context)}, err
	case target.AttachToTarget.Method:
		return target.AttachToTargetResult{SessionID: "firefox"}, nil
	case runtime.Evaluate.Method:
		return withParams(command, f.evaluate)
	case cdppage.Navigate.Method:
		return withParams(command, func(p cdppage.NavigateParams) (any, error) {
			_, err := f.call("browsingContext.navigate", f.tab, `"wait": "complete", "url": `+quoted(p.URL))
			return cdp.Empty{}, err
		})
	case dom.SetFileInputFiles.Method:
		return withParams(command, func(p dom.SetFileInputFilesParams) (any, error) {
			return cdp.Empty{}, f.choose(fmt.Sprintf(`{"sharedId": %q}`, p.ObjectID), p.Files[0])
		})
	case emulation.SetDeviceMetricsOverride.Method:
		return withParams(command, func(p emulation.SetDeviceMetricsOverrideParams) (any, error) {
			_, err := f.call("browsingContext.setViewport", f.tab, fmt.Sprintf(`"viewport": {"width": %d, "height": %d}`, p.Width, p.Height))
			return cdp.Empty{}, err
		})
	case emulation.SetTouchEmulationEnabled.Method: // it is only ever turned off
	case emulation.SetScriptExecutionDisabled.Method:
		f.b.t.Log("Firefox keeps scripts on: only Chromium tries this page without")
	case cdppage.CaptureScreenshot.Method:
		r, err := f.call("browsingContext.captureScreenshot", f.tab, `"origin": "document"`)
		return cdppage.CaptureScreenshotResult{Data: r.Data}, err
	case cdppage.PrintToPDF.Method:
		r, err := f.call("browsingContext.print", f.tab, `"page": {"width": 21, "height": 29.7}`)
		return cdppage.PrintToPDFResult{Data: r.Data}, err
	case target.SetDiscoverTargets.Method, target.SetAutoAttach.Method, cdppage.SetLifecycleEventsEnabled.Method:
		// With these and with each domain's "enable", chromedp asks a new tab for events. It gets none.
	default:
		if !strings.HasSuffix(method, ".enable") {
			return nil, fmt.Errorf("%s is not translated for Firefox", method)
		}
	}
	return cdp.Empty{}, nil
}

// withParams calls a function with the parameters of a command.
func withParams[P any](command *cdproto.Message, do func(P) (any, error)) (any, error) {
	var p P
	if err := jsonv2.Unmarshal(command.Params, &p, chromedp.DefaultUnmarshalOptions); err != nil {
		return nil, err
	}
	return do(p)
}

// evaluate returns a primitive value or an element.
func (f *firefox) evaluate(p runtime.EvaluateParams) (any, error) {
	r, err := f.call("script.evaluate", fmt.Sprintf(`"target": {%s}, "awaitPromise": %t, "userActivation": %t, "expression": %s`,
		f.tab, p.AwaitPromise != nil && *p.AwaitPromise, p.UserGesture != nil && *p.UserGesture, quoted(p.Expression)))
	return runtime.EvaluateResult{Result: &runtime.RemoteObject{Value: []byte(r.Result.Value), ObjectID: runtime.RemoteObjectID(r.Result.SharedID)}}, err
}

// choose gives an input a file. WebDriver cannot choose a folder, so a script gives it the folder's files.
func (f *firefox) choose(input, path string) error {
	if info, err := os.Stat(path); err != nil || !info.IsDir() {
		_, err = f.call("input.setFiles", f.tab, `"element": `+input, `"files": [`+quoted(path)+`]`)
		return err
	}
	parent, script := os.DirFS(filepath.Dir(path)), `input => { const all = new DataTransfer; window.chosenFiles = [];
		const add = (path, hex) => { const file = new File([Uint8Array.fromHex(hex)], path.split("/").pop());
			chosenFiles.push(Object.defineProperty(file, "webkitRelativePath", {value: path})); all.items.add(file) };`
	unread := fs.WalkDir(parent, filepath.Base(path), func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		content, err := fs.ReadFile(parent, name)
		script += fmt.Sprintf(`add(%s, "%x");`, quoted(name), content)
		return err
	})
	script += `input.files = all.files; input.dispatchEvent(new Event("change", {bubbles: true})) }`
	_, err := f.call("script.callFunction", `"target": {`+f.tab+`}, "awaitPromise": false, "arguments": [`+input+`], "functionDeclaration": `+quoted(script))
	return errors.Join(unread, err)
}
