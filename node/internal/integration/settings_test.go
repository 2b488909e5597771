package integration

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"golang.org/x/text/encoding/simplifiedchinese"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/host/webcert"
	"dengbei/node/internal/people/settings"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

const settingsFile = `# 本馆的配置
data_dir: data
centre: "330100"
peer: {listen: "127.0.0.1:7400"}
gossip: {listen: "127.0.0.1:7401"}
web: {listen: "127.0.0.1:7443"}
failure_domain:
  site: 旧馆 # 一号楼
notifications:
`

func openSettings(t *testing.T, text string) (*settings.Server, context.Context, *nodepb.EditableSettings) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "node.yaml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := config.Load(path)
	if err != nil {
		t.Fatal(err)
	}
	s := &settings.Server{Config: c, Notify: func(config.Notifications) {}}
	ctx := rpc.WithCaller(t.Context(), identity.Peer{Verified: true, Subject: identity.Subject{Code: c.Centre, Account: "operator"}})
	shown, err := s.Show(ctx, nil)
	if err != nil {
		t.Fatal(err)
	}
	return s, ctx, shown
}

func settingsText(t *testing.T, s *settings.Server) string {
	b, err := os.ReadFile(s.Config.File())
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func TestChangeKeepsTheRestOfTheFile(t *testing.T) {
	gbk, err := simplifiedchinese.GBK.NewEncoder().String(settingsFile)
	if err != nil {
		t.Fatal(err)
	}
	const site = "新馆: 2 # b\nlog_level: debug"
	for name, text := range map[string]string{"UTF-8": settingsFile, "Notepad": "\ufeff" + strings.ReplaceAll(settingsFile, "\n", "\r\n"), "GBK": gbk} {
		s, ctx, shown := openSettings(t, text)
		shown.Values.Site = site
		if _, err := s.Change(ctx, &nodepb.ChangeSettingsRequest{Revision: shown.GetRevision(), Values: shown.GetValues()}); err != nil {
			t.Fatal(name, err)
		}
		c, err := config.Load(s.Config.File())
		if got := settingsText(t, s); err != nil || c.Domain.Site != site || c.LogLevel != s.Config.LogLevel ||
			!strings.Contains(got, "# 本馆的配置") || !strings.Contains(got, "# 一号楼") || strings.Contains(got, "scrub_every") {
			t.Errorf("%s: %v:\n%s", name, err, got)
		}
	}
}

func TestARefusedChangeLeavesTheFile(t *testing.T) {
	add := func(r *nodepb.AlarmRecipient) *nodepb.ChangeNotificationsRequest {
		return &nodepb.ChangeNotificationsRequest{Change: &nodepb.ChangeNotificationsRequest_Add{Add: r}}
	}
	valid := &nodepb.AlarmRecipient{Name: "值班室", Webhook: "https://hook.example/a"}
	for _, tt := range []struct {
		name, text, revision string
		req                  *nodepb.ChangeNotificationsRequest
		want                 error
	}{
		{"an old revision", settingsFile, "old", add(valid), rpc.ErrState},
		{"two documents", settingsFile + "---\nlog_level: warn\n", "", add(valid), rpc.ErrState},
		{"mail without a server", settingsFile, "", add(&nodepb.AlarmRecipient{Name: "a", Mail: []string{"a@example.org"}}), rpc.ErrInvalid},
		{"no URL", settingsFile, "", add(&nodepb.AlarmRecipient{Name: "a", Webhook: "hook"}), rpc.ErrInvalid},
		{"an unknown recipient", settingsFile, "", &nodepb.ChangeNotificationsRequest{Change: &nodepb.ChangeNotificationsRequest_Remove{Remove: "a"}}, rpc.ErrNotFound},
	} {
		s, ctx, shown := openSettings(t, tt.text)
		tt.req.Revision = shown.GetRevision() + tt.revision
		if _, err := s.ChangeNotifications(ctx, tt.req); !errors.Is(err, tt.want) || settingsText(t, s) != tt.text {
			t.Errorf("%s: %v; want %v and the same file:\n%s", tt.name, err, tt.want, settingsText(t, s))
		}
	}
}

func TestAnotherMailServerDoesNotGetThePassword(t *testing.T) {
	s, ctx, shown := openSettings(t, settingsFile)
	for _, m := range []*nodepb.MailServer{
		{Server: "a.example:587", From: "a@example.org", Tls: "starttls", User: "a", Password: "secret-4711"},
		{Server: "b.example:587", From: "a@example.org", Tls: "starttls"},
	} {
		var err error
		shown, err = s.ChangeNotifications(ctx, &nodepb.ChangeNotificationsRequest{
			Revision: shown.GetRevision(), Change: &nodepb.ChangeNotificationsRequest_MailServer{MailServer: m},
		})
		kept, _ := os.ReadDir(s.Config.Path("notification-secrets"))
		if err != nil || strings.Contains(settingsText(t, s)+shown.String(), "secret-4711") || (len(kept) == 1) != (m.GetPassword() != "") {
			t.Errorf("%s: %v; %d passwords are kept:\n%s", m.GetServer(), err, len(kept), settingsText(t, s))
		}
	}
}

func TestEntriesMoveWithoutSecrets(t *testing.T) {
	lost, _, _ := openSettings(t, settingsFile+`  smtp: {server: "mail.example.org:587", from: a@example.org, user: SECRET, password_file: SECRET}
  rules:
    - {name: 值班, mail: [b@example.org], digest_at: "08:00"} # SECRET
    - {name: robot, webhook: "https://robot.example.org/SECRET"}
traces: {collector: "https://traces.example.org/?key=SECRET"}
scrub_every: &week 168h
drill_every: *week
standing_statement:
  scanner: 未接入病毒检测服务，由移交单位查杀［每批］。
  process: 单位签名提交，经办人员办理。
  officer: 孙强
  date: "2027-01-04"
---
coverage_targets: targets.yaml
volumes: [{name: disk2, path: disk2}]
`)
	all, err := lost.Entries()
	if text := fmt.Sprint(all); err != nil || strings.Contains(text, "SECRET") || strings.Contains(text, "7400") {
		t.Fatalf("Entries = %s, %v; want no secret and no address", text, err)
	}
	s, ctx, _ := openSettings(t, settingsFile)
	var held []string
	ready := slices.DeleteFunc(all, func(e settings.Entry) bool {
		if e.Manual || s.MissingFile(e) != "" {
			held = append(held, e.Name)
		}
		return e.Manual
	})
	if got := fmt.Sprint(held); got != "[robot traces coverage_targets disk2]" {
		t.Errorf("entries that need something: %s", got)
	}
	if err := s.Put(ctx, ready); err != nil {
		t.Fatal(err)
	}
	if got, err := s.Entries(); err != nil || !reflect.DeepEqual(got, ready) {
		t.Errorf("afterwards %v, %v; want %v", got, err, ready)
	}
}

func TestAdvertise(t *testing.T) {
	for _, tt := range []struct{ listen, advertised, next, want string }{
		{"127.0.0.1:1", "localhost:1", "192.0.2.2:1", "0.0.0.0:1"},
		{"192.0.2.1:1", "a.example:1", "192.0.2.2:1", "0.0.0.0:1"},
		{"192.0.2.1:1", "a.example:1", "a.example:443", "192.0.2.1:1"},
		{"127.0.0.1:1", "gateway.example:443", "b.example:443", "127.0.0.1:1"},
	} {
		web := fmt.Sprintf("%q, advertise: %q", tt.listen, tt.advertised)
		s, ctx, shown := openSettings(t, strings.Replace(settingsFile, `"127.0.0.1:7443"`, web, 1))
		e := settings.Endpoints{File: s, Certificate: &webcert.Store{}, Restart: func(config.Config) {}}
		_, unsaved := e.Change(ctx, &nodepb.ChangeEndpointsRequest{Revision: shown.GetRevision(), Host: "127.0.0.1", WebAddress: tt.next})
		if c, err := config.Load(s.Config.File()); c.Web != (config.Endpoint{Listen: tt.want, Advertise: tt.next}) {
			t.Errorf("%+v: got %+v: %v, %v", tt, c.Web, unsaved, err)
		}
	}
}
