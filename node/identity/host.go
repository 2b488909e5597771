package identity

import (
	"net/netip"
)

// Address returns the IP address in "host:port", the zero value if there is none.
func Address(hostPort string) netip.Addr {
	a, _ := netip.ParseAddrPort(hostPort)
	return a.Addr().Unmap().WithZone("")
}

// Host returns the addresses that count as one machine: one of IPv4, and the 2⁶⁴ that a machine with IPv6 can choose from.
func Host(a netip.Addr) netip.Prefix { return netip.PrefixFrom(a, min(a.BitLen(), 64)).Masked() }
