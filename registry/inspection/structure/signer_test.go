package structure

import (
	"bytes"
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/base64"
	"slices"
	"strings"
	"testing"

	"github.com/emmansun/gmsm/pkcs7"
	"github.com/emmansun/gmsm/sm2"
	"github.com/emmansun/gmsm/sm3"
	"github.com/emmansun/gmsm/smx509"
	"golang.org/x/crypto/cryptobyte"
	tags "golang.org/x/crypto/cryptobyte/asn1"

	"dengbei/registry/inspection/structure/structuretest"
)

func der(tag tags.Tag, parts ...[]byte) []byte {
	var b cryptobyte.Builder
	b.AddASN1(tag, func(b *cryptobyte.Builder) { b.AddBytes(slices.Concat(parts...)) })
	return b.BytesOrPanic()
}

func oidOf(id ...int) []byte {
	b, _ := asn1.Marshal(asn1.ObjectIdentifier(id))
	return b
}

func field(n uint8) tags.Tag { return tags.Tag(n).ContextSpecific().Constructed() }

// handSigner writes CMS messages as other programs do: attributes in an order that is not DER's, and RSA with PSS.
type handSigner struct {
	key  crypto.Signer
	cert *smx509.Certificate
}

func newHandSigner(t *testing.T, key crypto.Signer) handSigner {
	t.Helper()
	template := certificateFor("签名人")
	template.ExtraExtensions = []pkix.Extension{{Id: asn1.ObjectIdentifier{2, 5, 29, 37}, Critical: true, Value: der(tags.SEQUENCE, oidOf(1, 3, 6, 1, 5, 5, 7, 3, 8))}} // time-stamping
	raw, err := smx509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	cert, err := smx509.ParseCertificate(raw)
	if err != nil {
		t.Fatal(err)
	}
	return handSigner{key, cert}
}

func (s handSigner) sign(t *testing.T, kind, content []byte, attached bool) []byte {
	t.Helper()
	const seq = tags.SEQUENCE
	_, isRSA := s.key.(*rsa.PrivateKey)
	h, digest, scheme := sm3.New(), der(seq, oidOf(pkcs7.OIDDigestAlgorithmSM3...)), der(seq, oidOf(1, 2, 156, 10197, 1, 301, 1))
	if isRSA {
		h, digest = sha256.New(), der(seq, oidOf(pkcs7.OIDDigestAlgorithmSHA256...))
		scheme = der(seq, oidOf(oidPSS...), der(seq, der(field(0), digest), der(field(1), der(seq, oidOf(1, 2, 840, 113549, 1, 1, 8), digest))))
	}
	attributes := slices.Concat(
		der(seq, oidOf(1, 2, 840, 113549, 1, 9, 16, 2, 47), der(tags.SET, der(seq, der(seq, der(seq, der(tags.OCTET_STRING, sum(sha256.New(), s.cert.Raw))))))),
		der(seq, oidOf(pkcs7.OIDAttributeMessageDigest...), der(tags.SET, der(tags.OCTET_STRING, sum(h, content)))),
		der(seq, oidOf(pkcs7.OIDAttributeContentType...), der(tags.SET, kind)))
	signed, options := der(tags.SET, attributes), crypto.SignerOpts(sm2.DefaultSM2SignerOpts)
	if isRSA {
		signed, options = sum(sha256.New(), signed), &rsa.PSSOptions{Hash: crypto.SHA256}
	}
	value, err := s.key.Sign(rand.Reader, signed, options)
	if err != nil {
		t.Fatal(err)
	}
	if attached {
		kind = slices.Concat(kind, der(field(0), der(tags.OCTET_STRING, content)))
	}
	one := der(tags.INTEGER, []byte{1})
	signer := der(seq, one, der(seq, s.cert.RawIssuer, der(tags.INTEGER, s.cert.SerialNumber.Bytes())), digest, der(field(0), attributes), scheme, der(tags.OCTET_STRING, value))
	return der(seq, oidOf(pkcs7.OIDSignedData...), der(field(0), der(seq, one, der(tags.SET, digest), der(seq, kind), der(field(0), s.cert.Raw), der(tags.SET, signer))))
}

func TestSignaturesOfOtherPrograms(t *testing.T) {
	smKey, err := sm2.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	rsaKey, err := rsa.GenerateKey(rand.Reader, 1024)
	if err != nil {
		t.Fatal(err)
	}
	national, pss := newHandSigner(t, smKey), newHandSigner(t, rsaKey)
	data, covered := oidOf(pkcs7.OIDData...), []byte("what is signed")
	digest := sum(sm3.New(), covered)
	for name, value := range map[string][]byte{
		"SM2 over attributes as stored": national.sign(t, data, covered, false),
		"a digest as content":           national.sign(t, data, digest, true),
		"a digest in Base64":            national.sign(t, data, base64.StdEncoding.AppendEncode(nil, digest), true),
		"RSA-PSS":                       pss.sign(t, data, covered, false),
	} {
		for _, row := range []struct {
			value, covered []byte
			want           Code
		}{{value, covered, SignatureUntrusted}, {value, []byte("other"), SignatureBroken}, {flipped(value, len(value)-1), covered, SignatureBroken}} {
			if got := new(signature).check(row.value, row.covered); len(got) != 1 || got[0].Code != row.want {
				t.Errorf("%s over %q = %v; want %s", name, row.covered, got, row.want)
			}
		}
	}
	unknown := bytes.ReplaceAll(national.sign(t, data, covered, false), oidOf(pkcs7.OIDDigestAlgorithmSM3...), oidOf(1, 2, 156, 10197, 1, 499))
	if got := new(signature).check(unknown, covered); got[0].Code != SignatureUnread {
		t.Errorf("with an unknown digest = %v", got)
	}

	token := func(hash asn1.ObjectIdentifier) []byte {
		one := der(tags.INTEGER, []byte{1})
		imprint := der(tags.SEQUENCE, der(tags.SEQUENCE, oidOf(hash...)), der(tags.OCTET_STRING, sum(sha256.New(), covered)))
		return pss.sign(t, oidOf(1, 2, 840, 113549, 1, 9, 16, 1, 4), der(tags.SEQUENCE, one, oidOf(1, 2, 3), imprint, one, der(tags.GeneralizedTime, []byte("20260101000000Z"))), true)
	}
	sound := token(pkcs7.OIDDigestAlgorithmSHA256)
	for want, raw := range map[Code][]byte{StampUntrusted: sound, StampBroken: flipped(sound, len(sound)-1), StampUnread: token(pkcs7.OIDDigestAlgorithmSHA1)} {
		if got := stamp(raw, covered, nil); got.Code != want {
			t.Errorf("time-stamp = %v; want %s", got, want)
		}
	}
}

// TestSignedValueOfAnyName: the value is whatever Signature.xml names, and no uncovered part.
func TestSignedValueOfAnyName(t *testing.T) {
	signature := `<Signature><SignedInfo><References CheckMethod="SM3"><Reference FileRef="/D/Document.xml"><CheckValue>` +
		base64.StdEncoding.EncodeToString(sum(sm3.New(), []byte("<a/>"))) + `</CheckValue></Reference></References></SignedInfo><SignedValue>v.bin</SignedValue></Signature>`
	sign, _, err := structuretest.Signer("a")
	if err != nil {
		t.Fatal(err)
	}
	value, err := sign([]byte(signature))
	if err != nil {
		t.Fatal(err)
	}
	b := zipped(t, "OFD.xml", strings.Replace(ofdRootXML, "</DocRoot>", "</DocRoot><Signatures>D/list.xml</Signatures>", 1), "D/Document.xml", "<a/>",
		"D/list.xml", `<a><Signature BaseLoc="S/one.xml"/></a>`, "D/S/one.xml", signature, "D/S/v.bin", string(value))
	verdicts{"as signed": {b, "signature_untrusted"}, "with a part added": {added(t, b, "D/later.txt", "a"), "signature_untrusted seal_partial"}}.check(t)
}
