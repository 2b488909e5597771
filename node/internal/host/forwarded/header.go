// Package forwarded finds the address of a client behind trusted proxies. It takes no identity from them.
package forwarded

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"dengbei/node/identity"
)

// Proxies are the networks whose machines may report a client's address.
type Proxies []netip.Prefix

func (p Proxies) trust(a netip.Addr) bool {
	return slices.ContainsFunc(p, func(n netip.Prefix) bool { return n.Contains(a) })
}

type addrKey struct{}

// WithAddr returns the context for the requests that come from an address.
func WithAddr(ctx context.Context, from net.Addr) context.Context {
	return context.WithValue(ctx, addrKey{}, from)
}

// AddrOf returns the address of a request's client, which is an [identity.Proxied] behind a proxy.
func AddrOf(r *http.Request) net.Addr {
	if from, ok := r.Context().Value(addrKey{}).(net.Addr); ok {
		return from
	}
	from, _ := netip.ParseAddrPort(r.RemoteAddr)
	return net.TCPAddrFromAddrPort(from)
}

// Handler gives the requests of trusted proxies the address in X-Forwarded-For.
func (p Proxies) Handler(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if proxy, hops := identity.Address(r.RemoteAddr), r.Header.Values("X-Forwarded-For"); len(hops) > 0 && p.trust(proxy) {
			from := identity.Proxied{Client: netip.AddrPortFrom(p.client(proxy, hops), 0), Proxy: proxy}
			r = r.WithContext(WithAddr(r.Context(), from))
			if r.RemoteAddr = from.String(); r.TLS != nil {
				state := *r.TLS
				state.PeerCertificates = nil // the proxy's, not the client's
				r.TLS = &state
			}
		}
		next.ServeHTTP(w, r)
	})
}

// client returns the rightmost hop that is no trusted proxy. What stands left of it, or of an unreadable hop, the client may have written.
func (p Proxies) client(last netip.Addr, headers []string) netip.Addr {
	for _, hop := range slices.Backward(strings.Split(strings.Join(headers, ","), ",")) {
		hop = strings.TrimSpace(hop)
		a, err := netip.ParseAddr(strings.Trim(hop, "[]"))
		if err != nil {
			a = identity.Address(hop) // some proxies add the port
		}
		if !a.IsValid() || !p.trust(last) {
			break
		}
		last = a.Unmap().WithZone("")
	}
	return last
}

// Network returns the part of a remote address that identifies a client: an IPv6 client has a whole prefix.
func Network(remote string) string {
	ip := identity.Address(remote)
	switch {
	case ip.Is6():
		return identity.Host(ip).String()
	case ip.Is4():
		return ip.String()
	}
	return remote
}
