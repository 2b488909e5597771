package rpc

import (
	"context"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func TestMemberThatIsOffIsDialledOnlyWhileItIsAskedFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var dials atomic.Int32
		peers := NewPeers(nil, nil, "", func(string) (string, error) { return "192.0.2.1:7400", nil })
		peers.DialWith(func(context.Context, string, bool) (net.Conn, error) {
			dials.Add(1)
			return nil, syscall.ECONNREFUSED
		})
		defer peers.Close()

		for range 30 {
			conn, err := peers.Conn("330102-2")
			if err != nil {
				t.Fatal(err)
			}
			conn.Connect()
			time.Sleep(time.Second)
		}
		if n := dials.Load(); n < 12 {
			t.Errorf("%d dials in 30 s of use; want one at least every 2.4 s", n)
		}

		time.Sleep(10 * time.Second)
		dials.Store(0)
		if time.Sleep(time.Minute); dials.Load() != 0 {
			t.Errorf("%d dials in a minute without a call; want none", dials.Load())
		}
	})
}
