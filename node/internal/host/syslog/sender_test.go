package syslog

import (
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"regexp"
	"testing"
	"time"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/host/webcert"
	"dengbei/node/logbook"
)

func TestOutageAndOverlap(t *testing.T) {
	cfg := config.Config{DataDir: t.TempDir()}
	book, err := logbook.Open(cfg.Path("log"), "330102-1")
	for i := 0; i < overlap+2*batch && err == nil; i++ {
		_, err = book.Append(logbook.Entry{Action: "start", Outcome: logbook.Refused})
	}
	key, unmade := identity.LoadOrCreateKey(cfg.DataDir, "c")
	unwritten := webcert.WriteSelfSigned(cfg.Path("c.crt"), key, time.Now().Add(-time.Hour), "127.0.0.1")
	pair, unread := tls.LoadX509KeyPair(cfg.Path("c.crt"), cfg.Path("c.key"))
	l, unbound := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{pair}})
	if err := errors.Join(err, unmade, unwritten, unread, unbound, book.Sync(book.End().Entries)); err != nil {
		t.Fatal(err)
	}
	defer book.Close()
	cfg.Logbook.Syslog = config.Syslog{Server: l.Addr().String(), CAFile: cfg.Path("c.crt")}

	// Each is a run of the node. A connection that has not lasted counts for nothing.
	for _, tt := range []struct {
		lasted time.Duration
		first  int
	}{{0, 1}, {settled, 1}, {settled, 2*batch + 1}} {
		received := make(chan []byte, 1)
		go func() {
			c, _ := l.Accept()
			defer c.Close()
			text, _ := io.ReadAll(c)
			received <- text
		}()
		s := New(cfg, book)
		for range 9 {
			if err := s.run(t.Context()); err != nil {
				t.Fatal(err)
			}
			s.opened = time.Now().Add(-tt.lasted)
		}
		s.disconnect()
		text, start := <-received, fmt.Sprintf(`^\d+ <108>1 \S+ 330102-1 dengbei - audit \[meta sequenceId="%d"\] \{`, tt.first)
		if count := bytes.Count(text, []byte("sequenceId")); !regexp.MustCompile(start).Match(text) || count != overlap+2*batch+1-tt.first {
			t.Errorf("%+v: %d messages from %.120s", tt, count, text)
		}
	}
	s := New(cfg, book)
	if l.Close(); s.run(t.Context()) == nil || s.Alarms(time.Now()) != nil || s.Alarms(time.Now().Add(alarmAfter)) == nil {
		t.Error("want an alarm once the outage has lasted")
	}
}
