// Package syslog sends the audit log to a collector. The log on disk is the queue, so an outage blocks nothing.
package syslog

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"time"

	"dengbei/node/config"
	"dengbei/node/durable"
	"dengbei/node/identity"
	"dengbei/node/internal/host/cafile"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/job"
	"dengbei/node/logbook"
	"dengbei/node/status/message"
)

// Syslog has no acknowledgements. A new connection therefore repeats more entries than can have been under way on the last.
const (
	overlap         = 5000
	batch           = 1000 // entries in one run
	sendBufferBytes = 64 << 10
	timeout         = 30 * time.Second
	settled         = 20 * time.Second // a relay without a collector behind it accepts a connection, and soon closes it
	alarmAfter      = 5 * time.Minute
)

// position is how far a collector has the log. Without it, all is sent again.
type position struct {
	Server  string `json:"server"`
	Entries uint64 `json:"entries"`
}

// Sender follows one audit log.
type Sender struct {
	cfg     config.Syslog
	book    *logbook.Book
	file    durable.JSONFile[position]
	failing atomic.Pointer[outage]

	// Of the job alone.
	conn    net.Conn
	opened  time.Time
	closed  chan error // delivers when the collector ends conn
	written uint64     // number of the last entry on conn
	sent    uint64     // likewise, after which a connection has stayed open
}

type outage struct {
	since time.Time
	err   error
}

// New returns the sender of a configuration.
func New(cfg config.Config, book *logbook.Book) *Sender {
	s := &Sender{cfg: cfg.Logbook.Syslog, book: book, file: durable.JSONFile[position]{Path: datadir.Syslog.Path(cfg), Checksum: true}}
	var p position
	if found, err := s.file.Load(&p); found && err == nil && p.Server == s.cfg.Server && p.Entries <= book.End().Entries {
		s.sent = p.Entries
	}
	return s
}

// Job sends new entries every second, if a collector is configured.
func (s *Sender) Job() job.Job {
	if s.cfg.Server == "" {
		return job.Job{}
	}
	return job.Job{
		Name: "syslog", Every: time.Second, Restless: true, Retry: job.Backoff{First: time.Second, Max: time.Minute}, Stop: s.disconnect,
		Failure: job.Warn("the audit log does not reach its collector"), Run: job.Plain(s.run),
	}
}

// Alarms reports a lasting outage.
func (s *Sender) Alarms(now time.Time) []error {
	if o := s.failing.Load(); o != nil && now.Sub(o.since) >= alarmAfter {
		return []error{message.New("audit_log.not_collected", "address", s.cfg.Server).Wrap(o.err)}
	}
	return nil
}

func (s *Sender) run(ctx context.Context) error {
	err := s.send(ctx)
	if err != nil {
		s.disconnect()
		s.failing.CompareAndSwap(nil, &outage{time.Now(), err})
	}
	return err
}

func (s *Sender) send(ctx context.Context) error {
	if s.conn == nil {
		if err := s.connect(ctx); err != nil {
			return err
		}
	}
	select {
	case err := <-s.closed:
		return err
	default:
	}
	if time.Since(s.opened) >= settled {
		if s.written/batch > s.sent/batch {
			_ = s.file.Save(position{s.cfg.Server, s.written}) // an older one only repeats more
		}
		s.sent = max(s.sent, s.written)
		s.failing.Store(nil)
	}
	// Only synced entries: after a power cut, the number of another is given again.
	last, conn := min(s.book.Synced().Entries, s.written+batch), s.conn
	if last <= s.written {
		return nil
	}
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	err := logbook.Read(s.book.Dir(), s.written, last, s.write)
	s.written = last
	return err
}

// write leaves damaged lines out. The collector sees the gap.
func (s *Sender) write(lines []byte) error {
	var frames []byte
	for line := range bytes.SplitSeq(lines, []byte("\n")) {
		if e, err := logbook.Parse(line); err == nil {
			frames = appendFrame(frames, e, line)
		}
	}
	err := s.conn.SetWriteDeadline(time.Now().Add(timeout))
	if err == nil {
		_, err = s.conn.Write(frames)
	}
	return err
}

func (s *Sender) connect(ctx context.Context) error {
	conf, err := s.tlsConfig()
	if err != nil {
		return err
	}
	conn, err := (&identity.Dialer{}).DialTLS(ctx, s.cfg.Server, conf)
	if err != nil {
		return err
	}
	closed := make(chan error, 1)
	go func() {
		_, err := io.Copy(io.Discard, conn)
		closed <- fmt.Errorf("the collector has closed the connection: %w", cmp.Or(err, io.EOF))
	}()
	s.conn, s.opened, s.closed, s.written = conn, time.Now(), closed, s.sent-min(s.sent, overlap)
	job.Sleep(ctx, time.Second) // TLS 1.3 refuses a client after the handshake
	return conn.NetConn().(*net.TCPConn).SetWriteBuffer(sendBufferBytes)
}

func (s *Sender) disconnect() {
	if s.conn != nil {
		s.conn.Close()
		s.conn = nil
	}
}

// tlsConfig reads the files for each connection, so that new certificates need no restart.
func (s *Sender) tlsConfig() (*tls.Config, error) {
	conf := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: config.HostOf(s.cfg.Server)}
	if s.cfg.CAFile != "" {
		var err error
		if conf.RootCAs, err = cafile.Read(s.cfg.CAFile); err != nil {
			return nil, fmt.Errorf("ca_file: %w", err)
		}
	}
	if s.cfg.CertificateFile != "" {
		own, err := identity.LoadWebCertificate(s.cfg.CertificateFile, s.cfg.KeyFile)
		if err != nil {
			return nil, fmt.Errorf("certificate_file: %w", err)
		}
		conf.Certificates = []tls.Certificate{own}
	}
	return conf, nil
}
