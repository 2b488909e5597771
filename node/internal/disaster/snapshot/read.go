package snapshot

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"dengbei/node/internal/network/checkpoint"
	"dengbei/registry"
	"dengbei/registry/tlog"
)

// Read checks that every file of a registry snapshot is there and as it was written, and returns its description.
func Read(dir string) (*Description, error) {
	manifest, err := os.ReadFile(filepath.Join(dir, ManifestFile))
	if err != nil {
		return nil, fmt.Errorf("%s: %w: %w", dir, ErrRefused, err)
	}
	lines := strings.SplitAfter(string(manifest), "\n")
	files := Files()
	if len(lines) != len(files)+1 || lines[len(files)] != "" {
		return nil, fmt.Errorf("%s names other files than a registry snapshot has: %w", filepath.Join(dir, ManifestFile), ErrRefused)
	}
	for i, name := range files {
		sum, err := hashFile(filepath.Join(dir, name))
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrRefused, err)
		}
		if lines[i] != fmt.Sprintf("%x  %s\n", sum, name) {
			return nil, fmt.Errorf("%s is damaged or was changed, its SHA-256 is %x: %w", filepath.Join(dir, name), sum, ErrRefused)
		}
	}
	text, err := os.ReadFile(filepath.Join(dir, DescriptionFile))
	if err != nil {
		return nil, err
	}
	d := &Description{}
	if err := json.Unmarshal(text, d); err != nil {
		return nil, fmt.Errorf("%s: %w: %w", filepath.Join(dir, DescriptionFile), ErrRefused, err)
	}
	if d.Format != snapshotFormat {
		return nil, fmt.Errorf("%s has format %.40q, this build reads %s: %w", dir, d.Format, snapshotFormat, ErrRefused)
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

// Expect refuses a snapshot that is not the one whose digest somebody has noted down; empty takes any.
func Expect(d *Description, digest string) error {
	if digest != "" && !strings.EqualFold(digest, d.Digest) {
		return fmt.Errorf("its digest is %s, not %.64s: %w", d.Digest, digest, ErrRefused)
	}
	return nil
}

// Load makes a registry of a snapshot in dir, which it removes first, and checks that it holds what its centres countersigned.
func Load(ctx context.Context, from string, d *Description, dir string) (_ *registry.State, err error) {
	if err := os.RemoveAll(dir); err != nil {
		return nil, err
	}
	f, err := os.Open(filepath.Join(from, StateFile))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	state, err := registry.Import(f, dir, registry.Options{})
	if errors.Is(err, registry.ErrCorrupt) {
		return nil, fmt.Errorf("%s holds no registry: %w: %w", from, ErrRefused, err)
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
		return nil, fmt.Errorf("%s holds no network: %w: %w", from, ErrRefused, err)
	}
	root, err := state.Root(state.Size())
	if err != nil {
		return nil, err
	}
	if network.GetName() != d.Network || network.GetOrigin() != d.Origin || state.Applied() != d.AppliedIndex || d.Index < d.AppliedIndex ||
		state.Size() != d.LogSize || hex.EncodeToString(root[:]) != d.LogRoot {
		return nil, fmt.Errorf("%s does not describe the registry beside it: %w", filepath.Join(from, DescriptionFile), ErrRefused)
	}
	if err := countersigned(from, state); err != nil {
		return nil, err
	}
	if err := checkpoint.RecheckLog(ctx, state, 0); errors.Is(err, checkpoint.ErrOwnLog) {
		return nil, fmt.Errorf("%s was changed: %s: %w", from, strings.TrimSuffix(err.Error(), ": "+checkpoint.ErrOwnLog.Error()), ErrRefused)
	} else if err != nil {
		return nil, err
	}
	return state, nil
}

// countersigned checks the checkpoint in a snapshot by the policy there, and the registry by the checkpoint.
func countersigned(from string, state *registry.State) error {
	signed, err := os.ReadFile(filepath.Join(from, CheckpointFile))
	if err != nil || len(signed) == 0 {
		return err
	}
	text, err := os.ReadFile(filepath.Join(from, PolicyFile))
	if err != nil {
		return err
	}
	policy, err := tlog.ParsePolicy(text)
	if err != nil {
		return fmt.Errorf("%s: %w: %w", filepath.Join(from, PolicyFile), ErrRefused, err)
	}
	cp, err := policy.Check(signed)
	if err != nil {
		return fmt.Errorf("%s: %w: %w", filepath.Join(from, CheckpointFile), ErrRefused, err)
	}
	root, err := state.Root(cp.Size)
	if err != nil || root != cp.Root {
		return fmt.Errorf("%s is of another log than the registry beside it: %w", filepath.Join(from, CheckpointFile), errors.Join(ErrRefused, err))
	}
	return nil
}
