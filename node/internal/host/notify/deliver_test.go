package notify

import (
	"context"
	"io"
	"net"
	"net/textproto"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dengbei/node/config"
)

// serveOneLetter speaks SMTP up to the end of one letter, answers that with last, and then says nothing more.
func serveOneLetter(conn net.Conn, last string, letters *atomic.Int32) {
	defer conn.Close()
	c := textproto.NewConn(conn)
	c.PrintfLine("220 ready")
	for line, err := c.ReadLine(); err == nil; line, err = c.ReadLine() {
		if line != "DATA" {
			c.PrintfLine("250 OK")
			continue
		}
		c.PrintfLine("354 go on")
		c.ReadDotBytes()
		letters.Add(1)
		io.WriteString(conn, last)
		if last != "" {
			io.Copy(io.Discard, conn)
		}
		return
	}
}

func TestAcceptedMailIsDelivered(t *testing.T) {
	for last, delivered := range map[string]bool{
		"250 queued\r\n\x00\x00\x00\x1a\x00\x00\x00\n": true, // QQ Mail
		"250 queued\r\n502 unimplemented\r\n":          true,
		"250 queued\r\n":                               true,
		"451 later\r\n":                                false,
		"\x00\x00\x00\x1a\x00\x00\x00\n":               false,
		"":                                             false,
	} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		var letters atomic.Int32
		var serving sync.WaitGroup
		serving.Go(func() {
			for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
				serving.Go(func() { serveOneLetter(conn, last, &letters) })
			}
		})
		// A server that falls silent must not use up the second recipient's time.
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		err = sendMail(ctx, config.SMTP{Server: l.Addr().String(), From: "node@archive.example", TLS: "none"}, []string{"a@archive.example", "b@archive.example"}, Message{})
		if (err == nil) != delivered || letters.Load() != 2 {
			t.Errorf("after %q: %d letters, %v; want 2, delivered %t", last, letters.Load(), err, delivered)
		}
		cancel()
		l.Close()
		serving.Wait()
	}
}
