package pagecount

import (
	"bytes"
	"compress/zlib"
	"io"
	"regexp"
	"strconv"
)

// pdfWindow is how much is read at each end of a PDF, where programs write the root of the page tree. To parse a million files would take days.
const pdfWindow = 64 << 10

var (
	pdfPagesType = regexp.MustCompile(`/Type\s*/Pages\b`)
	pdfCount     = regexp.MustCompile(`/Count\s+([0-9]{1,6})\s*(?:/|$)`)
)

// OfPDF returns the count in the last root of a page tree (ISO 32000-1, 7.7.3.2) near the ends of a PDF, or 0.
func OfPDF(f *io.SectionReader) (pages int, _ error) {
	b := make([]byte, min(f.Size(), 2*pdfWindow))
	half := len(b) / 2
	if _, err := f.ReadAt(b[:half], 0); err != nil {
		return 0, err
	}
	if _, err := f.ReadAt(b[half:], f.Size()-int64(len(b)-half)); err != nil {
		return 0, err
	}
	const maxStreams = 16
	for i, part := range bytes.SplitN(b, []byte("/ObjStm"), maxStreams) {
		if _, stream, ok := bytes.Cut(part, []byte("stream")); ok && i > 0 {
			if r, err := zlib.NewReader(bytes.NewReader(bytes.TrimLeft(stream, "\r\n"))); err == nil {
				objects, _ := io.ReadAll(io.LimitReader(r, 4*pdfWindow)) // what was unpacked until an error serves
				part = append(objects, part...)
			}
		}
		for _, at := range pdfPagesType.FindAllIndex(part, maxStreams) {
			from, length := bytes.LastIndex(part[:at[0]], []byte("<<")), bytes.Index(part[at[0]:], []byte(">>"))
			if from < 0 || length < 0 {
				continue
			}
			// With a dictionary in it, its parent may stand beyond what is seen.
			node := part[from+len("<<") : at[0]+length]
			if m := pdfCount.FindSubmatch(node); m != nil && !bytes.Contains(node, []byte("/Parent")) && !bytes.ContainsAny(node, "<>") {
				pages, _ = strconv.Atoi(string(m[1]))
			}
		}
	}
	return pages, nil
}
