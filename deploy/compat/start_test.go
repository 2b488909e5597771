//go:build e2e

package compat

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/pquerna/otp/totp"

	"dengbei/deploy/e2e/network"
	"dengbei/node/client/launch"
	"dengbei/node/identity"
	"dengbei/node/officer/account"
	"dengbei/node/officer/staff"
)

// TestStartedCentre sets a centre up on the pages of a release's `dengbei start`, and kills it. Under this tree its web certificate,
// officers, escrow shares, browser keys and enrolment codes must work.
func TestStartedCentre(t *testing.T) {
	eachReleaseIf(t, func(b build) bool { return b.since("0.2") }, func(t *testing.T, old build) {
		c := newStartedCentre(t)
		setupURL, kill := c.start(old)
		officers := c.setUp(old, setupURL)
		invite := func(unit, name string) (code string) {
			return officers[identity.Registrar].post("/console/browsers", url.Values{"unit": {"330100/" + unit}, "name": {name}}, `/unit/enrol#([\w-]+)`)
		}
		clerk := c.newBrowser()
		key, unused := clerk.enrolKey(invite("archive", ""), "before-upgrade"), invite("minzheng", "民政局")

		kill()
		if setupURL, _ = c.start(current); setupURL != "" {
			t.Errorf("the set-up begins again at %s", setupURL)
		}

		officers[identity.Registrar].await("/console/browsers?unit=330100/archive", "before-upgrade")
		clerk.signSession(key, "archive")
		clerk.await("/unit/browsers", "before-upgrade")
		clerk.await("/healthz", `"quorum":true`)
		clerk.signSession(clerk.enrolKey(unused, "after-upgrade"), "minzheng")
		clerk.await("/unit/browsers", "after-upgrade")
		for _, role := range []identity.Role{identity.Operator, identity.Registrar, identity.Custodian} {
			o := officers[role]
			c.signIn(o)
			c.command("", "escrow", "present", o.shareFile, "--as", string(role))
		}
		c.command("", "escrow", "try")
	})
}

// startedCentre is a centre under `dengbei start`.
type startedCentre struct {
	t                    *testing.T
	dir, listen          string
	peerPort, gossipPort int
}

func newStartedCentre(t *testing.T) *startedCentre {
	ports, err := launch.FreePorts(3)
	check(t, err)

	return &startedCentre{
		t: t, dir: filepath.Join(t.TempDir(), "centre"),
		listen: fmt.Sprint("127.0.0.1:", ports[0]), peerPort: ports[1], gossipPort: ports[2],
	}
}

func (c *startedCentre) start(b build) (setupURL string, kill func()) {
	launcher := launch.New()
	var log strings.Builder
	cmd := exec.Command(b.program("dengbei"), "start", "--dir", c.dir, "--listen", c.listen, "--json")
	cmd.Stderr = &log
	out, err := cmd.StdoutPipe()
	check(c.t, err)
	check(c.t, launcher.Start(cmd))
	kill = sync.OnceFunc(func() {
		_ = cmd.Process.Kill() // it may be gone
		_ = cmd.Wait()
		launcher.Close()
	})
	c.t.Cleanup(func() {
		if kill(); c.t.Failed() {
			c.t.Logf("log of %s:\n%s", b.name, &log)
		}
	})
	var printed struct {
		URL string `json:"setup_url"`
	}
	check(c.t, json.NewDecoder(out).Decode(&printed))
	return printed.URL, kill
}

// try gives a command with this tree's program, and returns all that it prints.
func (c *startedCentre) try(input string, args ...string) (string, error) {
	cmd := exec.CommandContext(c.t.Context(), current.program("dengbei"), append(args, "--config", filepath.Join(c.dir, "node.yaml"))...)
	cmd.Stdin = strings.NewReader(input)
	out, err := cmd.CombinedOutput()

	return string(out), err
}

// command is try for a command that must succeed.
func (c *startedCentre) command(input string, args ...string) string {
	c.t.Helper()

	out, err := c.try(input, args...)
	if err != nil {
		c.t.Fatalf("%v: %v\n%s", args, err, out)
	}

	return out
}

type officer struct {
	*browser
	account, password, seed, shareFile string
}

func (c *startedCentre) signIn(o officer) {
	code, err := totp.GenerateCode(o.seed, time.Now().Add(30*time.Second)) // the present code may be the one that enrolled
	check(c.t, err)

	c.command(o.password+"\n"+code+"\n", "account", "sign-in", o.account)
}

// setUp founds a network, enrols five officers, saves their shares unencrypted and confirms the recovery sheet.
func (c *startedCentre) setUp(old build, setupURL string) map[identity.Role]officer {
	people := url.Values{}
	for i, role := range account.First() {
		people.Set(fmt.Sprint("name", i), string(role))
		people.Set(fmt.Sprint("account", i), string(role))
	}
	installer := c.found(setupURL, people)

	officers := map[identity.Role]officer{}
	for _, role := range account.First() {
		officers[role] = c.enrolNext(installer, string(role))
	}

	for _, o := range officers {
		check(c.t, os.WriteFile(o.shareFile, []byte(o.await("/console/share/file", `(?s)^\{.*`)), 0o600))
		if old.since("0.3") { // the sheet also waits for the shares of the CA
			o.await("/console/share/file?ca=1", `^\{`)
		}
	}
	installer.confirmSheet()

	return officers
}

// found sends the first form of the set-up, with the fields that name the people.
func (c *startedCentre) found(setupURL string, people url.Values) (installer *browser) {
	form := url.Values{
		"division": {"330100"}, "authority": {"杭州市档案局"}, "archive": {"杭州市档案馆"}, "storage": {c.dir},
		"host": {"127.0.0.1"}, "peer": {fmt.Sprint(c.peerPort)}, "gossip": {fmt.Sprint(c.gossipPort)},
	}
	maps.Copy(form, people)

	installer = c.newBrowser()
	installer.await(strings.TrimPrefix(setupURL, installer.site), "found")
	installer.post("/setup/found", form, "")

	return installer
}

// enrolNext uses the first link that is unused. The links are in the order of the form.
func (c *startedCentre) enrolNext(installer *browser, name string) officer {
	link := installer.await("/setup/", `/console/enrol/[^<]+`)
	o := officer{browser: c.newBrowser(), account: name, password: staff.NewPassword(), shareFile: filepath.Join(c.t.TempDir(), "share")}
	o.seed = o.await(link, `id="seed">(\w+)`)

	code, err := totp.GenerateCode(o.seed, time.Now())
	check(c.t, err)
	o.post(link, url.Values{"new": {o.password}, "again": {o.password}, "seed": {o.seed}, "code": {code}}, "")

	return o
}

func (b *browser) confirmSheet() {
	b.await("/setup/sheet", `name="printed"`)
	b.client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse } // to the sign-in page
	b.post("/setup/sheet", url.Values{"printed": {"on"}}, "")
}

// browser keeps cookies, and trusts only the web certificate that the centre had when the browser was made.
type browser struct {
	t      *testing.T
	site   string
	client http.Client
}

func (c *startedCentre) newBrowser() *browser {
	certificate, err := os.ReadFile(filepath.Join(c.dir, "web.crt"))
	check(c.t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(certificate)
	jar, err := cookiejar.New(nil)
	check(c.t, err)
	transport := &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: roots}}
	return &browser{t: c.t, site: "https://" + c.listen, client: http.Client{Jar: jar, Timeout: time.Minute, Transport: transport}}
}

// send returns the first match of pattern in the response, or the match's last group.
func (b *browser) send(method, path string, form url.Values, pattern string) (string, error) {
	req, err := http.NewRequestWithContext(b.t.Context(), method, b.site+path, strings.NewReader(form.Encode()))
	if err != nil {
		return "", err
	}
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	resp, err := b.client.Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	match := regexp.MustCompile(pattern).FindSubmatch(body)
	if err != nil || resp.StatusCode >= http.StatusBadRequest || match == nil {
		return "", fmt.Errorf("%s %s = %s, %v; want %s in\n%s", method, path, resp.Status, err, pattern, body)
	}
	return string(match[len(match)-1]), nil
}

func (b *browser) post(path string, form url.Values, pattern string) string {
	b.t.Helper()
	found, err := b.send(http.MethodPost, path, form, pattern)
	check(b.t, err)
	return found
}

// await loads a page until it matches.
func (b *browser) await(path, pattern string) (found string) {
	b.t.Helper()
	network.Until(b.t, 2*time.Minute, path, func(context.Context) (err error) {
		found, err = b.send(http.MethodGet, path, nil, pattern)
		return err
	})
	return found
}

func (b *browser) enrolKey(code, name string) *ecdsa.PrivateKey {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	check(b.t, err)
	public, err := key.PublicKey.Bytes()
	check(b.t, err)
	b.post("/unit/enrol", url.Values{"code": {code}, "name": {name}, "key": {base64.StdEncoding.EncodeToString(public)}}, `"unit":`)
	return key
}

func (b *browser) signSession(key *ecdsa.PrivateKey, unit string) {
	var offer struct {
		Statement string
		Until     json.Number
	}
	check(b.t, json.Unmarshal([]byte(b.await("/unit/session?unit="+unit, ".+")), &offer))
	sum := sha256.Sum256([]byte(offer.Statement))
	r, s, err := ecdsa.Sign(rand.Reader, key, sum[:])
	check(b.t, err)
	signature := append(r.FillBytes(make([]byte, 32)), s.FillBytes(make([]byte, 32))...)
	b.post("/unit/session", url.Values{"unit": {unit}, "until": {offer.Until.String()}, "signature": {base64.StdEncoding.EncodeToString(signature)}}, "")
}
