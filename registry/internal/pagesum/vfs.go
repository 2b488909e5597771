package pagesum

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"unsafe"

	"modernc.org/libc"
	sqlite3 "modernc.org/sqlite/lib"
)

// This file is a VFS shim (https://sqlite.org/vfs.html). The driver has no Go interface for one that writes, so it uses the C interface as
// the driver translates it: pointers are uintptr, and a function pointer is a Go func value.

const vfsName = "pagesum"

// SQLite's list of VFSes belongs to the process, and so does what its callbacks look up.
var (
	register  = sync.OnceValue(registerVFS)
	baseVFS   uintptr
	lastID    atomic.Int64
	databases sync.Map // File.id → *File
	handles   sync.Map // sqlite3_file* → *handle
)

// handle is a database file or WAL that one connection has open.
type handle struct {
	*File
	name  string
	isWAL bool
	base  sqlite3.Tsqlite3_io_methods
}

type (
	openFunc  = func(tls *libc.TLS, vfs, name, file uintptr, flags int32, outFlags uintptr) int32
	ioFunc    = func(tls *libc.TLS, file, buf uintptr, n int32, offset int64) int32
	sizeFunc  = func(tls *libc.TLS, file, size uintptr) int32
	plainFunc = func(tls *libc.TLS, file uintptr) int32
)

// at returns the value at an address outside Go's heap.
func at[T any](p uintptr) *T { return *(**T)(unsafe.Pointer(&p)) }

func goFunc[F openFunc | ioFunc | sizeFunc | plainFunc](p uintptr) F {
	return *(*F)(unsafe.Pointer(&p))
}

// cFunc takes declared functions only: a closure may be collected.
func cFunc[F openFunc | ioFunc | sizeFunc | plainFunc](f F) uintptr {
	return *(*uintptr)(unsafe.Pointer(&f))
}

func registerVFS() error {
	tls := libc.NewTLS()
	defer tls.Close()
	exclusive, err := libc.CString("unix-excl") // it keeps the WAL's index in memory
	if err != nil {
		return err
	}
	defer libc.Xfree(tls, exclusive)
	if baseVFS = sqlite3.Xsqlite3_vfs_find(tls, exclusive); baseVFS == 0 {
		baseVFS = sqlite3.Xsqlite3_vfs_find(tls, 0)
	}
	name, err := libc.CString(vfsName)
	p := libc.Xcalloc(tls, 1, libc.Tsize_t(unsafe.Sizeof(sqlite3.Tsqlite3_vfs{})))
	if err != nil || p == 0 || baseVFS == 0 {
		return errors.New("register SQLite VFS: out of memory")
	}
	vfs := at[sqlite3.Tsqlite3_vfs](p)
	*vfs = *at[sqlite3.Tsqlite3_vfs](baseVFS)
	vfs.FpNext, vfs.FzName, vfs.FxOpen = 0, name, cFunc(vfsOpen)
	vfs.FszOsFile += int32(unsafe.Sizeof(sqlite3.Tsqlite3_io_methods{})) // a file's methods lie behind it
	if rc := sqlite3.Xsqlite3_vfs_register(tls, p, 0); rc != sqlite3.SQLITE_OK {
		return fmt.Errorf("register SQLite VFS: result %d", rc)
	}
	return nil
}

func vfsOpen(tls *libc.TLS, vfs, name, file uintptr, flags int32, outFlags uintptr) int32 {
	base := at[sqlite3.Tsqlite3_vfs](baseVFS)
	if flags&(sqlite3.SQLITE_OPEN_MAIN_DB|sqlite3.SQLITE_OPEN_WAL) == 0 {
		return goFunc[openFunc](base.FxOpen)(tls, baseVFS, name, file, flags, outFlags)
	}
	opened := at[sqlite3.Tsqlite3_file](file)
	found, ok := databases.Load(int64(sqlite3.Xsqlite3_uri_int64(tls, name, at[sqlite3.Tsqlite3_vfs](vfs).FzName, 0)))
	if !ok {
		opened.FpMethods = 0
		return sqlite3.SQLITE_CANTOPEN
	}
	if rc := goFunc[openFunc](base.FxOpen)(tls, baseVFS, name, file, flags, outFlags); rc != sqlite3.SQLITE_OK {
		return rc
	}
	h := &handle{found.(*File), libc.GoString(name), flags&sqlite3.SQLITE_OPEN_WAL != 0, *at[sqlite3.Tsqlite3_io_methods](opened.FpMethods)}
	handles.Store(file, h)
	opened.FpMethods = file + uintptr(base.FszOsFile)
	m := at[sqlite3.Tsqlite3_io_methods](opened.FpMethods)
	*m = h.base
	m.FiVersion = min(m.FiVersion, 2) // no memory-mapped reads
	m.FxRead, m.FxWrite, m.FxFileSize = cFunc(fileRead), cFunc(fileWrite), cFunc(fileSize)
	m.FxClose, m.FxDeviceCharacteristics = cFunc(fileClose), cFunc(fileCharacteristics)
	return sqlite3.SQLITE_OK
}

func handleOf(file uintptr) *handle {
	h, _ := handles.Load(file)
	return h.(*handle)
}

func fileClose(tls *libc.TLS, file uintptr) int32 {
	h := handleOf(file)
	handles.Delete(file)
	return goFunc[plainFunc](h.base.FxClose)(tls, file)
}

// fileCharacteristics has SQLite read whole pages only.
func fileCharacteristics(tls *libc.TLS, file uintptr) int32 {
	return goFunc[plainFunc](handleOf(file).base.FxDeviceCharacteristics)(tls, file) &^ sqlite3.SQLITE_IOCAP_SUBPAGE_READ
}

// fileSize keeps SQLite from taking a truncated database for a new one.
func fileSize(tls *libc.TLS, file, size uintptr) int32 {
	h := handleOf(file)
	rc := goFunc[sizeFunc](h.base.FxFileSize)(tls, file, size)
	if rc == sqlite3.SQLITE_OK && !h.isWAL && *at[int64](size) < pageBytes {
		h.Fail(fmt.Errorf("%s is truncated", h.name))
		return sqlite3.SQLITE_IOERR_DATA
	}
	return rc
}

func fileRead(tls *libc.TLS, file, buf uintptr, n int32, offset int64) int32 {
	h, b := handleOf(file), unsafe.Slice(at[byte](buf), n)
	switch rc := goFunc[ioFunc](h.base.FxRead)(tls, file, buf, n, offset); {
	case rc == sqlite3.SQLITE_IOERR_SHORT_READ:
		h.Fail(fmt.Errorf("%s is truncated before byte %d", h.name, offset+int64(n)))
	case rc != sqlite3.SQLITE_OK:
		h.Fail(fmt.Errorf("%s cannot be read at byte %d", h.name, offset))
	case h.isWAL && !h.soundFrame(b, offset), !h.isWAL && !soundPage(b, offset):
		h.Fail(fmt.Errorf("%s: the page at byte %d does not match its checksum", h.name, offset))
	}
	if h.Damage() != nil {
		return sqlite3.SQLITE_IOERR_DATA
	}
	return sqlite3.SQLITE_OK
}

func fileWrite(tls *libc.TLS, file, buf uintptr, n int32, offset int64) int32 {
	h, b := handleOf(file), unsafe.Slice(at[byte](buf), n)
	if h.isWAL {
		h.wroteFrame(b, offset)
	} else if n == pageBytes {
		h.raiseFloor()
		h.size.Store(max(h.size.Load(), offset+pageBytes)) // one checkpoint runs at a time
		clearUnallocated(b, h.size.Load())
		stamp(b, offset)
	}
	return goFunc[ioFunc](h.base.FxWrite)(tls, file, buf, n, offset)
}
