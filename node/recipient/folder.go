package recipient

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"dengbei/chunkstore/digest"
	"dengbei/node/durable"
	"dengbei/registry/intake"
)

// Names in the directory of a restore under way. No record has such a folder, and no bag such a file.
const (
	journalName = ".restore" // what has come, a line for each item
	partName    = ".part"    // the file under way; with a number, one that waits for its read-back
	probeName   = ".probe"   // an empty directory in which names are tried
)

// Folder is a directory that gets its name once a restore is complete. Until then it lies beside the target, and whoever restores the same
// again goes on there, also after a kill or a loss of power.
type Folder struct {
	*Recipient
	Restore string // ID of the restore that goes on; empty: none does

	dir     *folder
	target  string
	partial string
}

// header is the first line of a journal.
type header struct {
	Restore string `json:"restore"`
	Of      string `json:"of"` // what is restored, and how it lies
}

// OpenFolder prepares target, which must not exist or be empty. of says what is restored, in words: what an earlier run of it left is taken up.
func OpenFolder(target, of string, layout Layout, alone string) (*Folder, error) {
	if err := CheckTarget(target); err != nil {
		return nil, err
	}
	abs, err := filepath.Abs(target)
	if err != nil {
		return nil, err
	}
	partial := filepath.Join(filepath.Dir(abs), "."+filepath.Base(abs)+".restoring")
	if err := os.Mkdir(partial, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return nil, err
	}
	d := &folder{tags: map[string]digest.Digest{}, temp: partName}
	f := &Folder{Recipient: newRecipient(d, layout, alone), dir: d, target: abs, partial: partial}
	if d.root, err = os.OpenRoot(partial); err == nil {
		d.names = namer{root: d.root, dirs: map[string]string{".": "."}, kept: map[string]bool{}}
		err = f.takeUp(of)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("restore to %s: %w", target, err), f.Close())
	}
	return f, nil
}

// takeUp reads what an earlier run left, as far as it is whole.
func (f *Folder) takeUp(of string) (err error) {
	d := f.dir
	if d.journal, err = durable.OpenWhenFree(d.root.OpenFile, journalName, os.O_RDWR|os.O_CREATE, 0o600); err != nil {
		return err
	}
	if err := durable.Lock(d.journal); err != nil && !durable.IsUnsupported(err) {
		return fmt.Errorf("another run is at it: %w", err)
	}
	lines := bufio.NewReader(d.journal)
	var good int64
	whole, keep := true, map[string]bool{journalName: true, partName: true}
	for first := true; whole; first = false {
		line, err := lines.ReadBytes('\n')
		if errors.Is(err, io.EOF) {
			break // what a crash cut off is not counted
		}
		if err != nil {
			return err
		}
		if first {
			var h header
			if json.Unmarshal(line, &h) != nil || h.Of != of {
				return fmt.Errorf("%w: %s has what another restore left: go on with that one, remove it, or name another target", ErrTarget, f.partial)
			}
			f.Restore = h.Restore
		} else {
			var e entry
			if whole = json.Unmarshal(line, &e) == nil && f.adopt(e, keep); !whole { // what follows comes again
				break
			}
			if err := f.note(e, false); err != nil {
				return err
			}
		}
		good += int64(len(line))
	}
	if err := errors.Join(d.journal.Truncate(good), seek(d.journal, good), d.sweep(keep)); err != nil {
		return err
	}
	if good == 0 {
		d.of = of
	}
	if good == 0 || !whole {
		return d.drop()
	}
	part, err := durable.OpenWhenFree(d.root.OpenFile, partName, os.O_RDONLY, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		d.arrived.reset(digest.NewPair())
		f.have, err = io.Copy(&d.arrived, part)
		err = errors.Join(err, part.Close())
	}
	return err
}

func seek(f *os.File, at int64) error {
	_, err := f.Seek(at, io.SeekStart)
	return err
}

// adopt reports whether a file that was noted is still there, by its size, and adds it and its directories to keep.
func (f *Folder) adopt(e entry, keep map[string]bool) bool {
	if e.Gap != nil {
		return e.As == ""
	}
	wanted, actual, err := f.where(e)
	if err != nil || e.SHA256.IsZero() {
		return false
	}
	info, err := f.dir.root.Lstat(actual)
	if err != nil || !info.Mode().IsRegular() || info.Size() != e.SizeBytes {
		return false
	}
	f.dir.names.remember(wanted, actual)
	for ; actual != "."; actual = path.Dir(actual) {
		keep[actual] = true
	}
	return true
}

// sweep removes what an earlier run wrote and the journal does not have. It would pass for a name that is taken.
func (d *folder) sweep(keep map[string]bool) error {
	err := fs.WalkDir(d.root.FS(), ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil || name == "." || keep[name] {
			return err
		}
		if err := durable.RemoveAllIn(d.root, name); err != nil || !e.IsDir() {
			return err
		}
		return fs.SkipDir
	})
	if err != nil {
		return err
	}
	return d.root.Mkdir(probeName, 0o700)
}

// Began notes the ID under which the restore goes on after a break.
func (f *Folder) Began(restore string) error {
	if f.Restore == restore {
		return nil
	}
	if f.Restore != "" {
		return fmt.Errorf("%w: another restore than the one that goes on", ErrNode)
	}
	f.Restore = restore
	return f.dir.line(header{restore, f.dir.of})
}

// Settle gives the directory its name. The journal goes last: a run that is killed before that is taken up at its end.
func (f *Folder) Settle() error {
	err := f.Close()
	if err == nil {
		err = Settle(f.partial, f.target)
	}
	if err == nil {
		err = durable.WhileInUse(func() error { return os.Remove(filepath.Join(f.target, journalName)) })
		err = errors.Join(err, durable.SyncExportDir(f.target))
	}
	return err
}

// Partial returns the directory that lies beside the target until then.
func (f *Folder) Partial() string { return f.partial }

// Close keeps what is there for the next run.
func (f *Folder) Close() error { return errors.Join(f.noteAll(f.early.flush()), f.dir.close()) }

// Remove takes away what is there. After [Folder.Settle] it does nothing.
func (f *Folder) Remove() error { return errors.Join(f.Close(), durable.RemoveAll(f.partial)) }

// CheckTarget refuses a target that is there, unless it is an empty directory.
func CheckTarget(target string) error {
	if info, err := os.Lstat(target); err == nil && !info.IsDir() {
		return fmt.Errorf("%w: %s is there and is no directory: name one that does not exist", ErrTarget, target)
	}
	if entries, err := os.ReadDir(target); err == nil && len(entries) > 0 {
		return fmt.Errorf("%w: %s is not empty: name a directory that does not exist", ErrTarget, target)
	} else if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if isMountPoint(target) { // the work would be done beside it, on another medium
		return fmt.Errorf("%w: %s is the top of a file system: name a new directory in it", ErrTarget, target)
	}
	return nil
}

// Settle gives a directory beside target, whose files are on disk, that name for good.
func Settle(partial, target string) error {
	if err := os.Chmod(partial, 0o755); err != nil && !durable.IsUnsupported(err) {
		return err
	}
	if err := durable.SyncExportDir(partial); err != nil {
		return err
	}
	if err := os.Remove(target); err != nil && !errors.Is(err, fs.ErrNotExist) { // os.Rename takes no directory's place
		return err
	}
	if err := durable.Rename(partial, target); err != nil {
		return err
	}
	return durable.SyncExportDir(filepath.Dir(target))
}

// folder is a place on the disk. Whatever names it is given, nothing outside is touched.
type folder struct {
	of       string
	root     *os.Root
	journal  *os.File
	names    namer
	early    *earlyCheck
	tags     map[string]digest.Digest // SHA-256 of the files that describe the others
	f        *os.File                 // under way
	temp     string                   // its name
	arrived  runningSums              // of its bytes so far
	trailing *trailingCheck           // nil unless it is read back as it arrives
	refused  error                    // why the rest of the file under way is thrown away
}

// runningSums are taken of a file as it arrives.
type runningSums struct {
	sizeBytes int64
	checksum  digest.Checksummer
	digests   *digest.Pair // nil if they are left to the read-back
}

func (s *runningSums) reset(digests *digest.Pair) {
	s.sizeBytes, s.digests = 0, digests
	s.checksum.Reset()
}

// Write implements [io.Writer]; it never fails.
func (s *runningSums) Write(b []byte) (int, error) {
	s.sizeBytes += int64(len(b))
	if s.digests != nil {
		_, _ = s.digests.Write(b)
	}
	return s.checksum.Write(b)
}

func (s *runningSums) sums() digest.Sums {
	sums := digest.Sums{Checksum: s.checksum.Sum()}
	if s.digests != nil {
		sums.SHA256, sums.SM3 = s.digests.Sums()
	}
	return sums
}

func (d *folder) begin(f *file) (err error) {
	if d.f != nil || d.refused != nil { // the line broke, and it goes on
		return nil
	}
	flag := os.O_WRONLY | os.O_APPEND
	switch {
	case f.Offset > 0:
	case d.early.takes(f.SizeBytes):
		flag, d.temp = os.O_WRONLY|os.O_CREATE|os.O_EXCL, d.early.nextName()
		d.arrived.reset(nil)
	default:
		flag, d.temp = os.O_WRONLY|os.O_CREATE|os.O_TRUNC, partName
		d.arrived.reset(digest.NewPair())
	}
	d.f, err = durable.OpenWhenFree(d.root.OpenFile, d.temp, flag|unpolled, 0o600)
	if err == nil && d.early != nil && d.temp == partName {
		d.trailing = &trailingCheck{root: d.root, name: d.temp, written: d.f}
	}
	return err
}

func (d *folder) write(b []byte) error {
	if d.refused != nil {
		return nil
	}
	_, _ = d.arrived.Write(b) // hashing does not fail
	_, err := d.f.Write(b)
	if err == nil && d.trailing != nil {
		d.trailing.advance(d.arrived.sizeBytes)
	}
	if errors.Is(err, syscall.EFBIG) || slices.ContainsFunc(systemSizeErrors, func(size error) bool { return errors.Is(err, size) }) { // FAT32 ends at 4 GiB
		err = d.drop()
		d.refused = fmt.Errorf("%w: %w", errRefused, syscall.EFBIG)
	}
	return err
}

func (d *folder) drop() error {
	d.refused = nil
	err := d.end()
	if rerr := durable.RemoveIn(d.root, d.temp); rerr != nil && !errors.Is(rerr, fs.ErrNotExist) {
		err = errors.Join(err, rerr)
	}
	return err
}

func (d *folder) end() error {
	if d.f == nil {
		return nil
	}
	d.trailing.wait()
	f := d.f
	d.f, d.trailing = nil, nil
	return f.Close()
}

func (d *folder) commit(f *file) ([]entry, error) {
	if refused := d.refused; refused != nil {
		d.refused = nil
		before, err := d.early.flush()
		if err != nil {
			return before, err
		}
		return append(before, f.refused(refused)), nil
	}

	a, waits := arrival{f, d.temp, d.arrived.sums()}, d.temp != partName
	if err := f.compare(a.SHA256, a.SM3); err != nil && !waits {
		return nil, errors.Join(err, d.drop())
	}

	err := d.f.Chmod(f.Mode&0o755 | 0o600) // never writable for others, always for the owner
	if durable.IsUnsupported(err) {
		err = nil
	}
	read := a.Sums // without an early check, ReadBack reads the file
	if err == nil && d.trailing != nil {
		read, err = d.trailing.finish(f.SizeBytes)
	} else if err == nil && !waits {
		err = d.f.Sync()
	}
	if err = errors.Join(err, d.end()); err != nil {
		return nil, err
	}
	if f.ModifiedAt.UnixMilli() != 0 && !f.ModifiedAt.IsZero() {
		_ = intake.SetModTime(d.root, a.temp, f.ModifiedAt) // not certified, and many targets let only their owner set it
	}

	if waits {
		return d.early.add(a)
	}
	read.SHA256, read.SM3 = a.SHA256, a.SM3 // the checksum stands in for them
	e, err := d.settle(a, read)
	if err != nil {
		return nil, err
	}
	return []entry{e}, nil
}

// settle names a synced file if it was read back as certified. One that the medium has changed is removed, so that no later run adopts it.
func (d *folder) settle(a arrival, read digest.Sums) (entry, error) {
	if read.Checksum != a.Checksum {
		d.early.failed[a.file.name] = cmp.Or(read.Err, errChanged)
		return a.file.placed(a.file.name, a.file.SHA256, a.file.SM3), durable.RemoveAllIn(d.root, a.temp)
	}
	if err := a.file.compare(read.SHA256, read.SM3); err != nil {
		return entry{}, err
	}

	actual, err := d.names.move(a.temp, a.file.name)
	if errors.Is(err, errRefused) {
		return a.file.refused(err), durable.RemoveIn(d.root, a.temp)
	}
	return a.file.placed(actual, read.SHA256, read.SM3), err
}

func (d *folder) holds(sizeBytes int64) bool { return d.early.takes(sizeBytes) }
func (d *folder) newest() *file              { return d.early.newest() }
func (d *folder) flush() ([]entry, error)    { return d.early.flush() }

func (d *folder) note(e entry) error { return d.line(e) }

func (d *folder) line(x any) error {
	b, err := json.Marshal(x)
	if err != nil {
		return err
	}
	_, err = d.journal.Write(append(b, '\n'))
	return err
}

// finish writes the list of files, unless they are a record's own bag, and has all names on disk.
func (d *folder) finish(tags []intake.TagFile) error {
	for _, t := range tags {
		if err := d.tag(t.Name, bytes.NewReader(t.Content)); err != nil {
			return err
		}
	}
	if _, err := d.root.Lstat("bagit.txt"); errors.Is(err, fs.ErrNotExist) {
		if err := d.list(); err != nil {
			return err
		}
	}
	if err := errors.Join(durable.RemoveAllIn(d.root, probeName), durable.RemoveAllIn(d.root, partName)); err != nil {
		return err
	}

	if synced, err := d.syncAll(len(d.names.dirs)); synced || err != nil {
		return err
	}
	for _, dir := range d.names.dirs {
		if err := durable.SyncExportDir(filepath.Join(d.root.Name(), dir)); err != nil {
			return err
		}
	}
	return nil
}

// syncAll syncs the whole file system if that costs less than syncing so many files or directories, and reports whether it did.
func (d *folder) syncAll(files int) (bool, error) {
	if files < minSyncAllFiles {
		return false, nil
	}
	err := intake.SyncFileSystem(d.root.Name())
	if errors.Is(err, errors.ErrUnsupported) {
		return false, nil
	}
	return err == nil, err
}

func (d *folder) tag(name string, r io.Reader) error {
	dir, err := d.names.dir(path.Dir(name))
	if err != nil {
		return err
	}
	name = path.Join(dir, path.Base(name))
	f, err := durable.OpenWhenFree(d.root.OpenFile, name, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o644)
	if err != nil {
		return err
	}
	sum := digest.SHA256.New()
	_, err = io.Copy(f, io.TeeReader(r, sum))
	d.tags[name] = digest.FromHash(digest.SHA256, sum)
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// list makes the list of files from the journal, which may be long.
func (d *folder) list() error {
	r, w := io.Pipe()
	go func() {
		lines := bufio.NewWriterSize(w, 32<<10)
		err := d.entries(func(e entry) (err error) {
			if e.Gap == nil && strings.HasPrefix(e.Path, payload) {
				_, err = lines.WriteString(e.line())
			}
			return err
		})
		if err == nil {
			err = lines.Flush()
		}
		w.CloseWithError(err)
	}()
	err := d.tag(listName, r)
	r.CloseWithError(err)
	return err
}

// entries calls each for the entries of the journal, until one call fails.
func (d *folder) entries(each func(entry) error) error {
	lines := json.NewDecoder(io.NewSectionReader(d.journal, 0, math.MaxInt64))
	err := lines.Decode(new(header))
	for err == nil {
		var e entry
		if err = lines.Decode(&e); err == nil {
			err = each(e)
		}
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

func (d *folder) close() error {
	d.names.quick.close()
	err := d.end()
	if d.journal != nil {
		err = errors.Join(err, d.journal.Close())
		d.journal = nil
	}
	if d.root != nil {
		err = errors.Join(err, d.root.Close())
		d.root = nil
	}
	return err
}
