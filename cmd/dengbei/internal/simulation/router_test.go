//go:build e2e && linux

package simulation

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync"
)

// router carries the connections between centres, as the CONNECT proxy of each. Across a partition they fall silent, as on a cut cable:
// nothing is refused or closed. Gossip and the commands of a centre's own people do not pass here.
type router struct {
	proxies []*httptest.Server

	mu      sync.Mutex // guards apart
	apart   []string   // the codes and the peer addresses of the centres on one side
	changed sync.Cond
}

func newRouter() *router {
	r := &router{}
	r.changed.L = &r.mu
	return r
}

// proxyFor returns the address of a new proxy for a centre.
func (r *router) proxyFor(code string) string {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) { r.connect(w, code, req.Host) }))
	r.proxies = append(r.proxies, s)
	return s.Listener.Addr().String()
}

// separate cuts some centres off from the others. Without any, it ends the partition.
func (r *router) separate(centres ...*centre) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.apart = nil
	for _, c := range centres {
		r.apart = append(r.apart, c.Code, c.Config.Peer.Listen)
	}
	r.changed.Broadcast()
}

func (r *router) isSeparated() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.apart) > 0
}

func (r *router) awaitRoute(code, address string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for slices.Contains(r.apart, code) != slices.Contains(r.apart, address) {
		r.changed.Wait()
	}
}

func (r *router) connect(w http.ResponseWriter, code, address string) {
	if a, err := netip.ParseAddrPort(address); err != nil || !a.Addr().IsLoopback() {
		w.WriteHeader(http.StatusForbidden)
		return
	}
	r.awaitRoute(code, address)
	callee, err := net.Dial("tcp", address)
	if err != nil {
		w.WriteHeader(http.StatusBadGateway)
		return
	}
	defer callee.Close()
	caller, buffered, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return
	}
	pump := func(to net.Conn, from io.Reader) {
		defer to.Close()
		for buf := make([]byte, 16<<10); ; {
			n, err := from.Read(buf)
			r.awaitRoute(code, address)
			if _, unsent := to.Write(buf[:n]); err != nil || unsent != nil {
				return
			}
		}
	}
	go pump(callee, buffered)
	pump(caller, io.MultiReader(strings.NewReader("HTTP/1.1 200 OK\r\n\r\n"), callee))
}

func (r *router) close() {
	r.separate()
	for _, s := range r.proxies {
		s.Close()
	}
}
