package notify

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"mime"
	"net"
	"net/http"
	"net/http/httptest"
	"net/mail"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/emersion/go-sasl"
	"github.com/emersion/go-smtp"

	"dengbei/node/config"
	"dengbei/node/internal/host/beijing"
	"dengbei/node/status/alarm"
)

func open(dir string, server config.SMTP, rules ...config.Rule) *Notifier {
	return Open(config.Notifications{SMTP: server, Rules: rules}, filepath.Join(dir, "told"), slog.New(slog.DiscardHandler))
}

func at(hour, minute int) time.Time { return time.Date(2027, 1, 4, hour, minute, 0, 0, beijing.Zone) }

func incident(k alarm.Kind, text string) alarm.Alarm {
	return alarm.Alarm{Kind: k, Text: text, Times: 1}
}

// The node restarts before every round.
func TestADayOfAlarms(t *testing.T) {
	dir := t.TempDir()
	rule := config.Rule{Name: "duty", File: filepath.Join(dir, "out"), QuietHours: "22-7", DigestAt: "08:00",
		Subjects: []alarm.Subject{alarm.Records, alarm.Copies, alarm.Network}}
	lost, more, holder := incident(alarm.Lost, "张某.pdf"), incident(alarm.Lost, "b"), incident(alarm.Holder, "c")
	quorum := alarm.Alarm{Kind: alarm.Quorum, Since: at(9, 0)}
	type all = []alarm.Alarm
	for _, round := range []struct {
		at     time.Time
		alarms all
		want   string
	}{
		{at(3, 0), all{lost, holder, incident(alarm.Forged, "not its subject")}, "alarm lost×1"},
		{at(3, 30), all{lost, more, holder}, ""},
		{at(4, 0), all{lost, more, holder}, "alarm lost×1"},
		{at(7, 0), all{lost, more, holder, incident(alarm.Paused, "too slight")}, "alarm holder×1"},
		{at(8, 0), all{lost, more, holder}, "digest lost×2 holder×1"},
		{at(9, 1), all{quorum}, ""},
		{at(9, 2), all{quorum}, "alarm quorum×1"},
		{at(12, 0), all{quorum}, ""},
		{at(13, 0), nil, ""},
		{at(14, 0), all{quorum}, "alarm quorum×1"},
		{at(24+10, 0), nil, "digest"},
	} {
		if err := os.WriteFile(rule.File, []byte(`{"cut`), 0o600); err != nil {
			t.Fatal(err)
		}
		open(dir, config.SMTP{}, rule).Round(t.Context(), Facts{At: round.at, Alarms: round.alarms, BackedUp: at(1, 23)})
		text, err := os.ReadFile(rule.File)
		var m Message
		if _, line, sent := bytes.Cut(text, []byte("\n")); sent {
			err = json.Unmarshal(line, &m)
		}
		got := m.Type
		for _, item := range m.Alarms {
			if got += fmt.Sprint(" ", item.Kind, "×", item.Count); !strings.Contains(m.Text, item.Kind.Advice("")) || !strings.Contains(m.Text, "01:23") {
				t.Errorf("neither advice nor last backup: %s", m.Text)
			}
		}
		if err != nil || got != round.want || bytes.Contains(text, []byte(lost.Text)) {
			t.Errorf("at %s: %q, %v; want %q, without details\n%s", round.at, got, err, round.want, text)
		}
	}
}

func TestWhatFailsIsSentLater(t *testing.T) {
	var calls atomic.Int32
	hook := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if body, _ := io.ReadAll(r.Body); calls.Add(1) == 1 {
			http.Redirect(w, r, "/sign-in", http.StatusFound)
		} else if !bytes.Contains(body, []byte("the details")) {
			t.Errorf("posted %s", body)
		}
	}))
	n := open(t.TempDir(), config.SMTP{}, config.Rule{Name: "hook", Webhook: hook.URL + "/?token=SECRET", Details: true})
	for i, want := range []int32{1, 1, 2, 2} {
		n.Round(t.Context(), Facts{At: at(9, 3*i), Alarms: []alarm.Alarm{incident(alarm.Lost, "the details")}})
		if err := n.Outcomes()[0].Err; calls.Load() != want || (err == nil) != (want == 2) {
			t.Errorf("round %d: %d calls, %v", i, calls.Load(), err)
		}
	}
	hook.Close()
	if err := n.Test(t.Context(), Facts{})[0].Err; err == nil || strings.Contains(err.Error(), "SECRET") {
		t.Errorf("with nobody there: %v", err)
	}
	if n.Round(t.Context(), Facts{At: at(10, 0)}); n.Outcomes()[0].At != at(10, 0) {
		t.Error("a rule that has failed, and has nothing to tell, is never tried again")
	}
}

// mailbox takes the subjects of mails.
type mailbox chan string

func (mailbox) Reset()                               {}
func (mailbox) Logout() error                        { return nil }
func (mailbox) Mail(string, *smtp.MailOptions) error { return nil }
func (mailbox) Rcpt(to string, _ *smtp.RcptOptions) error {
	return map[string]error{"gone@archive.example": &smtp.SMTPError{Code: 550, Message: "no " + to}, "busy@archive.example": errors.New("later")}[to]
}
func (mailbox) AuthMechanisms() []string { return []string{sasl.Plain} }

func (mailbox) Auth(string) (sasl.Server, error) {
	return sasl.NewPlainServer(func(_, user, password string) error {
		if user+password != "nodeSECRET" {
			return smtp.ErrAuthFailed
		}
		return nil
	}), nil
}

func (b mailbox) Data(r io.Reader) error {
	m, err := mail.ReadMessage(r)
	if err != nil {
		return err
	}
	subject, err := new(mime.WordDecoder).DecodeHeader(m.Header.Get("Subject"))
	b <- subject
	return err
}

// loginMailbox is a mailbox whose server knows only AUTH LOGIN.
type loginMailbox struct{ mailbox }

func (loginMailbox) AuthMechanisms() []string         { return []string{sasl.Login} }
func (loginMailbox) Auth(string) (sasl.Server, error) { return &loginServer{}, nil }

type loginServer struct{ answers []string }

func (s *loginServer) Next(answer []byte) (challenge []byte, done bool, _ error) {
	if answer != nil {
		s.answers = append(s.answers, string(answer))
	}
	if len(s.answers) < 2 {
		return []byte([]string{"Username:", "Password:"}[len(s.answers)]), false, nil
	}
	if s.answers[0] != "node" || s.answers[1] != "SECRET" {
		return nil, true, smtp.ErrAuthFailed
	}
	return nil, true, nil
}

func TestMail(t *testing.T) {
	lender := httptest.NewTLSServer(nil) // of a certificate
	lender.Close()
	dir, conf := t.TempDir(), &tls.Config{Certificates: lender.TLS.Certificates}
	roots, password := filepath.Join(dir, "roots"), filepath.Join(dir, "password")
	if err := errors.Join(os.WriteFile(password, []byte("SECRET\n"), 0o600),
		os.WriteFile(roots, append([]byte("\uFEFF"), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: lender.Certificate().Raw})...), 0o600)); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		server, client, user, roots string
		arrives                     bool
	}{
		{"starttls", "starttls", "node", roots, true}, {"implicit", "implicit", "node", roots, true}, {"none", "none", "", "", true},
		{"none", "starttls", "", roots, false}, {"starttls", "starttls", "node", "", false}, {"starttls", "starttls", "other", roots, false},
		{"silent", "none", "", "", false}, {"login", "implicit", "node", roots, true}, {"login", "implicit", "other", roots, false},
	} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		box, patience := make(mailbox, 1), time.Minute
		s := smtp.NewServer(smtp.BackendFunc(func(*smtp.Conn) (smtp.Session, error) {
			if tt.server == "login" {
				return loginMailbox{box}, nil
			}
			return box, nil
		}))
		switch s.ErrorLog = log.New(io.Discard, "", 0); tt.server {
		case "silent":
			patience = 50 * time.Millisecond
		case "implicit", "login":
			go s.Serve(tls.NewListener(l, conf))
		case "starttls":
			s.TLSConfig = conf
			fallthrough
		default:
			go s.Serve(l)
		}
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		err = open(dir, config.SMTP{Server: l.Addr().String(), From: "node@archive.example", TLS: tt.client, Roots: tt.roots, User: tt.user, PasswordFile: password},
			config.Rule{Mail: []string{"gone@archive.example", "duty@archive.example"}}).Test(ctx, Facts{Centre: "330102"})[0].Err
		if errors.Is(err, errSome) != tt.arrives || strings.Contains(err.Error(), "gone@") || (len(box) == 1) != tt.arrives || tt.arrives && <-box != "登备 330102 测试通知" {
			t.Errorf("%+v: %v", tt, err)
		}
		if tt.client == "none" && tt.arrives {
			server := config.SMTP{Server: l.Addr().String(), From: "node@archive.example", TLS: tt.client}
			if err := sendMail(ctx, server, []string{"busy@archive.example", "duty@archive.example"}, Message{}); !(Outcome{Err: err}).undelivered() {
				t.Errorf("with a mailbox that takes it later: %v; want it tried again", err)
			}
		}
		cancel()
		s.Close()
		l.Close()
	}
}

func TestARequestForDataWaitsForNothing(t *testing.T) {
	dir := t.TempDir()
	rule := config.Rule{Name: "duty", File: filepath.Join(dir, "out"), QuietHours: "22-7"}
	n := open(dir, config.SMTP{}, rule)

	var requests []alarm.Alarm
	for i, office := range []string{"pensions", "land"} {
		requests = append(requests, incident(alarm.DataRequest, office))
		n.Round(t.Context(), Facts{At: at(3, 5*i), Alarms: requests})

		text, err := os.ReadFile(rule.File)
		if sent := bytes.Count(text, []byte(`"data-request"`)); err != nil || sent != len(requests) {
			t.Errorf("%d messages, %v; want %d, at night and within one hour", sent, err, len(requests))
		}
	}
}
