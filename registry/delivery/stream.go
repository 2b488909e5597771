package delivery

import (
	"bytes"
	"compress/flate"
	"compress/gzip"
	"errors"
	"io"
	"strings"

	"dengbei/registry/intake"
	"dengbei/registry/typed"
)

// Descriptor reads what a person writes of a stream, which says nothing of itself: the name of an element, a colon and its value on each line.
// A line without a colon gives its number and false.
func Descriptor(b []byte) (elements []intake.Element, wrongLine int, ok bool) {
	text, ok := Text(b)
	if !ok {
		return nil, 1, false
	}
	for n, line := range strings.Split(strings.ReplaceAll(text, "\r\n", "\n"), "\n") {
		if strings.TrimSpace(line) == "" {
			continue
		}
		name, value, ok := typed.CutLabel(line)
		if !ok || name == "" {
			return nil, n + 1, false
		}
		elements = append(elements, intake.Element{Name: name, Value: value})
	}
	return elements, 0, true
}

// stream looks at a file that a program wrote to its end, as a dump of a database. A program that fails half-way ends its output too, so
// only a dump's own closing lines show that it is whole.
func (r *reading) stream() error {
	if len(r.files) != 1 {
		r.fail("stream_files", "")
		return nil
	}
	f := &r.files[0]
	r.look("2-7", 1, f.SizeBytes)
	if f.SizeBytes == 0 {
		r.fail("stream_cut", f.Path)
		return nil
	}

	head, tail, err := r.streamEdges()
	if err != nil {
		return r.unreadable(0, err)
	}
	if bytes.HasPrefix(head, gzipMagic) {
		if r.opt.Skim { // its end takes reading all of it
			return nil
		}
		head, tail, err = r.gzipEdges()
	}
	switch _, corrupt := errors.AsType[flate.CorruptInputError](err); {
	case errors.Is(err, io.ErrUnexpectedEOF), err == nil && len(head) == 0:
		r.fail("stream_cut", f.Path)
		return nil
	case corrupt, errors.Is(err, gzip.ErrHeader), errors.Is(err, gzip.ErrChecksum): // only its name can tell
	case err != nil:
		return r.unreadable(0, err)
	}

	switch endOfDump(f.Path, head, tail) {
	case dumpCut:
		r.fail("stream_cut", f.Path)
	case dumpUnmarked:
		r.warn("stream_unmarked", f.Path)
	}
	return nil
}

// edgeBytes is how much of a stream's beginning and end is looked at. It holds the settings that a dump saves and restores.
const edgeBytes = 4 << 10

var gzipMagic = []byte{0x1f, 0x8b, 8}

func (r *reading) streamEdges() (head, tail []byte, _ error) {
	f, err := r.open(0)
	if err != nil {
		return nil, nil, err
	}
	defer f.Close()

	if at, ok := f.(io.ReaderAt); ok && r.files[0].SizeBytes > 2*edgeBytes {
		last := io.NewSectionReader(at, r.files[0].SizeBytes-edgeBytes, edgeBytes)
		return r.edgesOf(io.MultiReader(io.NewSectionReader(at, 0, edgeBytes), last))
	}
	return r.edgesOf(f)
}

// gzipEdges is for a dump that was piped through gzip, which ends its own output properly when the dump breaks off.
func (r *reading) gzipEdges() (head, tail []byte, _ error) {
	f, err := r.open(0)
	if err != nil {
		return nil, nil, err
	}
	defer f.Close()

	z, err := gzip.NewReader(f)
	if err != nil {
		return nil, nil, err
	}
	return r.edgesOf(z)
}

// edgesOf reads to the end, and returns the first and the last bytes.
func (r *reading) edgesOf(from io.Reader) (head, tail []byte, _ error) {
	buf := make([]byte, 64<<10)
	for r.ctx.Err() == nil {
		n, err := from.Read(buf)
		head = append(head, buf[:min(n, edgeBytes-len(head))]...)
		tail = append(tail, buf[max(0, n-edgeBytes):n]...)
		tail = tail[:copy(tail, tail[max(0, len(tail)-edgeBytes):])]

		if err == io.EOF {
			return head, tail, nil
		} else if err != nil {
			return nil, nil, err
		}
	}
	return nil, nil, r.ctx.Err()
}
