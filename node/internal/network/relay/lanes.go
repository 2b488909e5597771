package relay

import (
	"io"
	"net"
	"sync"
	"time"

	"github.com/xtaci/smux"
)

// A tunnel has two TCP connections. On a slow line files fill a connection's buffers, and Raft would wait seconds behind them.
const (
	callLane = "calls"
	fileLane = "files"
)

func laneOf(bulk bool) string {
	if bulk {
		return fileLane
	}
	return callLane
}

// sessionConfig notices a connection that a firewall has dropped within two timeouts. Any byte counts as a sign of life, so a full line
// is not taken for a dead one.
func sessionConfig() *smux.Config {
	return &smux.Config{
		Version:           2, // a window for each stream
		KeepAliveInterval: 7 * time.Second,
		KeepAliveTimeout:  16 * time.Second,
		MaxFrameSize:      32 << 10,
		MaxStreamBuffer:   1 << 20, // 30 MB/s at a round trip of 30 ms
		MaxReceiveBuffer:  32 << 20,
	}
}

// join copies in both directions until either side ends, and closes both. The two ends notice a failure themselves.
func join(a, b net.Conn) {
	pass := func(to, from net.Conn) {
		_, _ = io.Copy(to, from)
		_, _ = to.Close(), from.Close()
	}

	var passing sync.WaitGroup
	passing.Go(func() { pass(a, b) })
	pass(b, a)
	passing.Wait()
}
