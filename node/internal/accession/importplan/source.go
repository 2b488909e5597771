package importplan

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/config"
	"dengbei/node/internal/accession/importfolder"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
)

// Source is an open folder of holdings. It is safe for concurrent use. While it is open, its drive cannot be unmounted.
type Source struct {
	cfg       *config.Config
	folder    string // as the settings name it
	allowed   string // the allowed folder that it lies in
	real      string // its path without links, as on disk
	protected []string
	root      *os.Root

	mayBeEmpty bool
}

// OpenSource opens a folder in or below an allowed one. It returns [ErrAway] if the folder is missing or empty.
func OpenSource(ctx context.Context, cfg *config.Config, folder string) (*Source, error) {
	return OpenSourceOf(ctx, cfg, &nodepb.ImportSettings{Folder: folder})
}

// OpenSourceOf is [OpenSource] for an import, whose folder may be empty if it registers rows without files.
func OpenSourceOf(ctx context.Context, cfg *config.Config, settings *nodepb.ImportSettings) (*Source, error) {
	s, err := openFolder(ctx, cfg, settings.GetFolder())
	if err != nil {
		return nil, err
	}
	s.mayBeEmpty = settings.GetWithoutFiles()
	if slices.ContainsFunc(s.protected, func(p string) bool { return importfolder.Within(s.real, p) }) {
		err = invalid(message.New("import_plan.protected", "path", s.folder))
	} else {
		err = s.probe(ctx)
	}
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

// openFolder is [OpenSource] for a folder that is not walked, and so may be empty or have protected ones in it.
func openFolder(ctx context.Context, cfg *config.Config, folder string) (*Source, error) {
	allowed, rel, err := importfolder.Allowed(cfg, folder)
	if err != nil {
		return nil, err
	}
	return patiently(ctx, allowed, func() (*Source, error) {
		s := &Source{cfg: cfg, folder: filepath.Clean(folder), allowed: allowed, real: importfolder.Resolved(allowed), protected: importfolder.Protected(cfg)}
		top, err := os.OpenRoot(s.real)
		if err == nil {
			defer top.Close()
			s.root, rel, err = descend(top, rel)
		}
		if errors.Is(err, ErrIrregular) {
			return nil, invalid(message.New("import_plan.outside", "path", s.folder))
		} else if err != nil {
			return nil, awayError{message.New("import_plan.not_there", "path", s.folder)}
		}
		if s.real = filepath.Join(s.real, rel); s.isProtected(".") {
			return nil, errors.Join(invalid(message.New("import_plan.protected", "path", s.folder)), s.Close())
		}
		return s, nil
	})
}

// isProtected reports whether a name on disk lies among the node's own files.
func (s *Source) isProtected(raw string) bool {
	return slices.ContainsFunc(s.protected, func(p string) bool { return importfolder.Within(p, filepath.Join(s.real, raw)) })
}

// Close releases the folder.
func (s *Source) Close() error { return s.root.Close() }

// lookUp returns what has a name in dir, and how that name is written on disk.
func lookUp(dir *os.Root, name string) (info fs.FileInfo, raw string, err error) {
	if info, err = dir.Lstat(name); err == nil || inGBK(name) == name {
		return info, name, err
	}
	if info, errGBK := dir.Lstat(inGBK(name)); errGBK == nil {
		return info, inGBK(name), nil
	}
	return nil, name, err
}

// descend opens a folder below top, and returns its path as on disk. A root alone would follow the links that stay within it.
func descend(top *os.Root, rel string) (dir *os.Root, rawPath string, err error) {
	dir = top
	for name := range strings.SplitSeq(rel, "/") {
		info, raw, err := lookUp(dir, name)
		var next *os.Root
		if err == nil && !info.IsDir() {
			err = ErrIrregular
		} else if err == nil {
			next, err = dir.OpenRoot(raw)
		}
		if dir != top {
			dir.Close()
		}
		if err != nil {
			return nil, "", err
		}
		dir, rawPath = next, path.Join(rawPath, raw)
	}
	return dir, rawPath, nil
}

// SourceFile is an open file of a source. A read fails with [ErrAway] rather than hang.
type SourceFile struct {
	*io.SectionReader
	ModTime time.Time
	file    *os.File
}

// Close releases the file.
func (f *SourceFile) Close() error { return f.file.Close() }

// Open opens a file of a plan; ctx also ends its reads. Beside [ErrAway], the error is the file's own: [fs.ErrNotExist], [ErrIrregular] or
// another. It does not name the file.
func (s *Source) Open(ctx context.Context, name string) (*SourceFile, error) {
	f, err := patiently(ctx, s.allowed, func() (*SourceFile, error) {
		dir, _, err := descend(s.root, path.Dir(name))
		if err != nil {
			return nil, err
		}
		defer dir.Close()
		info, raw, err := lookUp(dir, path.Base(name))
		if err != nil {
			return nil, err
		} else if !info.Mode().IsRegular() {
			return nil, ErrIrregular
		}
		file, err := dir.OpenFile(raw, os.O_RDONLY|syscall.O_NONBLOCK, 0) // in case it has just become a pipe
		if err != nil {
			return nil, err
		}
		opened, err := file.Stat()
		if err == nil && !opened.Mode().IsRegular() {
			err = ErrIrregular
		}
		if err != nil {
			file.Close()
			return nil, err
		}
		return &SourceFile{io.NewSectionReader(patientFile{ctx, s, file}, 0, opened.Size()), opened.ModTime(), file}, nil
	})
	return f, s.blame(ctx, err)
}

type patientFile struct {
	ctx    context.Context
	source *Source
	file   *os.File
}

var readBuffers = sync.Pool{New: func() any { return new([256 << 10]byte) }}

// ReadAt reads through a buffer of its own, which a read that was given up may still fill.
func (f patientFile) ReadAt(b []byte, at int64) (total int, _ error) {
	buffer := readBuffers.Get().(*[256 << 10]byte)
	for total < len(b) {
		part, from := buffer[:min(len(buffer), len(b)-total)], at+int64(total)
		n, err := patiently(f.ctx, f.source.allowed, func() (int, error) { return f.file.ReadAt(part, from) })
		if total += copy(b[total:], part[:n]); err == io.EOF {
			return total, err
		} else if err != nil {
			return total, f.source.blame(f.ctx, err)
		}
	}
	readBuffers.Put(buffer)
	return total, nil
}

// networkErrors are those of a file server or drive that has gone.
var networkErrors = []error{syscall.ESTALE, syscall.ENOTCONN, syscall.EHOSTDOWN, syscall.EHOSTUNREACH, syscall.ENETDOWN, syscall.ENETUNREACH,
	syscall.ECONNRESET, syscall.ECONNABORTED, syscall.ECONNREFUSED, syscall.ETIMEDOUT, syscall.ENODEV, syscall.ENXIO, syscall.EAGAIN}

// blame returns [ErrAway] if the source is the cause of an error, and else the error without the name of its file.
func (s *Source) blame(ctx context.Context, err error) error {
	if err == nil || errors.Is(err, ErrAway) || ctx.Err() != nil {
		return err
	}
	if slices.ContainsFunc(networkErrors, func(target error) bool { return errors.Is(err, target) }) {
		return away(s.folder)
	}
	if err := s.probe(ctx); err != nil {
		return err
	}
	if named, ok := errors.AsType[*fs.PathError](err); ok {
		return fmt.Errorf("%s: %w", named.Op, named.Err)
	}
	return err
}

// probe returns [ErrAway] unless the folder's path still leads to the open folder, and that has something in it.
func (s *Source) probe(ctx context.Context) error {
	_, err := patiently(ctx, s.allowed, func() (names []string, _ error) {
		there, errThere := os.Stat(s.real)
		dir, err := s.root.Open(".")
		if err != nil {
			return nil, away(s.folder)
		}
		defer dir.Close()
		open, errOpen := dir.Stat()
		if names, err = dir.Readdirnames(1); err == io.EOF && s.mayBeEmpty {
			err = nil
		}
		if errors.Join(err, errThere, errOpen) != nil || !os.SameFile(there, open) {
			return nil, away(s.folder)
		}
		return names, nil
	})
	return err
}

const (
	patience  = 2 * time.Minute // for one call; drives that sleep take half a minute to start
	hangPause = time.Hour       // between calls that hang, each of which keeps a thread
)

// hanging has, by allowed folder, the time of a call that has not come back. It outlives each [Source], as that call does.
var hanging sync.Map

// patiently gives up on a call to a file server that does not answer. The kernel cannot be made to end it.
func patiently[T any](ctx context.Context, allowed string, call func() (T, error)) (none T, _ error) {
	if since, ok := hanging.Load(allowed); ok && time.Since(since.(time.Time)) < hangPause {
		return none, away(allowed)
	}
	if err := ctx.Err(); err != nil {
		return none, err
	}
	var value T
	done, timer := make(chan error, 1), time.NewTimer(patience)
	defer timer.Stop()
	go func() {
		var err error
		value, err = call()
		done <- err
	}()
	select {
	case err := <-done:
		return value, err
	case <-ctx.Done():
		return none, ctx.Err()
	case <-timer.C:
	}
	hanging.Store(allowed, time.Now())
	go func() {
		<-done
		hanging.Delete(allowed)
	}()
	return none, away(allowed)
}

// Digest returns the SHA-256 of a file.
func (s *Source) Digest(ctx context.Context, path string) (digest.Digest, error) {
	f, err := s.Open(ctx, path)
	if err != nil {
		return digest.Digest{}, err
	}
	defer f.Close()

	sum := digest.SHA256.New()
	_, err = io.CopyBuffer(sum, f, make([]byte, min(f.Size()+1, 1<<20)))
	return digest.FromHash(digest.SHA256, sum), err
}
