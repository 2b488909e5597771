package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"dengbei/node/config"
	"dengbei/node/consensus"
	"dengbei/node/internal/disaster/snapshot"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
)

// ErrSnapshot is returned for a directory that is no whole registry snapshot, or none of this network. The text says what is wrong.
var ErrSnapshot = snapshot.ErrRefused

// RegistrySnapshot describes one.
type RegistrySnapshot = snapshot.Description

// export sends the registry as it is at one moment. point gives an entry's place in Raft's log.
func (n *Node) export(point func(applied uint64) (consensus.Point, error), send func(*nodepb.ExportReply) error) (err error) {
	if err := n.services.Verdict.Err(); err != nil {
		return fmt.Errorf("%w: %w", err, rpc.ErrDiverged)
	}
	return snapshot.Export(n.fsm.State(), point, send)
}

// exportTo writes a snapshot into an empty directory, and returns the size of its log.
func (n *Node) exportTo(dir string) (uint64, error) {
	d, err := WriteSnapshot(dir, func(put func(*nodepb.ExportReply) error) error { return n.export(n.raft.Point, put) })
	if err != nil {
		return 0, err
	}
	return d.LogSize, nil
}

// Export sends the registry to this centre's operator.
func (s networkService) Export(_ *nodepb.ExportRequest, stream nodepb.Network_ExportServer) error {
	if err := call.RequireOwnCentre(stream.Context(), s.n.cfg.Centre); err != nil {
		return err
	}
	s.n.log.Info("the registry is exported", "to", rpc.CallerOf(stream.Context()).Subject.String())
	return s.n.export(s.n.raft.Point, stream.Send)
}

// ExportStopped is the Export call for a node that does not run; [ErrRunning] if it does.
func ExportStopped(cfg config.Config, send func(*nodepb.ExportReply) error) (err error) {
	s, err := openStopped(cfg)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.close()) }()
	return s.export(s.history.Point, send)
}

// WriteSnapshot writes a registry snapshot into dir, which is empty, as export gives it. On nil all files are synced; the name of dir is
// the caller's business.
func WriteSnapshot(dir string, export func(put func(*nodepb.ExportReply) error) error) (*RegistrySnapshot, error) {
	return snapshot.Write(dir, export)
}

// CheckSnapshot reads all of a registry snapshot and checks that it is whole, that its log is the one that its centres countersigned, and
// every record the one in the log. Its registry lies below scratch meanwhile. digest, if not empty, is what it must have.
func CheckSnapshot(ctx context.Context, dir, digest, scratch string) (_ *RegistrySnapshot, err error) {
	d, err := snapshot.Read(dir)
	if err != nil {
		return nil, err
	}
	if err := snapshot.Expect(d, digest); err != nil {
		return nil, fmt.Errorf("%s: %w", dir, err)
	}
	tmp, err := os.MkdirTemp(scratch, "dengbei-registry-")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(tmp)) }()
	state, err := snapshot.Load(ctx, dir, d, filepath.Join(tmp, "state"))
	if err != nil {
		return nil, err
	}
	return d, state.Close()
}

// ImportSnapshot gives an enrolled centre that has no registry yet the one of a snapshot to start from, so that it gets only what came
// later from the others. It may be repeated after a crash. digest, if not empty, is what the snapshot must have.
func ImportSnapshot(ctx context.Context, cfg config.Config, dir, digest string) (_ *RegistrySnapshot, err error) {
	network, err := datadir.LoadNetwork(cfg)
	if err != nil {
		return nil, err
	}
	d, err := snapshot.Read(dir)
	if err != nil {
		return nil, err
	}
	if err := snapshot.Expect(d, digest); err != nil {
		return nil, fmt.Errorf("%s: %w", dir, err)
	}
	if d.Network != network.GetNetwork() || d.Origin != network.GetOrigin() {
		return nil, fmt.Errorf("%s is of network %s with the log %s, this centre belongs to %s with %s: %w", dir, d.Network, d.Origin,
			network.GetNetwork(), network.GetOrigin(), ErrSnapshot)
	}
	if _, err := os.Stat(datadir.State.Path(cfg)); !errors.Is(err, fs.ErrNotExist) {
		return nil, errors.Join(fmt.Errorf("%s has a registry: keep raft and state of it aside first, if it is to be replaced: %w", cfg.DataDir, rpc.ErrState), err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(snapshot.ImportDir(cfg))) }()
	state, err := snapshot.Load(ctx, dir, d, filepath.Join(snapshot.ImportDir(cfg), "state"))
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, state.Close()) }()
	ours := func(ca []byte) bool { return len(ca) > 0 && bytes.Contains(network.GetCaCertificate(), ca) } // either may be a successor
	if n, err := state.Network(); err != nil || !slices.ContainsFunc(registry.CAs(n), ours) {
		return nil, errors.Join(fmt.Errorf("%s has another CA than this centre's network %s: %w", dir, network.GetNetwork(), ErrSnapshot), err)
	}
	return d, snapshot.Seed(cfg, d, state)
}
