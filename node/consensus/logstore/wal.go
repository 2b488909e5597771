package logstore

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"time"

	"github.com/hashicorp/raft"
)

// A record is what one append brought. It begins at a page, so that a write which the power tears damages no earlier one. Numbers are big-endian:
//
//	record: salt (16) · CRC-32C of the rest (4) · offset in the file (4) · bytes of entries (4) · entries · zeros up to the next page
//	entry:  index (8) · term (8) · appended, in ns since 1970 or 0 (8) · type (1) · bytes of data (4) · of extensions (4) · data · extensions
//
// The salt is random and never leaves the machine, so that nobody can put a record into an entry.
const (
	saltBytes   = 16
	headerBytes = saltBytes + 3*4
	entryBytes  = 3*8 + 1 + 2*4
	pageBytes   = 4 << 10

	// walBytes is the size of the file, which bounds how long a spill holds up an append.
	walBytes = 1 << 20

	// maxRecordBytes is from where on writing entries twice costs more than bbolt's second sync.
	maxRecordBytes = 64 << 10
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// wal is the write-ahead log.
type wal struct {
	file file
	salt []byte // of the records that count; nil if none does
	end  int    // offset of the next record
	used bool   // a record with this salt may be in the file, also one whose write failed
	buf  []byte
}

func (w *wal) restart(salt []byte) { w.salt, w.end, w.used = salt, 0, false }

func (w *wal) fits(size int) bool { return w.end+size <= walBytes }

// seal leaves no room.
func (w *wal) seal() { w.end, w.used = walBytes, true }

func pages(n int) int { return (n + pageBytes - 1) / pageBytes * pageBytes }

func recordSize(entries []*raft.Log) int {
	size := headerBytes
	for _, e := range entries {
		size += entryBytes + len(e.Data) + len(e.Extensions)
	}
	return pages(size)
}

// append writes a record that fits, and syncs it. After an error the next one takes its place.
func (w *wal) append(entries []*raft.Log) error {
	be := binary.BigEndian
	b := append(append(w.buf[:0], w.salt...), make([]byte, headerBytes-saltBytes)...)
	for _, e := range entries {
		at := int64(0)
		if !e.AppendedAt.IsZero() {
			at = e.AppendedAt.UnixNano()
		}
		b = append(be.AppendUint64(be.AppendUint64(be.AppendUint64(b, e.Index), e.Term), uint64(at)), byte(e.Type))
		b = be.AppendUint32(be.AppendUint32(b, uint32(len(e.Data))), uint32(len(e.Extensions)))
		b = append(append(b, e.Data...), e.Extensions...)
	}
	be.PutUint32(b[saltBytes+4:], uint32(w.end))
	be.PutUint32(b[saltBytes+8:], uint32(len(b)-headerBytes))
	be.PutUint32(b[saltBytes:], crc32.Checksum(b[saltBytes+4:], castagnoli))
	w.buf, w.used = append(b, make([]byte, pages(len(b))-len(b))...), true
	if _, err := w.file.WriteAt(w.buf, int64(w.end)); err != nil {
		return err
	}
	if err := w.file.Sync(); err != nil {
		return err
	}
	w.end += len(w.buf)
	return nil
}

// entriesOf returns the entries of a file's records with a salt. They follow each other. torn says that one more was begun.
func entriesOf(content, salt []byte) (all []*raft.Log, torn bool, _ error) {
	if len(content) != walBytes {
		return nil, false, fmt.Errorf("it has %d bytes, want %d: %w", len(content), walBytes, ErrDamaged)
	}
	end := 0
	for {
		body, ok := record(content, end, salt)
		if !ok {
			break
		}
		if all, ok = appendEntries(all, body); !ok {
			return nil, false, fmt.Errorf("the record at byte %d does not follow the one before: %w", end, ErrDamaged)
		}
		end += pages(headerBytes + len(body))
	}
	for at := end + pageBytes; at < len(content); at += pageBytes {
		if _, ok := record(content, at, salt); ok { // it was written when the one before was synced
			return nil, false, fmt.Errorf("the record at byte %d is not as it was written: %w", end, ErrDamaged)
		}
	}
	return all, resembles(content[end:], salt), nil
}

// resembles reports whether b begins with at least half of the salt's bytes: the damage may be in the salt itself.
func resembles(b, salt []byte) bool {
	same := 0
	for i := range min(len(b), len(salt)) {
		if b[i] == salt[i] {
			same++
		}
	}
	return 2*same >= len(salt)
}

// record returns the bytes of the entries of a whole record at an offset.
func record(content []byte, at int, salt []byte) (body []byte, ok bool) {
	if len(content)-at < headerBytes || !bytes.Equal(content[at:at+saltBytes], salt) {
		return nil, false
	}
	be, b := binary.BigEndian, content[at+saltBytes:]
	end := 3*4 + int64(be.Uint32(b[8:]))
	if int64(be.Uint32(b[4:])) != int64(at) || end > int64(len(b)) || crc32.Checksum(b[4:end], castagnoli) != be.Uint32(b) {
		return nil, false
	}
	return b[3*4 : end], true
}

// appendEntries appends those of a record; ok is false unless each has the index after the one before.
func appendEntries(all []*raft.Log, b []byte) (_ []*raft.Log, ok bool) {
	be := binary.BigEndian
	for len(b) >= entryBytes {
		e := &raft.Log{Index: be.Uint64(b), Term: be.Uint64(b[8:]), Type: raft.LogType(b[24])}
		if at := int64(be.Uint64(b[16:])); at != 0 {
			e.AppendedAt = time.Unix(0, at)
		}
		data, extensions := int64(be.Uint32(b[25:])), int64(be.Uint32(b[29:]))
		if b = b[entryBytes:]; data+extensions > int64(len(b)) || len(all) > 0 && e.Index != all[len(all)-1].Index+1 {
			return nil, false
		}
		e.Data, e.Extensions = append([]byte(nil), b[:data]...), append([]byte(nil), b[data:data+extensions]...)
		all, b = append(all, e), b[data+extensions:]
	}
	return all, len(b) == 0
}
