package structure

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"hash"
	"io"
	"math/big"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/digitorus/pkcs7"
	smpkcs7 "github.com/emmansun/gmsm/pkcs7"
	"github.com/emmansun/gmsm/sm2"
	"github.com/emmansun/gmsm/sm3"
	"github.com/emmansun/gmsm/smx509"

	"dengbei/registry/inspection/structure/structuretest"
	"dengbei/registry/timestamp"
)

func certificateFor(name string) *smx509.Certificate {
	return &smx509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour)}
}

// signedBy returns RSA signatures over content as programs make them, one by each of names.
func signedBy(t *testing.T, content []byte, algorithm asn1.ObjectIdentifier, attributes, detached bool, names ...string) []byte {
	t.Helper()
	s, err := pkcs7.NewSignedData(content)
	if err != nil {
		t.Fatal(err)
	}
	s.SetDigestAlgorithm(algorithm)
	add := s.SignWithoutAttr
	if attributes {
		add = s.AddSigner
	}
	for _, name := range names {
		key, err := rsa.GenerateKey(rand.Reader, 2048)
		if err != nil {
			t.Fatal(err)
		}
		template := certificateFor(name)
		der, err := smx509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
		if err != nil {
			t.Fatal(err)
		}
		cert, err := x509.ParseCertificate(der)
		if err != nil {
			t.Fatal(err)
		}
		if err := add(cert, key, pkcs7.SignerInfoConfig{}); err != nil {
			t.Fatal(err)
		}
	}
	if detached {
		s.Detach()
	}
	value, err := s.Finish()
	if err != nil {
		t.Fatal(err)
	}
	return value
}

// signedSM2 returns a signature by GB/T 35275.
func signedSM2(t *testing.T, content []byte, attributes bool) []byte {
	t.Helper()
	key, err := sm2.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := certificateFor("民政局")
	der, err := smx509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	cert, err := smx509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	s, err := smpkcs7.NewSMSignedData(content)
	if err != nil {
		t.Fatal(err)
	}
	add := s.SignWithoutAttr
	if attributes {
		add = s.AddSigner
	}
	if err := add(cert, key, smpkcs7.SignerInfoConfig{}); err != nil {
		t.Fatal(err)
	}
	s.Detach()
	value, err := s.Finish()
	if err != nil {
		t.Fatal(err)
	}
	return value
}

func sum(h hash.Hash, content []byte) []byte {
	h.Write(content)
	return h.Sum(nil)
}

func TestDetached(t *testing.T) {
	content, other := []byte("关于登记备份的通知"), []byte("关于登记备份的决定")
	sign, signers, err := structuretest.Signer("民政局")
	if err != nil {
		t.Fatal(err)
	}
	stamp, stampers, err := structuretest.Stamper()
	if err != nil {
		t.Fatal(err)
	}
	must := func(b []byte, err error) []byte {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	signature, reply := must(sign(content)), must(stamp(content))
	token, err := timestamp.ParseReply(reply)
	if err != nil {
		t.Fatal(err)
	}
	const known = "known digests are enough" // in names of rows: reading the file again fails
	for name, tt := range map[string]struct {
		value   []byte
		isStamp bool
		roots   *smx509.CertPool
		want    Code
		other   Code // if the file has other bytes
	}{
		"vouched for, " + known:           {signature, false, signers, SignatureHolds, SignatureBroken},
		"not vouched for, " + known:       {signature, false, nil, SignatureUntrusted, SignatureBroken},
		"in PEM":                          {pem.EncodeToMemory(&pem.Block{Type: "PKCS7", Bytes: signature}), false, signers, SignatureHolds, SignatureBroken},
		"in Base64":                       {[]byte(base64.StdEncoding.EncodeToString(signature) + "\r\n"), false, signers, SignatureHolds, SignatureBroken},
		"SHA-1":                           {signedBy(t, content, pkcs7.OIDDigestAlgorithmSHA1, true, true, "民政局"), false, nil, SignatureUntrusted, SignatureBroken},
		"SHA-512":                         {signedBy(t, content, pkcs7.OIDDigestAlgorithmSHA512, true, true, "民政局"), false, nil, SignatureUntrusted, SignatureBroken},
		"without attributes, " + known:    {signedBy(t, content, pkcs7.OIDDigestAlgorithmSHA256, false, true, "民政局"), false, nil, SignatureUntrusted, SignatureBroken},
		"with a copy, " + known:           {signedBy(t, content, pkcs7.OIDDigestAlgorithmSHA256, true, false, "民政局"), false, nil, SignatureUntrusted, SignatureBroken},
		"SM2, " + known:                   {signedSM2(t, content, true), false, nil, SignatureUntrusted, SignatureBroken},
		"SM2 without attributes":          {signedSM2(t, content, false), false, nil, SignatureUntrusted, SignatureBroken},
		"no signature":                    {content, false, signers, SignatureUnread, SignatureUnread},
		"stamp in its reply, " + known:    {reply, true, stampers, StampHolds, StampBroken},
		"stamp alone, " + known:           {token.Raw, true, stampers, StampHolds, StampBroken},
		"stamp not vouched for, " + known: {token.Raw, true, nil, StampUntrusted, StampBroken},
		"changed stamp, " + known:         {flipped(token.Raw, len(token.Raw)-1), true, stampers, StampBroken, StampBroken},
		"no stamp":                        {content, true, stampers, StampUnread, StampUnread},
	} {
		t.Run(name, func(t *testing.T) {
			look := func(content []byte) Remark {
				d := Detached{Value: tt.value, Over: "通知.txt", Roots: tt.roots, Read: func(to io.Writer) error {
					if strings.Contains(name, known) {
						return errors.New("it is read again")
					}
					_, err := to.Write(content)
					return err
				}, Known: map[string][]byte{"sha256": sum(sha256.New(), content), "sm3": sum(sm3.New(), content)}}
				got := d.Look(tt.isStamp)
				if len(got) != 1 {
					t.Fatalf("remarks %v", got)
				}
				return got[0]
			}
			if got := look(content); got.Code != tt.want || got.Code == SignatureHolds && (got.Params["signer"] != "民政局" || got.Params["covers"] != "通知.txt" || got.Params["time"] == "?") {
				t.Errorf("%v; want %s", got, tt.want)
			}
			if got := look(other); got.Code != tt.other || tt.other != tt.want && !strings.Contains(got.Params["problem"], "通知.txt") {
				t.Errorf("over other bytes: %v; want %s that names them", got, tt.other)
			}
		})
	}
}

// TestSignedByMany: each signature of several is judged by itself.
func TestSignedByMany(t *testing.T) {
	content := []byte("联合发文")
	d := Detached{Value: signedBy(t, content, pkcs7.OIDDigestAlgorithmSHA256, true, true, "民政局", "财政局"), Over: "a", Known: map[string][]byte{"sha256": sum(sha256.New(), content)}}
	got := d.Look(false)
	if len(got) != 2 || got[0].Code != SignatureUntrusted || got[0].Params["signer"] != "民政局" || got[1].Code != SignatureUntrusted || got[1].Params["signer"] != "财政局" {
		t.Errorf("Look = %v; want both signers", got)
	}
	s := signature{}
	if got := s.each(d.Value, 1, nil); len(got) != 1 || got[0].Code != SignatureUnread {
		t.Errorf("with one signer at most: %v", got)
	}
}

// FuzzDetached looks for bytes that trip what reads signatures and time-stamps in files of their own.
func FuzzDetached(f *testing.F) {
	sign, roots, err := structuretest.Signer("a")
	if err != nil {
		f.Fatal(err)
	}
	stamp, _, err := structuretest.Stamper()
	if err != nil {
		f.Fatal(err)
	}
	for isStamp, value := range map[bool]func([]byte) ([]byte, error){false: sign, true: stamp} {
		b, err := value(nil)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b, isStamp)
	}
	f.Fuzz(func(t *testing.T, b []byte, isStamp bool) {
		d := Detached{Value: b, Over: "a", Roots: roots, Read: func(io.Writer) error { return nil }}
		for _, r := range d.Look(isStamp) {
			if !slices.Contains(Codes(), r.Code) {
				t.Fatalf("remark %v is not among the codes", r)
			}
		}
	})
}
