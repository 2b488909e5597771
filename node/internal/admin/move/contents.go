package move

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"dengbei/node/config"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/status/message"
)

// extent is how much lies below one name of the data directory. Reading every file would take days, and the scrub does that later.
type extent struct {
	Files     int64 `json:"files"`
	SizeBytes int64 `json:"size_bytes"`
}

// contentsOf measures each entry of the data directory, but for the configuration, which is edited for the new machine.
func contentsOf(cfg config.Config) (map[string]extent, error) {
	entries, err := os.ReadDir(cfg.DataDir)
	if err != nil {
		return nil, err
	}

	all := map[string]extent{}
	for _, entry := range entries {
		path := cfg.Path(entry.Name())
		if path == datadir.Configuration.Path(cfg) {
			continue
		}
		if all[entry.Name()], err = extentOf(path); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// extentOf follows a link only at path itself, as to a store on another disk.
func extentOf(path string) (x extent, _ error) {
	root, err := filepath.EvalSymlinks(path)
	if errors.Is(err, fs.ErrNotExist) {
		return x, nil
	} else if err != nil {
		return x, err
	}

	err = filepath.WalkDir(root, func(_ string, entry fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrPermission) { // such as lost+found, which is not the node's
			return nil
		}
		if err != nil || !entry.Type().IsRegular() {
			return err
		}

		info, err := entry.Info()
		if err == nil {
			x.Files, x.SizeBytes = x.Files+1, x.SizeBytes+info.Size()
		}
		return err
	})
	return x, err
}

// checkComplete refuses a copy that has fewer files or bytes than the old directory had when it was marked.
func checkComplete(cfg config.Config, marked map[string]extent) error {
	for _, name := range slices.Sorted(maps.Keys(marked)) {
		have, err := extentOf(cfg.Path(name))
		if err != nil {
			return err
		}
		if want := marked[name]; have.Files < want.Files || have.SizeBytes < want.SizeBytes {
			return message.New("move.incomplete", "path", cfg.Path(name)).Bilingual(ErrRefused)
		}
	}
	return nil
}
