package config

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
)

const least = "data_dir: d\ncentre: 330102\n"

func TestErrorsNameTheLine(t *testing.T) {
	const rule = "notifications:\n  rules:\n    - name: a\n"
	for text, line := range map[string]int{
		"---\n---\ntiming: fast": 5, "witnesses: {}": 3,
		"\ntiming: fast": 4, "peer:\n  listen: x": 4, "peer:\n  lisen: x": 4, "peer: 7400": 3, "centre: 330100": 3, "scrub_every: 30": 3, "latitude: .nan": 3,
		"accounts:\n  idle: 10m\n  lock_after: 99": 5, "links:\n  - closed: true\n  - closed: true\n    hours: 8": 6, "witnesses:\n  - key: k": 4,
		"quotas:\n  - bytes: 1\n  - owner: 330200": 5, "links: &a [*a]": 3, rule: 5, rule + "      file: f\n      severity: high": 7,
		rule + "      file: f\n      digest_at: 8:00": 7, rule + "      mail: a@b.example": 3, rule + "      webhook: x": 6,
		rule + "      webhook: http://h\n      robot: qq": 7, rule + "      file: f\n      robot: wecom": 7,
		rule + "      webhook: http://h\n      secret_file: s": 7, rule + "      webhook: http://h\n      robot: wecom\n      secret_file: s": 8,
		rule + "      mail: a@b.example\n  smtp: {server: 'b:25', from: a@b.example, user: u, password_file: p, tls: none}": 7,
	} {
		if _, err := Load(write(t, least+text)); err == nil || !strings.Contains(err.Error(), fmt.Sprintf("node.yaml:%d: ", line)) {
			t.Errorf("%q: %v; want line %d", text, err, line)
		}
	}
}

func TestManualExplainsEverythingAndLoads(t *testing.T) {
	if at := regexp.MustCompile(`(?m)^## *\n(.*\n){1,2}`).FindString(Manual()); at != "" {
		t.Errorf("an explanation is missing:\n%s", at)
	}
	text := regexp.MustCompile(`(?m)^##.*\n|^# `).ReplaceAllString(Manual(), "")
	text = regexp.MustCompile(`(?m)^ +-\n(    .*\n)+|^(data_dir|centre):.*\n`).ReplaceAllString(text, "")
	c, err := Load(write(t, least+text))
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range c.Settings()[2:] {
		if s.Line == 0 || s.Value != s.Default && !strings.HasSuffix(s.Key, ".advertise") || Explain(s.Key, "en") == Explain(s.Key, "zh-CN") {
			t.Errorf("%+v", s)
		}
	}
}

func TestSettingsShowNoSecret(t *testing.T) {
	c, err := Load(write(t, least+`proxy: u:SECRET@p:1
time_stamps: {authorities: [{url: "https://u:SECRET@t.example", roots: r}]}
notifications:
  smtp: {server: "m:25", from: SECRET@b.example}
  rules: [{name: hook, webhook: "https://h.example/SECRET"}, {name: mail, mail: [SECRET@b.example]}]`))
	if all := fmt.Sprint(c.Settings()); err != nil || strings.Contains(all, "SECRET") || !strings.Contains(all, `name: "hook"`) {
		t.Errorf("%v: %s", err, all)
	}
}

func TestRobotsAreKnownByTheirHosts(t *testing.T) {
	for webhook, want := range map[string]Robot{
		"https://oapi.dingtalk.com/robot/send?access_token=t":    DingTalk,
		"https://OAPI.DingTalk.com:443/robot/send":               DingTalk,
		"https://qyapi.weixin.qq.com/cgi-bin/webhook/send?key=k": WeCom,
		"https://open.feishu.cn/open-apis/bot/v2/hook/h":         Feishu,
		"https://open.larksuite.com/open-apis/bot/v2/hook/h":     Feishu,
		"https://open.feishu.cn/anycross/trigger/h":              "",
		"https://adapter.example/robot/send?oapi.dingtalk.com":   "",
		"": "",
	} {
		if got := (Rule{Webhook: webhook}).ChatRobot(); got != want {
			t.Errorf("ChatRobot of %q = %q; want %q", webhook, got, want)
		}
	}
}
