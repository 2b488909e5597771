package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/disaster/recovery"
	"dengbei/node/internal/disaster/replacement"
	"dengbei/node/internal/disaster/snapshot"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/rpc"
	"dengbei/registry"
)

// BeginOptions are what is left of a network besides a registry snapshot.
type BeginOptions struct {
	CA           string           // a copy of the directory with the network's CA
	CASecret     *identity.Secret // of the escrow of the CA, in the place of that copy
	Secret       identity.Secret  // of the escrow of this centre
	Reason       string           // stands in the registry with each lost centre
	Digest       string           // that the snapshot must have; empty takes any
	Certificates [][]byte         // the newest that people could find: the jump in the numbers goes beyond them
	Today        string           // YYYY-MM-DD by people's calendar; needed if the snapshot is more than four days old
}

// BeginAgain makes the data directory of a network's only centre from a registry snapshot, after all centres were lost. The centre has a new
// identity, and goes on with the log and the registrants, under a new log key and after a jump in the numbers. Until the last step the
// directory belongs to no network, and everything may be repeated.
func BeginAgain(ctx context.Context, cfg config.Config, dir string, o BeginOptions) (_ *cluster.Founded, err error) {
	m, err := replacement.Begin(cfg)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, m.Close()) }()

	d, err := snapshot.Read(dir)
	if err == nil {
		err = snapshot.Expect(d, o.Digest)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", dir, err)
	}
	if err := m.Load(ctx, dir, d); err != nil {
		return nil, err
	}

	if err := replacement.CheckDate(time.UnixMilli(m.State().NowMillis()), time.Now(), o.Today); err != nil {
		return nil, err
	}

	if o.CASecret != nil {
		o.CA = m.Scratch("ca")
		if err := cluster.OpenCAInto(o.CA, m.State(), *o.CASecret); err != nil {
			return nil, err
		}
	}
	ca, err := bringSnapshotCA(cfg, m.State(), o.CA)
	if err != nil {
		return nil, err
	}
	bundle, _, _, err := recovery.OpenEscrow(m.State(), cfg.Centre, o.Secret)
	if err != nil {
		return nil, fmt.Errorf("keys of centre %s: %w", cfg.Centre, err)
	}

	terms := replacement.Terms{Reason: o.Reason}
	for i, raw := range o.Certificates {
		serial, err := m.LaterSerial(raw)
		if err != nil {
			return nil, fmt.Errorf("certificate %d: %w", i+1, err)
		}
		terms.LaterSerial = max(terms.LaterSerial, serial)
	}
	if err := m.LeadAlone(o.CA, bundle.Sealing, terms); err != nil {
		return nil, err
	}

	member, err := m.State().Member(cfg.Centre)
	return &cluster.Founded{ServerID: registry.MemberID(member), Origin: d.Origin, CAFingerprint: fmt.Sprintf("%x", ca.Fingerprint())}, err
}

// bringSnapshotCA refuses any CA but the one that the snapshot names.
func bringSnapshotCA(cfg config.Config, state *registry.State, dir string) (*identity.CA, error) {
	network, err := state.Network()
	if err != nil {
		return nil, err
	}
	if ca, err := identity.LoadCA(dir); err == nil && len(ca.Chain) > len(registry.CAs(network)) {
		return nil, fmt.Errorf("the CA in %s came after this snapshot: take a newer snapshot, or the copy of the CA before: %w", dir, rpc.ErrInvalid)
	}
	return cluster.BringCA(cfg, dir, network.GetName(), network.GetCaCertificate())
}
