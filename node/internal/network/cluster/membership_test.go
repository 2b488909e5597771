package cluster

import (
	"crypto/sha256"
	"errors"
	"testing"

	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

func TestMembershipKnowsWhoIsCurrent(t *testing.T) {
	state, _ := fixture.LogOf(t, 0)
	recovery := &registrypb.RecoverNetwork{Member: fixture.MemberOf(t, "330000"), Lost: []string{"330000-1"}, Reason: "test"}
	var err error
	if recovery.Signature, err = fixture.CA().Sign(registry.RecoveryStatement(fixture.Origin, recovery)); err != nil {
		t.Fatal(err)
	}
	fixture.Apply(t, state, &registrypb.Command{Kind: &registrypb.Command_RecoverNetwork{RecoverNetwork: recovery}})
	key, unitKey := sha256.Sum256([]byte("node")), sha256.Sum256([]byte("unit"))
	m := &Membership{state: func() *registry.State { return state }, initial: []*registrypb.Member{
		{Code: "330102", Serial: 4, PeerAddress: "127.0.0.1:4", CredentialSha256: key[:]},
		{Code: "330100", Serial: 2, Voter: true, PeerAddress: "127.0.0.1:2", CredentialSha256: key[:]},
	}}
	peer := func(code string, serial uint64) identity.Peer {
		s := identity.Subject{Network: "test", Code: code, Serial: serial, Roles: []identity.Role{identity.Centre, identity.Voter}}
		return identity.Peer{Subject: s, Verified: true, Key: key}
	}
	with := func(p identity.Peer, other [32]byte) identity.Peer {
		p.Key = other
		return p
	}
	person := func(account string, role identity.Role) identity.Peer {
		s := identity.Subject{Network: "test", Code: "330000", Serial: 1, Account: account, Roles: []identity.Role{role}}
		return identity.Peer{Subject: s, Verified: true, Key: unitKey}
	}
	for _, tt := range []struct {
		name          string
		give          identity.Peer
		current, vote bool
	}{
		{"revoked by the registry", peer("330000", 1), false, false},
		{"a county of the enrolment's list", peer("330102", 4), true, false},
		{"a voter of the enrolment's list", peer("330100", 2), true, true},
		{"enrolled later than anything known here", peer("330200", 9), true, true},
		{"never enrolled", peer("330200", 3), false, false},
		{"a certificate of the county for another key", with(peer("330102", 4), unitKey), false, false},
		{"an officer of a revoked enrolment", person("operator", identity.Operator), false, false},
		{"a registrant of a centre that was enrolled again", person("unit", identity.Registrant), true, false},
		{"a registrant with a credential that was replaced", with(person("unit", identity.Registrant), key), false, false},
		{"a registrant that nobody has registered", person("minzheng", identity.Registrant), false, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if err := m.Current(tt.give); (err == nil) != tt.current {
				t.Errorf("Current = %v; want allowed %v", err, tt.current)
			}
			if err := m.MayVote(tt.give); (err == nil) != tt.vote {
				t.Errorf("MayVote = %v; want allowed %v", err, tt.vote)
			}
		})
	}
	if _, err := m.Resolve("330000-1"); !errors.Is(err, registry.ErrNotMember) {
		t.Errorf("Resolve of a revoked member = %v; want ErrNotMember", err)
	}
	if got, err := m.Resolve("330102-4"); err != nil || got != "127.0.0.1:4" {
		t.Errorf("Resolve = %q, %v; want the enrolled address", got, err)
	}
}
