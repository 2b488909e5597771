//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
	"dengbei/node/client/launch"
	"dengbei/node/identity"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
)

// gatewayHost is the address from which nginx connects.
const gatewayHost = "127.0.0.5"

// manualBlock returns the block of a language on a page of the manual.
func manualBlock(t *testing.T, page, language string) string {
	return regexp.MustCompile("(?s)```" + language + "\n(.*?)```").FindStringSubmatch(textOf(t, "../../docs/"+page))[1]
}

// serve runs a server until the returned function is called or the test ends.
func serve(t *testing.T, address, program string, args ...string) (kill func()) {
	launcher, cmd := launch.New(), exec.Command(program, args...)
	cmd.Stderr = t.Output()
	must(t, launcher.Start(cmd))
	kill = sync.OnceFunc(func() {
		_ = cmd.Process.Kill() // it may be gone
		_ = cmd.Wait()
		launcher.Close()
	})
	t.Cleanup(kill)
	network.Until(t, time.Minute, program+" listens", func(context.Context) error {
		c, err := net.Dial("tcp", address)
		if err == nil {
			c.Close()
		}
		return err
	})
	return kill
}

func freeAddresses(t *testing.T, count int) (all []string) {
	ports, err := launch.FreePorts(count)
	must(t, err)
	for _, port := range ports {
		all = append(all, fmt.Sprint("127.0.0.1:", port))
	}
	return all
}

// startNginx runs the manual's configuration, and returns where it ends TLS and where it passes the two ports through.
func startNginx(t *testing.T, d *doors) (ending, web, peer string) {
	at, dir, bind := freeAddresses(t, 3), t.TempDir(), "proxy_bind "+gatewayHost+";"
	temporary := regexp.MustCompile(`\w+`).ReplaceAllString("client_body proxy fastcgi uwsgi scgi", "${0}_temp_path "+dir+";")
	text := "load_module /usr/lib/nginx/modules/ngx_stream_module.so; daemon off; master_process off; pid nginx.pid; events {}\n" + strings.NewReplacer(
		"listen 443", "listen "+at[0], "listen 7443", "listen "+at[1], "listen 7400", "listen "+at[2],
		"192.0.2.5:7443", at[1], "192.0.2.10:7443", d.home.Config.Web.Listen, "192.0.2.10:7400", d.home.Config.Peer.Listen, "localhost", "web",
		"/etc/nginx/site.crt", d.roots, "/etc/nginx/site.key", d.roots, "/etc/nginx/node.crt", d.roots,
		"http {", "http {"+bind+temporary, "stream {", "stream {"+bind,
	).Replace(manualBlock(t, "operations/gateways.md", "nginx"))
	must(t, os.WriteFile(filepath.Join(dir, "nginx.conf"), []byte(text), 0o600))
	serve(t, at[2], "nginx", "-p", dir, "-c", "nginx.conf", "-e", "stderr")
	return at[0], at[1], at[2]
}

// auditEntries reads the log of a founder.
func auditEntries(t *testing.T, c *network.Centre) (all []logbook.Entry) {
	must(t, logbook.Read(c.Config.Path("logbooks", c.Code+"-1"), 0, math.MaxUint64, func(lines []byte) error {
		for line := range bytes.Lines(lines) {
			e, err := logbook.Parse(bytes.TrimSpace(line))
			must(t, err)
			all = append(all, e)
		}
		return nil
	}))
	return all
}

// TestGateway works behind nginx. DENGBEI_BROWSER_FILES sets the size of its upload.
func TestGateway(t *testing.T) {
	t.Parallel()
	needs(t, "chromium", "nginx")
	d := openDoors(t, "trusted_proxies: ["+gatewayHost+"]\nproxy_protocol: [web, peer]\n")
	ending, passing, peer := startNginx(t, d)
	desk := func(from, to string, as identity.Role) *person {
		p := d.person(t, d.people[as].cred, d.people[as].secret)
		p.site, p.web.DialContext = "https://"+to, (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}).DialContext
		return p
	}
	wantEntry := func(action, from, via string) {
		t.Helper()
		if !slices.ContainsFunc(auditEntries(t, d.home), func(e logbook.Entry) bool {
			return strings.HasSuffix(e.Action, action) && strings.HasPrefix(e.Address, from+":") && e.Via == via
		}) {
			t.Errorf("the audit log has no %s from %s via %q", action, from, via)
		}
	}
	mistype := func(from, to string) string {
		const wrong = `{"account": "zhangsan", "password": "mistyped", "code": "123456"}`
		return desk(from, to, stranger).json(t, "POST Accounts/SignIn", wrong, "X-Forwarded-For", "127.0.0.99").text
	}
	for range 21 {
		mistype("127.0.0.11", ending)
	}
	for i, way := range []struct{ to, via string }{{ending, gatewayHost}, {passing, gatewayHost}, {d.home.Config.Web.Listen, ""}} {
		other := fmt.Sprint("127.0.0.", 20+i)
		if one, two := mistype("127.0.0.11", way.to), mistype(other, way.to); !strings.Contains(one, "THROTTLED") || !strings.Contains(two, "SIGN_IN") {
			t.Errorf("at %s the desk that mistyped gets %s, and another %s", way.to, one, two)
		}
		wantEntry("Accounts/SignIn", other, way.via)
	}
	if c, err := desk(gatewayHost, "", stranger).web.DialContext(t.Context(), "tcp", d.home.Config.Web.Listen); err != nil {
		t.Fatal(err)
	} else if s := tls.Client(c, &tls.Config{InsecureSkipVerify: true}); errors.Join(s.HandshakeContext(t.Context()), c.Close()) == nil {
		t.Error("the gateway is served without a PROXY header")
	}
	desk("127.0.0.1", passing, identity.Registrar).json(t, "GET Records/List", "").want(t, http.StatusOK, d.record.number)
	desk("127.0.0.1", ending, identity.Registrant).json(t, "GET Records/List", "").want(t, http.StatusForbidden)
	must(t, d.CLI(t.Context(), nil, "record", "show", d.record.number, "--node", peer, "--credential", d.Path("registrants", d.home.Code)))
	wantEntry("Records/Show", "127.0.0.1", gatewayHost)

	s := &shift{doors: d, b: openBrowser(t), sites: map[identity.Role]string{stranger: "https://" + ending + "/console/"}}
	s.b.lang, s.b.axe = "zh-CN", ""
	s.b.open(s.sites[stranger] + "?lang=zh-CN")
	s.signIn(t)
	wantEntry("Accounts/SignIn", "127.0.0.1", gatewayHost)
	s.roundTrip(t, "https://"+ending+"/unit/")
}

// roundTrip has a new unit enrol its browser, submit a folder and download it again.
func (s *shift) roundTrip(t *testing.T, site string) {
	page := s.people[identity.Registrar].form(t, "browsers", "name=市方志办&unit="+s.home.Code+"/fangzhi").text
	s.b.open(site + regexp.MustCompile(`enrol#[\w-]+`).FindString(page)).until(`document.querySelector("[name=code]").value`).click(".main")
	files := s.manyFiles(t, site)
	id := s.here()
	network.Until(t, 20*time.Minute, "the folder is registered", func(ctx context.Context) error {
		r, err := s.home.Registrar.Submissions.Show(ctx, &nodepb.ShowSubmissionRequest{Id: id})
		if !r.GetPublished() {
			return fmt.Errorf("it is %s: %v", r.GetState(), err)
		}
		return nil
	})
	number := s.shown(t, id).GetRecord().GetNumber()
	s.b.open(site+"uses").fill("[name=numbers]", number, "[name=purpose]", "核对").click("form[method=post] .main").
		until(`document.querySelector("[name=signature]").value`).click(".main").sees("核对")
	request := s.here()
	s.people[identity.Custodian].form(t, "uses/"+request, "verdict=approve").want(t, http.StatusSeeOther)
	for name, got := range unzipped(t, s.b.open(site+"uses/"+request).click(".main").download(".main", "*.zip")) {
		if name = strings.TrimPrefix(name, number+"/data/"); got == files[name] {
			delete(files, name)
		}
	}
	if len(files) > 0 {
		t.Errorf("%d files have not come back", len(files))
	}
}
