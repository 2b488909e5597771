package settings

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"go.yaml.in/yaml/v3"

	"dengbei/node/config"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

// secretsDir, in the data directory, has the passwords that came through the API.
const secretsDir = "notification-secrets"

// ChangeNotifications implements [nodepb.SettingsServer].
func (s *Server) ChangeNotifications(ctx context.Context, req *nodepb.ChangeNotificationsRequest) (*nodepb.EditableSettings, error) {
	return s.edit(ctx, req.GetRevision(), func(f *file) error {
		switch change := req.GetChange().(type) {
		case *nodepb.ChangeNotificationsRequest_Add:
			return s.addRecipient(f, change.Add)
		case *nodepb.ChangeNotificationsRequest_Remove:
			return removeRecipient(f, change.Remove)
		case *nodepb.ChangeNotificationsRequest_MailServer:
			return s.setMailServer(f, change.MailServer)
		}
		return fmt.Errorf("no change in the request: %w", rpc.ErrInvalid)
	}, func(f *file) {
		s.Notify(f.config.Notifications)
		s.removeUnusedSecrets(f.config.Notifications)
	})
}

// rule is a [config.Rule] without the keys that are not set.
type rule struct {
	Name       string   `yaml:"name"`
	Mail       []string `yaml:"mail,omitempty"`
	Webhook    string   `yaml:"webhook,omitempty"`
	SecretFile string   `yaml:"secret_file,omitempty"`
	Severity   string   `yaml:"severity,omitempty"`
	QuietHours string   `yaml:"quiet_hours,omitempty"`
	DigestAt   string   `yaml:"digest_at,omitempty"`
	Language   string   `yaml:"language,omitempty"`
}

func (s *Server) addRecipient(f *file, r *nodepb.AlarmRecipient) error {
	secretFile, err := s.storeSecret(r.GetSecret())
	if err != nil {
		return err
	}
	rules, added := f.node("notifications.rules"), &yaml.Node{}
	if rules.Kind != yaml.SequenceNode {
		*rules = yaml.Node{Kind: yaml.SequenceNode}
	}
	rules.Content = append(rules.Content, added)
	return added.Encode(rule{r.GetName(), r.GetMail(), r.GetWebhook(), secretFile, r.GetSeverity(), r.GetQuietHours(), r.GetDigestAt(), r.GetLanguage()})
}

func removeRecipient(f *file, name string) error {
	rules := f.node("notifications.rules")
	i := slices.IndexFunc(f.config.Notifications.Rules, func(r config.Rule) bool { return r.Name == name })
	if i < 0 || len(rules.Content) != len(f.config.Notifications.Rules) {
		return fmt.Errorf("alarm recipient %.80q: %w", name, rpc.ErrNotFound)
	}
	rules.Content = slices.Delete(rules.Content, i, i+1)
	return nil
}

// setMailServer never keeps the old password, which would then be sent to a server of the caller's choice.
func (s *Server) setMailServer(f *file, m *nodepb.MailServer) error {
	passwordFile, err := s.storeSecret(m.GetPassword())
	old := f.config.Notifications.SMTP
	return errors.Join(err,
		set(f, "notifications.smtp.server", old.Server, m.GetServer()),
		set(f, "notifications.smtp.from", old.From, m.GetFrom()),
		set(f, "notifications.smtp.tls", old.TLS, m.GetTls()),
		set(f, "notifications.smtp.user", old.User, m.GetUser()),
		set(f, "notifications.smtp.password_file", old.PasswordFile, passwordFile),
	)
}

// storeSecret writes a new file, so that the old configuration stays valid until it is replaced. An empty secret gets none.
func (s *Server) storeSecret(secret string) (string, error) {
	if secret == "" {
		return "", nil
	}
	path := s.Config.Path(secretsDir, rand.Text())
	return path, datadir.WriteFile(path, []byte(secret+"\n"))
}

// removeUnusedSecrets also clears up after changes that were refused. What it cannot remove is tried again next time.
func (s *Server) removeUnusedSecrets(n config.Notifications) {
	files, _ := os.ReadDir(s.Config.Path(secretsDir))
	for _, f := range files {
		is := func(path string) bool { return filepath.Base(path) == f.Name() }
		if !is(n.SMTP.PasswordFile) && !slices.ContainsFunc(n.Rules, func(r config.Rule) bool { return is(r.SecretFile) }) {
			os.Remove(s.Config.Path(secretsDir, f.Name()))
		}
	}
}
