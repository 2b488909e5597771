package identity

import (
	"net"
	"net/netip"
)

// Proxied is the address of a client as a trusted proxy has reported it.
type Proxied struct {
	Client netip.AddrPort // the port is 0 if the proxy has not told it
	Proxy  netip.Addr
}

// Network implements [net.Addr].
func (Proxied) Network() string { return "tcp" }

// String returns the client's address.
func (p Proxied) String() string { return p.Client.String() }

// Via returns the IP address of the proxy that has reported an address, or "".
func Via(a net.Addr) string {
	if p, ok := a.(Proxied); ok {
		return p.Proxy.String()
	}
	return ""
}
