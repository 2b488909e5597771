package pagesum

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"os"
)

// clearedID is the application ID of a database in which every page has been through [clearUnallocated].
const (
	clearedID = "dbz1"
	idOffset  = 68
)

// clearUnallocated zeroes a b-tree page between its cell pointers and its cells, and reports whether anything was there. SQLite leaves
// copies of moved rows in that space, which secure_delete does not reach. The first page has only the schema, and is left alone.
//
// auto_vacuum must stay off: its pointer-map pages can begin with the type of a b-tree page, and would lose entries here.
func clearUnallocated(page []byte, fileBytes int64) bool {
	var header int // https://sqlite.org/fileformat2.html, section 1.6
	switch page[0] {
	case 0x02, 0x05:
		header = 12
	case 0x0a, 0x0d:
		header = 8
	default:
		return false
	}
	// Overflow and freelist pages begin with a page number, which can look like a type from 128 GiB on. The factor allows for the WAL.
	if int64(binary.BigEndian.Uint32(page)) <= 2*fileBytes/pageBytes {
		return false
	}
	from, to := header+2*int(binary.BigEndian.Uint16(page[3:])), int(binary.BigEndian.Uint16(page[5:]))
	if from >= to || to > pageBytes-sumBytes || bytes.Count(page[from:to], []byte{0}) == to-from {
		return false
	}
	clear(page[from:to])
	return true
}

// clearFile applies [clearUnallocated] to the sound pages of a database that an earlier release wrote. The ID is written last, so a power
// failure repeats the work, or leaves a torn page, which is detected.
func clearFile(path string, fileBytes int64) (err error) {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	in, first, page := bufio.NewReaderSize(f, 1<<20), make([]byte, pageBytes), make([]byte, pageBytes)
	if _, err := io.ReadFull(in, first); err != nil || !soundPage(first, 0) {
		return err
	}
	for offset := int64(pageBytes); offset < fileBytes; offset += pageBytes {
		if _, err := io.ReadFull(in, page); err != nil {
			return err
		}
		if soundPage(page, offset) && clearUnallocated(page, fileBytes) {
			stamp(page, offset)
			if _, err := f.WriteAt(page, offset); err != nil {
				return err
			}
		}
	}
	if err := f.Sync(); err != nil {
		return err
	}
	copy(first[idOffset:], clearedID)
	stamp(first, 0)
	_, err = f.WriteAt(first, 0)
	return err
}
