// Package pagesum checks every page that SQLite reads from a database, which SQLite does not do by itself. The cost is that of
// the pages read, whatever the size of the file.
//
// A page of the database ends in a checksum, in bytes that SQLite's format reserves for extensions. The checksums of the pages in the WAL
// are in memory: SQLite checks the WAL once, when it opens it. The WAL's index is in memory too, so there is no -shm file, and only one
// process can have the database open.
//
// The unallocated space of a page is zeroed on its way from the WAL into the database file.
//
// A database may have a rollback journal in place of the WAL. The journal has only SQLite's own checks.
//
// It does not detect a page that was replaced by an earlier version of itself.
package pagesum

import (
	"database/sql"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"net/url"
	"os"
	"slices"
	"sync"
	"sync/atomic"

	"modernc.org/sqlite"
	sqlite3 "modernc.org/sqlite/lib"
)

const (
	pageBytes   = 4096
	sumBytes    = 8  // reserved at the end of a page: its number and a CRC-32C
	frameHeader = 24 // before each page in the WAL
	fileHeader  = 100
	magic       = "SQLite format 3\x00"
)

// ErrUnchecked is returned for a database that was made without checksums.
var ErrUnchecked = errors.New("database has no page checksums")

// Suffixes returns what the names of a database's files add to its path.
func Suffixes() []string { return []string{"", "-wal", "-shm", floorSuffix} }

// Remains reports whether any file of a database is there.
func Remains(path string) bool {
	return slices.ContainsFunc(Suffixes(), func(suffix string) bool {
		_, err := os.Stat(path + suffix)
		return err == nil
	})
}

// floorSuffix names the file that says how many commits the database file may contain pages of. A WAL that has lost commits is harmless
// unless some of their pages were already copied there.
const floorSuffix = "-floor"

// File checks the connections to one database.
type File struct {
	path    string
	id      int64
	info    fs.FileInfo
	size    atomic.Int64 // the largest that the file has had since it was opened
	commits atomic.Int64
	damage  atomic.Pointer[error]

	mu    sync.Mutex       // guards the rest
	wal   map[int64]uint32 // checksums by offset
	floor int64            // as last written
}

// Create writes an empty database. A power failure may leave it damaged, which is detected.
func Create(path string) error {
	page := make([]byte, pageBytes) // https://sqlite.org/fileformat2.html, sections 1.3 and 1.6
	copy(page, magic)
	binary.BigEndian.PutUint16(page[16:], pageBytes)
	copy(page[18:], []byte{2, 2, sumBytes, 64, 32, 32}) // WAL mode, reserved bytes, the fixed payload fractions
	binary.BigEndian.PutUint32(page[28:], 1)            // pages
	page[fileHeader] = 0x0d                             // the schema is an empty leaf
	binary.BigEndian.PutUint16(page[fileHeader+5:], pageBytes-sumBytes)
	copy(page[idOffset:], clearedID)
	stamp(page, 0)
	return os.WriteFile(path, page, 0o640)
}

// Open prepares the checks for a database that [Create] made. No connection to it may be open in this process.
func Open(path string) (*File, error) {
	if err := register(); err != nil {
		return nil, err
	}
	in, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	f := &File{path: path, id: lastID.Add(1), wal: map[int64]uint32{}}
	if f.info, err = in.Stat(); err != nil {
		return nil, err
	}
	var head [fileHeader]byte
	_, err = in.ReadAt(head[:], 0)
	cleared := string(head[idOffset:][:len(clearedID)]) == clearedID
	if err != nil || string(head[:len(magic)]) != magic {
		f.Fail(fmt.Errorf("%s does not begin like a database", path))
	} else if head[20] == 0 && !cleared { // with the ID, the byte is damaged
		return nil, fmt.Errorf("%s: %w", path, ErrUnchecked)
	} else if !cleared {
		if err := clearFile(path, f.info.Size()); err != nil { // in use, it would keep copies of rows that a purge deletes
			f.Fail(fmt.Errorf("clear the unallocated space of %s: %w", path, err))
		}
	}
	f.size.Store(f.info.Size())
	databases.Store(f.id, f)
	return f, nil
}

// Close forgets the database, after its connections were closed.
func (f *File) Close() { databases.Delete(f.id) }

// Parameters returns the URI parameters with which a connection is checked.
func (f *File) Parameters() string { return fmt.Sprintf("mode=rw&vfs=%s&%[1]s=%d", vfsName, f.id) }

// Connect returns a pool of checked connections. A pragma is written like "cache_size(-8000)".
func (f *File) Connect(pragmas ...string) (*sql.DB, error) {
	u := url.URL{Scheme: "file", Opaque: url.PathEscape(f.path), RawQuery: f.Parameters()}
	for _, pragma := range pragmas {
		u.RawQuery += "&_pragma=" + pragma
	}
	connector, err := sqlite.NewConnector(u.String())
	if err != nil {
		return nil, err
	}
	return sql.OpenDB(connector), nil
}

// Note records err as damage if SQLite itself reports damage with it, or that the file was deleted.
func (f *File) Note(err error) {
	e, ok := errors.AsType[*sqlite.Error](err)
	if !ok {
		return
	}
	if primary := e.Code() & 0xff; primary == sqlite3.SQLITE_CORRUPT || primary == sqlite3.SQLITE_NOTADB || e.Code() == sqlite3.SQLITE_READONLY_DBMOVED {
		f.Fail(fmt.Errorf("%s: %w", f.path, err))
	}
}

// Damage returns the first damage found, or nil. From then on no page is read.
func (f *File) Damage() error {
	if err := f.damage.Load(); err != nil {
		return *err
	}
	return nil
}

// Fail records damage.
func (f *File) Fail(err error) { f.damage.CompareAndSwap(nil, &err) }

// CheckPresent records as damage that the database or its WAL was deleted while in use.
func (f *File) CheckPresent() {
	if now, err := os.Stat(f.path); errors.Is(err, fs.ErrNotExist) || err == nil && !os.SameFile(now, f.info) {
		f.Fail(fmt.Errorf("%s was deleted or replaced", f.path))
	}
	if _, err := os.Stat(f.path + "-wal"); errors.Is(err, fs.ErrNotExist) {
		f.Fail(fmt.Errorf("%s-wal was deleted", f.path))
	}
}

// SetCommits takes the caller's count of write transactions, which it keeps in the database, before each commit.
func (f *File) SetCommits(n int64) { f.commits.Store(n) }

// CheckCommits takes the count found after opening, and records as damage that the WAL has lost commits that the database file depends on.
func (f *File) CheckCommits(n int64) {
	f.SetCommits(n)
	b, err := os.ReadFile(f.path + floorSuffix)
	if err != nil || len(b) != 12 || binary.BigEndian.Uint32(b[8:]) != sum(b[:8]) {
		return // the next checkpoint writes it again
	}
	if floor := int64(binary.BigEndian.Uint64(b)); n < floor {
		f.Fail(fmt.Errorf("%s-wal ends at commit %d, and had reached %d", f.path, n, floor))
	}
}

// raiseFloor comes before a write to the database file, when SQLite has synced the WAL. It needs no sync: a floor that is too low
// only misses damage to the WAL.
func (f *File) raiseFloor() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if n := f.commits.Load(); n != f.floor {
		b := binary.BigEndian.AppendUint64(nil, uint64(n))
		if os.WriteFile(f.path+floorSuffix, binary.BigEndian.AppendUint32(b, sum(b)), 0o640) == nil {
			f.floor = n
		}
	}
}

func sum(b []byte) uint32 { return crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)) }

func pageNumber(offset int64) uint32 { return uint32(offset/pageBytes) + 1 }

func stamp(page []byte, offset int64) {
	binary.BigEndian.PutUint32(page[pageBytes-8:], pageNumber(offset))
	binary.BigEndian.PutUint32(page[pageBytes-4:], sum(page[:pageBytes-4]))
}

// soundPage reports whether bytes read from the database file are those that were written.
func soundPage(b []byte, offset int64) bool {
	if offset+int64(len(b)) <= fileHeader {
		return true // read again with the whole first page
	}
	return len(b) == pageBytes && binary.BigEndian.Uint32(b[pageBytes-8:]) == pageNumber(offset) &&
		binary.BigEndian.Uint32(b[pageBytes-4:]) == sum(b[:pageBytes-4])
}

// soundFrame is soundPage for the WAL.
func (f *File) soundFrame(b []byte, offset int64) bool {
	if len(b) < pageBytes {
		return true // a header
	}
	skip := len(b) - pageBytes
	got, offset := sum(b[skip:]), offset+int64(skip)
	f.mu.Lock()
	defer f.mu.Unlock()
	want, known := f.wal[offset]
	if !known && skip == frameHeader { // SQLite opens the WAL, and checks the frame itself
		f.wal[offset] = got
		return true
	}
	return known && got == want
}

func (f *File) wroteFrame(b []byte, offset int64) {
	if len(b) == pageBytes {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.wal[offset] = sum(b)
	}
}
