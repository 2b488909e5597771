package cluster

import (
	"bytes"
	"cmp"
	"fmt"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/host/datadir"
	"dengbei/registry"
)

// FoundedAs returns what [Found] has returned, if it has made this data directory with the same options. A directory of another
// making gives [datadir.ErrEnrolled], and so does one of a release that did not store them.
func FoundedAs(cfg config.Config, o FoundOptions) (*Founded, error) {
	n, err := datadir.LoadNetwork(cfg)
	if err != nil {
		return nil, err
	}
	sameQuorum := n.FoundingQuorum != nil && n.GetFoundingQuorum() == o.Quorum
	sameNames := n.GetNetwork() == o.Name && n.GetOrigin() == cmp.Or(o.Origin, defaultOrigin(o.Name))
	if !sameQuorum || !sameNames || n.GetMember().GetCode() != cfg.Centre {
		return nil, fmt.Errorf("%s is server %s of network %s, not known to be founded like this: %w",
			cfg.DataDir, registry.MemberID(n.GetMember()), n.GetNetwork(), datadir.ErrEnrolled)
	}

	own, err := identity.Load(datadir.CredentialsDir(cfg), NodeCredential) // it names the present CA, which may be a later one
	if err != nil {
		return nil, err
	}
	return &Founded{ServerID: registry.MemberID(n.GetMember()), Origin: n.GetOrigin(), CAFingerprint: fmt.Sprintf("%x", identity.Fingerprint(own.CA))}, nil
}

func defaultOrigin(network string) string { return network + "/registry/1" }

// EnrolledWith returns what [Enrol] has returned, if it has made this data directory with that token. An empty token stands for any.
// Another one gives [datadir.ErrEnrolled]: it may have revoked this very server.
func EnrolledWith(cfg config.Config, token string) (*Enrolled, error) {
	n, err := datadir.LoadNetwork(cfg)
	if err != nil {
		return nil, err
	}
	e := &Enrolled{ServerID: registry.MemberID(n.GetMember()), Members: len(n.GetMembers())}
	if n.GetMember().GetCode() != cfg.Centre {
		return nil, fmt.Errorf("%s is server %s: %w", cfg.DataDir, e.ServerID, datadir.ErrEnrolled)
	}
	if token == "" {
		return e, nil
	}

	t, err := identity.ParseToken(token)
	if err != nil {
		return nil, err
	}
	if hash := t.SecretHash(); !bytes.Equal(hash[:], n.GetTokenSha256()) {
		return nil, fmt.Errorf("%s is server %s, not known to have used this token: %w", cfg.DataDir, e.ServerID, datadir.ErrEnrolled)
	}
	return e, nil
}
