package structure

import (
	"bytes"
	"context"
	"io"
)

// Members visits the files in archives and those attached to e-mail or documents, each before its own. It passes over what cannot be
// unpacked, which [Examine] reports, and ends with the error of visit or ctx.
func Members(ctx context.Context, f File, visit func(Location, *io.SectionReader) error) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	x := newExaminer(ctx, f, func(string) {})
	defer x.text.close()

	x.scan = func(File) {}
	x.visitMember = func(f File) {
		if err := visit(x.at, io.NewSectionReader(f.Content, 0, f.Size)); err != nil {
			stop(err)
		}
	}
	x.file(f)
	return context.Cause(ctx)
}

// mayHaveAttachments spares most PDF files their parsing. The dictionary of a stream is never compressed.
func mayHaveAttachments(pdf File) bool {
	name, piece := []byte("/EmbeddedFile"), make([]byte, 64<<10)
	for at := int64(0); at < pdf.Size; at += int64(len(piece) - len(name)) {
		n, err := pdf.Content.ReadAt(piece, at)
		if bytes.Contains(piece[:n], name) || err != nil && err != io.EOF {
			return true
		}
	}
	return false
}
