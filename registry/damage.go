package registry

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/batchrepr"
	"github.com/cockroachdb/pebble/v2/record"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/wal"
)

// DamageError reports that a file of the state is damaged or missing. It matches [ErrCorrupt].
type DamageError struct {
	Path    string // of the file, or of its directory if Pebble does not say which
	Applied uint64 // the state had applied the log at least this far; 0 if that is not known
	Err     error
}

func (e *DamageError) Error() string {
	cause, _, _ := strings.Cut(e.Err.Error(), "\n")
	return fmt.Sprintf("%s is damaged: %.400s", e.Path, cause)
}

// Unwrap returns [ErrCorrupt] and the cause.
func (e *DamageError) Unwrap() []error { return []error{ErrCorrupt, e.Err} }

// errDamaged is what readers get once damage was found. Like a closed state, a damaged one is about to be replaced.
var errDamaged = fmt.Errorf("%w: %w", ErrRebuilding, ErrClosed)

// watch keeps the first damage that any goroutine finds in a state's files.
type watch struct {
	found atomic.Pointer[DamageError]
	state atomic.Pointer[State] // nil while it is opened
}

func (w *watch) report(path string, err error) {
	damage, s := &DamageError{Path: path, Err: err}, w.state.Load()
	if s != nil {
		damage.Applied = s.Applied()
	}
	if w.found.CompareAndSwap(nil, damage) && s != nil && s.damaged != nil {
		s.damaged(damage)
	}
}

// installWatch has Pebble report damage to w. By default it ends the process.
func installWatch(o *pebble.Options, w *watch) {
	o.FS = watchedFS{o.FS, w}
	o.EventListener = &pebble.EventListener{DataCorruption: func(info pebble.DataCorruptionInfo) { w.report(info.Path, info.Details) }}
}

// watchedFS reports tables that are missing, truncated or unreadable, which Pebble takes for passing errors.
type watchedFS struct {
	vfs.FS
	watch *watch
}

func (w watchedFS) Unwrap() vfs.FS { return w.FS }

func (w watchedFS) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	f, err := w.FS.Open(name, opts...)
	if !isTable(name) {
		return f, err
	}
	if err != nil {
		if !ofEnvironment(err) {
			w.watch.report(name, err)
		}
		return nil, err
	}
	return watchedTable{f, name, w.watch}, nil
}

type watchedTable struct {
	vfs.File
	path  string
	watch *watch
}

func (t watchedTable) ReadAt(p []byte, offset int64) (int, error) {
	n, err := t.File.ReadAt(p, offset)
	if n < len(p) && err != nil && !ofEnvironment(err) {
		t.watch.report(t.path, err)
	}
	return n, err
}

func isTable(name string) bool { return strings.HasSuffix(name, ".sst") }

// ofEnvironment reports whether an error says nothing about the files: a full disk, a lack of rights or of descriptors.
func ofEnvironment(err error) bool {
	errno, ok := errors.AsType[syscall.Errno](err)
	return ok && errno != syscall.ENOENT && errno != syscall.EIO
}

// asDamage returns a *DamageError for an error in reading a file, unless the environment caused it.
func asDamage(path string, err error) error {
	if _, is := errors.AsType[*DamageError](err); err == nil || is || ofEnvironment(err) {
		return err
	}
	return &DamageError{Path: path, Err: err}
}

// openChecked is pebble.Open with the checks that Pebble lacks. Damage gives a *DamageError.
func openChecked(dir string, o *pebble.Options) (*pebble.DB, error) {
	lock, err := pebble.LockDirectory(dir, o.FS) // the files of a running state prove nothing
	if err != nil {
		return nil, err
	}
	if err := errors.Join(asDamage(dir, checkFiles(o.FS, dir)), lock.Close()); err != nil {
		return nil, err
	}
	db, err := pebble.Open(dir, o)
	return db, asDamage(dir, err)
}

// checkFiles finds lost writes that are followed by others. Pebble takes a damaged manifest for one that a crash cut short, and a
// directory without its marker for a new one, and would replay the newest WAL over the gap. No table is read.
func checkFiles(fsys vfs.FS, dir string) error {
	names, err := fsys.List(dir)
	if err != nil {
		return err
	}
	desc, err := pebble.Peek(dir, fsys)
	if err != nil {
		return err
	}
	if !desc.Exists {
		if slices.ContainsFunc(names, func(name string) bool { return isTable(name) || strings.HasSuffix(name, ".log") }) {
			return &DamageError{Path: fsys.PathJoin(dir, "marker.manifest.*"), Err: fs.ErrNotExist}
		}
		return nil
	}
	last, err := lastSequence(fsys, desc.ManifestFilename)
	if err != nil {
		return asDamage(desc.ManifestFilename, err)
	}
	logs, err := wal.Scan(wal.Dir{FS: fsys, Dirname: dir})
	if err != nil {
		return err
	}
	const firstSequence = 10 // Pebble reserves those below
	next := max(last+1, firstSequence)
	for _, l := range logs {
		if next, err = followWAL(l, next); err != nil {
			_, path := l.SegmentLocation(0)
			return asDamage(desc.ManifestFilename+" or the WAL before "+fsys.PathBase(path), err)
		}
	}
	return nil
}

// lastSequence returns the last sequence number in the readable part of a manifest.
func lastSequence(fsys vfs.FS, path string) (last uint64, err error) {
	f, err := fsys.Open(path)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	const tagComparer, tagLog, tagNextFile, tagLastSequence, tagPreviousLog = 1, 2, 3, 4, 9 // an edit begins with these, as in LevelDB
	for edits, n := record.NewReader(f, 0), 0; ; n++ {
		var edit []byte
		r, err := edits.Next()
		if err == nil {
			edit, err = io.ReadAll(r)
		}
		if n > 0 && (errors.Is(err, io.EOF) || record.IsInvalidRecord(err)) {
			return last, nil
		}
		if err != nil {
			return 0, err
		}
		for len(edit) > 1 && slices.Contains([]byte{tagComparer, tagLog, tagNextFile, tagLastSequence, tagPreviousLog}, edit[0]) {
			value, size := binary.Uvarint(edit[1:])
			if size <= 0 {
				break
			}
			switch edit[0] {
			case tagLastSequence:
				last = value
			case tagComparer:
				size += int(min(value, uint64(len(edit)-1-size)))
			}
			edit = edit[1+size:]
		}
	}
}

// followWAL returns the sequence number after a WAL's batches, or an error if they leave a gap after next. Pebble judges an unreadable end.
func followWAL(l wal.LogicalLog, next uint64) (uint64, error) {
	batches := l.OpenForRead()
	defer batches.Close()
	for {
		var head [batchrepr.HeaderLen]byte
		r, _, err := batches.NextRecord()
		if err == nil {
			_, err = io.ReadFull(r, head[:])
		}
		if err != nil {
			return next, nil
		}
		h, _ := batchrepr.ReadHeader(head[:])
		if uint64(h.SeqNum) > next {
			return 0, fmt.Errorf("writes %d to %d are missing", next, h.SeqNum-1)
		}
		next = max(next, uint64(h.SeqNum)+uint64(h.Count))
	}
}

// checkTables reads every block of every table in dir.
func checkTables(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if path := filepath.Join(dir, e.Name()); isTable(path) {
			if err := checkTable(path); err != nil {
				return asDamage(path, err)
			}
		}
	}
	return nil
}

func checkTable(path string) error {
	f, err := vfs.Default.Open(path)
	if err != nil {
		return err
	}
	readable, err := sstable.NewSimpleReadable(f)
	if err != nil {
		return errors.Join(err, f.Close())
	}
	o := pebbleOptions(vfs.Default, nil)
	o.EnsureDefaults()
	table, err := sstable.NewReader(context.Background(), readable, o.MakeReaderOptions())
	if err != nil {
		_ = readable.Close() // it was only read
		return err
	}
	return errors.Join(table.ValidateBlockChecksums(), table.Close())
}

// checkCopy checks what [State.Checkpoint] made of files that it does not read. A snapshot of damaged files would have a valid digest, and
// replace the log from which the state can be rebuilt.
func checkCopy(dir string, applied uint64) error {
	if err := checkTables(dir); err != nil {
		return err
	}
	o := pebbleOptions(vfs.Default, nil)
	o.ReadOnly = true
	installWatch(o, new(watch))
	db, err := openChecked(dir, o)
	if err != nil {
		return err
	}
	var m meta
	b, err := read(db, key(keyMeta))
	if err == nil {
		m, err = decodeMeta(b)
	}
	if m.applied == applied {
		err = nil
	} else if err == nil {
		err = fmt.Errorf("its WAL ends at entry %d of %d", m.applied, applied)
	}
	return errors.Join(asDamage(dir, err), db.Close())
}
