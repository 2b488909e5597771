package delivery

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"

	"dengbei/registry/intake"
	"dengbei/registry/internal/unpack"
)

var (
	errBomb  = errors.New("the archive unpacks to too much")
	errSpool = errors.New("unpack into the temporary directory")
)

// spooled holds the members of an archive that can only be unpacked in its own order.
type spooled struct {
	unpack.Spool
	archive io.Closer
}

func (s *spooled) Close() error { return errors.Join(s.Spool.Close(), s.archive.Close()) }

// spool lists a 7z, RAR, ISO or compressed TAR file, and returns where its files can be read. An error matching [unpack.ErrUnsupported] or
// [unpack.ErrLimit] says that it cannot be read as a package.
func (r *reading) spool(outer string, named unpack.Kind, at io.ReaderAt, size int64, to *spooled) (all []packed, from io.ReaderAt, _ error) {
	kind := cmp.Or(unpack.KindOf(at, size), named) // programs open a ZIP file that is called .rar
	from = to
	if kind == unpack.ISO || kind == unpack.Tar {
		from = at
	} else if size > unpack.MaxSpoolBytes {
		return nil, nil, unpack.ErrLimit
	}
	watched := &watchedFile{at: at}
	room := max(maxUnpackedBytes, maxRatio*min(size, 1<<50))
	var quiet reading // copies without reporting progress
	var unpacked int64
	var refused []unpack.Member // noted at the end: an archive that is no package has no faults
	var guessed []unpack.Path   // likewise
	var failed error            // of the spool
	err := unpack.Walk(kind, watched, size, func(m unpack.Member) error {
		m.Path = r.memberPath(m.Name, m.Path)
		m.Name = m.Path.Text
		if unpacked += min(max(m.SizeBytes, 0), 1<<60); unpacked > room {
			return errBomb
		}
		if m.SizeBytes < 0 { // one compressed file
			if m.Name == unpack.Unnamed {
				m.Name = strings.TrimSuffix(path.Base(outer), path.Ext(outer))
			}
			m.Content = io.LimitReader(m.Content, room-unpacked+1)
		}
		if !m.Mode.IsRegular() || intake.CheckPath(m.Name) != nil {
			refused = append(refused, m)
			return r.ctx.Err()
		}
		p := packed{file: intake.File{Path: m.Name, SizeBytes: m.SizeBytes, ModTime: modified(m.ModTime)}, offset: to.Size()}
		if section, ok := m.Content.(*io.SectionReader); ok && from == at {
			_, p.offset, _ = section.Outer()
		} else if from == at || unpacked > unpack.MaxSpoolBytes {
			return unpack.ErrLimit
		} else if err := quiet.copy(r.ctx, failingWriter{to, &failed}, m.Content); err != nil {
			return err
		}
		if m.SizeBytes < 0 {
			p.file.SizeBytes = to.Size() - p.offset
			if unpacked += p.file.SizeBytes; unpacked > room {
				return errBomb
			}
		}
		all = append(all, p)
		if m.Path.Guessed != "" {
			guessed = append(guessed, m.Path)
		}
		return r.ctx.Err()
	})
	switch err = cmp.Or(r.ctx.Err(), watched.err, failed, err); {
	case err == nil:
		for _, m := range refused {
			r.keep(m.Name, m.Mode, m.SizeBytes == 0)
		}
		for _, p := range guessed {
			r.noteGuess(p)
		}
		return all, from, nil
	case r.ctx.Err() != nil, watched.err != nil, failed != nil, errors.Is(err, unpack.ErrUnsupported), errors.Is(err, unpack.ErrLimit):
		return nil, nil, err
	case errors.Is(err, unpack.ErrEncrypted):
		r.fail("container_encrypted", outer)
	case errors.Is(err, errBomb):
		r.fail("container_bomb", outer, "size", strconv.FormatInt(unpacked, 10))
	default:
		r.fail("container_damaged", outer)
	}
	return nil, from, nil
}

// watchedFile remembers that the disk failed, which decoders report like damage.
type watchedFile struct {
	at  io.ReaderAt
	err error
}

func (w *watchedFile) ReadAt(b []byte, off int64) (int, error) {
	n, err := w.at.ReadAt(b, off)
	if disk := (*fs.PathError)(nil); errors.As(err, &disk) {
		w.err = err
	}
	return n, err
}

// failingWriter tells an error of writing from one of reading.
type failingWriter struct {
	to  io.Writer
	err *error
}

func (w failingWriter) Write(b []byte) (int, error) {
	n, err := w.to.Write(b)
	if err != nil {
		*w.err = fmt.Errorf("%w: %w", errSpool, err)
	}
	return n, *w.err
}

// usualEndings are of files that are taken at their word: the inspection warns of one that is something else.
var usualEndings = strings.Fields(".pdf .ofd .jpg .jpeg .png .tif .tiff .xml .txt .csv .doc .docx .xls .xlsx .ppt .pptx .wps .et .dps .odt .ods .odp .epub")

// archiveKind returns what kind of archive a file is by its name, or by its content if the name says nothing. A single compressed file counts only
// if it is named like a table: others are mostly dumps of any size.
func (r *reading) archiveKind(i int) unpack.Kind {
	name := strings.ToLower(r.files[i].Path)
	ending := path.Ext(name)
	if kind := unpack.KindByName(name); kind != "" || slices.Contains(usualEndings, ending) {
		return kind
	}
	f, err := r.open(i)
	if err != nil {
		r.entered++
		return "" // whoever reads the file next says so
	}
	defer f.Close()
	at, ok := f.(io.ReaderAt)
	if !ok {
		head, _ := io.ReadAll(io.LimitReader(f, unpack.HeadBytes)) // as above
		at = bytes.NewReader(head)
	}
	kind := unpack.KindOf(at, r.files[i].SizeBytes)
	if !hasTableName(strings.TrimSuffix(name, ending)) && unpack.IsOneFile(kind, at, r.files[i].SizeBytes) {
		return ""
	}
	return kind
}

// openArchive returns a reading of the files in file i, which is an archive of a kind, wherever that lies. It has no container if there are none to
// be had. The closer ends it.
func (r *reading) openArchive(i int, kind string) (*reading, io.Closer, error) {
	inner := newReading(r.ctx, Tree{Files: r.files[i : i+1], Open: func(string) (io.ReadCloser, error) { return r.openSeekable(i) }}, r.opt)
	inner.opt.Progress, inner.tree.EarlierNames = nil, r.tree.EarlierNames
	end, err := inner.unpack(kind)
	if errors.Is(err, errSpool) {
		return inner, io.NopCloser(nil), nil
	}
	return inner, end, err
}

// openSeekable opens a file so that it can be read at any offset, also if it is a member of a ZIP file.
func (r *reading) openSeekable(i int) (io.ReadCloser, error) {
	f, err := r.open(i)
	if _, ok := f.(io.ReaderAt); ok || err != nil {
		return f, err
	}
	s := &spooled{archive: f}
	if _, err := io.Copy(failingWriter{s, new(error)}, f); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return struct {
		*io.SectionReader
		io.Closer
	}{io.NewSectionReader(s, 0, s.Size()), s}, nil
}
