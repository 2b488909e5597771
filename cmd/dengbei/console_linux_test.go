package main

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	pkcs12 "software.sslmate.com/src/go-pkcs12"

	"dengbei/cmd/dengbei/internal/clitest"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/identity"
)

// console starts the pages in one of the roles and returns their address.
func (o *office) console(t *testing.T, as string) string {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	out, printed := io.Pipe()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		run(ctx, []string{"console", "--browser=false", "--json", "--config", o.config, "--as", as},
			&term.Console{In: strings.NewReader(""), Out: printed, Err: io.Discard, Env: func(string) string { return "" }})
		printed.Close()
	}()
	t.Cleanup(func() {
		cancel()
		<-ended
	})
	var v struct{ URL string }
	if err := json.NewDecoder(out).Decode(&v); err != nil {
		t.Fatal(err)
	}
	go io.Copy(io.Discard, out)
	return v.URL
}

// look asks for one and returns status and text.
func look(t *testing.T, address string, form url.Values, change func(*http.Request)) (int, string) {
	t.Helper()
	method, body := http.MethodGet, io.Reader(http.NoBody)
	if form != nil {
		method, body = http.MethodPost, strings.NewReader(form.Encode())
	}
	r, err := http.NewRequestWithContext(t.Context(), method, address, body)
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if change != nil {
		change(r)
	}
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(b)
}

// until waits for something that the node does by itself.
func (o *office) until(t *testing.T, what string, done func() bool) {
	t.Helper()
	for end := time.Now().Add(time.Minute); !done(); {
		if time.Now().After(end) {
			t.Fatalf("%s: not within a minute", what)
		}
		<-time.After(20 * time.Millisecond)
	}
}

// An officer finds what waits for him, decides, and prints the certificate, without any other command.
func TestOfficerAtTheConsole(t *testing.T) {
	t.Parallel()
	o := openOffice(t)
	o.start(t)
	o.run(t, 0, "registrant", "add", "330102/unit", "--name", "某单位", "--fonds", "J001", "--scope", "gov-unit", "--out", o.credential, "--config", o.config)
	for _, title := range []string{"关于年度考核的通知", "会议纪要"} {
		folder := filepath.Join(o.dir, title)
		if err := os.Mkdir(folder, 0o755); err != nil {
			t.Fatal(err)
		}
		clitest.WriteFile(t, filepath.Join(folder, "正文.txt"), []byte(title+"\n"))
		o.run(t, 0, "submit", folder, "--title", title, "--node", o.address, "--credential", o.credential)
	}
	registrar := o.console(t, "registrar")
	var waiting string
	o.until(t, "both submissions wait for an officer", func() bool {
		_, waiting = look(t, registrar+"decision", nil, nil)
		return strings.Contains(waiting, "会议纪要") && strings.Contains(waiting, "关于年度考核的通知")
	})
	links := regexp.MustCompile(`href="(/[^"]+/submissions/[0-9a-f]{64})">([^<]+)<`).FindAllStringSubmatch(waiting, -1)
	if len(links) != 2 {
		t.Fatalf("%d submissions on the page\n%s", len(links), waiting)
	}
	host := registrar[:strings.Index(registrar[len("http://"):], "/")+len("http://")]
	number := regexp.MustCompile(`330102-\d{4}-\d+-\d`)
	for _, link := range links {
		at := host + link[1]
		if code, text := look(t, at, nil, nil); code != 200 || !strings.Contains(text, "四性检测") || !strings.Contains(text, `value="accept"`) {
			t.Fatalf("the page of a submission answers %d\n%s", code, text)
		}
		verdict := url.Values{"verdict": {"accept"}, "acknowledgement": {"已当面核对"}}
		if link[2] == "会议纪要" {
			verdict = url.Values{"verdict": {"return"}}
			if code, text := look(t, at+"/decide", verdict, nil); code != http.StatusConflict || !strings.Contains(text, "请填写理由") {
				t.Errorf("a return without a reason answers %d\n%s", code, text)
			}
			verdict.Set("reasons", "缺少附件\r\n\r\n请补齐后再移交")
		}
		foreign := func(r *http.Request) { r.Header.Set("Origin", "http://elsewhere.example") }
		if code, _ := look(t, at+"/decide", verdict, foreign); code != http.StatusForbidden {
			t.Errorf("a decision that another site sends answers %d", code)
		}
		if code, text := look(t, at+"/decide", verdict, nil); code != 200 {
			t.Fatalf("a decision answers %d\n%s", code, text)
		}
	}
	var records string
	o.until(t, "the accepted one is certified", func() bool {
		_, records = look(t, registrar+"records?text="+url.QueryEscape("考核")+"&state=certified", nil, nil)
		return number.MatchString(records)
	})
	record := registrar + "records/" + number.FindString(records)
	for address, want := range map[string]string{
		record: "登记证书（打印）", record + "/certificate": "登记证书", record + "/certificate.txt": "c2sp.org/tlog-proof", registrar + "submissions?state=returned": "会议纪要",
		registrar + "records?text=" + number.FindString(records): "关于年度考核的通知", registrar: "今天要我做什么", registrar + "due": "退回补正后未再移交", registrar + "statistics": "上城区",
		registrar + "?lang=en": "What needs me today?",
	} {
		if code, text := look(t, address, nil, nil); code != 200 || !strings.Contains(text, want) {
			t.Errorf("%s answers %d without %q\n%s", address, code, want, text)
		}
	}
	if code, text := look(t, registrar+"copies", nil, nil); code != http.StatusOK || strings.Contains(text, "各备份库的详情") {
		t.Errorf("the copies answer a registrar %d\n%s", code, text)
	}

	o.run(t, 0, "key", "rotate-gossip", "--config", o.config)
	operator := o.console(t, "operator")
	for address, want := range map[string]string{operator: "档案是否安全", operator + "people": "安全保密管理员", operator + "records": "没有这项权限",
		operator + "reviews?all": "更换成员探测密钥", operator + "copies": "没有其他中心存放", operator + "network": "表决成员（主持）", registrar + "submissions/" + strings.Repeat("0", 64): "请核对"} {
		if _, text := look(t, address, nil, nil); !strings.Contains(text, want) {
			t.Errorf("%s does not say %q\n%s", address, want, text)
		}
	}
	o.browser(t, "officer", []string{"--config", o.config, "--as", "registrar"}, "今天要我做什么")
	o.browser(t, "unit", []string{"--credential", o.credential}, "请补正后再移交")
	if code, _ := look(t, strings.Replace(operator, "127.0.0.1", "localhost", 1), nil, nil); code != http.StatusForbidden {
		t.Errorf("under another name the pages answer %d", code)
	}
	if code, _ := look(t, host+"/", nil, nil); code != http.StatusNotFound {
		t.Errorf("without the address's random part the pages answer %d", code)
	}
}

// browser looks at the centre's own web port with a credential, as a browser does that has imported it.
func (o *office) browser(t *testing.T, name string, args []string, want string) {
	t.Helper()
	file := filepath.Join(o.dir, name+".p12")
	var v struct{ Passphrase string }
	if err := json.Unmarshal([]byte(o.run(t, 0, append([]string{"console", "credential", "--json", "-o", file}, args...)...)), &v); err != nil {
		t.Fatal(err)
	}
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	key, leaf, authorities, err := pkcs12.DecodeChain(b, v.Passphrase)
	if err != nil || len(authorities) != 1 {
		t.Fatalf("%d authorities, %v", len(authorities), err)
	}
	open := func(certificates ...tls.Certificate) (int, string) {
		transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true, Certificates: certificates}} // the credential names no host
		defer transport.CloseIdleConnections()
		jar, err := cookiejar.New(nil)
		if err != nil {
			t.Fatal(err)
		}
		client := &http.Client{Transport: transport, Jar: jar}
		resp, err := client.Get("https://" + o.web + "/")
		if err == nil && name == "officer" { // the password alone is not enough either
			if resp.Body.Close(); resp.StatusCode != http.StatusForbidden {
				t.Errorf("before signing in the web port answers %d", resp.StatusCode)
			}
			resp, err = client.PostForm("https://"+o.web+"/console/sign-in", url.Values{"account": {"registrar"}, "password": {o.password}})
		}
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		text, err := io.ReadAll(resp.Body)
		if err != nil {
			t.Fatal(err)
		}
		return resp.StatusCode, string(text)
	}
	if code, text := open(tls.Certificate{Certificate: [][]byte{leaf.Raw}, PrivateKey: key}); code != 200 || !strings.Contains(text, want) {
		t.Errorf("the web port answers %s with %d, without %q\n%s", name, code, want, text)
	}
	if code, text := open(); code != http.StatusForbidden || !strings.Contains(text, ".p12") || strings.Contains(text, want) {
		t.Errorf("the web port answers whoever shows no credential %d\n%s", code, text)
	}
	node, err := identity.Load(filepath.Join(o.dir, "data", "credentials"), "node")
	if err != nil {
		t.Fatal(err)
	}
	if code, _ := open(node.Cert); code != http.StatusForbidden {
		t.Errorf("the web port answers a centre's credential %d", code)
	}
}
