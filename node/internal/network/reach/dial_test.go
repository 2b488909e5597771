package reach

import (
	"net"
	"testing"

	"google.golang.org/grpc/peer"
)

func TestMayDial(t *testing.T) {
	for address, want := range map[string][2]bool{ // for a caller on this machine, and for another
		"192.0.2.41:7400": {true, true}, "127.0.0.1:7400": {true, false}, "localhost:7400": {true, false}, "[::ffff:127.0.0.1]:7400": {true, false},
		"0.0.0.0:7400": {true, false}, "169.254.0.9:80": {}, "[fe80::1]:7400": {}, "224.0.0.1:7400": {}, ":7400": {}, "2130706433:7400": {}, "a\r\nb:1": {},
	} {
		for i, caller := range []string{"127.0.0.1", "192.0.2.41"} {
			ctx := peer.NewContext(t.Context(), &peer.Peer{Addr: &net.TCPAddr{IP: net.ParseIP(caller)}})
			if got := mayDial(ctx, address); got != want[i] {
				t.Errorf("%q for %s: %t", address, caller, got)
			}
		}
	}
}
