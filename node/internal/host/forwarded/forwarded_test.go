package forwarded

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dengbei/node/identity"
)

func TestHandler(t *testing.T) {
	for _, tt := range []struct {
		name, from  string
		headers     []string
		client, via string
	}{
		{"a stranger's header", "198.51.100.1:9", []string{"203.0.113.7"}, "198.51.100.1:9", ""},
		{"no header", "192.0.2.5:9", nil, "192.0.2.5:9", ""},
		{"a forged hop", "192.0.2.5:9", []string{"203.0.113.1, 203.0.113.7"}, "203.0.113.7:0", "192.0.2.5"},
		{"two proxies and two lines", "192.0.2.5:9", []string{"203.0.113.1", "203.0.113.7:51000,192.0.2.6"}, "203.0.113.7:0", "192.0.2.5"},
		{"IPv6", "[::ffff:192.0.2.5]:9", []string{"[2001:db8::1]"}, "[2001:db8::1]:0", "192.0.2.5"},
		{"an unreadable hop", "192.0.2.5:9", []string{"203.0.113.1, unknown"}, "192.0.2.5:0", "192.0.2.5"},
	} {
		r := httptest.NewRequest(http.MethodGet, "/", nil)
		r.RemoteAddr, r.Header["X-Forwarded-For"], r.TLS = tt.from, tt.headers, &tls.ConnectionState{PeerCertificates: []*x509.Certificate{{}}}
		Proxies{netip.MustParsePrefix("192.0.2.0/28")}.Handler(http.HandlerFunc(func(_ http.ResponseWriter, seen *http.Request) { r = seen })).ServeHTTP(nil, r)
		if via := identity.Via(AddrOf(r)); r.RemoteAddr != tt.client || via != tt.via || (r.TLS.PeerCertificates == nil) != (tt.via != "") {
			t.Errorf("%s: %s via %q with %d certificates; want %s via %q", tt.name, r.RemoteAddr, via, len(r.TLS.PeerCertificates), tt.client, tt.via)
		}
	}
}

func TestNetwork(t *testing.T) {
	for give, want := range map[string]string{
		"192.0.2.7:1234": "192.0.2.7", "[::ffff:192.0.2.7]:1": "192.0.2.7", "[2001:db8:1:2:3:4:5:6]:1": "2001:db8:1:2::/64", "@": "@",
	} {
		if got := Network(give); got != want {
			t.Errorf("Network(%s) = %s; want %s", give, got, want)
		}
	}
}

func TestListener(t *testing.T) {
	const v1, v2 = "PROXY TCP4 203.0.113.7 192.0.2.10 9 443\r\n", "\r\n\r\n\x00\r\nQUIT\n\x21\x11\x00\x0c\xcb\x00\x71\x07\xc0\x00\x02\x0a\x00\x09\x01\xbb"
	inner, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	log, err := os.Create(filepath.Join(t.TempDir(), "log")) // the listener's goroutines write it
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	l := Proxies{netip.MustParsePrefix("127.0.0.5/32")}.Listener(inner, slog.New(slog.NewTextHandler(log, nil)))
	defer l.Close()
	send := func(from, text string) net.Conn {
		c, err := (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}).Dial("tcp", l.Addr().String())
		if err == nil {
			_, err = io.WriteString(c, text)
		}
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	defer send("127.0.0.5", "").Close() // neither holds up the others
	defer send("127.0.0.5", "PROXY TCP4 nonsense\r\n").Close()
	for _, text := range []string{"\x16\x03\x01 TLS", "POST / HTTP/1.1\r\n", "\r\n" + v1} {
		c := send("127.0.0.5", text)
		defer c.Close()
		_ = c.SetReadDeadline(time.Now().Add(time.Minute))
		if _, err := c.Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatalf("%q without a header is not refused: %v", text, err)
		}
	}
	if logged, err := os.ReadFile(log.Name()); !strings.Contains(string(logged), "no PROXY header") {
		t.Errorf("the log has %q: %v", logged, err)
	}
	const checkV1, checkV2 = "PROXY UNKNOWN\r\n", "\r\n\r\n\x00\r\nQUIT\n\x20\x00\x00\x00" // the gateway's own connections
	for _, tt := range []struct{ from, header, client, rest string }{
		{"127.0.0.5", v1, "203.0.113.7", ""}, {"127.0.0.5", v2, "203.0.113.7", ""},
		{"127.0.0.5", checkV1, "127.0.0.5", ""}, {"127.0.0.5", checkV2, "127.0.0.5", ""},
		{"127.0.0.6", "", "127.0.0.6", ""}, {"127.0.0.6", v1, "127.0.0.6", v1},
	} {
		send(tt.from, tt.header+"hello").Close()
		c, err := l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		rest, err := io.ReadAll(c)
		if errors.Join(err, c.Close()) != nil || identity.Address(c.RemoteAddr().String()).String() != tt.client || string(rest) != tt.rest+"hello" {
			t.Errorf("%q from %s: %s sends %q: %v", tt.header, tt.from, c.RemoteAddr(), rest, err)
		}
	}
}

// FuzzClient checks that nothing a client writes into the header changes the address that the proxy has appended.
func FuzzClient(f *testing.F) {
	for _, seed := range []string{"203.0.113.1", "192.0.2.6, [2001:db8::1]:80", "unknown,,fe80::1%eth0"} {
		f.Add(seed)
	}
	proxies, want := Proxies{netip.MustParsePrefix("192.0.2.0/24")}, netip.MustParseAddr("203.0.113.7")
	f.Fuzz(func(t *testing.T, written string) {
		if got := proxies.client(netip.MustParseAddr("192.0.2.5"), []string{written + ", 203.0.113.7"}); got != want {
			t.Errorf("the client is %s, want %s", got, want)
		}
	})
}
