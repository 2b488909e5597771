package main

import (
	"errors"
	"io/fs"
	"os"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/sstable"
)

// size is in bytes.
type size struct {
	compacted float64 // the state as one table, which does not depend on when Pebble last compacted
	files     float64 // its directory, with old values and write-ahead logs
	log       float64 // all commands so far, without Raft's framing
}

func (n *network) size() size {
	n.apply()
	s := size{log: float64(n.logBytes)}
	entries, err := os.ReadDir(n.dir)
	n.ok(err)
	for _, e := range entries {
		if info, err := e.Info(); !errors.Is(err, fs.ErrNotExist) && n.ok(err) {
			s.files += float64(info.Size())
		}
	}
	copied := n.dir + "-copy"
	if _, err := n.state.Checkpoint(copied); n.ok(err) {
		var table byteCount
		n.ok(writeTable(copied, &table))
		s.compacted = float64(table)
	}
	n.ok(os.RemoveAll(copied))
	return s
}

// writeTable writes a database as one table, with the registry's settings.
func writeTable(dir string, to *byteCount) (err error) {
	o := &pebble.Options{ReadOnly: true, Logger: quietLogger{pebble.DefaultLogger}}
	o.Levels[0].BlockSize, o.Levels[0].FilterPolicy = 16<<10, bloom.FilterPolicy(10)
	o.EnsureDefaults()
	db, err := pebble.Open(dir, o)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	it, err := db.NewIter(nil)
	if err != nil {
		return err
	}
	w := sstable.NewWriter(to, o.MakeWriterOptions(0, db.TableFormat()))
	for ok := it.First(); ok && err == nil; ok = it.Next() {
		err = w.Set(it.Key(), it.Value())
	}
	return errors.Join(err, it.Close(), w.Close())
}

type quietLogger struct{ pebble.Logger }

func (quietLogger) Infof(string, ...any) {}

// byteCount is a table's file that only counts.
type byteCount int64

func (c *byteCount) Write(p []byte) error {
	*c += byteCount(len(p))
	return nil
}
func (*byteCount) Finish() error { return nil }
func (*byteCount) Abort()        {}
