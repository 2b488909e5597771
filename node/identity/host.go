package identity

import (
	"net"
	"net/netip"
	"sync"
)

// Address returns the IP address in "host:port", the zero value if there is none.
func Address(hostPort string) netip.Addr {
	a, _ := netip.ParseAddrPort(hostPort)
	return a.Addr().Unmap().WithZone("")
}

// Host returns the addresses that count as one machine: one of IPv4, and the 2⁶⁴ that a machine with IPv6 can choose from.
func Host(a netip.Addr) netip.Prefix { return netip.PrefixFrom(a, min(a.BitLen(), 64)).Masked() }

// LimitHosts returns a listener that closes the connections of a host which has so many open already, so that one host cannot take all.
func LimitHosts(l net.Listener, each int) net.Listener {
	return &hostListener{Listener: l, each: each, open: map[netip.Prefix]int{}}
}

type hostListener struct {
	net.Listener
	each int

	mu   sync.Mutex // guards open
	open map[netip.Prefix]int
}

// Accept implements [net.Listener].
func (l *hostListener) Accept() (net.Conn, error) {
	for {
		c, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		host := hostOf(c)
		counted := &hostConn{c, sync.OnceFunc(func() { l.count(host, -1) })}
		if l.count(host, 1) <= l.each {
			return counted, nil
		}
		_ = counted.Close() // nothing was written
	}
}

func (l *hostListener) count(host netip.Prefix, n int) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.open[host] += n; l.open[host] == 0 {
		delete(l.open, host)
	}
	return l.open[host]
}

type hostConn struct {
	net.Conn
	closed func()
}

// Close implements [net.Conn].
func (c *hostConn) Close() error {
	c.closed()
	return c.Conn.Close()
}

func hostOf(c net.Conn) netip.Prefix { return Host(Address(c.RemoteAddr().String())) }
