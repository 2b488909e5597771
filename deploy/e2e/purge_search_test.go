//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/record"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"dengbei/chunkstore"
	"dengbei/chunkstore/repository"
	"dengbei/deploy/e2e/network"
	"dengbei/node/identity"
	"dengbei/registry"
)

// diskSearch looks for words in a data directory, with the keys and passwords of all centres. It reads files as they lie there, not as
// a node would: free pages, superseded values and packs that no index names count too.
type diskSearch struct {
	ctx       context.Context
	scratch   string
	words     []string
	keys      []*identity.SealingKey
	passwords map[string]string   // by repository
	found     map[string][]string // files by word
	opened    map[string][]byte   // what was unsealed, by its ciphertext
}

func newDiskSearch(t *testing.T, n *network.Network, words []string) *diskSearch {
	s := &diskSearch{ctx: t.Context(), scratch: t.TempDir(), words: words, passwords: map[string]string{}, opened: map[string][]byte{}}
	for _, c := range n.Centres {
		files, err := os.ReadDir(c.Config.Path("keys"))
		must(t, err)
		for _, f := range files {
			path := c.Config.Path("keys", f.Name())
			if id, ok := strings.CutSuffix(f.Name(), ".password"); ok {
				s.passwords[strings.TrimPrefix(id, "repository-")] = strings.TrimSpace(textOf(t, path))
			} else if strings.HasPrefix(f.Name(), "sealing") {
				key, err := identity.LoadOrCreateSealingKey(path)
				must(t, err)
				s.keys = append(s.keys, key)
			}
		}
	}
	return s
}

// in returns the files of a centre that have each word, relative to its data directory.
func (s *diskSearch) in(c *network.Centre) (map[string][]string, error) {
	s.found = map[string][]string{}
	return s.found, s.directory(c.Config.DataDir, "")
}

func (s *diskSearch) directory(dir, shown string) error {
	return filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		name := shown + strings.TrimPrefix(path, dir)
		s.text(name, []byte(name))
		if _, notRepository := os.Stat(filepath.Join(path, "config")); e.IsDir() && notRepository == nil {
			err = s.repository(name, path)
		} else if e.Type().IsRegular() {
			err = s.file(name, path)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
		return nil
	})
}

func (s *diskSearch) file(name, path string) error {
	content, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	s.text(name, content)
	switch {
	case strings.HasSuffix(path, ".sst"):
		return s.table(name, path)
	case strings.HasSuffix(path, ".log"): // its records are cut at the ends of blocks
		var number uint32
		_, _ = fmt.Sscanf(filepath.Base(path), "%d.log", &number)
		return s.writeAheadLog(name, content, number)
	case filepath.Base(path) == "state.bin":
		dir := filepath.Join(s.scratch, "snapshot")
		defer os.RemoveAll(dir)
		if _, err := registry.ReadSnapshot(bytes.NewReader(content), dir); err != nil {
			return err
		}
		return s.directory(dir, name)
	}
	return nil
}

// table searches every version of every key in a table of Pebble.
func (s *diskSearch) table(name, path string) error {
	f, err := vfs.Default.Open(path)
	if err != nil {
		return err
	}
	readable, err := sstable.NewSimpleReadable(f)
	if err != nil {
		return errors.Join(err, f.Close())
	}
	options := &pebble.Options{}
	options.EnsureDefaults()
	table, err := sstable.NewReader(s.ctx, readable, options.MakeReaderOptions())
	if err != nil {
		return errors.Join(err, readable.Close())
	}
	defer table.Close()
	all, err := table.NewIter(sstable.NoTransforms, nil, nil, sstable.AssertNoBlobHandles)
	if err != nil {
		return err
	}
	for kv := all.First(); kv != nil; kv = all.Next() {
		value, _, err := kv.Value(nil)
		if err != nil {
			return errors.Join(err, all.Close())
		}
		s.text(name, value)
	}
	return all.Close()
}

func (s *diskSearch) writeAheadLog(name string, content []byte, number uint32) error {
	for log := readerOfLog(record.NewReader, content, number); ; {
		next, err := log.Next()
		if err != nil {
			return nil // its end, or a write that the kill has cut
		}
		batch, _ := io.ReadAll(next)
		s.text(name, batch)
	}
}

// readerOfLog calls open, whose type of file numbers Pebble does not export.
func readerOfLog[N ~uint64](open func(io.Reader, N) *record.Reader, content []byte, number uint32) *record.Reader {
	return open(bytes.NewReader(content), N(number))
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

var base64Run = regexp.MustCompile(`[A-Za-z0-9+/]{24,}={0,2}`)

// text searches bytes, and all that is sealed in them or, in JSON, encoded as Base64.
func (s *diskSearch) text(name string, b []byte) {
	for _, word := range s.words {
		if files := s.found[word]; bytes.Contains(b, []byte(word)) && (len(files) == 0 || files[len(files)-1] != name) {
			s.found[word] = append(files, name)
		}
	}
	if bytes.HasPrefix(b, []byte("{")) {
		for _, run := range base64Run.FindAll(b, -1) {
			if plain, err := base64.StdEncoding.DecodeString(string(run)); err == nil {
				s.text(name, plain)
			}
		}
	}
	header := []byte("age-encryption.org/v1\n")
	for at := 0; ; at += len(header) {
		i := bytes.Index(b[at:], header)
		if i < 0 {
			return
		}
		at += i
		s.unseal(name, b[at:]) // a document
		for width := 2; width <= min(3, at); width++ {
			if size, n := binary.Uvarint(b[at-width : at]); n == width && size <= uint64(len(b)-at) { // a field of a message
				s.unseal(name, b[at:at+int(size)])
			}
		}
	}
}

func (s *diskSearch) unseal(name string, sealed []byte) {
	const most = 256 << 10
	if len(sealed) > most {
		return
	}
	plain, known := s.opened[string(sealed)]
	for i := 0; !known && plain == nil && i < len(s.keys); i++ {
		plain, _ = s.keys[i].Open(sealed) // most are for other keys, or have no end here
	}
	s.opened[string(sealed)] = plain
	s.text(name, plain)
}
