package config

import (
	"net"
	"net/mail"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"dengbei/node/status/alarm"
	"dengbei/registry/papers/page"
)

// Notifications says who is told of alarms.
type Notifications struct {
	// SMTP is the server that takes mail.
	SMTP SMTP `yaml:"smtp"`

	// Rules each send some alarms to one place. Without any, alarms are seen only by whoever looks.
	Rules []Rule `yaml:"rules"`
}

// SMTP is a mail server.
type SMTP struct {
	Server       string `yaml:"server"`                  // host:port
	From         string `yaml:"from" is:"private"`       // address of the sender
	TLS          string `yaml:"tls"`                     // starttls (default), implicit, or none for a relay that wants no password
	Roots        string `yaml:"roots" is:"path"`         // PEM file of those who vouch for the server. Empty: the system's
	User         string `yaml:"user" is:"private"`       // empty: the server wants no password
	PasswordFile string `yaml:"password_file" is:"path"` // has the user's password; mode 0600
}

// Rule sends alarms to one place: give one of mail, webhook and file.
type Rule struct {
	Name       string          `yaml:"name"`                  // by which people know it. Required
	Mail       []string        `yaml:"mail" is:"private"`     // addresses
	Webhook    string          `yaml:"webhook" is:"private"`  // URL that JSON is posted to, or that of a chat robot
	Robot      Robot           `yaml:"robot"`                 // dingtalk, wecom or feishu: the webhook is such a robot. Empty: recognised by the service's public host name
	SecretFile string          `yaml:"secret_file" is:"path"` // has the signing secret of a DingTalk or Feishu robot; mode 0600. Empty: nothing is signed
	File       string          `yaml:"file" is:"path"`        // gets a line of JSON for each message
	Severity   alarm.Severity  `yaml:"severity"`              // the lowest that is sent: notice, warning (default) or critical
	Subjects   []alarm.Subject `yaml:"subjects"`              // of records, copies, network, node and security. Empty: all
	QuietHours string          `yaml:"quiet_hours"`           // in UTC+8, such as 22-7: what is not critical waits for their end
	DigestAt   string          `yaml:"digest_at"`             // time in UTC+8, such as 08:00, of a daily digest, which comes also if all is well
	Language   string          `yaml:"language"`              // zh-CN (default) or en
	Details    bool            `yaml:"details"`               // also send the node's own words, which may name records, files and accounts
}

// Robot is a chat service whose group robots take messages in a form of their own.
type Robot string

// The chat services.
const (
	DingTalk Robot = "dingtalk"
	WeCom    Robot = "wecom"
	Feishu   Robot = "feishu"
)

// ChatRobot returns the service whose robot the webhook is, or "" for any other rule.
func (r Rule) ChatRobot() Robot {
	u, err := url.Parse(r.Webhook)
	if r.Robot != "" || err != nil {
		return r.Robot
	}
	switch strings.ToLower(u.Hostname()) {
	case "oapi.dingtalk.com":
		return DingTalk
	case "qyapi.weixin.qq.com":
		return WeCom
	case "open.feishu.cn", "open.larksuite.com":
		if strings.HasPrefix(u.Path, "/open-apis/bot/") { // the host has other kinds of webhooks too
			return Feishu
		}
	}
	return ""
}

// Quiet reports whether an instant lies in the quiet hours.
func (r Rule) Quiet(at time.Time) bool {
	return r.QuietHours != "" && Link{Hours: r.QuietHours}.Fits(at)
}

func (n Notifications) validate() error {
	for i, r := range n.Rules {
		err := r.validate()
		if slices.ContainsFunc(n.Rules[:i], func(o Rule) bool { return o.Name == r.Name }) {
			err = invalid("name", "name %q is that of another rule", r.Name)
		}
		if err != nil {
			return below("rules."+strconv.Itoa(i), err)
		}
		if err := n.SMTP.validate(); err != nil && len(r.Mail) > 0 {
			return below("smtp", err)
		}
	}
	return nil
}

func (s SMTP) validate() error {
	_, port, err := net.SplitHostPort(s.Server)
	if _, bad := strconv.ParseUint(port, 10, 16); err != nil || bad != nil {
		return invalid("server", "server %q, want host:port of the mail server", s.Server)
	}
	switch {
	case noAddress(s.From):
		return invalid("from", "from is no mail address")
	case !slices.Contains([]string{"starttls", "implicit", "none"}, s.TLS):
		return invalid("tls", "tls %q, want starttls, implicit or none", s.TLS)
	case (s.User == "") != (s.PasswordFile == ""):
		return invalid("user", "user and password_file go together")
	case s.User != "" && s.TLS == "none":
		return invalid("tls", "tls none would show the password to the line")
	}
	return nil
}

func noAddress(s string) bool {
	_, err := mail.ParseAddress(s)
	return err != nil
}

func (r Rule) validate() error {
	_, _, noHours := hoursOf(r.QuietHours)
	_, noTime := time.Parse("15:04", r.DigestAt)
	switch {
	case r.Name == "":
		return invalid("name", "name is empty")
	case min(len(r.Mail), 1)+min(len(r.Webhook), 1)+min(len(r.File), 1) != 1:
		return invalid("name", "%s: give one of mail, webhook and file", r.Name)
	case slices.ContainsFunc(r.Mail, noAddress):
		return invalid("mail", "mail has something that is no address")
	case r.Webhook != "" && !isWebAddress(r.Webhook):
		return invalid("webhook", "webhook: want http://… or https://…")
	case !slices.Contains([]Robot{"", DingTalk, WeCom, Feishu}, r.Robot):
		return invalid("robot", "robot: want dingtalk, wecom or feishu") // not quoted: it may be the URL
	case r.Robot != "" && r.Webhook == "":
		return invalid("robot", "robot needs the robot's URL as webhook")
	case r.SecretFile != "" && r.ChatRobot() != DingTalk && r.ChatRobot() != Feishu:
		return invalid("secret_file", "secret_file is only for the robots dingtalk and feishu")
	case r.Severity != "" && r.Severity.Rank() < 0:
		return invalid("severity", "severity %q, want one of %v", r.Severity, alarm.Severities())
	case slices.ContainsFunc(r.Subjects, func(s alarm.Subject) bool { return !slices.Contains(alarm.Subjects(), s) }):
		return invalid("subjects", "subjects %v, want some of %v", r.Subjects, alarm.Subjects())
	case noHours != nil:
		return invalid("quiet_hours", "quiet %v", noHours)
	case r.DigestAt != "" && (noTime != nil || len(r.DigestAt) != len("15:04")):
		return invalid("digest_at", "digest_at %q, want a time such as 08:00", r.DigestAt)
	case r.Language != "" && !slices.Contains(page.Languages(), r.Language):
		return invalid("language", "language %q, want one of %v", r.Language, page.Languages())
	}
	return nil
}
