package intake

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"dengbei/chunkstore/digest"
)

// FolderOptions tunes [ReadFolder]. The zero value is usable.
type FolderOptions struct {
	// Workers is how many files are hashed at once; 0 means the number of processors.
	Workers int
	// Progress, if set, is called after each file and at the end. Calls never overlap.
	Progress func(FolderProgress)
	// Warn, if set, is told what is accepted but makes trouble elsewhere. Calls never overlap and come in path order.
	Warn func(item string, warning PathWarning)
	// Skip, if set, says which files are left out, by their paths.
	Skip func(path string) bool
	// Copy, if set, opens what a file is copied to while it is hashed, and its error ends the reading. Calls are concurrent, unless Workers is 1:
	// then they come in path order, each after the copy before was closed.
	Copy func(f *File) (io.WriteCloser, error)
	// Small, if set, is shown the bytes that were hashed of each file up to [SmallFileBytes], and must not keep them. Calls are concurrent,
	// so it may read only files[file], whose digests are not there yet.
	Small func(files []File, file int, content []byte)
}

// SmallFileBytes is the size of the largest file that is held in memory so that several checks share one read.
const SmallFileBytes = 1 << 20

// WarnEmptyFolder is given for a folder without files: it is not part of the description, as in BagIt (RFC 8493).
const WarnEmptyFolder PathWarning = "empty_folder"

// FolderProgress counts what was hashed, and what was found in all.
type FolderProgress struct {
	Files, FilesTotal int
	Bytes, BytesTotal int64
}

// maxRuleErrors is how many refusals of one delivery are listed, so that a sender can repair more than one at a time.
const maxRuleErrors = 20

// ReadFolder describes every regular file below root, sorted by path, with both digests. It changes nothing there.
//
// It refuses, each as a [*RuleError] and joined when there are several: a missing or empty folder, unsafe names,
// unreadable files, files that change while they are read, devices, sockets and pipes, and every symbolic link: links
// out of the tree would take in foreign content, and links inside it would be certified as copies they are not.
// Folders without files give a warning.
func ReadFolder(ctx context.Context, root string, opt FolderOptions) ([]File, error) {
	dir, err := openFolder(root)
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	files, err := listFolder(ctx, dir, opt)
	if err != nil {
		return nil, err
	}
	if err := hashFiles(ctx, dir, files, opt); err != nil {
		return nil, err
	}
	return files, nil
}

// ListFolder is [ReadFolder] without reading any file: the digests are zero.
func ListFolder(ctx context.Context, root string, opt FolderOptions) ([]File, error) {
	dir, err := openFolder(root)
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	return listFolder(ctx, dir, opt)
}

func openFolder(root string) (*os.Root, error) {
	info, err := os.Stat(root)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, &RuleError{Rule: RuleStructure, Item: root, Code: "folder_missing", What: "folder does not exist", Way: "check the spelling, and that the drive is attached"}
	case err != nil:
		return nil, &RuleError{Rule: RuleContent, Item: root, Code: "unreadable", What: "folder cannot be read", Way: "grant this account the right to read it", Err: err}
	case !info.IsDir():
		return nil, &RuleError{Rule: RuleStructure, Item: root, Code: "folder_file", What: "is not a folder", Way: "put the file into a folder of its own and give that folder"}
	}
	dir, err := os.OpenRoot(root)
	if err != nil {
		return nil, &RuleError{Rule: RuleContent, Item: root, Code: "unreadable", What: "folder cannot be opened", Way: "grant this account the right to read it", Err: err}
	}
	return dir, nil
}

func listFolder(ctx context.Context, dir *os.Root, opt FolderOptions) ([]File, error) {
	w := walk{root: dir, warn: opt.Warn, skip: opt.Skip}
	if err := w.folder(ctx, "."); err != nil {
		return nil, err
	}
	if len(w.refused) > 0 {
		return nil, errors.Join(w.refused...)
	}
	if len(w.files) == 0 {
		return nil, &RuleError{Rule: RuleStructure, Item: dir.Name(), Code: "folder_empty", What: "folder holds no file", Way: "put the record's files into it"}
	}
	slices.SortFunc(w.files, func(a, b File) int { return strings.Compare(a.Path, b.Path) })
	if countFolders(w.files) > MaxFolders {
		return nil, tooManyFolders()
	}
	return w.files, nil
}

// walk lists a tree.
type walk struct {
	root    *os.Root
	warn    func(string, PathWarning)
	skip    func(string) bool
	files   []File
	refused []error
}

// refuse notes a refusal and reports whether enough were found to stop.
func (w *walk) refuse(err error) bool {
	w.refused = append(w.refused, err)
	return len(w.refused) >= maxRuleErrors
}

func (w *walk) warning(item string, warning PathWarning) {
	if w.warn != nil {
		w.warn(item, warning)
	}
}

// folder adds what lies below dir. It returns only errors that end the walk; refusals are collected.
func (w *walk) folder(ctx context.Context, dir string) error {
	f, err := w.root.Open(dir)
	if err != nil {
		w.refuse(&RuleError{Rule: RuleContent, Item: dir, Code: "unreadable", What: "folder cannot be opened", Way: "grant this account the right to read it", Err: err})
		return nil
	}
	entries, err := f.ReadDir(-1)
	f.Close()
	if err != nil {
		w.refuse(&RuleError{Rule: RuleContent, Item: dir, Code: "unreadable", What: "folder cannot be read", Way: "grant this account the right to read it, or check the disk", Err: err})
		return nil
	}
	if len(entries) == 0 && dir != "." {
		w.warning(dir, WarnEmptyFolder)
	}
	slices.SortFunc(entries, func(a, b fs.DirEntry) int { return strings.Compare(a.Name(), b.Name()) })
	for _, e := range entries {
		if err := ctx.Err(); err != nil {
			return err
		}
		if len(w.refused) >= maxRuleErrors {
			return nil
		}
		if err := w.entry(ctx, path.Join(dir, e.Name()), e); err != nil {
			return err
		}
	}
	return nil
}

func (w *walk) entry(ctx context.Context, p string, e fs.DirEntry) error {
	if err := CheckPath(p); err != nil {
		w.refuse(err)
		return nil
	}
	switch t := e.Type(); {
	case t.IsDir():
		return w.folder(ctx, p)
	case t&fs.ModeSymlink != 0:
		w.refuse(w.linkError(p))
		return nil
	case !t.IsRegular():
		w.refuse(pathError(p, "special", "is a "+special(t)+", not a file", "take it out of the delivery"))
		return nil
	}
	if w.skip != nil && w.skip(p) {
		return nil
	}
	info, err := e.Info()
	if err != nil {
		refusal := InUse(p, err)
		if refusal == nil {
			refusal = &RuleError{Rule: RuleContent, Item: p, Code: "unreadable", What: "file cannot be examined", Way: "deliver a folder nobody is working in", Err: err}
		}
		w.refuse(refusal)
		return nil
	}
	if len(w.files) == MaxFiles {
		return &RuleError{Rule: RuleCount, Item: p, Code: "too_many", What: fmt.Sprintf("more than %d files", MaxFiles), Way: "split the delivery"}
	}
	for _, warning := range PathWarnings(p) {
		w.warning(p, warning)
	}
	w.files = append(w.files, File{Path: p, SizeBytes: info.Size(), ModTime: info.ModTime().UTC()})
	return nil
}

// linkError says where a symbolic link leads, because that is what the sender has to look at.
func (w *walk) linkError(p string) *RuleError {
	target, err := w.root.Readlink(p)
	switch {
	case err != nil:
		return pathError(p, "link", "is a symbolic link", "replace it by the file it stands for")
	case path.IsAbs(target) || isDrive(target):
		return pathError(p, "link", fmt.Sprintf("is a symbolic link to the absolute path %q", target), "replace it by a copy of that file, if it belongs to the record")
	}
	if joined := path.Join(path.Dir(p), target); joined == ".." || strings.HasPrefix(joined, "../") {
		return pathError(p, "link", fmt.Sprintf("is a symbolic link out of the delivery, to %q", target), "replace it by a copy of that file, if it belongs to the record")
	}
	return pathError(p, "link", fmt.Sprintf("is a symbolic link to %q", target), "replace it by a copy of that file, or remove it")
}

func special(t fs.FileMode) string {
	switch {
	case t&fs.ModeNamedPipe != 0:
		return "pipe"
	case t&fs.ModeSocket != 0:
		return "socket"
	case t&fs.ModeDevice != 0:
		return "device"
	default:
		return "special object"
	}
}

// hashRoomBytes is how much of the files all workers together keep in memory, to hash eight at once.
const hashRoomBytes = 96 << 20

// hashFiles fills in size and digests of files, several at once.
func hashFiles(ctx context.Context, root *os.Root, files []File, opt FolderOptions) error {
	workers := opt.Workers
	if workers <= 0 {
		workers = runtime.GOMAXPROCS(0)
	}
	p := FolderProgress{FilesTotal: len(files)}
	for i := range files {
		p.BytesTotal += files[i].SizeBytes
	}
	var (
		mu      sync.Mutex // guards p and refused
		refused []error
	)
	done := func(f *File, err error) error {
		mu.Lock()
		defer mu.Unlock()
		p.Files++
		p.Bytes += f.SizeBytes
		if opt.Progress != nil {
			opt.Progress(p)
		}
		if !errors.Is(err, ErrRule) {
			return err
		}
		if refused = append(refused, err); len(refused) >= maxRuleErrors {
			return errEnough
		}
		return nil
	}
	var taken atomic.Int64
	g, gctx := errgroup.WithContext(ctx)
	for range min(workers, len(files)) {
		g.Go(func() error {
			var sums digest.Pairs
			if opt.Copy == nil && len(files) > workers {
				sums.RoomBytes = hashRoomBytes / workers
			}
			defer sums.Flush()
			var content bytes.Buffer
			for i := taken.Add(1) - 1; i < int64(len(files)) && gctx.Err() == nil; i = taken.Add(1) - 1 {
				keep, small := io.Discard, opt.Small != nil && files[i].SizeBytes <= SmallFileBytes
				if content.Reset(); small {
					keep = &content
				}
				err := hashFile(gctx, root, &files[i], &sums, keep, opt.Copy)
				if err == nil && small {
					opt.Small(files, int(i), content.Bytes())
				}
				if err := done(&files[i], err); err != nil {
					return err
				}
			}
			return nil
		})
	}
	err := g.Wait()
	if cerr := ctx.Err(); cerr != nil {
		return cerr
	}
	if len(refused) > 0 {
		return errors.Join(refused...)
	}
	return err
}

// InUse returns the refusal of a file that another program keeps to itself, or nil if err has another cause.
func InUse(path string, err error) *RuleError {
	if !isInUse(err) {
		return nil
	}
	return &RuleError{Rule: RuleContent, Item: path, Code: "in_use", What: "file is open in another program", Way: "close it there, then try again", Err: err}
}

// errEnough stops hashing once maxRuleErrors are listed.
var errEnough = errors.New("enough refusals")

// hashFile hashes one file, copies it if that is asked for, and proves that it was the same before and after: same object, size and time,
// and as many bytes read as the size says. f has its digests once sums is flushed.
func hashFile(ctx context.Context, root *os.Root, f *File, sums *digest.Pairs, keep io.Writer, copyTo func(*File) (io.WriteCloser, error)) (err error) {
	changed := func() error {
		return &RuleError{Rule: RuleContent, Item: f.Path, Code: "changed", What: "file changed while it was read", Way: "close the program that writes it, then try again"}
	}
	h, err := OpenInRoot(root.Name(), f.Path)
	if errors.Is(err, fs.ErrNotExist) {
		return changed()
	}
	if refusal := InUse(f.Path, err); refusal != nil {
		return refusal
	}
	if err != nil {
		return &RuleError{Rule: RuleContent, Item: f.Path, Code: "unreadable", What: "file cannot be opened", Way: "grant this account the right to read it", Err: err}
	}
	defer h.Close()
	before, err := h.Stat()
	if err != nil {
		return &RuleError{Rule: RuleContent, Item: f.Path, Code: "unreadable", What: "file cannot be examined", Way: "check the disk", Err: err}
	}
	if !before.Mode().IsRegular() || before.Size() != f.SizeBytes || !before.ModTime().Equal(f.ModTime) {
		return changed()
	}
	sums.Begin()
	to := &copying{hash: io.MultiWriter(sums, keep)}
	if copyTo != nil {
		if to.file, err = copyTo(f); err != nil {
			return fmt.Errorf("copy %s: %w", f.Path, err)
		}
		defer func() {
			if cerr := to.file.Close(); err == nil && cerr != nil {
				err = fmt.Errorf("copy %s: %w", f.Path, cerr)
			}
		}()
	}
	// One byte more than the size says is enough to see that it grew, and no file can grow for ever.
	n, err := copyContext(ctx, to, io.LimitReader(h, f.SizeBytes+1))
	if err != nil {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if to.failed != nil {
			return fmt.Errorf("copy %s: %w", f.Path, to.failed)
		}
		if refusal := InUse(f.Path, err); refusal != nil {
			return refusal
		}
		return &RuleError{Rule: RuleContent, Item: f.Path, Code: "unreadable", What: fmt.Sprintf("file cannot be read after %d bytes", n), Way: "check the disk, and restore the file from another copy", Err: err}
	}
	after, err := h.Stat()
	if err != nil {
		return changed()
	}
	now, err := root.Lstat(f.Path)
	if err != nil || !os.SameFile(before, now) || n != f.SizeBytes || !same(before, after) || !same(before, now) {
		return changed()
	}
	sums.End(&f.SHA256, &f.SM3)
	if copyTo != nil {
		sums.Flush() // closing the copy may need them
	}
	return nil
}

// copying hashes what is written to it, and passes it on to a file if there is one.
type copying struct {
	hash   io.Writer
	file   io.WriteCloser
	failed error // of the file
}

func (c *copying) Write(b []byte) (int, error) {
	if c.file != nil {
		if n, err := c.file.Write(b); err != nil {
			c.failed = err
			return n, err
		}
	}
	return c.hash.Write(b)
}

func same(a, b fs.FileInfo) bool {
	return a.Mode().Type() == b.Mode().Type() && a.Size() == b.Size() && a.ModTime().Equal(b.ModTime())
}

// copyBuffers are reused: a delivery of a million small files must not allocate a million buffers.
var copyBuffers = sync.Pool{New: func() any { b := make([]byte, 256<<10); return &b }}

// copyContext copies until EOF or until ctx ends, and returns how much it wrote.
func copyContext(ctx context.Context, w io.Writer, r io.Reader) (int64, error) {
	bp := copyBuffers.Get().(*[]byte)
	defer copyBuffers.Put(bp)
	var n int64
	for {
		if err := ctx.Err(); err != nil {
			return n, err
		}
		got, err := r.Read(*bp)
		if got > 0 {
			put, werr := w.Write((*bp)[:got])
			n += int64(put)
			if werr != nil {
				return n, werr
			}
		}
		if err == io.EOF {
			return n, nil
		}
		if err != nil {
			return n, err
		}
	}
}
