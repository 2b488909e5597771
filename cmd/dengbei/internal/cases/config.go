package cases

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"time"
)

// Config is the section "cases" of an agent's job.
type Config struct {
	// Listen is a port on loopback, or HOST:PORT. Required.
	Listen string `yaml:"listen"`
	// Token is the file with what callers send as a bearer token. Required.
	Token string `yaml:"token_file"`
	// Certificate and Key are PEM files for TLS, which any address but loopback needs.
	Certificate string `yaml:"certificate"`
	Key         string `yaml:"key"`

	// Period is how long a case waits for others to share its record. Default: see [DefaultPeriod].
	Period time.Duration `yaml:"period"`

	// Callback is the URL that outcomes are posted to: https, or http on loopback. Default: they are only given on request.
	Callback string `yaml:"callback"`
	// Secret is the file with the key that signs them. Required with a callback.
	Secret string `yaml:"secret_file"`
	// CallbackCA is a PEM file with the authorities that may vouch for the callback's server. Default: the system's.
	CallbackCA string `yaml:"callback_ca"`
}

// DefaultPeriod is chosen by the growth of the registry: see docs/operations/planning.md.
const DefaultPeriod = time.Hour

const maxPeriod = 24 * time.Hour

// Paths returns the values that are relative to the configuration file.
func (c *Config) Paths() []*string {
	return []*string{&c.Token, &c.Certificate, &c.Key, &c.Secret, &c.CallbackCA}
}

// Check fills in defaults, and tells add what is wrong under which key.
func (c *Config) Check(add func(text, key string)) {
	if !strings.Contains(c.Listen, ":") {
		c.Listen = ":" + c.Listen
	}
	host, port, err := net.SplitHostPort(c.Listen)
	if _, errPort := strconv.ParseUint(port, 10, 16); err != nil || errPort != nil {
		add(fmt.Sprintf("listen %q: want a port such as 7500, or HOST:PORT", strings.TrimPrefix(c.Listen, ":")), "listen")
	}
	host = cmp.Or(host, "127.0.0.1")
	c.Listen = net.JoinHostPort(host, port)

	switch {
	case (c.Certificate == "") != (c.Key == ""):
		add("certificate and key go together", "certificate")
	case c.Certificate == "" && !isLoopback(host):
		add(fmt.Sprintf("listen %q is not loopback, so it needs certificate and key", c.Listen), "listen")
	}
	if c.Token == "" {
		add("token_file is missing: name a file with a long random text", "token_file")
	}

	if c.Period = cmp.Or(c.Period, DefaultPeriod); c.Period < time.Second || c.Period > maxPeriod {
		add(fmt.Sprintf("period %s: want 1s to 24h", c.Period), "period")
	}
	c.checkCallback(add)
}

func (c *Config) checkCallback(add func(text, key string)) {
	if c.Callback == "" {
		return
	}

	u, err := url.Parse(c.Callback)
	isProtected := err == nil && (u.Scheme == "https" && u.Host != "" || u.Scheme == "http" && isLoopback(u.Hostname()))
	if !isProtected {
		add("callback: want an https URL, or an http URL on loopback, since a proof has the case's description", "callback")
	}
	if c.Secret == "" {
		add("secret_file is missing: name a file with a long random text, which the callback's server has too", "callback")
	}
}

func isLoopback(host string) bool {
	address, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && address.IsLoopback()
}
