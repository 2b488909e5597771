//go:build e2e && linux

package simulation

import (
	"os"
	"path/filepath"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"

	"dengbei/node/rpc"
)

// connection is kept for a person's next commands, which saves a TLS handshake each.
type connection struct {
	client   *rpc.Client
	madeWith connectionKey
}

// connectionKey has all that a new connection would differ in.
type connectionKey struct {
	pid         int // of the node
	signedIn    time.Time
	certificate string
}

// connect returns nil if the credential cannot be used. A command then tries by itself, and reports why.
func (p *person) connect() *rpc.Client {
	certificate, _ := os.ReadFile(filepath.Join(p.target.CredentialDir, p.target.Name+".crt")) // a lost centre's is gone
	key := connectionKey{p.centre.processID(), p.signedIn, string(certificate)}

	if kept, ok := p.w.connections[p]; ok && kept.madeWith == key && isReady(kept.client) {
		return kept.client
	}
	p.disconnect()

	client, err := rpc.Dial(p.w.ctx, p.node())
	if err != nil {
		return nil
	}
	p.w.connections[p] = connection{client, key}
	return client
}

func (c *centre) processID() int {
	if c.cloned != nil {
		return c.cloned.PID()
	}
	return c.PID()
}

// isReady is false for a connection that has broken, and would fail calls until its next attempt.
func isReady(client *rpc.Client) bool {
	return client.Conn().(*grpc.ClientConn).GetState() == connectivity.Ready
}

func (p *person) disconnect() {
	if kept, ok := p.w.connections[p]; ok {
		kept.client.Close()
		delete(p.w.connections, p)
	}
}

// disconnect closes all kept connections, so that the credentials are verified again.
func (w *world) disconnect() {
	for p := range w.connections {
		p.disconnect()
	}
}
