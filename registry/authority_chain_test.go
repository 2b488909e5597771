package registry

import (
	"bytes"
	"errors"
	"testing"

	"dengbei/registry/registrypb"
)

// chain registers certificates for an authority's SM2 key, signed with both of its keys.
func (k testSM2) chain(t testing.TB, code, certificates string) *registrypb.AuthorityChain {
	t.Helper()
	_, vkey := k.of(t, code)
	c := &registrypb.AuthorityChain{Authority: code, Sm2Vkey: vkey, Certificates: []byte(certificates)}
	c.Signature = k.sayBoth(t, code, ChainStatement(testOrigin, c))
	return c
}

func TestPutAuthorityChain(t *testing.T) {
	keys := testSM2{}
	l := newLog(t, append(testNetwork(), cmd(started, keys.command(t, shangcheng)))...)
	altered := keys.chain(t, shangcheng, "second")
	altered.Certificates = []byte("forged")
	if level := levelOf(cmd(started, altered)); level != 5 {
		t.Errorf("a chain has level %d, want 5", level)
	}
	for _, tt := range []struct {
		name string
		give *registrypb.AuthorityChain
		want error
	}{
		{"the first", keys.chain(t, shangcheng, "first"), nil},
		{"again after a lost reply", keys.chain(t, shangcheng, "first"), nil},
		{"altered by the leader", altered, ErrSignature},
		{"for a key that is not registered", testSM2{}.chain(t, shangcheng, "other"), ErrUnknownKey},
		{"of an authority without an SM2 key", keys.chain(t, hangzhou, "other"), ErrUnknownKey},
		{"of no member", keys.chain(t, "330999", "other"), ErrNotMember},
		{"empty", keys.chain(t, shangcheng, ""), ErrMalformed},
		{"too large", keys.chain(t, shangcheng, string(bytes.Repeat([]byte("x"), MaxChainBytes+1))), ErrMalformed},
	} {
		err := l.apply(cmd(started, tt.give))[0].Err()
		if file := must(l.s.ChainFile(shangcheng, ""))(t); !errors.Is(err, tt.want) || string(file) != "first" {
			t.Errorf("%s: %v, and the chains are %.20q; want %v, and the first alone", tt.name, err, file, tt.want)
		}
	}
}
