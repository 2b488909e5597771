package replacement

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"dengbei/node/identity"
	"dengbei/node/officer/escrow"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
)

// Shares are the opened files that holders have brought to the new machine. They are never written.
type Shares []escrow.File

// Of returns the different shares that may be of a centre's keys.
func (s Shares) Of(network, code string) []identity.Share {
	return s.pick(false, func(x identity.Share) bool { return x.Network == network && x.Code == code })
}

func (s Shares) pick(ca bool, fits func(identity.Share) bool) (picked []identity.Share) {
	for _, f := range s {
		if x := f.Share(ca); x != nil && fits(*x) && !slices.Contains(picked, *x) {
			picked = append(picked, *x)
		}
	}
	return picked
}

// CentreSecrets returns the secret of each split of a centre's keys of which there are enough shares. It is an error if there is none.
func (s Shares) CentreSecrets(network, code string) ([]identity.Secret, error) {
	own := s.Of(network, code)
	if len(own) == 0 {
		return nil, message.New("loss.no_shares", "centre", code).Wrap(rpc.ErrInvalid)
	}

	secrets, missing := combine(own)
	if len(secrets) == 0 {
		return nil, message.New("loss.too_few_shares", "count", strconv.Itoa(missing)).Wrap(rpc.ErrInvalid)
	}
	return secrets, nil
}

// caSecret returns the secret that opens the present CA. It combines no share that the registry knows to be of anything else.
func (s Shares) caSecret(state *registry.State) (identity.Secret, error) {
	bundles, err := presentCABundles(state)
	if err != nil {
		return identity.Secret{}, err
	}
	if len(bundles) == 0 {
		return identity.Secret{}, message.New("loss.ca_not_escrowed").Wrap(rpc.ErrState)
	}

	fitting := s.pick(true, func(x identity.Share) bool {
		return slices.ContainsFunc(bundles, func(b registry.CAEscrow) bool { return b.Entry.GetSplit() == "" || b.Entry.GetSplit() == x.SplitID() })
	})
	secrets, missing := combine(fitting)
	for _, secret := range secrets {
		for _, b := range bundles {
			if _, err := escrow.OpenCA(secret, b.Sealed); err == nil {
				return secret, nil
			}
		}
	}

	split := bundles[0].Entry
	missing = cmp.Or(missing, int(split.GetThreshold()))
	return identity.Secret{}, message.New("loss.too_few_ca_shares", "count", strconv.Itoa(missing), "centre", split.GetCode()).Wrap(rpc.ErrInvalid)
}

// combine returns the secrets that shares give, and the fewest that any other split among them lacks.
func combine(shares []identity.Share) (secrets []identity.Secret, missing int) {
	splits := map[string][]identity.Share{}
	for _, x := range shares {
		splits[x.Set] = append(splits[x.Set], x)
	}

	for _, set := range slices.Sorted(maps.Keys(splits)) {
		secret, err := identity.Combine(splits[set])
		if err == nil {
			secrets = append(secrets, secret)
			continue
		}
		if lacks := max(1, splits[set][0].Threshold-len(splits[set])); missing == 0 || lacks < missing {
			missing = lacks
		}
	}
	return secrets, missing
}
