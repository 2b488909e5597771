package fournature

import (
	"archive/zip"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/richardlehane/siegfried"
	"github.com/richardlehane/siegfried/pkg/config"
	"github.com/richardlehane/siegfried/pkg/core"
	"github.com/richardlehane/siegfried/pkg/static"

	"dengbei/registry/internal/unpack"
)

// Formats recognises formats by content with the signatures built into the program. They are loaded on first use and
// take some ten megabytes. The zero Formats is ready; it may be used concurrently.
type Formats struct {
	once    sync.Once
	sf      *siegfried.Siegfried
	entries []string // see reads

	disabled bool // no signatures are loaded, and nothing is matched
}

func (f *Formats) load() *siegfried.Siegfried {
	f.once.Do(func() {
		f.sf = static.New()
		f.entries = entriesRead(f.sf)
	})
	return f.sf
}

// entriesRead lists the names, without their folders, and the patterns of names of those entries of containers that the recogniser reads. It tells them
// in its description only.
func entriesRead(sf *siegfried.Siegfried) (names []string) {
	name := ""
	for line := range strings.Lines(sf.Inspect(core.ContainerMatcher)) {
		kind, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), ":")
		switch kind {
		case "Name", "Glob":
			name = path.Base(strings.TrimSpace(value))
		case "Bytematcher":
			if strings.TrimSpace(value) == "" {
				names = append(names, name)
			}
		}
	}
	return names
}

// maxRecognisedEntry is how much of an entry the recogniser holds in memory, a little less than it does. It would write the rest to a temporary file, and
// ends the program if it cannot.
const maxRecognisedEntry = 63 << 20

// reads reports whether the recogniser would read an entry of a container that is too large for it.
func (f *Formats) reads(name string, sizeBytes uint64) bool {
	if sizeBytes <= maxRecognisedEntry || f.disabled {
		return false
	}
	f.load()
	name = path.Base(strings.TrimFunc(name, unicode.IsControl))
	return slices.ContainsFunc(f.entries, func(pattern string) bool {
		matches, err := path.Match(pattern, name)
		return pattern == name || err == nil && matches
	})
}

// tool names the recogniser and its signature files.
func (f *Formats) tool() Tool {
	if f.disabled {
		return Tool{}
	}
	sf := f.load()
	t := Tool{Name: "siegfried", Version: fmt.Sprintf("%d.%d.%d", config.Version()[0], config.Version()[1], config.Version()[2])}
	if ids := sf.Identifiers(); len(ids) > 0 {
		t.Data = ids[0][0] + " " + ids[0][1]
	}
	t.Data += " " + sf.C.UTC().Format(time.DateOnly)
	return t
}

// recognised is what a file was found to be.
type recognised struct {
	format FileFormat
	found  []problem // what speaks against it
	zip    *zip.Reader
	closed bool // it is too dangerous, or too damaged, to look inside
	proof  bool // it is a signature or time-stamp, and was parsed as one
}

// recognise tells the format of a non-empty file.
func (f *Formats) recognise(ctx context.Context, name string, c *capture, middle io.ReaderAt) recognised {
	var r recognised
	if format, ok := recogniseProof(name, c); ok {
		return recognised{format: format, proof: true}
	}
	if r, ok := recogniseOfficeXML(name, c.head); ok {
		return r
	}
	w := c.window(nil)
	if isZip(c.head) || isOLE(c.head) || isPDF(c.head) {
		w.middle = middle
	}
	if isZip(c.head) {
		z, p := openZip(w)
		if p != nil {
			return recognised{found: []problem{*p}, closed: true}
		}
		r.zip = z
		if format, ok := recogniseOFD(z); ok {
			if r.format = format; !strings.EqualFold(path.Ext(name), ".ofd") {
				r.found = []problem{mismatch(format)}
			}
			return r
		}
		if slices.ContainsFunc(z.File, func(e *zip.File) bool { return f.reads(e.Name, e.UncompressedSize64) }) {
			r.found = []problem{*tooLarge()}
			return r
		}
	}
	if isOLE(c.head) {
		if err := unpack.CheckCompound(w, w.size, f.reads); errors.Is(err, unpack.ErrLimit) {
			return recognised{found: []problem{*tooLarge()}, closed: true}
		} else if err != nil {
			return recognised{found: []problem{*damaged(err.Error())}, closed: true}
		}
	}
	if bytes.HasPrefix(c.head, []byte("RIFF")) && isDeepRIFF(w) {
		return recognised{found: []problem{*damaged("a RIFF file whose lists nest deeper than any program writes")}, closed: true}
	}
	format, p := f.match(ctx, name, w)
	if r.format = format; p != nil {
		r.found = []problem{*p}
	}
	return r
}

// isPDF reports a header where the signatures of PDF/A allow it. The metadata that make the claim may be anywhere in the file.
func isPDF(head []byte) bool {
	const header, maxOffset = "%PDF-", 144
	return bytes.Contains(head[:min(len(head), maxOffset+len(header))], []byte(header))
}

// isDeepRIFF reports lists within lists of a RIFF file, as AVI and WAVE are, so deep that the recogniser would take minutes: it reads each through all
// those around it.
func isDeepRIFF(w *window) bool {
	const deepest, header = 64, 12 // a list has four bytes more than another chunk
	var ends []int64
	for at := int64(header); ; {
		b, _ := w.Slice(at, header)
		if len(b) < header {
			return false
		}
		for len(ends) > 0 && at >= ends[len(ends)-1] {
			ends = ends[:len(ends)-1]
		}
		size := int64(binary.LittleEndian.Uint32(b[4:]))
		if string(b[:4]) != "LIST" {
			at += 8 + size + size&1
			continue
		}
		if ends = append(ends, at+8+size); len(ends) > deepest {
			return true
		}
		at += header
	}
}

// match asks the signatures.
func (f *Formats) match(ctx context.Context, name string, w *window) (format FileFormat, p *problem) {
	unknown := &problem{item: "3-3", code: "format_unknown", result: Warn}
	if f.disabled {
		return FileFormat{}, unknown
	}
	defer func() {
		if recover() != nil { // a parser that trips over hostile bytes has recognised nothing
			format, p = FileFormat{}, unknown
		}
	}()
	sf := f.load()
	buf, err := sf.Buffer(source{ctx, w})
	defer sf.Put(buf)
	ids, err := sf.IdentifyBuffer(buf, err, path.Base(name), "")
	// An error means that a container could not be opened; what was recognised besides is still good.
	if len(ids) == 0 || !ids[0].Known() {
		return FileFormat{}, unknown
	}
	v := ids[0].Values() // namespace, id, name, version, MIME, class, basis, warning
	if len(v) < 8 {
		return FileFormat{}, unknown
	}
	format = FileFormat{Registry: v[0], ID: v[1], Name: v[2], Version: v[3], MIME: v[4], Basis: v[6]}
	if isTextByChance(name, format, w.head) {
		return plainTextFormat, nil
	}
	if isPDFA(&format) {
		format.Basis = "its own claim, not validated; " + format.Basis
	}
	if len(ids) > 1 {
		var all []string
		for _, id := range ids {
			all = append(all, id.String())
		}
		return format, &problem{item: "3-3", code: "format_ambiguous", result: Warn, params: map[string]string{"formats": strings.Join(all, ", ")}}
	}
	warning := v[7]
	switch {
	case strings.Contains(warning, "extension mismatch"):
		p := mismatch(format)
		return format, &p
	case strings.Contains(warning, "match on") && !strings.Contains(warning, "text"):
		return format, &problem{item: "3-3", code: "format_name_only", result: Warn, params: map[string]string{"format": format.Name, "id": format.ID}}
	case err != nil:
		return format, damaged("the container cannot be opened")
	}
	return format, nil
}

func mismatch(f FileFormat) problem {
	return problem{item: "3-3", code: "format_extension", result: Warn, params: map[string]string{"format": strings.TrimSpace(f.Name + " " + f.Version), "id": f.ID}}
}

// source shows the recogniser a window until ctx ends, of which it knows nothing.
type source struct {
	ctx context.Context
	w   *window
}

func (s source) Slice(off int64, l int) ([]byte, error) {
	if s.ctx.Err() != nil || off == 0 && l == audioFromStart && s.w.silent(s.w.Slice) {
		return nil, io.EOF
	}
	return s.w.Slice(off, l)
}

func (s source) EofSlice(off int64, l int) ([]byte, error) {
	if s.ctx.Err() != nil || off == 0 && l == audioFromEnd && s.w.silent(s.w.EofSlice) {
		return nil, io.EOF
	}
	return s.w.EofSlice(off, l)
}

func (s source) IsSlicer() bool           { return true }
func (s source) Size() int64              { return s.w.Size() }
func (s source) Read([]byte) (int, error) { return 0, errNoStream }
