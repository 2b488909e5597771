package config

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// PeerAddress is an address to try for another centre.
type PeerAddress struct {
	Centre  string `yaml:"centre"`  // its code
	Address string `yaml:"address"` // host:port of its peer port
}

// Syslog is a collector that gets the audit log by RFC 5424 over TLS.
type Syslog struct {
	// Server is its host:port, such as logs.example:6514. Empty (default): nothing is sent.
	Server string `yaml:"server"`

	// CAFile is a PEM file with the roots for the collector's certificate. Empty (default): the system's.
	CAFile string `yaml:"ca_file" is:"path"`

	// CertificateFile and key_file are PEM files, for a collector that asks for a client certificate.
	CertificateFile string `yaml:"certificate_file" is:"path"`
	KeyFile         string `yaml:"key_file" is:"path"` // of certificate_file; mode 0600
}

func (s Syslog) validate() error {
	if s != (Syslog{}) && !ValidAddress(s.Server) {
		return invalid("server", "syslog.server %.80q: want host:port", s.Server)
	}
	if (s.CertificateFile == "") != (s.KeyFile == "") {
		return invalid("certificate_file", "syslog.certificate_file and key_file go together")
	}
	return nil
}

// hostName wants a letter in the last label, so that a mistyped IP address is no name.
var hostName = regexp.MustCompile(`^(\w[\w-]*\.)*\w*[A-Za-z][\w-]*\.?$`)

// ValidAddress reports whether text is a host:port that can be dialled.
func ValidAddress(text string) bool {
	host, digits, err := net.SplitHostPort(text)
	port, badPort := strconv.ParseUint(digits, 10, 16)
	if err != nil || badPort != nil || port == 0 || len(text) > 255 {
		return false
	}
	if ip := net.ParseIP(host); ip != nil {
		return ip.IsLoopback() || ip.IsGlobalUnicast()
	}
	return hostName.MatchString(host)
}

// HostOf returns the host of a host:port.
func HostOf(address string) string {
	host, _, _ := net.SplitHostPort(address)
	return host
}

// LocalOnly reports whether a host:port leads every machine to itself.
func LocalOnly(address string) bool {
	host := HostOf(address)
	ip := net.ParseIP(host)
	return strings.EqualFold(host, "localhost") || ip.IsLoopback() || ip.IsUnspecified()
}

// Proxies returns trusted_proxies as networks.
func (c Config) Proxies() (all []netip.Prefix) {
	for _, text := range c.TrustedProxies {
		p, _ := netip.ParsePrefix(text) // an invalid one contains no address
		if a, err := netip.ParseAddr(text); err == nil {
			p = netip.PrefixFrom(a.Unmap(), a.Unmap().BitLen())
		}
		all = append(all, p)
	}
	return all
}

// HeaderFrom returns the networks from which the port "web" or "peer" requires the header of the PROXY protocol.
func (c Config) HeaderFrom(port string) []netip.Prefix {
	if !slices.Contains(c.ProxyProtocol, port) {
		return nil
	}
	return c.Proxies()
}

func (c Config) validateNetwork() error {
	for i, p := range c.PeerAddresses {
		twice := slices.ContainsFunc(c.PeerAddresses[:i], func(o PeerAddress) bool { return o.Centre == p.Centre })
		if twice || !code.MatchString(p.Centre) || !ValidAddress(p.Address) {
			return invalid(fmt.Sprint("peer_addresses.", i), "peer_addresses: centre %.20q at %.80q: want each code once, with host:port", p.Centre, p.Address)
		}
	}
	for i, p := range c.Proxies() {
		if p.Bits() <= 0 {
			return invalid(fmt.Sprint("trusted_proxies.", i), "trusted_proxies: %.80q: want a gateway's IP address, or a network such as 192.0.2.0/28", c.TrustedProxies[i])
		}
	}
	for _, port := range c.ProxyProtocol {
		if port != "web" && port != "peer" || len(c.TrustedProxies) == 0 {
			return invalid("proxy_protocol", "proxy_protocol %.20q: want web, peer or both, and trusted_proxies", port)
		}
	}
	faults := []error{
		below("logbook.syslog", c.Logbook.Syslog.validate()), below("signer", c.Signer.validate()), below("oidc", c.OIDC.validate()),
	}
	return cmp.Or(faults...)
}

// ValidPublicURL reports whether a URL can be printed on a paper, with a path appended.
func ValidPublicURL(text string) bool {
	u, err := url.Parse(text)
	const maxBytes = 100 // which keeps the QR code coarse
	return err == nil && u.Scheme == "https" && u.Hostname() != "" && strings.TrimSuffix(text, "/") == "https://"+u.Host && len(text) <= maxBytes
}

// LocalURL reports whether a URL leads to a host that the public cannot reach: a loopback, private, shared or link-local address, a name
// of one label, or one in a domain that is reserved for local use.
func LocalURL(text string) bool {
	u, err := url.Parse(text)
	if err != nil || u.Host == "" {
		return false
	}
	host := strings.TrimSuffix(strings.ToLower(u.Hostname()), ".")
	if ip, err := netip.ParseAddr(host); err == nil {
		shared := netip.MustParsePrefix("100.64.0.0/10") // RFC 6598
		return !ip.IsGlobalUnicast() || ip.IsPrivate() || shared.Contains(ip.Unmap())
	}
	local := func(domain string) bool { return strings.HasSuffix(host, "."+domain) }
	return !strings.Contains(host, ".") || slices.ContainsFunc([]string{"localhost", "local", "localdomain", "lan", "internal", "home.arpa"}, local)
}

func (c Config) validatePublicURL() error {
	if c.PublicURL != "" && !ValidPublicURL(c.PublicURL) {
		return invalid("public_url", "public_url %.120q: want https:// and a host, without a path", c.PublicURL)
	}
	return nil
}
