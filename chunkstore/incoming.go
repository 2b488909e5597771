package chunkstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"dengbei/chunkstore/digest"
)

const partSuffix = ".part"

// Incoming is a file on its way from elsewhere. What was written survives a kill of the process, so that the next
// [Files.Receive] of the same name goes on at [Incoming.Offset]. One goroutine at a time may use it.
type Incoming struct {
	files *Files
	name  Name
	size  int64
	file  DiskFile // nil once closed
	off   int64
	over  bool // takes the place of what is stored
}

// Receive starts or resumes the transfer of name, which is sizeBytes long. It gives [ErrBusy] while another receive of
// name is open, in this or another process, and an error matching [fs.ErrExist] if name is stored already: see
// [Files.Replace] for one that is damaged.
func (f *Files) Receive(name Name, sizeBytes int64) (*Incoming, error) {
	return f.receive(name, sizeBytes, false)
}

// Replace is [Files.Receive] for a file that is damaged here. What can be read of it can be read until Commit puts the
// received one in its place, in one step.
func (f *Files) Replace(name Name, sizeBytes int64) (*Incoming, error) {
	return f.receive(name, sizeBytes, true)
}

func (f *Files) receive(name Name, sizeBytes int64, over bool) (*Incoming, error) {
	if err := name.check(); err != nil {
		return nil, err
	}
	if name.ID.IsZero() || sizeBytes < 0 {
		return nil, fmt.Errorf("receive %s of %d bytes: %w", name, sizeBytes, ErrName)
	}
	path := filepath.Join(f.dir, tmpDir, name.flat()+partSuffix)
	file, err := f.openTemp(path, os.O_RDWR|os.O_CREATE|syscall.O_NOFOLLOW, 0o600)
	if err != nil {
		return nil, fmt.Errorf("receive %s: %w", name, full(err))
	}
	in := &Incoming{files: f, name: name, size: sizeBytes, file: file, over: over}
	if err := in.resume(path); err != nil {
		file.Close()
		return nil, fmt.Errorf("receive %s: %w", name, err)
	}
	return in, nil
}

// resume locks the part and finds out how much is in it.
func (in *Incoming) resume(path string) error {
	err := syscall.Flock(int(in.file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return ErrBusy
	}
	if err != nil {
		return err
	}
	// Another receive may have finished or given up between open and lock: then this is no longer the part.
	st, err := in.file.Stat()
	if err != nil {
		return err
	}
	if now, err := os.Lstat(path); err != nil || !os.SameFile(st, now) {
		return ErrBusy
	}
	if _, err := in.files.Stat(in.name); err == nil && !in.over {
		in.files.disk.Remove(path)
		return fs.ErrExist
	}
	if st.Size() > in.size {
		return in.file.Truncate(0)
	}
	in.off = st.Size()
	return nil
}

// Offset returns how many bytes are there: where the source goes on.
func (in *Incoming) Offset() int64 { return in.off }

// Write appends b. More bytes than announced give [ErrSize].
func (in *Incoming) Write(b []byte) (int, error) {
	if in.file == nil {
		return 0, fmt.Errorf("receive %s: %w", in.name, fs.ErrClosed)
	}
	if int64(len(b)) > in.size-in.off {
		return 0, fmt.Errorf("receive %s: more than %d bytes: %w", in.name, in.size, ErrSize)
	}
	n, err := in.writeAt(b)
	in.off += int64(n)
	if err != nil {
		err = fmt.Errorf("receive %s: %w", in.name, full(err))
	}
	return n, err
}

// minDirect is from where on waiting for the disk costs less than the system's cache.
const minDirect = 256 << 10

func (in *Incoming) writeAt(b []byte) (int, error) {
	if len(b) < minDirect || len(b) > packPieceBytes || (in.off|int64(len(b)))%directAlign != 0 {
		return in.file.WriteAt(b, in.off)
	}
	piece := in.files.pieces.Get().(*[]byte)
	defer in.files.pieces.Put(piece)
	return in.direct(in.file.WriteAt, (*piece)[:copy(*piece, b)], in.off)
}

// direct reads or writes an aligned piece past the system's cache, where the file system lets it.
func (in *Incoming) direct(do func([]byte, int64) (int, error), piece []byte, off int64) (int, error) {
	if setDirect(in.file.Fd(), true) == nil {
		n, err := do(piece, off)
		if stays := setDirect(in.file.Fd(), false); stays != nil || !errors.Is(err, syscall.EINVAL) {
			return n, cmp.Or(stays, err)
		}
	}
	return do(piece, off)
}

// readBack gives h what the disk has.
func (in *Incoming) readBack(ctx context.Context, h hash.Hash) error {
	piece := in.files.pieces.Get().(*[]byte)
	defer in.files.pieces.Put(piece)
	for off := int64(0); off <= in.size && ctx.Err() == nil; off += packPieceBytes {
		n, err := in.direct(in.file.ReadAt, *piece, off)
		if h.Write((*piece)[:n]); err != nil && !errors.Is(err, io.EOF) {
			return err
		}
	}
	return ctx.Err()
}

// Commit makes the file part of the repository: it checks the length of what was written, syncs, reads the file back from disk
// and hashes that, names it and syncs the directory. Bytes that hash to something else are removed
// and give [digest.ErrMismatch]; too few are kept and give [ErrSize]. After nil the Incoming is closed.
func (in *Incoming) Commit(ctx context.Context) error {
	if err := in.commit(ctx); err != nil {
		if errors.Is(err, digest.ErrMismatch) {
			in.files.disk.Remove(in.file.Name())
			in.file.Close()
			in.file = nil
		}
		return fmt.Errorf("receive %s: %w", in.name, full(err))
	}
	return nil
}

func (in *Incoming) commit(ctx context.Context) error {
	if in.file == nil {
		return fs.ErrClosed
	}
	if in.off != in.size {
		return fmt.Errorf("%d of %d bytes: %w", in.off, in.size, ErrSize)
	}
	if err := in.file.Sync(); err != nil {
		return err
	}
	dropCache(in.file)
	stored := digest.SHA256.NewShared()
	if err := in.readBack(ctx, stored); err != nil {
		return err
	}
	if digest.FromHash(digest.SHA256, stored) != in.name.ID {
		return digest.ErrMismatch
	}
	tmp := in.file.Name()
	if err := in.files.publish(tmp, in.name, in.over); err != nil {
		return err
	}
	in.files.disk.Remove(tmp) // only a config, which is linked, still has it
	// Not before: nobody but root could go on with a part that is read-only.
	err := errors.Join(in.file.Chmod(in.files.filePerm), in.file.Close())
	in.file = nil
	return err
}

// Close ends the transfer and keeps what was written for the next time. After Commit it does nothing.
func (in *Incoming) Close() error {
	if in.file == nil {
		return nil
	}
	err := in.file.Sync()
	if cerr := in.file.Close(); err == nil {
		err = cerr
	}
	in.file = nil
	return full(err)
}

// Discard ends the transfer and removes what was written.
func (in *Incoming) Discard() error {
	if in.file == nil {
		return nil
	}
	err := in.files.disk.Remove(in.file.Name())
	if cerr := in.file.Close(); err == nil {
		err = cerr
	}
	in.file = nil
	return err
}
