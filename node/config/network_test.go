package config

import "testing"

func TestNetworkKeys(t *testing.T) {
	for text, valid := range map[string]bool{
		"trusted_proxies: [192.0.2.5, '2001:db8::/64']\nproxy_protocol: web": true,
		"peer_addresses: {centre: 330100, address: 'da-1.example:7400'}":     true,
		"trusted_proxies: 0.0.0.0/0":                                         false,
		"trusted_proxies: gateway.example":                                   false,
		"proxy_protocol: web":                                                false,
		"peer_addresses: {centre: 330100, address: '192.0.2.300:7400'}":      false,
		"peer_addresses: {centre: 330100, address: '[fe80::1]:7400'}":        false,
		"peer_addresses: {centre: 330100, address: 192.0.2.3}":               false,
		"logbook: {syslog: {ca_file: ca.crt}}":                               false,
		"logbook: {syslog: {server: 'logs:6514', key_file: k}}":              false,
	} {
		if _, err := fromText("/node.yaml", "data_dir: d\ncentre: '330102'\n"+text); (err == nil) != valid {
			t.Errorf("%s: %v; want valid: %t", text, err, valid)
		}
	}
}
