package gossip

import (
	"io"
	"net"
	"sync"

	"github.com/hashicorp/memberlist"

	"dengbei/node/identity"
)

// maxStreams bounds the connections that are accepted: memberlist itself takes any number, from anybody.
const maxStreams = 128

// maxStreamBytes is what thousands of members have to say. memberlist would hold twenty times as much before it looks for the key.
const maxStreamBytes = 1 << 20

type stream struct {
	net.Conn
	rest io.Reader
}

// Read implements [net.Conn].
func (s stream) Read(b []byte) (int, error) { return s.rest.Read(b) }

// bounded is a transport whose accepted connections count in a lobby.
type bounded struct {
	memberlist.NodeAwareTransport
	streams chan net.Conn
	done    chan struct{}
	once    sync.Once
}

func bound(inner memberlist.NodeAwareTransport) *bounded {
	b := &bounded{NodeAwareTransport: inner, streams: make(chan net.Conn), done: make(chan struct{})}
	go b.pass(identity.NewLobby(maxStreams))
	return b
}

func (b *bounded) pass(lobby *identity.Lobby) {
	for {
		select {
		case <-b.done:
			return
		case c := <-b.NodeAwareTransport.StreamCh():
			select {
			case b.streams <- stream{lobby.Enter(c), io.LimitReader(c, maxStreamBytes)}:
			case <-b.done:
				_ = c.Close() // nothing was written
			}
		}
	}
}

// StreamCh implements [memberlist.Transport].
func (b *bounded) StreamCh() <-chan net.Conn { return b.streams }

// Shutdown implements [memberlist.Transport].
func (b *bounded) Shutdown() error {
	defer b.once.Do(func() { close(b.done) })
	return b.NodeAwareTransport.Shutdown()
}
