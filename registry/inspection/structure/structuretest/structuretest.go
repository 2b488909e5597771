// Package structuretest makes signed, sealed and stamped files for tests, as far as possible by other code than that which checks them.
package structuretest

import (
	"archive/zip"
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"math/big"
	"strings"
	"time"

	"github.com/digitorus/pkcs7"
	"github.com/emmansun/gmsm/sm2"
	"github.com/emmansun/gmsm/sm3"
	"github.com/emmansun/gmsm/smx509"
	"golang.org/x/crypto/cryptobyte"
	"golang.org/x/crypto/cryptobyte/asn1"

	"dengbei/registry/timestamp"
	"dengbei/registry/timestamp/timestamptest"
)

func template(name string) *smx509.Certificate {
	return &smx509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(24 * time.Hour),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: smx509.KeyUsageCertSign | smx509.KeyUsageDigitalSignature}
}

// pdfRoom is how many bytes a signature in a PDF may take.
const pdfRoom = 8 << 10

// PDF returns a PDF of one empty page whose signature dictionary holds what sign makes of the bytes that it covers.
func PDF(subFilter string, sign func(covered []byte) ([]byte, error)) ([]byte, error) {
	const gap = "0000000000"
	objects := []string{
		"<</Type/Catalog/Pages 2 0 R/AcroForm<</Fields[4 0 R]/SigFlags 3>>>>",
		"<</Type/Pages/Kids[3 0 R]/Count 1>>",
		"<</Type/Page/Parent 2 0 R/MediaBox[0 0 200 200]/Resources<<>>/Annots[4 0 R]>>",
		"<</Type/Annot/Subtype/Widget/FT/Sig/T(seal)/V 5 0 R/Rect[0 0 0 0]/F 132/P 3 0 R>>",
		"<</Type/Sig/Filter/Adobe.PPKLite/SubFilter/" + subFilter + "/ByteRange[0 " + gap + " " + gap + " " + gap + "]/Contents<" + strings.Repeat("0", 2*pdfRoom) + ">>>",
	}
	var b bytes.Buffer
	b.WriteString("%PDF-1.7\n%\xe2\xe3\xcf\xd3\n")
	var table strings.Builder
	fmt.Fprintf(&table, "xref\n0 %d\n0000000000 65535 f \n", len(objects)+1)
	for i, o := range objects {
		fmt.Fprintf(&table, "%010d 00000 n \n", b.Len())
		fmt.Fprintf(&b, "%d 0 obj\n%s\nendobj\n", i+1, o)
	}
	at := b.Len()
	fmt.Fprintf(&b, "%strailer\n<</Size %d/Root 1 0 R/ID[<00><00>]>>\nstartxref\n%d\n%%%%EOF\n", table.String(), len(objects)+1, at)
	file := b.Bytes()
	from := bytes.Index(file, []byte("/Contents<")) + len("/Contents")
	to := from + 2*pdfRoom + 2
	ranges := fmt.Sprintf("[0 %010d %010d %010d]", from, to, len(file)-to)
	copy(file[bytes.Index(file, []byte("[0 "+gap)):], ranges)
	value, err := sign(append(bytes.Clone(file[:from]), file[to:]...))
	if err != nil {
		return nil, err
	}
	if len(value) > pdfRoom {
		return nil, fmt.Errorf("a signature of %d bytes", len(value))
	}
	hex.Encode(file[from+1:], value)
	return file, nil
}

// Signer returns what signs bytes by name, detached, and the root that vouches for it.
func Signer(name string) (sign func(covered []byte) ([]byte, error), roots *smx509.CertPool, err error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	der, err := smx509.CreateCertificate(rand.Reader, template(name), template(name), key.Public(), key)
	if err != nil {
		return nil, nil, err
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, nil, err
	}
	roots = smx509.NewCertPool()
	roots.AddCert(mustParse(der))
	return func(covered []byte) ([]byte, error) {
		signed, err := pkcs7.NewSignedData(covered)
		if err != nil {
			return nil, err
		}
		signed.SetDigestAlgorithm(pkcs7.OIDDigestAlgorithmSHA256)
		if err := signed.AddSigner(cert, key, pkcs7.SignerInfoConfig{}); err != nil {
			return nil, err
		}
		signed.Detach()
		return signed.Finish()
	}, roots, nil
}

// SignedPDF returns a PDF with a signature by name, and the root that vouches for it.
func SignedPDF(name string) ([]byte, *smx509.CertPool, error) {
	sign, roots, err := Signer(name)
	if err != nil {
		return nil, nil, err
	}
	file, err := PDF("adbe.pkcs7.detached", sign)
	return file, roots, err
}

func mustParse(der []byte) *smx509.Certificate {
	c, err := smx509.ParseCertificate(der)
	if err != nil {
		panic(err) // it was made a moment ago
	}
	return c
}

// Stamper returns what gives the reply of a time-stamping authority about bytes, and the root that vouches for it.
func Stamper() (stamp func(covered []byte) (reply []byte, err error), roots *smx509.CertPool, err error) {
	authority, err := timestamptest.New("Time Office", timestamptest.Options{})
	if err != nil {
		return nil, nil, err
	}
	roots = smx509.NewCertPool()
	roots.AppendCertsFromPEM(authority.Roots)
	return func(covered []byte) ([]byte, error) {
		query, err := timestamp.Request{Message: covered, Hash: timestamp.SHA256}.Encode()
		if err != nil {
			return nil, err
		}
		return authority.Answer(query)
	}, roots, nil
}

// StampedPDF returns a PDF with a time-stamp over it, and the root that vouches for the authority.
func StampedPDF() ([]byte, *smx509.CertPool, error) {
	stamp, roots, err := Stamper()
	if err != nil {
		return nil, nil, err
	}
	file, err := PDF("ETSI.RFC3161", func(covered []byte) ([]byte, error) {
		reply, err := stamp(covered)
		if err != nil {
			return nil, err
		}
		token, err := timestamp.ParseReply(reply)
		if err != nil {
			return nil, err
		}
		return token.Raw, nil
	})
	return file, roots, err
}

const ofdSpace = ` xmlns:ofd="http://www.ofdspec.org/2016"`

// SealedOFD returns an OFD document with an electronic seal by name (GB/T 38540-2020) and the root that vouches for the signer and for the seal's maker,
// who are one. Change, if not nil, may alter an entry after it was sealed.
func SealedOFD(name string, change func(entry string, content []byte) []byte) ([]byte, *smx509.CertPool, error) {
	return sealedOFD(name, change, func(cert []byte) []byte { return cert })
}

// CopiedSealOFD returns one whose signer is vouched for and uses a seal that was given to somebody else.
func CopiedSealOFD(name string) ([]byte, *smx509.CertPool, error) {
	return sealedOFD(name, nil, func([]byte) []byte { return []byte("another certificate") })
}

func sealedOFD(name string, change func(entry string, content []byte) []byte, givenTo func(cert []byte) []byte) ([]byte, *smx509.CertPool, error) {
	key, err := sm2.GenerateKey(rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	der, err := smx509.CreateCertificate(rand.Reader, template(name), template(name), key.Public(), key)
	if err != nil {
		return nil, nil, err
	}
	entries := [][2]string{
		{"OFD.xml", `<?xml version="1.0" encoding="UTF-8"?><ofd:OFD` + ofdSpace + ` Version="1.1" DocType="OFD"><ofd:DocBody><ofd:DocRoot>Doc_0/Document.xml</ofd:DocRoot><ofd:Signatures>Doc_0/Signs/Signatures.xml</ofd:Signatures></ofd:DocBody></ofd:OFD>`},
		{"Doc_0/Document.xml", `<?xml version="1.0" encoding="UTF-8"?><ofd:Document` + ofdSpace + `/>`},
		{"Doc_0/Pages/Page_0/Content.xml", `<?xml version="1.0" encoding="UTF-8"?><ofd:Page` + ofdSpace + `><ofd:TextCode>关于登记备份的通知</ofd:TextCode></ofd:Page>`},
	}
	var refs strings.Builder
	for _, e := range entries {
		sum := sm3.Sum([]byte(e[1]))
		fmt.Fprintf(&refs, `<ofd:Reference FileRef="/%s"><ofd:CheckValue>%s</ofd:CheckValue></ofd:Reference>`, e[0], base64.StdEncoding.EncodeToString(sum[:]))
	}
	signature := `<?xml version="1.0" encoding="UTF-8"?><ofd:Signature` + ofdSpace + `><ofd:SignedInfo><ofd:References CheckMethod="SM3">` + refs.String() +
		`</ofd:References></ofd:SignedInfo><ofd:SignedValue>/Doc_0/Signs/Sign_0/SignedValue.dat</ofd:SignedValue></ofd:Signature>`
	seal, err := sealData(name, key, der, givenTo(der))
	if err != nil {
		return nil, nil, err
	}
	value, err := sealValue(key, der, seal, []byte(signature))
	if err != nil {
		return nil, nil, err
	}
	entries = append(entries,
		[2]string{"Doc_0/Signs/Signatures.xml", `<?xml version="1.0" encoding="UTF-8"?><ofd:Signatures` + ofdSpace + `><ofd:Signature ID="1" Type="Seal" BaseLoc="/Doc_0/Signs/Sign_0/Signature.xml"/></ofd:Signatures>`},
		[2]string{"Doc_0/Signs/Sign_0/Signature.xml", signature}, [2]string{"Doc_0/Signs/Sign_0/SignedValue.dat", string(value)})
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	for _, e := range entries {
		content := []byte(e[1])
		if change != nil {
			content = change(e[0], content)
		}
		w, err := z.Create(e[0])
		if err == nil {
			_, err = w.Write(content)
		}
		if err != nil {
			return nil, nil, err
		}
	}
	roots := smx509.NewCertPool()
	roots.AddCert(mustParse(der))
	if err := z.Close(); err != nil {
		return nil, nil, err
	}
	return b.Bytes(), roots, nil
}

// sealData is a seal that the holder of cert has made for a signer.
func sealData(name string, key *sm2.PrivateKey, cert, signer []byte) ([]byte, error) {
	text := func(tag asn1.Tag, s string) cryptobyte.BuilderContinuation {
		return func(b *cryptobyte.Builder) { b.AddASN1(tag, func(b *cryptobyte.Builder) { b.AddBytes([]byte(s)) }) }
	}
	var info cryptobyte.Builder
	info.AddASN1(asn1.SEQUENCE, func(b *cryptobyte.Builder) {
		b.AddASN1(asn1.SEQUENCE, func(b *cryptobyte.Builder) {
			text(asn1.IA5String, "ES")(b)
			b.AddASN1Int64(4)
			text(asn1.IA5String, "test")(b)
		})
		text(asn1.IA5String, "1")(b)
		b.AddASN1(asn1.SEQUENCE, func(b *cryptobyte.Builder) {
			b.AddASN1Int64(1)
			text(asn1.UTF8String, name)(b)
			b.AddASN1Int64(1) // the list holds certificates
			b.AddASN1(asn1.SEQUENCE, func(b *cryptobyte.Builder) { b.AddASN1OctetString(signer) })
			for _, at := range []time.Duration{0, -time.Hour, time.Hour} {
				b.AddASN1GeneralizedTime(time.Now().UTC().Add(at))
			}
		})
		b.AddASN1(asn1.SEQUENCE, func(*cryptobyte.Builder) {}) // the picture
	})
	signed, err := info.Bytes()
	if err != nil {
		return nil, err
	}
	return signedBy(key, cert, signed)
}

// sealValue is the signature value of a seal over a Signature.xml.
func sealValue(key *sm2.PrivateKey, cert, seal, signature []byte) ([]byte, error) {
	sum := sm3.Sum(signature)
	var tbs cryptobyte.Builder
	tbs.AddASN1(asn1.SEQUENCE, func(b *cryptobyte.Builder) {
		b.AddASN1Int64(4)
		b.AddBytes(seal)
		b.AddASN1GeneralizedTime(time.Now().UTC())
		b.AddASN1BitString(sum[:])
		b.AddASN1(asn1.IA5String, func(b *cryptobyte.Builder) { b.AddBytes([]byte("/Doc_0/Signs/Sign_0/Signature.xml")) })
	})
	signed, err := tbs.Bytes()
	if err != nil {
		return nil, err
	}
	return signedBy(key, cert, signed)
}

// signedBy returns a sequence of what is signed, the certificate, the algorithm and the signature.
func signedBy(key *sm2.PrivateKey, cert, signed []byte) ([]byte, error) {
	sig, err := key.Sign(rand.Reader, signed, sm2.DefaultSM2SignerOpts)
	if err != nil {
		return nil, err
	}
	var out cryptobyte.Builder
	out.AddASN1(asn1.SEQUENCE, func(b *cryptobyte.Builder) {
		b.AddBytes(signed)
		b.AddASN1OctetString(cert)
		b.AddASN1ObjectIdentifier([]int{1, 2, 156, 10197, 1, 501})
		b.AddASN1BitString(sig)
	})
	return out.Bytes()
}
