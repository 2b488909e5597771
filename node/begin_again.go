package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"dengbei/node/config"
	"dengbei/node/consensus"
	"dengbei/node/identity"
	"dengbei/node/internal/disaster/recovery"
	"dengbei/node/internal/disaster/replacement"
	"dengbei/node/internal/disaster/snapshot"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// BeginOptions are what is left of a network besides a registry snapshot.
type BeginOptions struct {
	CA           string           // a copy of the directory with the network's CA
	CASecret     *identity.Secret // of the escrow of the CA, in the place of that copy
	Secret       identity.Secret  // of the escrow of this centre, which was a voter
	Reason       string           // stands in the registry with each lost centre
	Digest       string           // that the snapshot must have; empty takes any
	Certificates [][]byte         // the newest that people could find: they prove how far the public log once went
}

// BeginAgain makes the data directory of a network's only centre from a registry snapshot, after all centres were lost. The centre has a new
// identity, and goes on with the log, the numbers and the registrants of the old ones once its node is started. Until the last step the
// directory belongs to no network, and everything may be repeated.
func BeginAgain(ctx context.Context, cfg config.Config, dir string, o BeginOptions) (_ *cluster.Founded, err error) {
	if err := cluster.FreshDataDir(cfg); err != nil {
		return nil, err
	}
	d, err := snapshot.Read(dir)
	if err == nil {
		err = snapshot.Expect(d, o.Digest)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", dir, err)
	}
	if err := snapshot.BeginImport(cfg); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, os.RemoveAll(cfg.Path("raft")))
		}
		err = errors.Join(err, os.RemoveAll(snapshot.ImportDir(cfg)))
	}()
	state, err := snapshot.Load(ctx, dir, d, filepath.Join(snapshot.ImportDir(cfg), "state"))
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, state.Close()) }()
	network, err := state.Network()
	if err != nil {
		return nil, err
	}
	if o.CASecret != nil {
		o.CA = filepath.Join(snapshot.ImportDir(cfg), "ca")
		if err := cluster.OpenCAInto(o.CA, state, *o.CASecret); err != nil {
			return nil, err
		}
	}
	if ca, err := identity.LoadCA(o.CA); err == nil && len(ca.Chain) > len(registry.CAs(network)) {
		return nil, fmt.Errorf("the CA in %s came after this snapshot: take a newer snapshot, or the copy of the CA before: %w", o.CA, rpc.ErrInvalid)
	}
	ca, err := cluster.BringCA(cfg, o.CA, network.GetName(), network.GetCaCertificate())
	if err != nil {
		return nil, err
	}
	for _, raw := range o.Certificates {
		if err := cluster.BearsOut(state, raw); err != nil {
			return nil, fmt.Errorf("a certificate proves that the network went on after this snapshot: %w: look for a newer one; to go on from "+
				"here would give its numbers to other records. If there is none, found a new network, and keep this one's certificates and "+
				"policy files: they hold as they are", err)
		}
	}
	if err := snapshot.Seed(cfg, d, state); err != nil {
		return nil, err
	}
	member, entry, err := inherit(cfg, state, ca, o)
	if err != nil {
		return nil, err
	}
	if err := cluster.IssueOwn(cfg, ca, member.GetSerial()); err != nil {
		return nil, err
	}
	if _, err := os.Stat(cluster.GossipKeyPath(cfg)); errors.Is(err, fs.ErrNotExist) {
		if err := datadir.WriteFile(cluster.GossipKeyPath(cfg), cluster.NewGossipKey()); err != nil {
			return nil, err
		}
	}
	id := registry.MemberID(member)
	if err := force(cfg, id, entry, d.Term); err != nil {
		return nil, err
	}
	if err := state.Close(); err != nil { // once the directory belongs to the network, nothing may fail that removes its registry
		return nil, err
	}
	err = datadir.SaveNetwork(cfg, &nodepb.EnrolReply{
		Network: d.Network, Origin: d.Origin, Member: member, CaCertificate: ca.Cert.Raw, Members: []*registrypb.Member{member},
	})
	if err != nil {
		return nil, err
	}
	return &cluster.Founded{ServerID: id, Origin: d.Origin, CAFingerprint: fmt.Sprintf("%x", ca.Fingerprint())}, nil
}

// inherit takes the keys of this centre from escrow, and the log's with them. It returns the new member and the entry that enrols it.
func inherit(cfg config.Config, state *registry.State, ca *identity.CA, o BeginOptions) (*registrypb.Member, []byte, error) {
	network, err := state.Network()
	if err != nil {
		return nil, nil, err
	}
	k, err := keyring.Load(cfg, network.GetOrigin(), nil)
	if err != nil {
		return nil, nil, err
	}
	bundle, _, _, err := recovery.OpenEscrow(state, cfg.Centre, o.Secret)
	if err != nil {
		return nil, nil, fmt.Errorf("keys of centre %s: %w", cfg.Centre, err)
	}
	if err := k.AddRecovered(bundle.Sealing); err != nil {
		return nil, nil, err
	}
	members, err := state.AllMembers()
	if err != nil {
		return nil, nil, err
	}
	var logKey []byte
	var lost []string
	for _, m := range members {
		if m.GetCode() == cfg.Centre && len(m.GetSealedLogKey()) > 0 {
			if key, err := k.Unseal(m.GetSealedLogKey()); err == nil {
				logKey = key
			}
		}
		if registry.Active(m) {
			lost = append(lost, registry.MemberID(m))
		}
	}
	if logKey == nil {
		return nil, nil, fmt.Errorf("the keys of centre %s do not open the log's: begin again at a centre that was a voter when its keys were split: %w",
			cfg.Centre, rpc.ErrInvalid)
	}
	if err := k.StoreLogKeys(string(logKey)); err != nil {
		return nil, nil, err
	}
	m, err := cluster.DescribeMember(cfg, k)
	if err != nil {
		return nil, nil, err
	}
	if m.SealedLogKey, err = identity.Seal(logKey, k.Own().Recipient()); err != nil {
		return nil, nil, err
	}
	entry, err := replacement.Try(state, ca, &registrypb.RecoverNetwork{Member: m, Lost: lost, Reason: o.Reason}, time.Now().UnixMilli())
	if err != nil {
		return nil, nil, err
	}
	m, err = state.Member(cfg.Centre)
	return m, entry, err
}

func force(cfg config.Config, serverID string, entry []byte, above uint64) error {
	log, err := consensus.OpenOffline(cfg.Path("raft"))
	if err != nil {
		return err
	}
	return errors.Join(log.Force(serverID, entry, above), log.Close())
}
