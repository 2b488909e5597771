//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
	"dengbei/node/logbook"
)

// TestSyslog sends the audit log to rsyslog with the manual's configuration, and kills both ends.
func TestSyslog(t *testing.T) {
	t.Parallel()
	needs(t, "rsyslogd")
	dir, address, certificate := t.TempDir(), freeAddresses(t, 1)[0], webCertificate(t)
	c := network.Start(t, programs, []network.Spec{{
		Code: "330100", Voter: true, Bare: true,
		More: fmt.Sprintf("logbook: {syslog: {server: %q, ca_file: %q, certificate_file: %[2]q, key_file: %[2]q}}\n", address, certificate),
	}}).Centres[0]
	settings, received := filepath.Join(dir, "rsyslog.conf"), filepath.Join(dir, "received")
	must(t, os.WriteFile(settings, []byte(strings.NewReplacer(
		"/etc/rsyslog.d/ca.crt", certificate, "/etc/rsyslog.d/collector.crt", certificate, "/etc/rsyslog.d/collector.key", certificate,
		`port="6514`, `address="127.0.0.1" port="`+strings.Split(address, ":")[1], "/var/log/dengbei-audit.jsonl", received,
		"%msg%", "%syslogfacility% %hostname% %app-name% %structured-data%|%msg%",
	).Replace(manualBlock(t, "operations/audit-log.md", "rsyslog"))), 0o600))

	// Each round begins without what the collector had, as if that had not reached its disk.
	for _, outage := range []func(){func() {}, func() { c.AutoApprove(t) }, func() { c.Kill(t); c.Start(t) }} {
		outage()
		want, kill := len(auditEntries(t, c)), serve(t, address, "rsyslogd", "-n", "-iNONE", "-f", settings)
		network.Until(t, 2*time.Minute, "the collector has every entry", func(context.Context) error {
			text, _ := os.ReadFile(received)
			lines := strings.Split(string(text), "\n")
			if len(lines) <= want {
				return fmt.Errorf("it has %d of %d", len(lines)-1, want)
			}
			for i, line := range lines[:want] {
				entry, ok := strings.CutPrefix(line, fmt.Sprintf(`13 330100-1 dengbei [meta sequenceId="%d"]|`, i+1))
				if e, err := logbook.Parse([]byte(entry)); !ok || err != nil || e.Number != uint64(i+1) {
					t.Fatalf("line %d is %s: %v", i+1, line, err)
				}
			}
			return nil
		})
		kill()
		must(t, os.Remove(received))
	}
}
