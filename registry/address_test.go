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

func TestMemberThatAcceptsNoConnectionHasNoVote(t *testing.T) {
	l := newLog(t, testNetwork()...)
	change := func(generation uint64, outgoingOnly bool) *registrypb.Command {
		c := testAddress(shangcheng, generation, "a")
		c.OutgoingOnly = outgoingOnly
		c.Signature = sayAs(shangcheng, AddressStatement(testOrigin, c))
		return cmd(started, c)
	}
	vote := func() *registrypb.Command { return cmd(started, testVote(must(l.s.Member(shangcheng))(t))) }

	if level := levelOf(change(1, true)); level != 9 {
		t.Errorf("the change has level %d; want 9", level)
	}
	altered := change(1, false)
	altered.GetChangeAddress().OutgoingOnly = true

	for _, tt := range []struct {
		name string
		give func() *registrypb.Command
		want error
	}{
		{"a leader sets the flag", func() *registrypb.Command { return altered }, ErrSignature},
		{"the firewall is closed", func() *registrypb.Command { return change(1, true) }, nil},
		{"a vote then", vote, ErrMalformed},
		{"the firewall is opened", func() *registrypb.Command { return change(2, false) }, nil},
		{"a vote now", vote, nil},
		{"a voter closes it", func() *registrypb.Command { return change(3, true) }, ErrMalformed},
	} {
		if err := l.apply(tt.give())[0].Err(); !errors.Is(err, tt.want) {
			t.Errorf("%s: %v; want %v", tt.name, err, tt.want)
		}
	}
}
