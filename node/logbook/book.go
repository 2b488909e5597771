package logbook

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"dengbei/node/durable"
	"dengbei/node/internal/host/beijing"
)

// segmentBytes is about how long one file of a logbook gets.
const segmentBytes = 8 << 20

// Book is a logbook that is written, or a copy of one. It is safe for concurrent use, and one directory belongs to one Book at a time.
//
// What a method has written is in the hands of the system when it returns: it outlives the process. [Book.Sync] makes it outlive a loss of
// power.
type Book struct {
	dir, node string
	lock      *os.File
	segment   int64 // bytes of a file
	cut       int64

	syncing sync.Mutex // held by whoever syncs; the others wait and find it done

	mu     sync.Mutex // guards the rest; held while a line is written
	file   segmentFile
	size   int64 // of file
	end    Position
	synced Position
	failed error // the disk may have lost what was written

	unsynced *bytes.Buffer // the end of file that was written after the last sync
}

// segmentFile is an [os.File], or one that fails in a test.
type segmentFile interface {
	io.WriterAt
	Truncate(size int64) error
	Sync() error
	Close() error
}

// Open opens the logbook of the node with this server ID in dir, or begins it. What a crash has left of a last line is put aside: see
// [Book.Cut].
func Open(dir, serverID string) (*Book, error) {
	b := &Book{unsynced: &bytes.Buffer{}, dir: dir, node: serverID, segment: segmentBytes}
	if err := b.open(); err != nil {
		if b.lock != nil {
			err = errors.Join(err, b.lock.Close())
		}
		return nil, fmt.Errorf("logbook %s: %w", dir, err)
	}
	return b, nil
}

func (b *Book) open() (err error) {
	if err := os.MkdirAll(b.dir, 0o700); err != nil {
		return err
	}
	if b.lock, err = os.OpenFile(filepath.Join(b.dir, "lock"), os.O_RDWR|os.O_CREATE, 0o600); err != nil {
		return err
	}
	if err := durable.Lock(b.lock); err != nil {
		return err
	}
	all, err := segments(b.dir)
	if err != nil {
		return err
	}
	b.end = origin(b.node)
	for ; len(all) > 0; all = all[:len(all)-1] { // a crash leaves a file that was only begun
		info, err := os.Stat(b.path(all[len(all)-1]))
		if err != nil {
			return err
		}
		if info.Size() > 0 {
			break
		}
		if err := os.Remove(b.path(all[len(all)-1])); err != nil {
			return err
		}
	}
	if len(all) == 0 {
		return b.begin()
	}
	newest := all[len(all)-1]
	if len(all) > 1 {
		before := all[len(all)-2]
		data, err := os.ReadFile(b.path(before))
		if err != nil {
			return err
		}
		if b.end, _ = lastOf(data, Position{}, false); b.end.Entries == 0 {
			return fmt.Errorf("%s has no entry that can be read: put it back from a copy of this logbook at another centre: %w", b.path(before), ErrMalformed)
		}
	}
	if b.file, err = os.OpenFile(b.path(newest), os.O_RDWR, 0); err != nil {
		return err
	}
	data, err := os.ReadFile(b.path(newest))
	if err != nil {
		return errors.Join(err, b.file.Close())
	}
	b.end, b.size = lastOf(data, b.end, b.end.Entries+1 == newest) // else there is a gap: see [Book.Continue]
	if rest := data[b.size:]; len(rest) > 0 {
		b.cut = int64(len(rest))
		sum := sha256.Sum256(rest)
		aside := filepath.Join(b.dir, fmt.Sprintf("cut-%016d-%x", b.end.Entries+1, sum[:4]))
		if err = durable.WriteFile(aside, rest, 0o600, true); err == nil {
			err = b.file.Truncate(b.size)
		}
	}
	if err == nil {
		err = b.file.Sync() // also what was written before a kill
	}
	if err != nil {
		return errors.Join(err, b.file.Close())
	}
	b.synced = b.end
	return nil
}

// lastOf finds the last entry in the data of a file that is whole and follows on the line before it, and returns the position behind it and
// where its line ends. Whatever a crash leaves stands behind it. With none, before and 0 come back. follows is false for a file whose
// predecessor is not known.
func lastOf(data []byte, before Position, follows bool) (Position, int64) {
	for end := bytes.LastIndexByte(data, '\n'); end >= 0; {
		start := bytes.LastIndexByte(data[:end], '\n') + 1
		_, body, at, err := parse(data[start:end])
		if err == nil {
			last, known := before, follows
			if start > 0 {
				var bad error
				_, _, last, bad = parse(data[bytes.LastIndexByte(data[:start-1], '\n')+1 : start-1])
				known = bad == nil
			}
			if !known || last.next(body) == at {
				return at, int64(end + 1)
			}
		}
		end = start - 1
	}
	return before, 0
}

func (b *Book) path(first uint64) string { return filepath.Join(b.dir, segmentName(first)) }

func segmentName(first uint64) string { return fmt.Sprintf("%016d.jsonl", first) }

// segments returns the numbers of the first entries of the files in dir.
func segments(dir string) (all []uint64, err error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		digits, ok := strings.CutSuffix(e.Name(), ".jsonl")
		if first, err := strconv.ParseUint(digits, 10, 64); ok && err == nil && segmentName(first) == e.Name() {
			all = append(all, first)
		}
	}
	slices.Sort(all)
	return all, err
}

// begin makes the file for the next entry.
func (b *Book) begin() error {
	f, err := os.OpenFile(b.path(b.end.Entries+1), os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	if err := durable.SyncDir(b.dir); err != nil {
		return errors.Join(err, f.Close(), os.Remove(f.Name()))
	}
	if b.file != nil {
		_ = b.file.Close() // it is synced
	}
	b.file, b.size, b.synced = f, 0, b.end
	b.unsynced.Reset()
	return nil
}

// Cut returns how many bytes behind the last whole entry [Open] has put aside, as a crash leaves them. They lie in the directory under a
// name that begins with "cut-".
func (b *Book) Cut() int64 { return b.cut }

// Append writes an entry and returns its number. An error matches [ErrUnwritable], and nothing is written then.
func (b *Book) Append(e Entry) (uint64, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	line, end, err := b.end.encode(b.signed(e))
	if err != nil {
		return 0, err
	}
	return end.Entries, b.write(line, end)
}

// signed says in an entry whose it is and when it is made.
func (b *Book) signed(e Entry) Entry {
	e.Node, e.At = b.node, time.Now().In(beijing.Zone).Format(timeLayout)
	return e
}

// Announce writes the entry that announces a head, and returns the position behind it, which survives a loss of power.
func (b *Book) Announce() (Position, error) {
	b.mu.Lock()
	line, end, err := b.end.encode(b.signed(Entry{Action: ActionHead, Outcome: Done}))
	if err == nil {
		err = b.write(line, end)
	}
	b.mu.Unlock()
	if err != nil {
		return Position{}, err
	}
	return end, b.Sync(end.Entries)
}

// Continue goes on behind a position that others know and this logbook has not reached: its machine was turned back. What is lacking
// between stays to be seen.
func (b *Book) Continue(at Position) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.continueAt(at)
}

// continueAt is called with b.mu held.
func (b *Book) continueAt(at Position) error {
	if err := b.rewrite(); err != nil {
		return err
	}
	if at.Entries <= b.end.Entries {
		return fmt.Errorf("the logbook has %d entries, and cannot go on behind entry %d: %w", b.end.Entries, at.Entries, ErrDiverged)
	}
	if err := b.file.Sync(); err != nil {
		return b.fail(err)
	}
	before := b.end
	b.end = at
	if err := b.begin(); err != nil {
		b.end = before
		return fmt.Errorf("%w: %w", ErrUnwritable, err)
	}
	return nil
}

// CrossGap takes the first of the lines if it follows a gap that [Book.Continue] has left in the original, and returns the others for
// [Book.Take]. Otherwise it returns all. Nothing links that line to this copy, so the caller must report the gap.
// After an error, the copy must be opened again.
func (b *Book) CrossGap(lines []byte) (rest []byte, err error) {
	first, rest, whole := bytes.Cut(lines, []byte("\n"))
	e, _, at, bad := parse(first)

	b.mu.Lock()
	defer b.mu.Unlock()
	if follows := whole && bad == nil && e.Reason == ReasonTurnedBack && e.Number > b.end.Entries+1; !follows {
		return lines, nil
	}

	if err := b.continueAt(Position{Entries: e.Number - 1}); err != nil {
		return nil, err
	}
	return rest, b.write(lines[:len(first)+1], at)
}

// Take adds lines of another node's logbook to this copy, and syncs them. They must follow on what is here, else the error matches
// [ErrDiverged] and names the entry; those before it are kept.
func (b *Book) Take(lines []byte) error {
	b.mu.Lock()
	end, good, err := b.end, 0, error(nil)
	for good < len(lines) && err == nil {
		n := bytes.IndexByte(lines[good:], '\n')
		if n < 0 {
			err = fmt.Errorf("half a line behind entry %d: %w", end.Entries, ErrMalformed)
			break
		}
		_, body, at, bad := parse(lines[good : good+n])
		switch {
		case bad != nil:
			err = fmt.Errorf("entry %d: %w: %w", end.Entries+1, ErrDiverged, bad)
		case end.next(body) != at:
			err = fmt.Errorf("entry %d: %w", end.Entries+1, ErrDiverged)
		default:
			end, good = at, good+n+1
		}
	}
	if good > 0 {
		err = errors.Join(err, b.write(lines[:good], end))
	}
	b.mu.Unlock()
	return errors.Join(err, b.Sync(end.Entries))
}

// write appends whole lines, with b.mu held.
func (b *Book) write(lines []byte, end Position) error {
	if err := b.rewrite(); err != nil {
		return err
	}
	if b.size >= b.segment {
		if err := b.file.Sync(); err != nil {
			return b.fail(err)
		}
		if err := b.begin(); err != nil {
			return fmt.Errorf("%w: %w", ErrUnwritable, err)
		}
	}
	if _, err := b.file.WriteAt(lines, b.size); err != nil {
		if cut := b.file.Truncate(b.size); cut != nil {
			return b.fail(errors.Join(err, cut))
		}
		return fmt.Errorf("%w: %w", ErrUnwritable, err)
	}
	b.size, b.end = b.size+int64(len(lines)), end
	b.unsynced.Write(lines)
	return nil
}

// fail refuses all writing until [Book.rewrite] succeeds.
func (b *Book) fail(err error) error {
	b.failed = fmt.Errorf("%w: %w", ErrUnwritable, err)
	return b.failed
}

// rewrite ends a failure by writing again all that was not synced, with b.mu held. Another sync alone would prove nothing: Linux drops the
// pages that it could not write, and reports that once.
func (b *Book) rewrite() error {
	if b.failed == nil || errors.Is(b.failed, os.ErrClosed) {
		return b.failed
	}
	_, err := b.file.WriteAt(b.unsynced.Bytes(), b.size-int64(b.unsynced.Len()))
	if err := errors.Join(err, b.file.Truncate(b.size), b.file.Sync()); err != nil {
		return b.fail(err)
	}
	b.failed, b.synced = nil, b.end
	b.unsynced.Reset()
	return nil
}

// Sync returns when the entry with this number and all before it survive a loss of power. Those who call at the same time share one write.
func (b *Book) Sync(number uint64) error {
	b.syncing.Lock()
	defer b.syncing.Unlock()
	b.mu.Lock()
	failed := b.rewrite()
	file, end, done, pending := b.file, b.end, b.synced.Entries >= number, b.unsynced.Len()
	b.mu.Unlock()
	if done || failed != nil {
		return failed
	}
	err := file.Sync()
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.synced.Entries >= end.Entries { // another file was begun, for which this one was synced
		return b.failed
	}
	if err = errors.Join(err, b.failed); err != nil { // a sync beside this one may have been given the error
		return b.fail(err)
	}
	b.synced = end
	b.unsynced.Next(pending)
	return nil
}

// Synced returns the end of what survives a loss of power. Nothing behind it may be shown to other centres: it could come out differently.
func (b *Book) Synced() Position {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.synced
}

// Dir returns the directory of the logbook, for [Read].
func (b *Book) Dir() string { return b.dir }

// End returns the end of what is written.
func (b *Book) End() Position {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.end
}

// Close syncs and closes the logbook. It may be called more than once.
func (b *Book) Close() error {
	err := b.Sync(b.End().Entries)
	b.mu.Lock()
	defer b.mu.Unlock()
	if errors.Is(b.failed, os.ErrClosed) {
		return nil
	}
	b.failed = fmt.Errorf("%w: %w", ErrUnwritable, os.ErrClosed)
	if err = errors.Join(err, b.file.Close(), b.lock.Close()); err != nil {
		return fmt.Errorf("close logbook %s: %w", b.dir, err)
	}
	return nil
}
