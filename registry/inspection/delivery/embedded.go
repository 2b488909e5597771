package delivery

import (
	"bufio"
	"context"
	"encoding/base64"
	"errors"
	"io"
	"path"
	"slices"
	"strconv"
	"strings"

	"dengbei/registry/intake"
	"dengbei/registry/text/typed"
)

// Embedded is a document that stands in an encapsulated package itself.
type Embedded struct {
	Path      string // that of the package, a slash, and the document's name or else its number
	SizeBytes int64
	// Open gives the decoded bytes, until the last document of the package was visited. Only one of a package may be open at a time.
	Open func() (io.ReadCloser, error)
}

var errUndecoded = errors.New("the documents of an encapsulated package cannot be decoded")

// Documents visits what stands inside the encapsulated packages among the files of t, whatever form they are part of, and ends with the error of
// visit. For content that cannot be decoded there is one document that does not open.
func Documents(ctx context.Context, t Tree, visit func(Embedded) error) error {
	r := newReading(ctx, t, Options{})
	r.visit = visit
	for i := range r.files {
		if err := ctx.Err(); err != nil {
			return err
		}
		if !r.isEEP(i) {
			continue
		}
		r.out.Faults = nil
		clear(r.faults)
		if err := r.encapsulated(i, map[int]bool{}); err != nil {
			return err
		}
		if !slices.ContainsFunc(r.out.Faults, hidesContent) {
			continue
		}
		if err := visit(Embedded{Path: r.files[i].Path + "/" + eepData, Open: func() (io.ReadCloser, error) { return nil, errUndecoded }}); err != nil {
			return err
		}
	}
	return nil
}

// hidesContent reports a fault of an encapsulated package behind which a document may stand that was not visited.
func hidesContent(f Fault) bool {
	switch f.Code {
	case "xml_syntax", "xml_dtd", "xml_deep", "document_large", "eep_content_stray", "eep_content_damaged", "eep_digest":
		return true
	}
	return false
}

// embedded visits the documents inside package i.
func (r *reading) embedded(i int, all []encoded) error {
	if r.visit == nil {
		return nil
	}
	text := &eepText{open: func() (io.ReadCloser, error) { return r.open(i) }}
	defer text.close()
	for n, e := range all {
		if e.data == nil || e.data.size == 0 || e.data.wrong || e.beside() {
			continue
		}
		err := r.visit(Embedded{Path: e.path(r.files[i].Path, n), SizeBytes: e.data.size, Open: func() (io.ReadCloser, error) {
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

// path is [Embedded.Path] of the n-th document of a package.
func (e encoded) path(file string, n int) string {
	name := path.Base(strings.ReplaceAll(e.name, `\`, "/"))
	if intake.CheckPath(name) != nil {
		name = strconv.Itoa(n + 1)
	}
	return file + "/" + name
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
		t.in = typed.Encoding(head).NewDecoder().Reader(in)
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
