package delivery

import (
	"bytes"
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

// stream looks at a file that a program wrote to its end, as a dump of a database. A program that fails half-way ends its output too: dumps as
// text say at their end that they are whole.
func (r *reading) stream() error {
	if len(r.files) != 1 {
		r.fail("stream_files", "")
		return nil
	}
	r.look("2-7", 1, r.files[0].SizeBytes)
	if r.files[0].SizeBytes == 0 {
		r.fail("stream_cut", r.files[0].Path)
		return nil
	}
	f, err := r.open(0)
	if err != nil {
		return r.unreadable(0, err)
	}
	defer f.Close()
	at, ok := f.(io.ReaderAt)
	if !ok {
		return nil
	}
	const edge = 1 << 10
	head, tail := make([]byte, edge), make([]byte, edge)
	n, err := at.ReadAt(head, 0)
	if err == nil || err == io.EOF {
		head = head[:n]
		n, err = at.ReadAt(tail, max(0, r.files[0].SizeBytes-edge))
	}
	if err != nil && err != io.EOF {
		return r.unreadable(0, err)
	}
	tail = tail[:n]
	for _, dump := range []struct{ begins, ends string }{
		{"-- PostgreSQL database dump", "-- PostgreSQL database dump complete"},
		{"-- PostgreSQL database cluster dump", "-- PostgreSQL database cluster dump complete"},
		{"-- MySQL dump", "-- Dump completed"},
		{"-- MariaDB dump", "-- Dump completed"},
	} {
		if bytes.Contains(head, []byte(dump.begins)) && !bytes.Contains(tail, []byte(dump.ends)) {
			r.fail("stream_cut", r.files[0].Path)
		}
	}
	return nil
}
