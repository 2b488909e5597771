// Package weburl writes the address of a web port as browsers do (RFC 3986, 6.2.2.1 and 6.2.3; RFC 5952). Identity providers compare such
// addresses as strings, and so does the check of a request's origin.
package weburl

import (
	"net"
	"net/http"
	"net/netip"
	"strings"
)

// Origin returns the URL of a host:port under HTTPS, without a path.
func Origin(address string) string { return "https://" + authority(address) }

// authority has the host in lower case, an IPv6 address in its shortest form, and no port 443.
func authority(address string) string {
	host, port, err := net.SplitHostPort(address)
	if err != nil { // it has no port
		host = strings.Trim(address, "[]")
	}
	host = strings.ToLower(host)
	if ip, err := netip.ParseAddr(host); err == nil && ip.Is6() {
		host = "[" + ip.String() + "]"
	}
	if port = strings.TrimLeft(port, "0"); port == "" || port == "443" {
		return host
	}
	return host + ":" + port
}

// Handler gives requests over HTTPS their host in that form. A gateway may pass it on with port 443, which no Origin header has.
func Handler(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r = r.WithContext(r.Context())
		r.Host = authority(r.Host)
		next.ServeHTTP(w, r)
	})
}
