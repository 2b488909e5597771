package notify

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dengbei/node/config"
	"dengbei/node/status/alarm"
)

type posted struct{ uri, body string }

// robotServer answers every request alike, and returns an address with a token.
func robotServer(t *testing.T, status int, answer string) (address string, got chan posted) {
	got = make(chan posted, 8)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		got <- posted{r.RequestURI, string(body)}
		w.WriteHeader(status)
		io.WriteString(w, answer)
	}))
	t.Cleanup(s.Close)
	return s.URL + "/send?access_token=TOKEN", got
}

func secretFile(t *testing.T, content string) string {
	file := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// The signatures were computed with OpenSSL and Python.
func TestRobotRequests(t *testing.T) {
	const uri, text = "/send?access_token=TOKEN", `"T\n\nLast good backup: none yet\nLast proven copy: none yet\nTimes are in UTC+8. Details are in the console under Alarms, and in dengbei alarm list.\n"`
	const plain, feishu = `{"msgtype":"text","text":{"content":` + text + "}}\n", `"msg_type":"text","content":{"text":` + text + "}}\n"
	secret := secretFile(t, "SECRET\n")
	for _, tt := range []struct {
		robot          config.Robot
		secret, answer string
		want           posted
	}{
		{config.DingTalk, "", `{"errcode":0,"errmsg":"ok"}`, posted{uri, plain}},
		{config.DingTalk, secret, `{"errcode":0}`, posted{uri + "&sign=KfG%2FOREa3G5c63DWxG8%2FdnmCtcjo2UenMZOrNryOKlo%3D&timestamp=1800000000123", plain}},
		{config.WeCom, "", `{"errcode":0,"errmsg":"ok"}`, posted{uri, plain}},
		{config.Feishu, "", `{"code":0,"msg":"success","data":{}}`, posted{uri, "{" + feishu}},
		{config.Feishu, secret, `{"code":0}`, posted{uri, `{"timestamp":"1800000000","sign":"NC87R8kkR3jF0vG+7eRGh1YZSMDYWOuhamOkV5lN6Ao=",` + feishu}},
	} {
		address, got := robotServer(t, http.StatusOK, tt.answer)
		rule := config.Rule{Webhook: address, Robot: tt.robot, SecretFile: tt.secret, Language: "en"}
		if err := sendToRobot(t.Context(), rule, Message{Title: "T"}, time.UnixMilli(1800000000123)); err != nil {
			t.Fatalf("%s: %v", tt.robot, err)
		}
		if got := <-got; got != tt.want {
			t.Errorf("%s got %+v; want %+v", tt.robot, got, tt.want)
		}
	}
}

func TestARefusalIsNotDelivered(t *testing.T) {
	for _, tt := range []struct {
		robot        config.Robot
		status       int
		answer, want string // want is in the error; empty: delivered
	}{
		{config.DingTalk, 200, `{"errcode":0}`, ""},
		{config.DingTalk, 200, `{"errcode":310000,"errmsg":"sign not match: TOKEN"}`, "310000: its security settings"},
		{config.DingTalk, 200, `{"errcode":300005,"errmsg":"token is not exist"}`, "300005: the token in the webhook"},
		{config.DingTalk, 200, `{"errcode":410100,"errmsg":"发送速度太快而限流"}`, "410100: it gets too many"},
		{config.DingTalk, 200, `{"errcode":90030,"errmsg":"webhook over limit"}`, "90030: the organisation has used up"},
		{config.DingTalk, 200, `<html>sign in to the proxy</html>`, "not that of a dingtalk robot"},
		{config.WeCom, 200, `{"errcode":45009,"errmsg":"api freq out of limit"}`, "45009: it gets too many"},
		{config.WeCom, 200, `{"errcode":"40058"}`, "not that of a wecom robot"},
		{config.WeCom, 502, `{"errcode":0}`, "status 502"},
		{config.Feishu, 200, `{"code":19001,"msg":"access token invalid: TOKEN"}`, "19001: the token"},
		{config.Feishu, 400, `{"code":9499,"msg":"Bad Request"}`, "9499"},
		{config.Feishu, 200, ``, "not that of a feishu robot"},
		{"", 200, `{"errcode":40035,"errmsg":"缺少参数 json"}`, "40035; if a chat robot"},
		{"", 200, `{"code":19002,"msg":"params error"}`, "19002; if a chat robot"},
		{"", 200, `{"code":200}`, ""},
		{"", 200, `{"code":10000,"errcode":0}`, ""},
		{"", 200, `ok`, ""},
		{"", 204, ``, ""},
	} {
		address, got := robotServer(t, tt.status, tt.answer)
		rule := config.Rule{Name: "chat", Webhook: address, Robot: tt.robot}
		if tt.robot == config.DingTalk || tt.robot == config.Feishu {
			rule.SecretFile = secretFile(t, "SECRET")
		}
		var log bytes.Buffer
		n := Open(config.Notifications{Rules: []config.Rule{rule}}, filepath.Join(t.TempDir(), "told"), slog.New(slog.NewTextHandler(&log, nil)))
		for _, minute := range []int{0, 1, 5} {
			n.Round(t.Context(), Facts{At: at(9, minute), Alarms: []alarm.Alarm{incident(alarm.Lost, "a")}})
		}
		err, posts := n.Outcomes()[0].Err, map[bool]int{true: 1, false: 2}[tt.want == ""]
		if (err == nil) != (tt.want == "") || !strings.Contains(fmt.Sprint(err), tt.want) || len(got) != posts {
			t.Errorf("%+v: %d posts, %v; want %d", tt, len(got), err, posts)
		}
		if said := fmt.Sprint(err, &log); strings.Contains(said, "TOKEN") || strings.Contains(said, "SECRET") {
			t.Errorf("%+v: a secret is in %s", tt, said)
		}
	}
}

func TestMessagesFitTheRobots(t *testing.T) {
	var every []alarm.Alarm
	for _, k := range alarm.Kinds() {
		every = append(every, incident(k, "a"))
	}
	sets := map[string][]alarm.Alarm{
		"one":    {incident(alarm.Lost, `<at user_id="all">所有人</at>.pdf`)},
		"long":   {incident(alarm.Lost, strings.Repeat("档", 10_000))},
		"quotes": {incident(alarm.Lost, strings.Repeat(`"`, 4000))},
		"signs":  {incident(alarm.Lost, strings.Repeat("&>", 4000))},
		"every":  every,
	}
	for _, robot := range []config.Robot{config.DingTalk, config.WeCom, config.Feishu} {
		for _, language := range []string{"zh-CN", "en"} {
			for name, alarms := range sets {
				rule := config.Rule{Webhook: "http://127.0.0.1/", Robot: robot, Language: language, Details: true}
				m := compose("alarm", rule, Facts{Centre: "330102"}, alarms)
				_, body, err := robotRequest(rule, m, "SECRET", at(9, 0))
				var sent struct {
					Text    struct{ Content string }
					Content struct{ Text string }
				}
				if err != nil || json.Unmarshal(body, &sent) != nil {
					t.Fatalf("%s: %v", body, err)
				}
				text, what := sent.Text.Content+sent.Content.Text, fmt.Sprint(robot, " ", language, " ", name)
				if len(body) > 20_000 || robot == config.WeCom && len(text) > 2048 || strings.Contains(text, "<") {
					t.Errorf("%s: %d bytes of text in %d, or a tag", what, len(text), len(body))
				}
				whole := text == strings.ReplaceAll(m.Text, "<", "＜")
				if whole == strings.HasSuffix(text, texts(language).T("shortened")) || name == "one" && !whole {
					t.Errorf("%s: whole %t, but it reads:\n%s", what, whole, text)
				}
				for _, a := range alarms {
					if a.Kind.Severity() == alarm.Critical && !strings.Contains(strings.TrimPrefix(text, m.Title), a.Kind.What(language)) {
						t.Errorf("%s: %s is left out", what, a.Kind)
					}
				}
			}
		}
	}
}

func TestSecretFilesAsPeopleSaveThem(t *testing.T) {
	for content, want := range map[string]string{
		"SEC1": "SEC1", " SEC1 \r\n\r\n": "SEC1", "\ufeffSEC1\r\n": "SEC1", "SEC1\u3000": "SEC1",
		"\xff\xfeS\x00E\x00C\x001\x00\r\x00\n\x00": "SEC1", "\xfe\xff\x00S\x00E\x00C\x001": "SEC1",
		"\n": "", "密钥：SEC1": "", "SEC1\nSEC2": "", "S\x00E\x00C\x001\x00": "",
	} {
		got, err := robotSecret(secretFile(t, content))
		if want != "" && (err != nil || got != want) || want == "" && (err == nil || strings.Contains(err.Error(), "SEC1")) {
			t.Errorf("robotSecret of %q = %q, %v; want %q", content, got, err, want)
		}
	}
}
