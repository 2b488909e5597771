package keyring

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"dengbei/registry"
	"dengbei/registry/papers/supervision"
	"dengbei/registry/tlog"
)

// SignFor signs what the authority says about a position of the log, with SM2 too if the registry has that key.
func (s *SigningKeys) SignFor(state *registry.State, position uint64, statement []byte) (string, error) {
	key, err := state.AuthorityKey(s.VKey)
	if err != nil {
		return "", err
	}
	if key.Both(position) {
		return s.SignBoth(statement)
	}
	return s.Authority.Sign(statement)
}

// SignBoth signs a statement with the authority's Ed25519 and SM2 keys.
func (s *SigningKeys) SignBoth(statement []byte) (string, error) {
	if s.SM2 == nil {
		return "", fmt.Errorf("the registry has an SM2 key of this authority, and %s is not in %s: put it back, or change the keys (`dengbei key rotate`): %w",
			sm2KeyFile, s.dir, fs.ErrNotExist)
	}
	first, err := s.Authority.Sign(statement)
	if err != nil {
		return "", err
	}
	second, err := s.SM2.Sign(statement)
	return first + " " + second, err
}

// SignNow signs a statement of the authority with all keys that the end of the log wants.
func (k *Keys) SignNow(state *registry.State, statement func(origin string) []byte) (string, error) {
	network, err := state.Network()
	if err != nil {
		return "", err
	}
	now, err := k.Signing()
	if err != nil {
		return "", err
	}
	return now.SignFor(state, state.Size(), statement(network.GetOrigin()))
}

// SignStatement signs a statement as this centre's authority, whose code it returns as by.
func (k *Keys) SignStatement(statement func(origin string) []byte) (by, signature string, err error) {
	now, err := k.Signing()
	if err != nil {
		return "", "", err
	}
	signature, err = now.Authority.Sign(statement(k.origin))
	return k.code, signature, err
}

// FindLogKey returns the secret half of a key of the log: from this disk, or from what the registry holds sealed to this voter. The error
// matches fs.ErrNotExist if it is in neither.
func (k *Keys) FindLogKey(state *registry.State, serverID, vkey string) (string, error) {
	skey, err := k.LogKey(vkey)
	if !errors.Is(err, fs.ErrNotExist) {
		return skey, err
	}
	m, stateErr := state.MemberByServerID(serverID)
	if stateErr != nil {
		return "", stateErr
	}
	if len(m.GetSealedLogKey()) == 0 {
		return "", err
	}
	text, err := k.Unseal(m.GetSealedLogKey())
	if err == nil {
		err = k.StoreLogKeys(string(text))
	}
	if err != nil {
		return "", fmt.Errorf("the log's key as it was sealed to this centre: %w: %w", fs.ErrNotExist, err)
	}
	return k.LogKey(vkey)
}

// SignedBy returns a check of what [Keys.SignStatement] has signed at a centre, or at one that it has taken over. Anybody can seal an event to
// a centre, so an event that decides something needs it.
func SignedBy(state *registry.State, centre string) (func(statement []byte, signature string) bool, error) {
	policy, err := state.Authorities()
	if err != nil {
		return nil, err
	}
	keys := slices.DeleteFunc(slices.Clone(policy.Authorities), func(a tlog.PolicyAuthority) bool { return state.CentreOf(a.Code) != centre })
	return func(statement []byte, signature string) bool {
		return slices.ContainsFunc(keys, func(a tlog.PolicyAuthority) bool { return tlog.VerifyStatement(a.VKey, statement, signature) == nil })
	}, nil
}

// SignPage returns an HTML page with the authority's signature, as docs/formats/dossier.md describes it.
func (k *Keys) SignPage(state *registry.State, html []byte) ([]byte, error) {
	keys, err := k.Signing()
	if err != nil {
		return nil, err
	}
	signer := supervision.Signer{Origin: k.origin, Centre: k.code, Position: max(state.Size(), 1) - 1, VKey: keys.VKey}
	return signer.Sign(html, func(statement []byte) (string, error) { return keys.SignFor(state, signer.Position, statement) })
}
