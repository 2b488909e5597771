package typed

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"slices"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
)

func TestPEM(t *testing.T) {
	certificate := func() (der, text string) {
		public, private, _ := ed25519.GenerateKey(nil)
		b, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{}, &x509.Certificate{}, public, private)
		if err != nil {
			t.Fatal(err)
		}
		return string(b), string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: b}))
	}
	a, textA := certificate()
	b, textB := certificate()
	both := textA + textB
	wide, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(both)
	for name, tt := range map[string]struct {
		give string
		want []string
	}{
		"Notepad":                     {"\uFEFF" + strings.ReplaceAll(both, "\n", "\r\n"), []string{a, b}},
		"PowerShell":                  {wide, []string{a, b}},
		"two from Notepad, joined":    {"\uFEFF" + strings.TrimSpace(textA) + "\uFEFF" + textB, []string{a, b}},
		"a comment in GBK":            {"\xB8\xF9\n\uFEFF" + both, []string{a, b}},
		"CR":                          {strings.ReplaceAll(both, "\n", "\r"), []string{a, b}},
		"indented":                    {"\u3000" + strings.ReplaceAll(both, "\n", " \n  "), []string{a, b}},
		"DER":                         {a, []string{a}},
		"DER and more is not guessed": {a + b, nil},
		"commented out":               {"# " + both, []string{b}},
		"empty":                       {"", nil},
	} {
		var got []string
		for block, rest := pem.Decode(PEM([]byte(tt.give))); block != nil; block, rest = pem.Decode(rest) {
			got = append(got, string(block.Bytes))
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s: %d certificates; want %d, unchanged", name, len(got), len(tt.want))
		}
	}
	if got := string(PEM([]byte(both))); got != both {
		t.Errorf("a clean file becomes %q", got)
	}
}
