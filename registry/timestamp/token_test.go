package timestamp_test

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"math/big"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	tsp "github.com/digitorus/timestamp"
	"github.com/emmansun/gmsm/pkcs7"
	"github.com/emmansun/gmsm/sm2"
	"github.com/emmansun/gmsm/sm3"
	"github.com/emmansun/gmsm/smx509"

	"dengbei/registry/timestamp"
	"dengbei/registry/timestamp/timestamptest"
)

var message = []byte("what was there\n")

func authority(t testing.TB, o timestamptest.Options) *timestamptest.Authority {
	t.Helper()
	a, err := timestamptest.New("Time Office", o)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

func request(t testing.TB) timestamp.Request {
	t.Helper()
	nonce, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 64))
	if err != nil {
		t.Fatal(err)
	}
	return timestamp.Request{Message: message, Hash: timestamp.SHA256, Nonce: nonce.Add(nonce, big.NewInt(1))}
}

func answer(t testing.TB, a *timestamptest.Authority, r timestamp.Request) []byte {
	t.Helper()
	query, err := r.Encode()
	if err != nil {
		t.Fatal(err)
	}
	reply, err := a.Answer(query)
	if err != nil {
		t.Fatal(err)
	}
	return reply
}

func roots(t testing.TB, text []byte) *timestamp.Roots {
	t.Helper()
	r, err := timestamp.ParseRoots(text)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestTokenAnswersItsRequest(t *testing.T) {
	a, r := authority(t, timestamptest.Options{}), request(t)
	r.Hash, r.Policy = timestamp.SHA512, asn1.ObjectIdentifier{1, 2, 3, 9}
	token, err := r.Token(answer(t, a, r))
	if err != nil {
		t.Fatal(err)
	}
	if token.Authority() != "Time Office" || token.Accuracy != time.Second || time.Since(token.At) > time.Minute || !token.Policy.Equal(r.Policy) {
		t.Errorf("token = %+v", token)
	}
	until, err := token.Verify(roots(t, a.Roots), token.At)
	if err != nil || !until.Equal(token.Ends()) {
		t.Errorf("Verify = %v, %v; want %v", until, err, token.Ends())
	}
	again, err := timestamp.Parse(token.Raw)
	if err != nil || again.Covers(message) != nil || !errors.Is(again.Covers([]byte("x")), timestamp.ErrMismatch) {
		t.Errorf("Parse of the token = %v; want one over the message alone", err)
	}
}

func TestTokenRefusesWhatWasNotAskedFor(t *testing.T) {
	r := request(t)
	for _, tt := range []struct {
		name   string
		change func(*tsp.Timestamp)
		want   error
	}{
		{"another digest", func(s *tsp.Timestamp) { s.HashedMessage = make([]byte, 32) }, timestamp.ErrMismatch},
		{"another nonce", func(s *tsp.Timestamp) { s.Nonce = big.NewInt(7) }, timestamp.ErrMismatch},
		{"no nonce", func(s *tsp.Timestamp) { s.Nonce = nil }, timestamp.ErrMismatch},
		{"no certificate", func(s *tsp.Timestamp) { s.AddTSACertificate = false }, timestamp.ErrMalformed},
		{"an accuracy of hours", func(s *tsp.Timestamp) { s.Accuracy = 2 * time.Hour }, timestamp.ErrMalformed},
	} {
		a := authority(t, timestamptest.Options{})
		a.Change = tt.change
		if _, err := r.Token(answer(t, a, r)); !errors.Is(err, tt.want) {
			t.Errorf("%s: Token = %v; want %v", tt.name, err, tt.want)
		}
	}
	asked := r
	asked.Policy = asn1.ObjectIdentifier{1, 2, 3, 9}
	if _, err := asked.Token(answer(t, authority(t, timestamptest.Options{}), r)); !errors.Is(err, timestamp.ErrMismatch) {
		t.Errorf("another policy: Token = %v; want ErrMismatch", err)
	}
	refusal, err := tsp.CreateErrorResponse(tsp.Rejection, tsp.TimeNotAvailable)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := r.Token(refusal); !errors.Is(err, timestamp.ErrRefused) {
		t.Errorf("a refusal: Token = %v; want ErrRefused", err)
	}
	for _, junk := range [][]byte{nil, []byte("<html>"), {0x30, 0x84, 0xff, 0xff, 0xff, 0xff}, bytes.Repeat([]byte{0x30, 0x80}, 1<<16)} {
		if _, err := r.Token(junk); !errors.Is(err, timestamp.ErrMalformed) {
			t.Errorf("junk: Token = %v; want ErrMalformed", err)
		}
	}
}

// A certificate that has ended since proves what it did; one that was not valid then, or is for other things, proves nothing.
func TestVerifyHoldsTheCertificateToItsTime(t *testing.T) {
	began := time.Now().AddDate(-5, 0, 0)
	ended := timestamptest.Options{From: began, Until: began.AddDate(1, 0, 0)}
	for _, tt := range []struct {
		name  string
		with  timestamptest.Options
		at    time.Time // of the token
		parse error
		want  error
	}{
		{"ended since", ended, began.AddDate(0, 6, 0), nil, nil},
		{"ended before", ended, began.AddDate(2, 0, 0), nil, timestamp.ErrUntrusted},
		{"not begun", ended, began.AddDate(0, 0, -1), nil, timestamp.ErrUntrusted},
		{"for code too", timestamptest.Options{Usage: []x509.ExtKeyUsage{x509.ExtKeyUsageTimeStamping, x509.ExtKeyUsageCodeSigning}}, time.Now(), timestamp.ErrSignature, nil},
		{"for servers", timestamptest.Options{Usage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}, time.Now(), timestamp.ErrSignature, nil},
		{"its use not critical", timestamptest.Options{Fixed: true}, time.Now(), timestamp.ErrSignature, nil},
	} {
		a, r := authority(t, tt.with), request(t)
		a.Now = func() time.Time { return tt.at }
		token, err := r.Token(answer(t, a, r))
		if !errors.Is(err, tt.parse) {
			t.Errorf("certificate %s: Token = %v; want %v", tt.name, err, tt.parse)
		}
		if err != nil {
			continue
		}
		if _, err := token.Verify(roots(t, a.Roots), token.At); !errors.Is(err, tt.want) || (err == nil) != (tt.want == nil) {
			t.Errorf("certificate %s: Verify = %v; want %v", tt.name, err, tt.want)
		}
		if _, err := token.Verify(roots(t, authority(t, tt.with).Roots), token.At); !errors.Is(err, timestamp.ErrUntrusted) {
			t.Errorf("certificate %s, under the root of an authority of the same name: Verify = %v; want ErrUntrusted", tt.name, err)
		}
	}
}

// sm2Token is made as national authorities make them: SM2 over SM3.
func sm2Token(t *testing.T) (raw, root []byte) {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	key, err := sm2.GenerateKey(rand.Reader)
	must(err)
	usage, err := asn1.Marshal([]asn1.ObjectIdentifier{{1, 3, 6, 1, 5, 5, 7, 3, 8}})
	must(err)
	template := &smx509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "时间戳服务"}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		SignatureAlgorithm: smx509.SM2WithSM3, ExtraExtensions: []pkix.Extension{{Id: asn1.ObjectIdentifier{2, 5, 29, 37}, Critical: true, Value: usage}},
	}
	der, err := smx509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	must(err)
	cert, err := smx509.ParseCertificate(der)
	must(err)
	digest := sm3.Sum(message)
	oidSM3 := asn1.ObjectIdentifier{1, 2, 156, 10197, 1, 401}
	info, err := asn1.Marshal(struct {
		Version int
		Policy  asn1.ObjectIdentifier
		Imprint struct {
			Algorithm pkix.AlgorithmIdentifier
			Digest    []byte
		}
		Serial int
		At     time.Time `asn1:"generalized"`
	}{1, asn1.ObjectIdentifier{1, 2, 3}, struct {
		Algorithm pkix.AlgorithmIdentifier
		Digest    []byte
	}{pkix.AlgorithmIdentifier{Algorithm: oidSM3}, digest[:]}, 5, time.Now().UTC()})
	must(err)
	sd, err := pkcs7.NewSMSignedData(info)
	must(err)
	sd.GetSignedData().ContentInfo.ContentType = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 9, 16, 1, 4}
	sum := sha256.Sum256(der)
	type id struct{ Digest []byte }
	must(sd.AddSigner(cert, key, pkcs7.SignerInfoConfig{ExtraSignedAttributes: []pkcs7.Attribute{{
		Type: asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 9, 16, 2, 47}, Value: struct{ Certs []id }{[]id{{sum[:]}}},
	}}}))
	raw, err = sd.Finish()
	must(err)
	return raw, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}

// withCertificateChoice adds an element to the certificates of a token, which its signature does not cover.
func withCertificateChoice(t *testing.T, token, element []byte) []byte {
	t.Helper()
	var info struct {
		Kind asn1.ObjectIdentifier
		Data struct {
			Version          int
			Digests, Content asn1.RawValue
			Certificates     asn1.RawValue
			Signers          asn1.RawValue
		} `asn1:"explicit,tag:0"`
	}
	if _, err := asn1.Unmarshal(token, &info); err != nil {
		t.Fatal(err)
	}

	certificates := &info.Data.Certificates
	certificates.Bytes, certificates.FullBytes = slices.Concat(certificates.Bytes, element), nil
	changed, err := asn1.Marshal(info)
	if err != nil {
		t.Fatal(err)
	}
	return changed
}

func TestAttributeCertificatesArePassedOver(t *testing.T) {
	a, r := authority(t, timestamptest.Options{}), request(t)
	plain, err := r.Token(answer(t, a, r))
	if err != nil {
		t.Fatal(err)
	}

	for _, tag := range []byte{0xa1, 0xa2} { // of versions 1 and 2
		token, err := timestamp.Parse(withCertificateChoice(t, plain.Raw, []byte{tag, 2, 0x30, 0}))
		if err != nil {
			t.Fatalf("with the choice %#x: %v", tag, err)
		}
		if _, err := token.Verify(roots(t, a.Roots), token.At); err != nil || token.Covers(message) != nil {
			t.Errorf("with the choice %#x: %v, %v", tag, err, token.Covers(message))
		}
	}
	if _, err := timestamp.Parse(withCertificateChoice(t, plain.Raw, []byte{0x04, 0})); !errors.Is(err, timestamp.ErrMalformed) {
		t.Errorf("with what is no certificate: %v; want ErrMalformed", err)
	}
}

func TestTokensInNationalCryptography(t *testing.T) {
	raw, root := sm2Token(t)
	token, err := timestamp.Parse(raw)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := token.Verify(roots(t, root), token.At); err != nil || token.Covers(message) != nil || token.Hash != timestamp.SM3 || token.Authority() != "时间戳服务" {
		t.Errorf("token of %s over %s, %v, %v", token.Authority(), token.Hash, token.Covers(message), err)
	}
}

// TestOpenSSLTakesTheToken has other software check what this package accepts, and refuse what it refuses.
func TestOpenSSLTakesTheToken(t *testing.T) {
	program, err := exec.LookPath("openssl")
	if err != nil {
		t.Skip("openssl is not installed: nothing independent checks time-stamp tokens")
	}
	a, r := authority(t, timestamptest.Options{}), request(t)
	token, err := r.Token(answer(t, a, r))
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for name, b := range map[string][]byte{"message": message, "other": []byte("x"), "token": token.Raw, "roots": a.Roots} {
		if err := os.WriteFile(filepath.Join(dir, name), b, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	verify := func(data string) error {
		cmd := exec.Command(program, "ts", "-verify", "-data", data, "-in", "token", "-token_in", "-CAfile", "roots")
		cmd.Dir = dir
		out, err := cmd.CombinedOutput()
		t.Logf("%s: %s", data, out)
		return err
	}
	if err := verify("message"); err != nil {
		t.Error(err)
	}
	if verify("other") == nil {
		t.Error("openssl takes it for a token over another message")
	}
}

// What a changed byte leaves of a token says the same as before, or nothing.
func TestChangedTokenSaysNothingElse(t *testing.T) {
	a, r := authority(t, timestamptest.Options{}), request(t)
	token, err := r.Token(answer(t, a, r))
	if err != nil {
		t.Fatal(err)
	}
	held := 0
	for at := range token.Raw {
		changed := slices.Clone(token.Raw)
		changed[at] ^= 1
		if got, err := timestamp.Parse(changed); err == nil {
			held++
			if !got.At.Equal(token.At) || got.Covers(message) != nil || got.Accuracy != token.Accuracy || got.Authority() != token.Authority() {
				t.Errorf("with byte %d changed it says something else", at)
			}
		}
	}
	t.Logf("%d of %d bytes carry no meaning", held, len(token.Raw))
}

func TestParseRootsAndNames(t *testing.T) {
	a := authority(t, timestamptest.Options{})
	private := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: []byte{1}})
	for name, text := range map[string][]byte{
		"nothing": nil, "text": []byte("roots"), "a key": slices.Concat(a.Roots, private), "half a certificate": pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: []byte{0x30}}),
	} {
		if _, err := timestamp.ParseRoots(text); !errors.Is(err, timestamp.ErrMalformed) {
			t.Errorf("ParseRoots of %s = %v; want ErrMalformed", name, err)
		}
	}
	if _, err := timestamp.ParseRoots(slices.Concat([]byte("\uFEFF"), a.Roots)); err != nil {
		t.Errorf("ParseRoots after a byte-order mark = %v", err)
	}
	if h, err := timestamp.ParseHash(""); err != nil || h != timestamp.SHA256 {
		t.Errorf("ParseHash of nothing = %s, %v; want sha256", h, err)
	}
	if _, err := timestamp.ParseHash("sha1"); !errors.Is(err, timestamp.ErrMalformed) {
		t.Errorf("ParseHash(sha1) = %v; want ErrMalformed", err)
	}
	if p, err := timestamp.ParsePolicy("1.2.3.4"); err != nil || !p.Equal(asn1.ObjectIdentifier{1, 2, 3, 4}) {
		t.Errorf("ParsePolicy(1.2.3.4) = %v, %v", p, err)
	}
	for _, bad := range []string{"1", "a", "1..2", "9.9", "1.2.99999999999"} {
		if _, err := timestamp.ParsePolicy(bad); !errors.Is(err, timestamp.ErrMalformed) {
			t.Errorf("ParsePolicy(%q) = %v; want ErrMalformed", bad, err)
		}
	}
}

func FuzzParse(f *testing.F) {
	a, r := authority(f, timestamptest.Options{}), request(f)
	a.Now = func() time.Time { return time.Unix(1_790_000_000, 0) } // the same in every process that fuzzes
	reply := answer(f, a, r)
	token, err := r.Token(reply)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(token.Raw)
	f.Add(reply)
	f.Fuzz(func(t *testing.T, raw []byte) {
		for _, parse := range []func([]byte) (*timestamp.Token, error){timestamp.Parse, r.Token} {
			got, err := parse(raw)
			switch {
			case err == nil && (got.Covers(message) != nil || !got.At.Equal(token.At) || got.Authority() != token.Authority()):
				t.Fatalf("a token that nobody has made: %x", raw)
			case err != nil && !slices.ContainsFunc([]error{timestamp.ErrMalformed, timestamp.ErrSignature, timestamp.ErrRefused, timestamp.ErrMismatch},
				func(known error) bool { return errors.Is(err, known) }):
				t.Fatalf("%v; want one of the package's errors", err)
			}
		}
	})
}
