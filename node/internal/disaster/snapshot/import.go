package snapshot

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"dengbei/node/config"
	"dengbei/node/consensus"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/rpc"
	"dengbei/registry"
)

// BeginImport removes what an interrupted import has left, and nothing else: a registry that is there may be the last one.
func BeginImport(cfg config.Config) error {
	_, err := os.Stat(ImportDir(cfg))
	if err == nil {
		err = os.RemoveAll(datadir.Raft.Path(cfg))
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, dir := range []string{"raft", "state"} {
		if _, err := os.Stat(cfg.Path(dir)); !errors.Is(err, fs.ErrNotExist) {
			return errors.Join(fmt.Errorf("%s holds a registry: use an empty data_dir: %w", cfg.Path(dir), rpc.ErrState), err)
		}
	}
	return os.MkdirAll(ImportDir(cfg), 0o700)
}

// ImportDir is where a node's own disk holds a snapshot's registry while it is imported.
func ImportDir(cfg config.Config) string { return datadir.ImportedState.Path(cfg) }

// Seed makes the registry in ImportDir the first snapshot of a node's Raft.
func Seed(cfg config.Config, d *Description, state *registry.State) error {
	return consensus.Seed(datadir.Raft.Path(cfg), d.point(), func(w io.Writer) error {
		files := filepath.Join(ImportDir(cfg), "checkpoint")
		applied, err := state.Checkpoint(files)
		if err != nil {
			return err
		}
		return registry.WriteSnapshot(w, files, applied)
	})
}
