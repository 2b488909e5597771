package delivery

import (
	"strings"

	"dengbei/registry/intake"
	"dengbei/registry/internal/dump"
	"dengbei/registry/text/typed"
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

// stream looks at a file that a program wrote to its end, as a dump of a database.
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

	if r.opt.Skim {
		return nil
	}

	content, err := r.open(0)
	if err != nil {
		return r.unreadable(0, err)
	}
	defer content.Close()

	switch end, err := dump.Check(r.ctx, dump.File{Name: f.Path, SizeBytes: f.SizeBytes, Content: content, Alone: true, Piped: true}); {
	case err != nil:
		return r.unreadable(0, err)
	case end == dump.Cut:
		r.fail("stream_cut", f.Path)
	case end == dump.Unknown:
		r.warn("stream_unmarked", f.Path)
	case end == dump.Failed:
		r.warn("dump_failed", f.Path)
	case end == dump.Tableless:
		r.warn("dump_unproven", f.Path)
	case end == dump.Whole:
		r.out.WholeDump = true
	case end == dump.Unchecked, !dump.IsDocument(f.Path): // what is not understood may have broken off like anything else
		r.warn("dump_unchecked", f.Path)
	}
	return nil
}
