package node

import (
	"bytes"
	"crypto/ed25519"
	"encoding/pem"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
)

// damages are what happens to a file.
var damages = map[string]func(path string) error{
	"a flipped bit": func(path string) error {
		b, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		at := len(b) - 10
		switch {
		case bytes.HasPrefix(b, []byte("-----")): // inside the secret, where any value is a valid key
			block, _ := pem.Decode(b)
			block.Bytes[40] ^= 1
			return os.WriteFile(path, pem.EncodeToMemory(block), 0o600)
		case bytes.HasPrefix(b, []byte("{")):
			at = bytes.Index(b, []byte("registrar"))
		case strings.HasSuffix(path, ".pb"):
			at = bytes.LastIndex(b, []byte(fixture.Origin))
		}
		b[at] ^= 1
		return os.WriteFile(path, b, 0o600)
	},
	"zeros": func(path string) error {
		info, err := os.Stat(path)
		if err != nil {
			return err
		}
		return os.WriteFile(path, make([]byte, info.Size()), 0o600)
	},
	"truncation": func(path string) error { return os.Truncate(path, 20) },
	"deletion":   os.Remove,
}

const passwordFile = "keys/repository-" + fixture.Owned + ".password"

// newKeyedCentre returns a centre that has every kind of key file.
func newKeyedCentre(t *testing.T) *testCentre {
	t.Helper()
	c := newTestCentre(t, func(cfg *config.Config) { cfg.AuthoritySM2 = true })
	if err := errors.Join(c.firstAccounts(), c.services.Cluster.TendKeysOnce(t.Context())); err != nil {
		t.Fatal(err)
	}
	c.Accepted(t, "content")
	c.Register(t)
	if faults := c.keyFaults(t); faults != "" {
		t.Fatalf("a sound centre: %s", faults)
	}
	return c
}

// keyFaults checks twice, as a node does within a minute, and returns the alarms about key files.
func (c *testCentre) keyFaults(t *testing.T) string {
	t.Helper()
	if err := errors.Join(c.services.Integrity.Check(t.Context()), c.services.Integrity.Check(t.Context())); err != nil {
		t.Fatal(err)
	}
	var texts []string
	for _, a := range c.allAlarms(time.Now()) {
		if a.Kind == alarm.KeyFile {
			texts = append(texts, a.Text)
		}
	}
	return strings.Join(texts, "\n")
}

// eachDamage damages each file in each way, calls check, and puts the file back.
func (c *testCentre) eachDamage(t *testing.T, files []string, check func(t *testing.T, path string, whole []byte)) {
	for _, file := range files {
		for how, damage := range damages {
			t.Run(file+"/"+how, func(t *testing.T) {
				path := c.cfg.Path(file)
				whole, err := os.ReadFile(path)
				if err := errors.Join(err, damage(path)); err != nil {
					t.Fatal(err)
				}
				check(t, path, whole)
				if err := os.WriteFile(path, whole, 0o600); err != nil {
					t.Fatal(err)
				}
			})
		}
	}
}

func TestRunningNodeRepairsItsKeyFiles(t *testing.T) {
	t.Parallel()
	c := newKeyedCentre(t)
	files := []string{"keys/authority.key", "keys/authority-sm2.key", "keys/receipt.key", "keys/cosigner.key", "keys/sealing.key", passwordFile, "accounts.json"}
	c.eachDamage(t, files, func(t *testing.T, path string, whole []byte) {
		faults := c.keyFaults(t)
		if now, err := os.ReadFile(path); err != nil || !bytes.Equal(now, whole) || faults != "" {
			t.Errorf("the file is as before: %t, %v, faults %q; want it repaired", bytes.Equal(now, whole), err, faults)
		}
		if all := c.incidentTexts(); !strings.Contains(strings.Join(all, "\n"), path) {
			t.Errorf("alarms %q; want one that names the file", all)
		}
	})
}

func TestRunningNodeNamesWhatItCouldNotStartWith(t *testing.T) {
	t.Parallel()
	c := newKeyedCentre(t)
	c.eachDamage(t, []string{"credentials/node.key", "credentials/node.crt", "ca/ca.key", "network.pb"}, func(t *testing.T, path string, _ []byte) {
		if faults := c.keyFaults(t); !strings.Contains(faults, filepath.Dir(path)) || !strings.Contains(faults, "back") {
			t.Errorf("faults %q; want the file and the remedy", faults)
		}
	})
	if faults := c.keyFaults(t); faults != "" {
		t.Errorf("with all files back: %s", faults)
	}
}

// What was damaged while the node was off cannot be repaired from memory. It is named, and nothing is signed or escrowed with it.
func TestKeyFilesDamagedBeforeTheStartAreNamed(t *testing.T) {
	t.Parallel()
	c := newKeyedCentre(t)
	files := []string{"keys/authority.key", "keys/authority-sm2.key", "keys/receipt.key", "keys/cosigner.key", "keys/sealing.key", passwordFile}
	c.eachDamage(t, files, func(t *testing.T, path string, whole []byte) {
		keys, err := keyring.Load(c.cfg, fixture.Origin, c.registeredMember)
		if err != nil {
			if !strings.Contains(err.Error(), path) || !strings.Contains(err.Error(), "put the file back") {
				t.Errorf("the start fails with %q; want the file and the remedy", err)
			}
			return
		}
		c.keys = keys
		c.rewire(t)
		faults := c.keyFaults(t)
		if recovering, _ := c.base.Repos.Recovering(); !recovering && !strings.Contains(faults, path) { // a missing password is that of a lost centre
			t.Errorf("faults %q; want the file named", faults)
		}
		if now, err := keys.Signing(); err == nil && !bytes.Equal(now.Receipt.Public().(ed25519.PublicKey), c.registeredMember().GetReceiptKey()) {
			t.Error("receipts are signed with a key that the registry does not know")
		}
		if err := c.Escrow(t.Context(), identity.Secret{1}, 2, 3); err == nil {
			t.Error("the damaged keys were escrowed")
		}
		// An operator puts the file back: the wrong key in memory must not replace it.
		if err := os.WriteFile(path, whole, 0o600); err != nil {
			t.Fatal(err)
		}
		c.keyFaults(t)
		if now, err := os.ReadFile(path); err != nil || !bytes.Equal(now, whole) {
			t.Errorf("the file that was put back has changed: %v", err)
		}
	})
}

func TestAccountsThatAreGoneRaiseAnAlarm(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	if err := c.firstAccounts(); err != nil || len(c.incidentTexts()) > 0 {
		t.Fatalf("the first start: %v, alarms %q", err, c.incidentTexts())
	}
	path := c.cfg.Path("accounts.json")
	if err := errors.Join(c.registerLogbook(t.Context(), c.logbook.End()), os.Remove(path), c.openAccounts(), c.firstAccounts()); err != nil {
		t.Fatal(err)
	}
	if all := c.incidentTexts(); len(all) != 1 || !strings.Contains(all[0], path) {
		t.Errorf("alarms %q; want one that names the file", all)
	}
}

func TestErrorsSayThatTheCAIsAway(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	other := c.enrolled(t, "330100", "127.0.0.1:1") // where nothing listens
	csr, err := cluster.RequestFor(other.cfg, "unit")
	if err != nil {
		t.Fatal(err)
	}
	_, issue := other.services.Cluster.Issue(t.Context(), csr, "unit", identity.Registrant)
	_, renew := other.services.Cluster.AskForRenewal(t.Context(), csr)
	for _, err := range []error{issue, renew} {
		if rpc.ReasonOf(err) != "CENTRE_AWAY" || !strings.Contains(err.Error(), "CA is at centre 330000-1") {
			t.Errorf("%v (%s); want to hear that the centre with the CA is away", err, rpc.ReasonOf(err))
		}
	}
}

// The remedy that the alarms name works.
func TestEscrowBringsDamagedSecretsBack(t *testing.T) {
	t.Parallel()
	c := newKeyedCentre(t)
	id := c.Accepted(t, "a title deed")
	c.Register(t)
	c.Certify(t)
	secret, _, err := identity.Split("test", "330000", 3, 2)
	if err := errors.Join(err, c.Escrow(t.Context(), secret, 2, 3), os.Remove(c.cfg.Path(passwordFile)), os.Remove(c.cfg.Path("keys", "sealing.key"))); err != nil {
		t.Fatal(err)
	}
	c.ReloadKeys(t)
	if faults := c.keyFaults(t); !strings.Contains(faults, "sealing.key") {
		t.Errorf("faults %q; want the sealing key named", faults)
	}
	report, err := c.Recover(t.Context(), &secret, nil, servicetest.Quiet)
	if err != nil || len(report.GetLost())+len(report.GetMismatches()) > 0 {
		t.Fatalf("Recover = %v, %v; want everything back", report, err)
	}
	if faults := c.keyFaults(t); faults != "" {
		t.Errorf("after the recovery: %s", faults)
	}
	c.Readable(t, id, "a title deed")
}
