// Package pdffonts restates the fonts of a PDF that readers and converters stumble over. The changes are an incremental update
// (ISO 32000-1, 7.5.6), to be appended to a working copy: no page content and no stored file is touched.
package pdffonts

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"

	"github.com/pdfcpu/pdfcpu/pkg/pdfcpu"
	"github.com/pdfcpu/pdfcpu/pkg/pdfcpu/model"
	"github.com/pdfcpu/pdfcpu/pkg/pdfcpu/types"
)

// Changes says which fonts are restated.
type Changes struct {
	// GBK names the simple fonts whose text was found to be GBK bytes. They become composite fonts.
	GBK []string
	// ForPDFA also replaces fonts that are only named by ones with the same widths, and puts names into UTF-8 (ISO 19005-2, 6.1.8).
	ForPDFA bool
	// Installed returns the PostScript name of the font in a file of some name, or "". It is needed with ForPDFA.
	Installed func(fileName string) string
}

var startXRef = regexp.MustCompile(`(?s).*startxref\s+(\d+)`)

// Update returns what has to be appended to a PDF, or nil if no font changes. It holds the file in memory.
func Update(content *io.SectionReader, c Changes) (_ []byte, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("read the fonts: %v", p)
		}
	}()
	const edgeBytes = 2048
	head, tail := make([]byte, min(content.Size(), edgeBytes)), make([]byte, min(content.Size(), edgeBytes))
	_, errHead := content.ReadAt(head, 0)
	_, errTail := content.ReadAt(tail, content.Size()-int64(len(tail)))
	start, previous := int64(bytes.Index(head, []byte("%PDF-"))), startXRef.FindSubmatch(tail)
	if errHead != nil || errTail != nil || start < 0 || previous == nil {
		return nil, errors.New("read the fonts: the file has no header or no startxref")
	}
	conf := model.NewStatelessConfiguration()
	conf.Cmd, conf.Offline, conf.Optimize = model.VALIDATE, true, false
	size := content.Size() - start // offsets count from the header
	doc, err := pdfcpu.Read(context.Background(), io.NewSectionReader(content, start, size), conf)
	switch {
	case err != nil:
		return nil, fmt.Errorf("read the fonts: %w", err)
	case doc.Encrypt != nil:
		return nil, errors.New("the fonts of an encrypted file cannot be changed")
	}
	numbers := slices.Sorted(maps.Keys(doc.Table))
	u := &update{Changes: c, doc: doc, offset: size, next: max(numbers[len(numbers)-1]+1, *doc.Size)}
	for _, number := range numbers {
		row := doc.Table[number]
		if row == nil || row.Free || row.Generation == nil {
			continue
		}
		if o, err := doc.Dereference(*types.NewIndirectRef(number, *row.Generation)); err == nil && u.walk(o, 0) {
			u.write(number, *row.Generation, o)
		}
	}
	return u.finish(previous[1]), nil
}

// update is an incremental update while it is written.
type update struct {
	Changes
	doc         *model.Context
	offset      int64 // of body in the file
	body, table []byte
	next        int                // the first free object number
	chinese     *types.IndirectRef // the CID font, once it is written
}

// walk restates the fonts in an object without following references, and reports whether one has changed.
func (u *update) walk(o types.Object, depth int) (changed bool) {
	const deepest = 8 // a font in the resources of a page is at 3
	var inner []types.Object
	switch o := o.(type) {
	case types.StreamDict:
		return u.walk(o.Dict, depth)
	case types.Array:
		inner = o
	case types.Dict:
		changed = u.restate(o)
		for _, key := range slices.Sorted(maps.Keys(o)) {
			inner = append(inner, o[key])
		}
	}
	for i := 0; i < len(inner) && depth < deepest; i++ {
		changed = u.walk(inner[i], depth+1) || changed
	}
	return changed
}

func (u *update) write(number, generation int, o types.Object) {
	u.body = append(u.body, '\n')
	u.table = fmt.Appendf(u.table, "%d 1\n%010d %05d n \n", number, u.offset+int64(len(u.body)), generation)
	u.body = fmt.Appendf(u.body, "%d %d obj\n", number, generation)
	if stream, ok := o.(types.StreamDict); ok {
		stream.Dict["Length"] = types.Integer(len(stream.Raw))
		u.body = fmt.Appendf(u.body, "%s\nstream\n%s\nendstream\nendobj", stream.Dict.PDFString(), stream.Raw)
		return
	}
	u.body = fmt.Appendf(u.body, "%s\nendobj", o.PDFString())
}

// add writes a new object.
func (u *update) add(d types.Dict) *types.IndirectRef {
	u.write(u.next, 0, d)
	u.next++
	return types.NewIndirectRef(u.next-1, 0)
}

// finish adds the cross-reference table and the trailer.
func (u *update) finish(previous []byte) []byte {
	if len(u.body) == 0 {
		return nil
	}
	trailer := fmt.Sprintf("/Size %d/Prev %s/Root %s", u.next, previous, u.doc.Root.PDFString())
	if u.doc.Info != nil {
		trailer += "/Info " + u.doc.Info.PDFString()
	}
	return fmt.Appendf(u.body, "\nxref\n%strailer\n<<%s>>\nstartxref\n%d\n%%%%EOF\n", u.table, trailer, u.offset+int64(len(u.body))+1)
}
