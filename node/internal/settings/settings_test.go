package settings

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/text/encoding/simplifiedchinese"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

const original = `# 本馆的配置
data_dir: data
centre: "330100"
peer: {listen: "127.0.0.1:7400"}
gossip: {listen: "127.0.0.1:7401"}
web: {listen: "127.0.0.1:7443"}
failure_domain:
  site: 旧馆 # 一号楼
notifications:
`

func open(t *testing.T, text string) (*Server, context.Context, *nodepb.EditableSettings) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "node.yaml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := config.Load(path)
	if err != nil {
		t.Fatal(err)
	}
	s := &Server{Config: c, Notify: func(config.Notifications) {}}
	ctx := rpc.WithCaller(t.Context(), identity.Peer{Verified: true, Subject: identity.Subject{Code: c.Centre, Account: "operator"}})
	shown, err := s.Show(ctx, nil)
	if err != nil {
		t.Fatal(err)
	}
	return s, ctx, shown
}

func (s *Server) text(t *testing.T) string {
	b, err := os.ReadFile(s.Config.File())
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func TestChangeKeepsTheRestOfTheFile(t *testing.T) {
	gbk, err := simplifiedchinese.GBK.NewEncoder().String(original)
	if err != nil {
		t.Fatal(err)
	}
	const site = "新馆: 2 # b\nlog_level: debug"
	for name, text := range map[string]string{"UTF-8": original, "Notepad": "\ufeff" + strings.ReplaceAll(original, "\n", "\r\n"), "GBK": gbk} {
		s, ctx, shown := open(t, text)
		shown.Values.Site = site
		if _, err := s.Change(ctx, &nodepb.ChangeSettingsRequest{Revision: shown.GetRevision(), Values: shown.GetValues()}); err != nil {
			t.Fatal(name, err)
		}
		c, err := config.Load(s.Config.File())
		if got := s.text(t); err != nil || c.Domain.Site != site || c.LogLevel != s.Config.LogLevel ||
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
		{"an old revision", original, "old", add(valid), rpc.ErrState},
		{"two documents", original + "---\nlog_level: warn\n", "", add(valid), rpc.ErrState},
		{"mail without a server", original, "", add(&nodepb.AlarmRecipient{Name: "a", Mail: []string{"a@example.org"}}), rpc.ErrInvalid},
		{"no URL", original, "", add(&nodepb.AlarmRecipient{Name: "a", Webhook: "hook"}), rpc.ErrInvalid},
		{"an unknown recipient", original, "", &nodepb.ChangeNotificationsRequest{Change: &nodepb.ChangeNotificationsRequest_Remove{Remove: "a"}}, rpc.ErrNotFound},
	} {
		s, ctx, shown := open(t, tt.text)
		tt.req.Revision = shown.GetRevision() + tt.revision
		if _, err := s.ChangeNotifications(ctx, tt.req); !errors.Is(err, tt.want) || s.text(t) != tt.text {
			t.Errorf("%s: %v; want %v and the same file:\n%s", tt.name, err, tt.want, s.text(t))
		}
	}
}

func TestAnotherMailServerDoesNotGetThePassword(t *testing.T) {
	s, ctx, shown := open(t, original)
	for _, m := range []*nodepb.MailServer{
		{Server: "a.example:587", From: "a@example.org", Tls: "starttls", User: "a", Password: "secret-4711"},
		{Server: "b.example:587", From: "a@example.org", Tls: "starttls"},
	} {
		var err error
		shown, err = s.ChangeNotifications(ctx, &nodepb.ChangeNotificationsRequest{
			Revision: shown.GetRevision(), Change: &nodepb.ChangeNotificationsRequest_MailServer{MailServer: m},
		})
		kept, _ := os.ReadDir(s.Config.Path(secretsDir))
		if err != nil || strings.Contains(s.text(t)+shown.String(), "secret-4711") || (len(kept) == 1) != (m.GetPassword() != "") {
			t.Errorf("%s: %v; %d passwords are kept:\n%s", m.GetServer(), err, len(kept), s.text(t))
		}
	}
}
