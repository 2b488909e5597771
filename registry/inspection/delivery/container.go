package delivery

import (
	"archive/tar"
	"archive/zip"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"dengbei/registry/intake"
	"dengbei/registry/internal/clip"
	"dengbei/registry/internal/unpack"
)

// Limits of a container. Its directory is held in memory, a ZIP's several times over; what it unpacks to never is.
const (
	maxTarNames      = 128 << 20
	maxEntryBytes    = 256 << 20 // above it, and above maxRatio, an entry counts as a bomb
	maxUnpackedBytes = 1 << 30   // above it, and above maxRatio, the whole container does
	maxRatio         = 200
)

// packed is one file in a container.
type packed struct {
	file   intake.File
	zip    *zip.File // nil in other containers
	offset int64     // in a TAR file or a spool
}

// containerOf returns what kind of container the only file of a tree is, by its name: an office document is a ZIP file too. In a form that takes files as
// they are it is none.
func containerOf(t Tree, form string) string {
	if len(t.Files) != 1 || form == FormFolder || form == FormStream {
		return ""
	}
	return string(unpack.KindByName(t.Files[0].Path))
}

// unpack goes on with the files inside the container that is the only file of the tree. The returned closer ends that.
func (r *reading) unpack(kind string) (io.Closer, error) {
	f, err := r.open(0)
	if err != nil {
		return io.NopCloser(nil), r.unreadable(0, err)
	}
	at, ok := f.(io.ReaderAt)
	if !ok {
		f.Close()
		return nil, fmt.Errorf("read %q: files of this tree cannot be read as a container", r.files[0].Path)
	}
	outer, size := r.files[0].Path, r.files[0].SizeBytes
	var all []packed
	end := io.Closer(f)
	switch unpack.Kind(kind) {
	case unpack.Zip:
		all, err = r.zip(outer, at, size)
	case unpack.Tar:
		all, err = r.tar(outer, at, size)
	default:
		spool := new(spooled)
		spool.archive, end = f, spool
		all, at, err = r.spool(outer, unpack.Kind(kind), at, size, spool)
	}
	if errors.Is(err, unpack.ErrUnsupported) || errors.Is(err, unpack.ErrLimit) { // it stays an ordinary file, which the inspection calls unread
		return end, nil
	}
	if err != nil {
		end.Close()
		return nil, fmt.Errorf("read %q: %w", outer, err)
	}
	r.look("3-8", 0, 0)
	r.look("3-7", 0, 0)
	r.fill(all, at)
	r.container = kind
	return end, nil
}

// fill makes files of a container the tree.
func (r *reading) fill(all []packed, at io.ReaderAt) {
	slices.SortStableFunc(all, func(a, b packed) int { return strings.Compare(a.file.Path, b.file.Path) })
	kept := all[:0]
	for i := range all {
		p := all[i].file.Path
		if len(kept) > 0 && kept[len(kept)-1].file.Path == p || inFile(kept, p) {
			r.fail("container_twice", p)
			continue
		}
		kept = append(kept, all[i])
		switch strings.ToLower(path.Ext(p)) {
		case ".zip", ".rar", ".7z", ".tar", ".gz", ".tgz", ".bz2", ".xz":
			r.warn("container_nested", p)
		}
	}
	files := make([]intake.File, len(kept))
	for i := range kept {
		files[i] = kept[i].file
	}
	r.tree = Tree{Files: files, EarlierNames: r.tree.EarlierNames, Open: func(p string) (io.ReadCloser, error) {
		i, ok := slices.BinarySearchFunc(kept, p, func(e packed, p string) int { return strings.Compare(e.file.Path, p) })
		if !ok {
			return nil, fs.ErrNotExist
		}
		e := &kept[i]
		if e.zip == nil {
			return section{io.NewSectionReader(at, e.offset, e.file.SizeBytes)}, nil
		}
		f, err := e.zip.Open()
		if err != nil {
			return nil, damaged(err)
		}
		return entryReader{f}, nil
	}}
	r.files = files
}

// section is an entry that lies in its container as it is.
type section struct{ *io.SectionReader }

func (section) Close() error { return nil }

// inFile reports whether a path lies below one that is a file. before are the files up to it, in order.
func inFile(before []packed, p string) bool {
	if len(before) == 0 {
		return false
	}
	last := before[len(before)-1].file.Path
	for at := range p {
		if p[at] != '/' || strings.HasPrefix(last, p[:at+1]) { // what lies in a folder has shown that it is one
			continue
		}
		if _, ok := slices.BinarySearchFunc(before, p[:at], func(e packed, p string) int { return strings.Compare(e.file.Path, p) }); ok {
			return true
		}
	}
	return false
}

// entryReader tells a damaged entry from a disk that fails.
type entryReader struct{ io.ReadCloser }

func (e entryReader) Read(b []byte) (int, error) {
	n, err := e.ReadCloser.Read(b)
	if err != nil && err != io.EOF {
		err = damaged(err)
	}
	return n, err
}

func damaged(err error) error {
	if disk := (*fs.PathError)(nil); errors.As(err, &disk) {
		return err
	}
	return &damageError{err.Error()}
}

// keep reports whether a file of a container can be one of the package, and notes it if not. Folders are passed over, and hold nothing themselves:
// what lay in one would be handed in unseen.
func (r *reading) keep(name string, mode fs.FileMode, empty bool) bool {
	if name == "" && empty { // the folder itself, as "./"
		return false
	}
	if !utf8.ValidString(name) {
		r.fail("container_encoding", name, "name", strconv.Quote(clip.Text(name)))
		return false
	}
	if intake.CheckPath(strings.TrimSuffix(name, "/")) != nil {
		r.fail("container_path", name, "name", strconv.Quote(clip.Text(name)))
		return false
	}
	if !mode.IsRegular() && !mode.IsDir() {
		r.fail("container_link", name)
		return false
	}
	isFolder := mode.IsDir() || strings.HasSuffix(name, "/")
	if isFolder && !empty {
		r.fail("container_folder", name)
	}
	return !isFolder
}

// zip lists a ZIP file. Entries that cannot or must not be read are faults and left out.
func (r *reading) zip(outer string, at io.ReaderAt, size int64) ([]packed, error) {
	z, err := unpack.OpenZip(at, size)
	switch _, disk := errors.AsType[*fs.PathError](err); {
	case disk, errors.Is(err, unpack.ErrRead):
		return nil, err
	case errors.Is(err, unpack.ErrLimit):
		r.fail("container_many", outer, "limit", strconv.Itoa(unpack.MaxMembers))
		return nil, nil
	case err != nil:
		r.fail("container_damaged", outer)
		return nil, nil
	}
	paths := r.zipPaths(z.File)
	var (
		all              []packed
		stored, unpacked uint64
	)
	for i, f := range z.File {
		name := paths[i].Text
		const nothing = 5 // bytes that it takes to pack none
		if !r.keep(name, f.Mode(), f.UncompressedSize64 == 0 && f.CompressedSize64 <= nothing) {
			continue
		}
		r.noteGuess(paths[i])
		stored += f.CompressedSize64
		unpacked += min(f.UncompressedSize64, 1<<50)
		switch {
		case f.CompressedSize64 > uint64(size) || stored > uint64(size): // before the sums can overflow
			r.fail("container_damaged", outer)
			return nil, nil
		case f.Flags&1 != 0:
			r.fail("container_encrypted", name)
		case !unpack.HasMethod(f.Method):
			r.fail("container_method", name, "method", strconv.Itoa(int(f.Method)))
		case f.UncompressedSize64 > maxEntryBytes && f.UncompressedSize64/max(f.CompressedSize64, 1) > maxRatio:
			r.fail("container_bomb", name, "size", strconv.FormatUint(f.UncompressedSize64, 10))
		case unpacked > maxUnpackedBytes && unpacked/uint64(size) > maxRatio:
			r.fail("container_bomb", outer, "size", strconv.FormatUint(unpacked, 10))
			return nil, nil
		default:
			all = append(all, packed{file: intake.File{Path: name, SizeBytes: int64(f.UncompressedSize64), ModTime: f.Modified.UTC()}, zip: f})
		}
	}
	return all, nil
}

// tar lists a TAR file.
func (r *reading) tar(outer string, at io.ReaderAt, size int64) ([]packed, error) {
	section := io.NewSectionReader(at, 0, size)
	var all []packed
	named := 0
	for t := tar.NewReader(section); ; {
		if err := r.ctx.Err(); err != nil {
			return nil, err
		}
		h, err := t.Next()
		if err == io.EOF {
			if n := len(all); n > 0 && !unpack.HasTarEnd(all[n-1].offset+all[n-1].file.SizeBytes, size) {
				r.fail("container_damaged", outer)
			}
			return all, nil
		}
		if disk := (*fs.PathError)(nil); errors.As(err, &disk) {
			return nil, err
		}
		if err != nil && !errors.Is(err, tar.ErrInsecurePath) { // names are looked at below
			r.fail("container_damaged", outer)
			return all, nil
		}
		if named += len(h.Name); named > maxTarNames || len(all) == intake.MaxFiles {
			r.fail("container_many", outer, "limit", strconv.Itoa(intake.MaxFiles))
			return nil, nil
		}
		decoded := r.memberPath(h.Name, unpack.DecodePath(h.Name))
		name, mode := decoded.Text, h.FileInfo().Mode()
		if h.Typeflag == tar.TypeLink {
			mode |= fs.ModeSymlink
		}
		if h.Typeflag == tar.TypeXGlobalHeader || !r.keep(name, mode, h.Size == 0) {
			continue
		}
		r.noteGuess(decoded)
		if h.Typeflag != tar.TypeReg || h.PAXRecords["GNU.sparse.major"] != "" || h.PAXRecords["GNU.sparse.map"] != "" {
			r.fail("container_method", name, "method", strconv.Quote(string(h.Typeflag)))
			continue
		}
		offset, err := section.Seek(0, io.SeekCurrent)
		if err != nil {
			return nil, err
		}
		if h.Size > size-offset {
			r.fail("container_damaged", outer)
			return all, nil
		}
		all = append(all, packed{file: intake.File{Path: name, SizeBytes: h.Size, ModTime: modified(h.ModTime)}, offset: offset})
	}
}

func modified(at time.Time) time.Time {
	if at.Unix() == 0 {
		return time.Time{}
	}
	return at.UTC()
}
