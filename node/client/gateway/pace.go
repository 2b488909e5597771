package gateway

import (
	"io"
	"net/http"
	"sync"
	"time"
)

// A call may take days, but a client may stall for no longer than this. Errors of setting a deadline are not looked at: what has no connection
// needs none.
const stall = time.Minute

// strangerBytes is how much is read of somebody whom the node has not said to know, within the server's own time for a request.
const strangerBytes = 16 << 10

// writing gives the client time to take what is sent next.
func (x *exchange) writing() { _ = x.control.SetWriteDeadline(time.Now().Add(stall)) }

// body reads the body of a request. Its errors but [io.EOF] can be told to the client.
type body struct {
	x     *exchange
	read  int64
	known bool

	mu   sync.Mutex // guards over, held while a deadline is set
	over bool       // no deadline is set any more: behind the body it would end the connection's next request
}

// Read implements [io.Reader].
func (b *body) Read(p []byte) (int, error) {
	if !b.known && b.read >= strangerBytes {
		if _, err := b.x.me(); err != nil {
			return 0, err
		}
		b.known = true
	}
	if b.known {
		b.until(time.Now().Add(stall), false)
	}
	n, err := b.x.r.Body.Read(p)
	if b.read += int64(n); b.known || err == io.EOF {
		b.until(time.Time{}, err == io.EOF)
	}
	if err != nil && err != io.EOF {
		err = newProblem(http.StatusRequestTimeout, "BODY", "the body broke off or came too slowly: send it again")
	}
	return n, err
}

func (b *body) until(deadline time.Time, last bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.over && b.x.r.Body != http.NoBody {
		_ = b.x.control.SetReadDeadline(deadline)
	}
	b.over = b.over || last
}

// end has nobody wait for long for the rest: neither a Read under way, nor the server.
func (b *body) end() { b.until(time.Now().Add(time.Second), true) }
