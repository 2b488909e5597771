package notify

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/wneessen/go-mail"

	"dengbei/node/config"
	"dengbei/node/durable"
	"dengbei/node/internal/host/cafile"
)

// appendTo opens the file each time, so that it can be rotated.
func appendTo(path string, m Message) error {
	line, err := json.Marshal(m)
	if err != nil {
		return err
	}
	f, err := os.OpenFile(path, os.O_RDWR|os.O_APPEND|os.O_CREATE|syscall.O_NONBLOCK, 0o640)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return errors.Join(err, fmt.Errorf("%s is no regular file", path))
	}
	var last [1]byte
	if n, _ := f.ReadAt(last[:], info.Size()-1); n == 1 && last[0] != '\n' { // a full disk or a crash has cut a line
		line = append([]byte{'\n'}, line...)
	}
	_, err = f.Write(append(line, '\n'))
	return errors.Join(err, f.Sync(), durable.SyncDir(filepath.Dir(path)))
}

// errSome is matched if a message has reached some of its recipients, and the server refuses the others for good.
var errSome = errors.New("the others have got it")

// sendMail sends each a letter of his own: a mailbox that was closed silences no other.
func sendMail(ctx context.Context, server config.SMTP, to []string, m Message) error {
	var failed []error
	final := true
	for i, address := range to {
		if err := sendLetter(ctx, server, address, m); err != nil {
			failed = append(failed, fmt.Errorf("recipient %d: %s", i+1, strings.ReplaceAll(err.Error(), address, "…")))
			var refusal *mail.SendError
			final = final && errors.As(err, &refusal) && refusal.ErrorCode() >= 500 // RFC 5321 4.2.1
		}
	}
	if len(failed) > 0 && len(failed) < len(to) && final {
		failed = append(failed, errSome)
	}
	return errors.Join(failed...)
}

func sendLetter(ctx context.Context, server config.SMTP, to string, m Message) error {
	letter := mail.NewMsg(mail.WithNoDefaultUserAgent())
	if err := errors.Join(letter.From(server.From), letter.To(to)); err != nil {
		return err
	}
	letter.Subject(m.Title)
	letter.SetGenHeader("Auto-Submitted", "auto-generated") // RFC 3834: nobody answers that he is away
	letter.SetBodyString(mail.TypeTextPlain, m.Text)
	ctx, hangUp := context.WithCancel(ctx)
	defer hangUp()
	client, err := mailClient(ctx, server)
	if err != nil {
		return err
	}
	session, err := client.DialToSMTPClientWithContext(ctx)
	if err != nil {
		return fmt.Errorf("connect to the mail server: %w", err)
	}
	err = client.SendWithSMTPClient(session, letter)
	// The answer to the letter's end decides (RFC 5321 4.2.5). After it QQ Mail sends junk, or nothing for ten seconds.
	defer time.AfterFunc(quitTimeout, hangUp).Stop()
	_ = client.CloseWithSMTPClient(session)
	return err
}

// quitTimeout is short, because all recipients of a rule share the time for one delivery.
const quitTimeout = 250 * time.Millisecond

// mailClient returns one whose connections end with ctx.
func mailClient(ctx context.Context, server config.SMTP) (*mail.Client, error) {
	host, _, err := net.SplitHostPort(server.Server)
	if err != nil {
		return nil, err
	}
	conf := &tls.Config{ServerName: host, MinVersion: tls.VersionTLS12}
	if server.Roots != "" {
		if conf.RootCAs, err = cafile.Read(server.Roots); err != nil {
			return nil, err
		}
	}
	options := []mail.Option{mail.WithTLSConfig(conf), mail.WithoutRset(), mail.WithDialContextFunc(func(context.Context, string, string) (net.Conn, error) {
		conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", server.Server)
		if err != nil {
			return nil, err
		}
		context.AfterFunc(ctx, func() { conn.Close() })
		if server.TLS == "implicit" {
			return tls.Client(conn, conf), nil
		}
		return conn, nil
	})}
	if server.TLS != "starttls" {
		options = append(options, mail.WithTLSPolicy(mail.NoTLS))
	}
	if server.User != "" {
		password, err := readSecret(server.PasswordFile)
		if err != nil {
			return nil, err
		}
		way := mail.WithSMTPAuth(mail.SMTPAuthAutoDiscover)
		if server.TLS == "implicit" { // the library does not see that this line is encrypted, and would pass these two over
			way = mail.WithOpportunisticSMTPAuth(mail.SMTPAuthPlain, mail.SMTPAuthLogin)
		}
		options = append(options, way, mail.WithUsername(server.User), mail.WithPassword(password))
	}
	return mail.NewClient(host, options...)
}
