package node

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"dengbei/node/config"
	"dengbei/node/consensus"
	"dengbei/node/durable"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/network/checkpoint"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/tlog"
)

// A registry snapshot is a directory, and a BagIt bag: docs/formats/registry-snapshot.md.
const (
	snapshotFormat = "dengbei/registry-snapshot/v1"

	snapshotManifest    = "manifest-sha256.txt"
	snapshotDescription = "data/snapshot.json"
	snapshotState       = "data/registry"
	snapshotPolicy      = "data/policy.txt"
	snapshotCheckpoint  = "data/checkpoint.txt"
)

// snapshotFiles are the payload, in the manifest's order.
func snapshotFiles() []string {
	return []string{snapshotCheckpoint, snapshotPolicy, snapshotState, snapshotDescription}
}

// ErrSnapshot is returned for a directory that is no whole registry snapshot, or none of this network. The text says what is wrong.
var ErrSnapshot = errors.New("registry snapshot refused")

// RegistrySnapshot describes one.
type RegistrySnapshot struct {
	Format             string   `json:"format"`
	Network            string   `json:"network"`
	Origin             string   `json:"origin"`
	TakenAt            string   `json:"taken_at"`
	Index              uint64   `json:"index"` // place in Raft's log, with the membership that was in force there
	Term               uint64   `json:"term"`
	ConfigurationIndex uint64   `json:"configuration_index"`
	Voters             []string `json:"voters"`
	Nonvoters          []string `json:"nonvoters"`
	AppliedIndex       uint64   `json:"applied_index"` // last entry that the registry was handed
	Registrations      uint64   `json:"registrations"`
	LogSize            uint64   `json:"log_size"`
	LogRoot            string   `json:"log_root"`

	// Digest is the SHA-256 of the manifest, and with it of everything.
	Digest string `json:"-"`
}

func (d *RegistrySnapshot) point() consensus.Point {
	p := consensus.Point{Index: d.Index, Term: d.Term, ConfigurationIndex: d.ConfigurationIndex}
	for _, id := range d.Voters {
		p.Servers = append(p.Servers, consensus.Server{ID: id, Voter: true})
	}
	for _, id := range d.Nonvoters {
		p.Servers = append(p.Servers, consensus.Server{ID: id})
	}
	return p
}

// export sends the registry as it is at one moment. point gives an entry's place in Raft's log.
func (n *Node) export(point func(applied uint64) (consensus.Point, error), send func(*nodepb.ExportReply) error) (err error) {
	if err := n.services.Verdict.Err(); err != nil {
		return fmt.Errorf("%w: %w", err, rpc.ErrDiverged)
	}
	view, err := n.fsm.State().View()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, view.Close()) }()
	first, err := describeRegistry(view, point)
	if err != nil {
		return err
	}
	if err := send(first); err != nil {
		return err
	}
	sum := sha256.New()
	out := bufio.NewWriterSize(writerFunc(func(b []byte) error { return send(&nodepb.ExportReply{Data: b}) }), 1<<20)
	if err := view.Export(io.MultiWriter(out, sum)); err != nil {
		return err
	}
	if err := out.Flush(); err != nil {
		return err
	}
	return send(&nodepb.ExportReply{Sha256: sum.Sum(nil)})
}

// exportTo writes a snapshot into an empty directory, and returns the size of its log.
func (n *Node) exportTo(dir string) (uint64, error) {
	d, err := WriteSnapshot(dir, func(put func(*nodepb.ExportReply) error) error { return n.export(n.raft.Point, put) })
	if err != nil {
		return 0, err
	}
	return d.LogSize, nil
}

type writerFunc func([]byte) error

func (f writerFunc) Write(b []byte) (int, error) { return len(b), f(b) }

func describeRegistry(view *registry.View, point func(uint64) (consensus.Point, error)) (*nodepb.ExportReply, error) {
	network, err := view.Network()
	if err != nil {
		return nil, err
	}
	at, err := point(view.Applied())
	if err != nil {
		return nil, err
	}
	root, err := view.Root(view.Size())
	if err != nil {
		return nil, err
	}
	d := RegistrySnapshot{
		Format: snapshotFormat, Network: network.GetName(), Origin: network.GetOrigin(), TakenAt: registry.FormatTime(time.Now().UnixMilli()),
		Index: at.Index, Term: at.Term, ConfigurationIndex: at.ConfigurationIndex, Voters: []string{}, Nonvoters: []string{},
		AppliedIndex: view.Applied(), LogSize: view.Size(), LogRoot: hex.EncodeToString(root[:]),
	}
	for _, s := range at.Servers {
		if s.Voter {
			d.Voters = append(d.Voters, s.ID)
		} else {
			d.Nonvoters = append(d.Nonvoters, s.ID)
		}
	}
	if d.Registrations, err = view.Registrations(); err != nil {
		return nil, err
	}
	text, err := json.MarshalIndent(d, "", "  ")
	if err != nil {
		return nil, err
	}
	reply := &nodepb.ExportReply{Description: append(text, '\n')}
	policy, err := view.Policy()
	if err != nil {
		return nil, err
	}
	cp, err := view.LatestCheckpoint()
	if err == nil {
		if its, other := view.PolicyOf(cp); other == nil { // else it is from before the log had a policy
			policy, reply.Checkpoint = its, cp.GetNote()
		}
	} else if !errors.Is(err, registry.ErrNotFound) {
		return nil, err
	}
	reply.Policy = policy.Format()
	return reply, nil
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

const snapshotReadme = `This directory holds the whole registry of a registration-and-backup network (登记备份), as it was at one moment:
every registration, member, agreement and checkpoint. The records themselves are in the centres' backups.

Is it whole?       sha256sum -c manifest-sha256.txt
What is it?        data/snapshot.json
Put it to use:     dengbei network snapshot --help
Without dengbei:   data/registry is a plain list of keys and values. Their meaning is described in the program's
                   source under docs/formats, registry-snapshot.md and registry.md.
`

// WriteSnapshot writes a registry snapshot into dir, which is empty, as export gives it. On nil all files are synced; the name of dir is
// the caller's business.
func WriteSnapshot(dir string, export func(put func(*nodepb.ExportReply) error) error) (_ *RegistrySnapshot, err error) {
	if err := os.Mkdir(filepath.Join(dir, "data"), 0o755); err != nil {
		return nil, err
	}
	small := map[string][]byte{}
	var digest []byte
	err = durable.ExportStream(filepath.Join(dir, snapshotState), 0o644, false, func(w io.Writer) error {
		sum := sha256.New()
		out := bufio.NewWriterSize(io.MultiWriter(w, sum), 1<<20)
		err := export(func(r *nodepb.ExportReply) error {
			if len(r.GetDescription()) > 0 {
				small[snapshotDescription], small[snapshotPolicy], small[snapshotCheckpoint] = r.GetDescription(), r.GetPolicy(), r.GetCheckpoint()
			}
			digest = r.GetSha256()
			_, err := out.Write(r.GetData())
			return err
		})
		if err := errors.Join(err, out.Flush()); err != nil {
			return err
		}
		if !bytes.Equal(digest, sum.Sum(nil)) {
			return fmt.Errorf("what came is not what was sent, or not all of it: %w", rpc.ErrInvalid)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	var manifest strings.Builder
	for _, name := range snapshotFiles() {
		if name != snapshotState {
			sum := sha256.Sum256(small[name])
			if err := durable.ExportFile(filepath.Join(dir, name), small[name], 0o644, false); err != nil {
				return nil, err
			}
			fmt.Fprintf(&manifest, "%x  %s\n", sum, name)
			continue
		}
		fmt.Fprintf(&manifest, "%x  %s\n", digest, name)
	}
	for name, text := range map[string]string{
		"bagit.txt": "BagIt-Version: 1.0\nTag-File-Character-Encoding: UTF-8\n", "README.txt": snapshotReadme, snapshotManifest: manifest.String(),
	} {
		if err := durable.ExportFile(filepath.Join(dir, name), []byte(text), 0o644, false); err != nil {
			return nil, err
		}
	}
	return readSnapshot(dir)
}

// readSnapshot checks that every file of a registry snapshot is there and as it was written, and returns its description.
func readSnapshot(dir string) (*RegistrySnapshot, error) {
	manifest, err := os.ReadFile(filepath.Join(dir, snapshotManifest))
	if err != nil {
		return nil, fmt.Errorf("%s: %w: %w", dir, ErrSnapshot, err)
	}
	lines := strings.SplitAfter(string(manifest), "\n")
	files := snapshotFiles()
	if len(lines) != len(files)+1 || lines[len(files)] != "" {
		return nil, fmt.Errorf("%s names other files than a registry snapshot has: %w", filepath.Join(dir, snapshotManifest), ErrSnapshot)
	}
	for i, name := range files {
		sum, err := hashFile(filepath.Join(dir, name))
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrSnapshot, err)
		}
		if lines[i] != fmt.Sprintf("%x  %s\n", sum, name) {
			return nil, fmt.Errorf("%s is damaged or was changed, its SHA-256 is %x: %w", filepath.Join(dir, name), sum, ErrSnapshot)
		}
	}
	text, err := os.ReadFile(filepath.Join(dir, snapshotDescription))
	if err != nil {
		return nil, err
	}
	d := &RegistrySnapshot{}
	if err := json.Unmarshal(text, d); err != nil {
		return nil, fmt.Errorf("%s: %w: %w", filepath.Join(dir, snapshotDescription), ErrSnapshot, err)
	}
	if d.Format != snapshotFormat {
		return nil, fmt.Errorf("%s has format %.40q, this build reads %s: %w", dir, d.Format, snapshotFormat, ErrSnapshot)
	}
	sum := sha256.Sum256(manifest)
	d.Digest = hex.EncodeToString(sum[:])
	return d, nil
}

func hashFile(path string) (sum []byte, err error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	h := sha256.New()
	_, err = io.Copy(h, f)
	return h.Sum(nil), err
}

// expect refuses a snapshot that is not the one whose digest somebody has noted down; empty takes any.
func (d *RegistrySnapshot) expect(digest string) error {
	if digest != "" && !strings.EqualFold(digest, d.Digest) {
		return fmt.Errorf("its digest is %s, not %.64s: %w", d.Digest, digest, ErrSnapshot)
	}
	return nil
}

// loadSnapshot makes a registry of a snapshot in dir, which it removes first, and checks that it holds what its centres countersigned.
func loadSnapshot(ctx context.Context, from string, d *RegistrySnapshot, dir string) (_ *registry.State, err error) {
	if err := os.RemoveAll(dir); err != nil {
		return nil, err
	}
	f, err := os.Open(filepath.Join(from, snapshotState))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	state, err := registry.Import(f, dir, registry.Options{})
	if errors.Is(err, registry.ErrCorrupt) {
		return nil, fmt.Errorf("%s holds no registry: %w: %w", from, ErrSnapshot, err)
	}
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, state.Close())
		}
	}()
	network, err := state.Network()
	if err != nil {
		return nil, fmt.Errorf("%s holds no network: %w: %w", from, ErrSnapshot, err)
	}
	root, err := state.Root(state.Size())
	if err != nil {
		return nil, err
	}
	if network.GetName() != d.Network || network.GetOrigin() != d.Origin || state.Applied() != d.AppliedIndex || d.Index < d.AppliedIndex ||
		state.Size() != d.LogSize || hex.EncodeToString(root[:]) != d.LogRoot {
		return nil, fmt.Errorf("%s does not describe the registry beside it: %w", filepath.Join(from, snapshotDescription), ErrSnapshot)
	}
	if err := countersigned(from, state); err != nil {
		return nil, err
	}
	if err := checkpoint.RecheckLog(ctx, state, 0); errors.Is(err, checkpoint.ErrOwnLog) {
		return nil, fmt.Errorf("%s was changed: %s: %w", from, strings.TrimSuffix(err.Error(), ": "+checkpoint.ErrOwnLog.Error()), ErrSnapshot)
	} else if err != nil {
		return nil, err
	}
	return state, nil
}

// countersigned checks the checkpoint in a snapshot by the policy there, and the registry by the checkpoint.
func countersigned(from string, state *registry.State) error {
	signed, err := os.ReadFile(filepath.Join(from, snapshotCheckpoint))
	if err != nil || len(signed) == 0 {
		return err
	}
	text, err := os.ReadFile(filepath.Join(from, snapshotPolicy))
	if err != nil {
		return err
	}
	policy, err := tlog.ParsePolicy(text)
	if err != nil {
		return fmt.Errorf("%s: %w: %w", filepath.Join(from, snapshotPolicy), ErrSnapshot, err)
	}
	cp, err := policy.Check(signed)
	if err != nil {
		return fmt.Errorf("%s: %w: %w", filepath.Join(from, snapshotCheckpoint), ErrSnapshot, err)
	}
	root, err := state.Root(cp.Size)
	if err != nil || root != cp.Root {
		return fmt.Errorf("%s is of another log than the registry beside it: %w", filepath.Join(from, snapshotCheckpoint), errors.Join(ErrSnapshot, err))
	}
	return nil
}

// CheckSnapshot reads all of a registry snapshot and checks that it is whole, that its log is the one that its centres countersigned, and
// every record the one in the log. Its registry lies below scratch meanwhile. digest, if not empty, is what it must have.
func CheckSnapshot(ctx context.Context, dir, digest, scratch string) (_ *RegistrySnapshot, err error) {
	d, err := readSnapshot(dir)
	if err != nil {
		return nil, err
	}
	if err := d.expect(digest); err != nil {
		return nil, fmt.Errorf("%s: %w", dir, err)
	}
	tmp, err := os.MkdirTemp(scratch, "dengbei-registry-")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(tmp)) }()
	state, err := loadSnapshot(ctx, dir, d, filepath.Join(tmp, "state"))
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
	d, err := readSnapshot(dir)
	if err != nil {
		return nil, err
	}
	if err := d.expect(digest); err != nil {
		return nil, fmt.Errorf("%s: %w", dir, err)
	}
	if d.Network != network.GetNetwork() || d.Origin != network.GetOrigin() {
		return nil, fmt.Errorf("%s is of network %s with the log %s, this centre belongs to %s with %s: %w", dir, d.Network, d.Origin,
			network.GetNetwork(), network.GetOrigin(), ErrSnapshot)
	}
	if _, err := os.Stat(cfg.Path("state")); !errors.Is(err, fs.ErrNotExist) {
		return nil, errors.Join(fmt.Errorf("%s has a registry: keep raft and state of it aside first, if it is to be replaced: %w", cfg.DataDir, rpc.ErrState), err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(importingDir(cfg))) }()
	state, err := loadSnapshot(ctx, dir, d, filepath.Join(importingDir(cfg), "state"))
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, state.Close()) }()
	ours := func(ca []byte) bool { return len(ca) > 0 && bytes.Contains(network.GetCaCertificate(), ca) } // either may be a successor
	if n, err := state.Network(); err != nil || !slices.ContainsFunc(registry.CAs(n), ours) {
		return nil, errors.Join(fmt.Errorf("%s has another CA than this centre's network %s: %w", dir, network.GetNetwork(), ErrSnapshot), err)
	}
	return d, seedFrom(cfg, d, state)
}
