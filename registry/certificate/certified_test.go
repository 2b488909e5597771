package certificate

import (
	"cmp"
	"crypto/rand"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/base64"
	"errors"
	"math/big"
	"strings"
	"testing"
	"time"

	"github.com/emmansun/gmsm/pkcs7"
	"github.com/emmansun/gmsm/sm2"
	"github.com/emmansun/gmsm/smx509"

	"dengbei/registry/tlog"
)

func inYear(y int) time.Time { return time.Date(y, 1, 1, 0, 0, 0, 0, time.UTC) }

// issued is an X.509 certificate with its key.
type issued struct {
	t    testing.TB
	cert *smx509.Certificate
	key  *sm2.PrivateKey
}

// issue makes a certificate that is valid from 2030 to 2040. Without a key of its own, ca makes a root.
func (ca issued) issue(name string, usage smx509.KeyUsage, more ...pkix.Extension) issued {
	key, errKey := sm2.GenerateKey(rand.Reader)
	template := &smx509.Certificate{SerialNumber: new(big.Int).SetBytes([]byte(name)), Subject: pkix.Name{CommonName: name}, NotBefore: inYear(2030),
		NotAfter: inYear(2040), KeyUsage: usage, BasicConstraintsValid: true, IsCA: usage&smx509.KeyUsageCertSign != 0, ExtraExtensions: more}
	der, errCreate := smx509.CreateCertificate(rand.Reader, template, cmp.Or(ca.cert, template), key.Public(), cmp.Or(ca.key, key))
	cert, err := parseCertificate(der)
	if err := errors.Join(errKey, errCreate, err); err != nil {
		ca.t.Fatal(err)
	}
	return issued{ca.t, cert, key}
}

func (ca issued) list(year int, revoked ...smx509.RevocationListEntry) []*smx509.RevocationList {
	der, errCreate := smx509.CreateRevocationList(rand.Reader,
		&smx509.RevocationList{Number: big.NewInt(1), ThisUpdate: inYear(year), NextUpdate: inYear(year + 1), RevokedCertificateEntries: revoked}, ca.cert, ca.key)
	lists, err := ParseCRLs(der)
	if err := errors.Join(errCreate, err); err != nil {
		ca.t.Fatal(err)
	}
	return lists
}

func (c issued) revoked(year int, more ...pkix.Extension) smx509.RevocationListEntry {
	return smx509.RevocationListEntry{SerialNumber: c.cert.SerialNumber, RevocationTime: inYear(year), ExtraExtensions: more}
}

func TestCheckChain(t *testing.T) {
	const ofCA = smx509.KeyUsageCertSign | smx509.KeyUsageCRLSign
	root, twin := issued{t: t}.issue("root", ofCA), issued{t: t}.issue("root", ofCA)
	ca := root.issue("ca", ofCA)
	leaf, encrypting := ca.issue("档案局", smx509.KeyUsageDigitalSignature), ca.issue("加密", smx509.KeyUsageKeyEncipherment)
	day, _ := asn1.MarshalWithParams(inYear(2033), "generalized")
	stolen := pkix.Extension{Id: asn1.ObjectIdentifier{2, 5, 29, 24}, Value: day}
	for name, tt := range map[string]struct {
		signer, root issued
		year         int
		unchecked    bool
		lists        []*smx509.RevocationList
		want         error
	}{
		"no list":                        {},
		"another root of that name":      {root: twin, want: ErrRefused},
		"a key for encryption":           {signer: encrypting, want: ErrNoChain},
		"signed before it was certified": {year: 2029},
		"signed after it ended":          {year: 2041, want: ErrRefused},
		"not listed":                     {lists: ca.list(2037, encrypting.revoked(2031))},
		"revoked before the time-stamp":  {lists: ca.list(2037, leaf.revoked(2034)), want: ErrRevoked},
		"revoked after it":               {lists: ca.list(2037, leaf.revoked(2036))},
		"revoked after an unchecked one": {lists: ca.list(2037, leaf.revoked(2036)), unchecked: true, want: ErrRevoked},
		"stolen before, revoked after":   {lists: ca.list(2037, leaf.revoked(2036, stolen)), want: ErrRevoked},
		"the CA is revoked":              {lists: append(ca.list(2037), root.list(2037, ca.revoked(2034))...), want: ErrRevoked},
		"an old list":                    {lists: ca.list(2031), want: ErrCRL},
		"a list from after its end":      {lists: ca.list(2041), want: ErrCRL},
		"a forged list":                  {lists: twin.issue("ca", ofCA).list(2037), want: ErrCRL},
	} {
		pair, _ := cmp.Or(tt.signer, leaf).key.ECDH()
		vkey, _ := tlog.VerifierKeyOf("authority", pair.PublicKey().Bytes())
		v := Verified{SM2Key: vkey, RegisteredAt: inYear(2032), Times: []Time{{Before: inYear(cmp.Or(tt.year, 2035)), Checked: !tt.unchecked}}}
		got, err := v.CheckChain(X509{root.cert, encrypting.cert, ca.cert, leaf.cert}, Trust{X509{cmp.Or(tt.root, root).cert}, tt.lists})
		if !errors.Is(err, tt.want) || err == nil && (got.Name != "档案局" || got.CRLAt.IsZero() != (tt.lists == nil)) {
			t.Errorf("%s: %+v, %v; want %v", name, got, err, tt.want)
		}
	}
}

func TestParseX509(t *testing.T) {
	c := issued{t: t}.issue("root", 0).cert
	text := string(X509{c}.PEM())
	bundle, _ := pkcs7.DegenerateCertificate(c.Raw)
	for file, want := range map[string]int{
		text + text: 2, "\uFEFF" + strings.ReplaceAll(text, "\n", "\r\n"): 1, string(c.Raw): 1, string(bundle): 1, base64.StdEncoding.EncodeToString(c.Raw): 1,
		"": 0, text + text[:200]: 0, string(c.Raw[:100]): 0, strings.Repeat(text, 3000): 0,
		// The library's reader panics on the first of these, and needs minutes for the second.
		"MIE=": 0, base64.StdEncoding.EncodeToString([]byte(strings.Repeat("\x30\x80", 150_000) + "\x05\x00" + strings.Repeat("\x00\x00", 150_000))): 0,
	} {
		if got, err := ParseX509([]byte(file)); len(got) != want || (err == nil) != (want > 0) {
			t.Errorf("%.40q: %d certificates, %v; want %d", file, len(got), err, want)
		}
	}
}

func FuzzParseX509(f *testing.F) {
	root := issued{t: f}.issue("root", smx509.KeyUsageCertSign|smx509.KeyUsageCRLSign)
	bundle, _ := pkcs7.DegenerateCertificate(root.cert.Raw)
	for _, seed := range [][]byte{root.cert.Raw, X509{root.cert}.PEM(), bundle, root.list(2031, root.revoked(2030))[0].Raw} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, der []byte) {
		for _, file := range [][]byte{der, base64.StdEncoding.AppendEncode(nil, der)} {
			if all, err := ParseX509(file); err == nil {
				if again, err := ParseX509(all.PEM()); err != nil || len(again) != len(all) {
					t.Errorf("%d certificates are read again as %d: %v", len(all), len(again), err)
				}
			}
			lists, err := ParseCRLs(file)
			if err == nil && len(lists) == 0 {
				t.Error("neither a list nor an error")
			}
			for _, l := range newCRLSet(lists, nil).lists {
				if l.entryFor(root.cert); l.reasonsFor(root.cert)&^allReasons != 0 {
					t.Error("a list covers an unknown reason")
				}
			}
		}
	})
}
