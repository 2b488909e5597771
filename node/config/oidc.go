package config

import (
	"net"
	"net/url"
)

// OIDC is an OpenID Connect provider, at which the node is a client with the authorization code flow.
type OIDC struct {
	// Issuer is the provider's address, exactly as its tokens state it. Empty (default): there is none.
	Issuer string `yaml:"issuer"`

	// ClientID is the name under which the node is registered there.
	ClientID string `yaml:"client_id"`

	// SecretFile has the client's secret; mode 0600.
	SecretFile string `yaml:"secret_file" is:"path"`

	// CAFile is a PEM file with the roots for the provider's certificate. Empty (default): the system's.
	CAFile string `yaml:"ca_file" is:"path"`

	// ConsoleURL is where officers open the console, such as https://dengbei.example/console/. Empty (default): at web.advertise.
	ConsoleURL string `yaml:"console_url"`
}

func (o OIDC) validate() error {
	u, err := url.Parse(o.Issuer)
	switch {
	case o == OIDC{}:
	case err != nil || !isWebAddress(o.Issuer) || u.Scheme == "http" && !net.ParseIP(u.Hostname()).IsLoopback():
		return invalid("issuer", "issuer: want https://…, or http:// at a loopback address")
	case o.ClientID == "" || o.SecretFile == "":
		return invalid("client_id", "a provider needs client_id and secret_file")
	case o.ConsoleURL != "" && !isWebAddress(o.ConsoleURL):
		return invalid("console_url", "console_url: want https://…")
	}
	return nil
}
