package registry

import (
	"crypto/rand"
	"crypto/x509"
	"errors"
	"math/big"
	"testing"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/registrypb"
)

// testSuccession names another certificate for the same key, so that what the tests sign as the CA stays good.
func testSuccession(t testing.TB) *registrypb.RotateCA {
	template := &x509.Certificate{SerialNumber: big.NewInt(2)}
	der := must(x509.CreateCertificate(rand.Reader, template, template, testCA().key.Public(), testCA().key))(t)
	return &registrypb.RotateCA{Certificate: der, Signature: sayAsCA(SuccessionStatement(testOrigin, der))}
}

// testCredential is a step to the second key of 330102-2, as an authority signs it.
func testCredential(by string, done bool) *registrypb.RotateCredential {
	c := &registrypb.RotateCredential{Code: shangcheng, Serial: 2, Generation: 1, CredentialSha256: digestOf("second key"), Done: done}
	c.Signature = sayAs(by, CredentialStatement(testOrigin, c))
	return c
}

func TestNewCredentials(t *testing.T) {
	l, next := newLog(t, testNetwork()...), testSuccession(t)
	old := [32]byte(must(l.s.Member(shangcheng))(t).GetCredentialSha256())
	for _, tt := range []struct {
		name      string
		give      proto.Message
		want      error
		oldCounts bool
	}{
		{"a CA that a leader made up", &registrypb.RotateCA{Certificate: next.GetCertificate()}, ErrSignature, true},
		{"the next CA", next, nil, true},
		{"a gossip key out of turn", &registrypb.RotateGossipKey{Generation: 2}, ErrMalformed, true},
		{"a key by another centre's word", testCredential(hangzhou, false), ErrSignature, true},
		{"the second step first", testCredential(shangcheng, true), ErrMalformed, true},
		{"the first step", testCredential(shangcheng, false), nil, true},
		{"the second", testCredential(shangcheng, true), nil, false},
		{"the first again", testCredential(shangcheng, false), nil, false},
	} {
		err := l.apply(cmd(started, tt.give))[0].Err()
		if counts := HasCredential(must(l.s.Member(shangcheng))(t), old); !errors.Is(err, tt.want) || counts != tt.oldCounts {
			t.Errorf("%s: %v, the old key counts: %t; want %v, %t", tt.name, err, counts, tt.want, tt.oldCounts)
		}
	}
}
