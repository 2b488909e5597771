//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dengbei/chunkstore"
	"dengbei/chunkstore/repository"
	"dengbei/deploy/e2e/network"
)

// diskSearch looks for words in a data directory, with the keys and passwords of all centres. It reads files as they lie there, not as
// a node would: free pages, superseded values and packs that no index names count too.
type diskSearch struct {
	ctx       context.Context
	words     []string
	decoder   *network.Decoder
	passwords map[string]string   // by repository
	found     map[string][]string // files by word
}

func newDiskSearch(t *testing.T, n *network.Network, words []string) *diskSearch {
	s := &diskSearch{ctx: t.Context(), decoder: network.NewDecoder(t.Context(), t.TempDir()), words: words, passwords: map[string]string{}}
	for _, c := range n.Centres {
		files, err := os.ReadDir(c.Config.Path("keys"))
		must(t, errors.Join(err, s.decoder.AddKeys(c)))
		for _, f := range files {
			path := c.Config.Path("keys", f.Name())
			if id, ok := strings.CutSuffix(f.Name(), ".password"); ok {
				s.passwords[strings.TrimPrefix(id, "repository-")] = strings.TrimSpace(textOf(t, path))
			}
		}
	}
	return s
}

// in returns the files of a centre that have each word, relative to its data directory.
func (s *diskSearch) in(c *network.Centre) (map[string][]string, error) {
	s.found = map[string][]string{}
	return s.found, s.directory(c.Config.DataDir)
}

func (s *diskSearch) directory(dir string) error {
	return filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		name := strings.TrimPrefix(path, dir)
		s.text(name, []byte(name))
		if _, notRepository := os.Stat(filepath.Join(path, "config")); e.IsDir() && notRepository == nil {
			err = s.repository(name, path)
		} else if e.Type().IsRegular() {
			err = s.decoder.File(path, s.searcher(name))
		}
		if err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
		return nil
	})
}

// repository decrypts and decompresses every pack, index and snapshot.
func (s *diskSearch) repository(name, dir string) error {
	files, err := chunkstore.Open(dir)
	if err != nil {
		return err
	}
	repo, err := repository.Open(s.ctx, files, s.passwords[filepath.Base(dir)], repository.Options{})
	if err != nil {
		return err
	}
	for _, kind := range []chunkstore.Kind{chunkstore.Snapshot, chunkstore.Index, chunkstore.Pack} {
		for e, err := range files.List(s.ctx, kind) {
			var plain []byte
			if err == nil && kind == chunkstore.Pack {
				plain, err = s.pack(repo, filepath.Join(dir, "data", e.Name.ID.Hex()[:2], e.Name.ID.Hex()), e)
			} else if err == nil {
				plain, err = repo.LoadPlain(s.ctx, e.Name)
			}
			if err != nil {
				return err
			}
			s.text(name+"/"+e.Name.String(), plain)
		}
	}
	return nil
}

func (s *diskSearch) pack(repo *repository.Repository, path string, e chunkstore.Entry) (plain []byte, _ error) {
	content, errRead := os.ReadFile(path)
	blobs, err := repo.PackHeader(s.ctx, e.Name, e.SizeBytes)
	if err := errors.Join(errRead, err); err != nil {
		return nil, err
	}
	for _, b := range blobs {
		one, err := repo.DecodeBlob(nil, content[b.Offset:b.Offset+b.Length], b)
		if err != nil {
			return nil, err
		}
		plain = append(plain, one...)
	}
	return plain, nil
}

// text searches bytes, and all that is sealed or encoded in them.
func (s *diskSearch) text(name string, b []byte) { s.decoder.Bytes(b, s.searcher(name)) }

func (s *diskSearch) searcher(name string) func([]byte) {
	return func(b []byte) {
		for _, word := range s.words {
			if files := s.found[word]; bytes.Contains(b, []byte(word)) && (len(files) == 0 || files[len(files)-1] != name) {
				s.found[word] = append(files, name)
			}
		}
	}
}
