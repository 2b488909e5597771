package replication

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"dengbei/replication/internal/durable"
	"dengbei/replication/manifest"
)

// setCache keeps the verified set of each repository as one file in a directory. A file is trusted only as far as the
// registry knows its tip and root.
type setCache string

func (c setCache) path(repository string) string { return filepath.Join(string(c), repository+".set") }

// load returns the cached set of h and its sequence, or the zero Set where there is none that the registry confirms.
func (c setCache) load(h Holding) (manifest.Set, uint64, error) {
	b, err := os.ReadFile(c.path(h.Repository))
	if errors.Is(err, fs.ErrNotExist) {
		return manifest.Set{}, 0, nil
	}
	if err != nil {
		return manifest.Set{}, 0, fmt.Errorf("cached set: %w", err)
	}
	set, err := manifest.ParseSet(b)
	if err != nil || set.Repository() != h.Repository {
		return manifest.Set{}, 0, nil // torn or rotten: it is rebuilt
	}
	for _, m := range h.Manifests {
		if m.Digest == set.Tip() && set.Root() == m.SetRoot {
			return set, m.Sequence, nil
		}
	}
	return manifest.Set{}, 0, nil
}

// save makes set the cached one, durably.
func (c setCache) save(set manifest.Set) error {
	if err := replaceFile(c.path(set.Repository()), set.Encode()); err != nil {
		return fmt.Errorf("cache set: %w", err)
	}
	return nil
}

// markSuffix ends the name of a file that says that files of a repository are gone.
const markSuffix = ".damaged"

func (c setCache) mark(repository string) error {
	return replaceFile(filepath.Join(string(c), repository+markSuffix), nil)
}

// unmark takes a mark away. One that stays costs a look at the files after a restart.
func (c setCache) unmark(repository string) {
	os.Remove(filepath.Join(string(c), repository+markSuffix))
}

// damaged returns the marked repositories.
func (c setCache) damaged() (map[string]bool, error) {
	entries, err := os.ReadDir(string(c))
	if err != nil {
		return nil, err
	}
	marked := make(map[string]bool)
	for _, e := range entries {
		if repository, ok := strings.CutSuffix(e.Name(), markSuffix); ok {
			marked[repository] = true
		}
	}
	return marked, nil
}

// replaceFile puts b in place of path so that after power loss the old or the new content is there.
func replaceFile(path string, b []byte) error {
	return durable.Replace(path, func(w io.Writer) error {
		_, err := w.Write(b)
		return err
	})
}
