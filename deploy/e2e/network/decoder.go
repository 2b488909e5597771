package network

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

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/record"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"dengbei/node/identity"
	"dengbei/registry"
)

// Decoder gives what a file of a data directory holds, for a search. It reads the file as it lies there, not as a node would: free pages
// and superseded values count too. It opens no repository.
type Decoder struct {
	ctx     context.Context
	scratch string
	keys    map[string]*identity.SealingKey // by the content of their files
	opened  map[string][]byte               // what was unsealed, by its ciphertext
}

// NewDecoder returns one without keys, which unpacks snapshots below scratch.
func NewDecoder(ctx context.Context, scratch string) *Decoder {
	return &Decoder{ctx: ctx, scratch: scratch, keys: map[string]*identity.SealingKey{}, opened: map[string][]byte{}}
}

// AddKeys keeps the sealing keys of a centre. Add them before any file is read that was sealed to them.
func (d *Decoder) AddKeys(c *Centre) error {
	paths, err := filepath.Glob(c.Config.Path("keys", "sealing*.key"))
	if err != nil {
		return err
	}

	for _, path := range paths {
		content, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		if d.keys[string(content)] != nil {
			continue
		}
		key, err := identity.LoadOrCreateSealingKey(path)
		if err != nil {
			return err
		}
		d.keys[string(content)] = key
	}
	return nil
}

// File visits the bytes of a file, and all that is compressed, sealed or encoded in them.
func (d *Decoder) File(path string, visit func([]byte)) error {
	content, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	d.Bytes(content, visit)

	switch {
	case strings.HasSuffix(path, ".sst"):
		return d.table(path, visit)
	case strings.HasSuffix(path, ".log"): // its records are cut at the ends of blocks
		var number uint32
		_, _ = fmt.Sscanf(filepath.Base(path), "%d.log", &number)
		d.writeAheadLog(content, number, visit)
	case filepath.Base(path) == "state.bin":
		return d.snapshot(content, visit)
	}
	return nil
}

func (d *Decoder) snapshot(content []byte, visit func([]byte)) error {
	dir := filepath.Join(d.scratch, "snapshot")
	defer os.RemoveAll(dir)
	if _, err := registry.ReadSnapshot(bytes.NewReader(content), dir); err != nil {
		return err
	}

	return filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || !e.Type().IsRegular() {
			return err
		}
		return d.File(path, visit)
	})
}

// table visits every version of every key in a table of Pebble.
func (d *Decoder) table(path string, visit func([]byte)) error {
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
	table, err := sstable.NewReader(d.ctx, readable, options.MakeReaderOptions())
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
		d.Bytes(value, visit)
	}
	return all.Close()
}

func (d *Decoder) writeAheadLog(content []byte, number uint32, visit func([]byte)) {
	for log := readerOfLog(record.NewReader, content, number); ; {
		next, err := log.Next()
		if err != nil {
			return // its end, or a write that the kill has cut
		}
		batch, _ := io.ReadAll(next)
		d.Bytes(batch, visit)
	}
}

// readerOfLog calls open, whose type of file numbers Pebble does not export.
func readerOfLog[N ~uint64](open func(io.Reader, N) *record.Reader, content []byte, number uint32) *record.Reader {
	return open(bytes.NewReader(content), N(number))
}

var base64Run = regexp.MustCompile(`[A-Za-z0-9+/]{24,}={0,2}`)

// Bytes visits b, and all that is sealed in it or, in JSON, encoded as Base64.
func (d *Decoder) Bytes(b []byte, visit func([]byte)) {
	visit(b)
	if bytes.HasPrefix(b, []byte("{")) {
		for _, run := range base64Run.FindAll(b, -1) {
			if plain, err := base64.StdEncoding.DecodeString(string(run)); err == nil {
				d.Bytes(plain, visit)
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
		d.unseal(b[at:], visit) // a document
		for width := 2; width <= min(3, at); width++ {
			if size, n := binary.Uvarint(b[at-width : at]); n == width && size <= uint64(len(b)-at) { // a field of a message
				d.unseal(b[at:at+int(size)], visit)
			}
		}
	}
}

func (d *Decoder) unseal(sealed []byte, visit func([]byte)) {
	const most = 256 << 10
	if len(sealed) > most {
		return
	}

	plain, known := d.opened[string(sealed)]
	if !known {
		for _, key := range d.keys {
			if plain, _ = key.Open(sealed); plain != nil { // most are for other keys, or have no end here
				break
			}
		}
		d.opened[string(sealed)] = plain
	}
	d.Bytes(plain, visit)
}
