package structure

import (
	"archive/zip"
	"context"
	"errors"
	"io"
	"path"
	"slices"
	"strings"

	"dengbei/registry/internal/unpack"
)

// ErrMembersUnread is returned by [Scans] for an archive of which some members were not seen.
var ErrMembersUnread = errors.New("some members of the archive cannot be read")

// Scans visits what may be a scan in f: images, PDF files, and documents that can hold pictures, also in archives and attached to e-mail or documents.
// The same file always gives the same order. It has no time limit, and ends with the error of visit or ctx.
func Scans(ctx context.Context, f File, visit func(Location, *io.SectionReader) error) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	x := newExaminer(ctx, f, func(string) {})
	defer x.text.close()
	x.scan = func(f File) {
		if err := visit(x.at, io.NewSectionReader(f.Content, 0, f.Size)); err != nil {
			stop(err)
		}
	}
	if remarks := x.file(f); ctx.Err() == nil && has(remarks, ArchiveUnread) {
		return ErrMembersUnread
	}
	return context.Cause(ctx)
}

// findScans takes the place of [examiner.byFormat] in [Scans].
func (x *examiner) findScans(f File, head []byte) []Remark {
	switch kind := unpack.KindOf(f.Content, f.Size); {
	case isImage(head), hasPrefix(head, `{\rtf`), IsForeignPhotograph(head), IsForeignPicture(f.Name):
		x.scan(f)
	case hasPrefix(head, oleMagic):
		streams, _ := unpack.Streams(f.Content, f.Size) // the inspection reports damage
		if streams[outlookStream] != nil {
			x.mail(f)
		} else if streams["worddocument"] != nil || streams["pictures"] != nil || streams["workbook"] != nil {
			x.scan(f)
		}
	case kind != "":
		if z, err := unpack.OpenZip(f.Content, f.Size); kind != unpack.Zip || err != nil || !isDocument(z) {
			return x.archive(f, kind)
		} else if slices.ContainsFunc(z.File, mayBePicture) || isOFDPackage(z) {
			x.scan(f)
			var spool unpack.Spool
			_ = unpack.WalkZip(z, f.Size, func(m unpack.Member) (err error) { // the inspection reports damage
				if name := strings.ToLower(m.Name); strings.Contains(name, "embeddings/") || strings.Contains(name, "/attach") {
					_, err = x.member(f, m, &spool)
				}
				return err
			})
		}
	case isMail(head):
		x.mail(f)
	case pdfStart(head) >= 0:
		if x.scan(f); x.visitMember == nil || mayHaveAttachments(f) {
			return x.pdf(f, head) // its attachments
		}
	case isMarkup(head):
		x.inlineFiles(f, head)
	}
	return nil
}

func mayBePicture(part *zip.File) bool {
	name := strings.ToLower(part.Name)
	return part.UncompressedSize64 > 0 && name != "mimetype" && !slices.Contains([]string{".xml", ".rels", ".rdf"}, path.Ext(name)) && !strings.Contains(name, "thumbnail")
}

// isOFDPackage reports a document that can show more than text without having a picture.
func isOFDPackage(z *zip.Reader) bool {
	_, err := entry(z, "OFD.xml")
	return err == nil
}
