package registry

import (
	"errors"
	"testing"

	"dengbei/registry/registrypb"
)

// testAddress moves 330102-2 to a host, as an authority signs it.
func testAddress(by string, generation uint64, host string) *registrypb.ChangeAddress {
	c := &registrypb.ChangeAddress{Code: shangcheng, Serial: 2, Generation: generation, PeerAddress: host + ":7400", WebAddress: host + ":7443"}
	c.Signature = sayAs(by, AddressStatement(testOrigin, c))
	return c
}

func TestChangeAddress(t *testing.T) {
	l, altered := newLog(t, testNetwork()...), testAddress(shangcheng, 2, "b")
	altered.WebAddress = "c:7443"
	if level := levelOf(cmd(started, altered)); level != 5 {
		t.Errorf("a change has level %d, want 5", level)
	}
	for _, tt := range []struct {
		name string
		give *registrypb.ChangeAddress
		want error
		host string
	}{
		{"the first change", testAddress(shangcheng, 1, "a"), nil, "a"},
		{"again after a lost reply", testAddress(shangcheng, 1, "a"), nil, "a"},
		{"by another authority", testAddress(hangzhou, 2, "b"), ErrSignature, "a"},
		{"altered by the leader", altered, ErrSignature, "a"},
		{"the second change", testAddress(shangcheng, 2, "b"), nil, "b"},
		{"a replay of the first", testAddress(shangcheng, 1, "a"), ErrMalformed, "b"},
	} {
		err := l.apply(cmd(started, tt.give))[0].Err()
		if m := must(l.s.Member(shangcheng))(t); !errors.Is(err, tt.want) || !HasAddresses(m, testAddress(shangcheng, 0, tt.host)) {
			t.Errorf("%s: %v, at %s; want %v, at %s", tt.name, err, m.GetPeerAddress(), tt.want, tt.host)
		}
	}
}
