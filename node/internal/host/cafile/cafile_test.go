package cafile

import (
	"bytes"
	"crypto"
	"crypto/ed25519"
	"crypto/rand"
	"encoding/pem"
	"fmt"
	"math/big"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/emmansun/gmsm/sm2"
	"github.com/emmansun/gmsm/smx509"

	"dengbei/chunkstore/chunktest"
)

func TestRead(t *testing.T) {
	issue := func(key crypto.Signer) []byte {
		template := &smx509.Certificate{SerialNumber: big.NewInt(0x55)}
		der, err := smx509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
		chunktest.Must(t, err)
		return der
	}
	encode := func(der []byte) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
	}
	key, err := sm2.GenerateKey(rand.Reader)
	chunktest.Must(t, err)
	der := issue(ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)))
	sound, withSM2 := encode(der), encode(issue(key))

	for _, tt := range []struct{ name, text, want string }{
		{"DER", string(der), "<nil>"},
		{"with a comment and a key", "# 根证书\n" + sound + strings.ReplaceAll(sound, "CERTIFICATE", "PRIVATE KEY"), "<nil>"},
		{"with SM2", withSM2 + sound, "<nil>"},
		{"with a negative serial", encode(bytes.Replace(der, []byte{2, 1, 0x55}, []byte{2, 1, 0x95}, 1)) + sound, "<nil>"},
		{"only SM2", withSM2, "no certificate"},
		{"empty", "", "no certificate"},
		{"bytes are missing", sound + encode(der[:100]), "certificate 2 is damaged"},
		{"no base64", sound[:50] + "?" + sound[51:] + sound, "damaged"},
		{"no end", sound + sound[:100], "damaged"},
		{"no beginning", sound[100:] + sound, "damaged"},
	} {
		path := filepath.Join(t.TempDir(), "ca.crt")
		chunktest.Must(t, os.WriteFile(path, []byte(tt.text), 0o600))
		if _, err := Read(path); !strings.Contains(fmt.Sprint(err), tt.want) {
			t.Errorf("%s: Read = %v; want %s", tt.name, err, tt.want)
		}
	}
}
