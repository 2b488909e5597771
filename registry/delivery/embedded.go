package delivery

import (
	"bufio"
	"encoding/base64"
	"io"
	"path"
	"slices"
	"strconv"
	"strings"

	"dengbei/registry/intake"
)

// Embedded is a document that stands in an encapsulated package itself.
type Embedded struct {
	Path      string // that of the package, a slash, and the document's name or else its number
	SizeBytes int64
	// Open gives the decoded bytes, until the last document of the package was visited. Only one of a package may be open at a time.
	Open func() (io.ReadCloser, error)
}

// embedded visits the documents inside package i.
func (r *reading) embedded(i int, all []encoded) error {
	if r.opt.Embedded == nil {
		return nil
	}
	text := &eepText{open: func() (io.ReadCloser, error) { return r.open(i) }}
	defer text.close()
	for n, e := range all {
		if e.data == nil || e.data.size == 0 || e.data.wrong || e.beside() {
			continue
		}
		name := path.Base(strings.ReplaceAll(e.name, `\`, "/"))
		if intake.CheckPath(name) != nil {
			name = strconv.Itoa(n + 1)
		}
		err := r.opt.Embedded(Embedded{Path: r.files[i].Path + "/" + name, SizeBytes: e.data.size, Open: func() (io.ReadCloser, error) {
			if err := text.seek(e.data.from); err != nil {
				return nil, err
			}
			return io.NopCloser(base64.NewDecoder(base64.StdEncoding, blankless{io.LimitReader(text, e.data.length)})), nil
		}})
		if err != nil {
			return err
		}
	}
	return nil
}

// eepText reads a package as UTF-8. It begins again only to go back, so that all documents in their order cost one pass.
type eepText struct {
	open func() (io.ReadCloser, error)
	file io.Closer
	in   io.Reader
	at   int64
}

func (t *eepText) Read(b []byte) (int, error) {
	n, err := t.in.Read(b)
	t.at += int64(n)
	return n, err
}

func (t *eepText) seek(to int64) error {
	if t.in == nil || to < t.at {
		t.close()
		f, err := t.open()
		if err != nil {
			return err
		}
		t.file = f
		in := bufio.NewReaderSize(f, 64<<10)
		head, err := in.Peek(4 << 10)
		if err != nil && err != io.EOF {
			return err
		}
		t.in = encodingOf(head).NewDecoder().Reader(in)
	}
	_, err := io.CopyN(io.Discard, t, to-t.at)
	return err
}

func (t *eepText) close() {
	if t.file != nil {
		t.file.Close()
	}
	t.file, t.in, t.at = nil, nil, 0
}

// blankless drops the blanks that Base64 may have in XML.
type blankless struct{ in io.Reader }

func (b blankless) Read(p []byte) (int, error) {
	n, err := b.in.Read(p)
	return len(slices.DeleteFunc(p[:n], func(c byte) bool { return c == ' ' || c == '\t' })), err
}
