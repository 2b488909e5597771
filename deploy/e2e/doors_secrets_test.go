//go:build e2e

package e2e

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/x509"
	"encoding/base64"
	"encoding/hex"
	"encoding/pem"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"filippo.io/age"

	"dengbei/node/identity"
)

// scanner has sslscan look at both ports with TLS.
func (d *doors) scanner(t *testing.T) {
	needs(t, "sslscan")
	for _, address := range []string{d.home.Config.Peer.Listen, d.home.Config.Web.Listen} {
		out, err := exec.CommandContext(t.Context(), "sslscan", "--no-colour", address).CombinedOutput()
		must(t, err)
		t.Logf("%s", out)
		if enabled := regexp.MustCompile(`(?m)^(\S+) +enabled`).FindAllSubmatch(out, -1); len(enabled) != 1 || string(enabled[0][1]) != "TLSv1.3" {
			t.Errorf("%s speaks %q; want TLS 1.3 alone", address, enabled)
		}
	}
}

// secrets looks for all that were used in the program, the data directories and the logs, as they are and in the usual encodings. Unlike strings(1)
// it finds those that are no text too. One that has a file of its own may stand there, for its owner alone.
func (d *doors) secrets(t *testing.T) {
	var invited struct{ Token string }
	escrow := splitEscrow(t, d.Network, d.home)
	must(t, d.CLI(t.Context(), &invited, "network", "invite", "330102", "--config", d.home.File),
		d.Alone(t.Context(), invited.Token, nil, "node", "enrol", "--config", writeConfig(t, "330102", "").File, "--token", "-"),
		escrow.present(t.Context(), d.Network, d.home), d.CLI(t.Context(), nil, "escrow", "try", "--config", d.home.File))
	token, err := identity.ParseToken(invited.Token)
	must(t, err)
	d.used["an invitation"], d.used["an invitation's secret"], d.used["the officers' password"] = invited.Token, string(token.Secret[:]), d.home.Password
	d.used["the content of the record"] = closedText
	d.useShares(t, escrow)
	for _, c := range d.Centres {
		c.Stop(t)
	}

	files := map[string][]byte{}
	for _, root := range []string{d.Path("centres"), d.Path("logs"), d.Programs.Dengbei} {
		must(t, filepath.WalkDir(root, func(path string, e fs.DirEntry, err error) error {
			if err == nil && e.Type().IsRegular() {
				files[path], err = os.ReadFile(path)
			}
			return err
		}))
	}
	for path, text := range files {
		if !slices.Contains([]string{".key", ".skey", ".password", ".session"}, filepath.Ext(path)) {
			continue
		}
		if _, err := identity.ReadPrivate(path); err != nil {
			t.Error(err)
		}
		d.used[path] = secretIn(t, text)
		delete(files, path)
	}
	// The owner's index has the text for its searches, as the owner has the repository's password: for the node's user alone.
	index := d.home.Config.Path("items")
	if info, err := os.Stat(index); err != nil || info.Mode().Perm() != 0o700 {
		t.Errorf("the item index: %v, %v; want it private", info, err)
	}
	for what, secret := range d.used {
		b := []byte(secret)
		for _, form := range []string{secret, hex.EncodeToString(b), base64.StdEncoding.EncodeToString(b[:len(b)/3*3])} {
			for path, text := range files {
				if path != what && !(secret == closedText && filepath.Dir(path) == index) && bytes.Contains(text, []byte(form)) {
					t.Errorf("%s is in %s", what, path)
				}
			}
		}
	}
	for path, text := range files {
		elsewhere := !strings.HasPrefix(path, d.home.Config.DataDir)
		if elsewhere && bytes.Contains(text, []byte(closedTitle)) || path != d.Programs.Dengbei && bytes.Contains(text, []byte(inKey)) {
			t.Errorf("a title that is not open, or a key, is in %s", path)
		}
	}
	t.Logf("%d secrets were looked for in %d files", len(d.used), len(files))
}

func (d *doors) useShares(t *testing.T, e escrowFiles) {
	var shares []identity.Share
	for i, file := range e.shares {
		text, unread := os.ReadFile(e.officers[i])
		keys, err := age.ParseIdentities(bytes.NewReader(text))
		must(t, unread, err)
		s, err := identity.ReadShare(file, keys...)
		must(t, err)
		shares, d.used[file] = append(shares, s), string(s.Value[:])
	}
	secret, err := identity.Combine(shares)
	must(t, err)
	d.used["the escrow secret"], d.used["its passphrase"] = string(secret[:]), secret.Passphrase()
}

// secretIn returns what is secret of a file: a key in PEM, or the end of anything else.
func secretIn(t *testing.T, text []byte) string {
	block, _ := pem.Decode(text)
	if block == nil {
		text = bytes.TrimSpace(text)
		return string(text[max(0, len(text)-24):])
	}
	key, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	switch key := key.(type) {
	case ed25519.PrivateKey:
		text = key.Seed()
	case *ecdsa.PrivateKey:
		text, err = key.Bytes()
	}
	must(t, err)
	return string(text)
}
