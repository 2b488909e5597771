package config

import (
	"strings"
	"testing"
)

func TestLocalURL(t *testing.T) {
	for hosts, want := range map[string]bool{
		"127.0.0.1:7443 [::1] 0.0.0.0 10.1.2.3 172.16.0.1 192.168.1.5:7443 [::ffff:192.168.1.5] [fd00::1] 100.64.0.1": true,
		"169.254.1.1 [fe80::1%25eth0] localhost Dengbei:7443 dengbei. dengbei.LOCAL a.localhost dengbei.lan":          true,
		"dengbei.example.gov.cn local.example.cn:7443 192.0.2.10 172.32.0.1 [2001:db8::1]":                            false,
	} {
		for host := range strings.FieldsSeq(hosts) {
			if got := LocalURL("https://" + host + "/verify"); got != want {
				t.Errorf("LocalURL of %s = %v; want %v", host, got, want)
			}
		}
	}
	if LocalURL("") {
		t.Error("a paper without an address has a local one")
	}
}
