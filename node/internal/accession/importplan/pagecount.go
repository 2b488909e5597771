package importplan

import (
	"bytes"
	"compress/zlib"
	"context"
	"errors"
	"io"
	"path"
	"regexp"
	"strconv"
	"strings"

	"dengbei/node/internal/render/tiff"
)

// format is how the pages of a file are counted.
type format int

const (
	image format = iota // has one
	tiffFile
	pdfFile
	document // has an unknown number
	sidecar  // has none
)

// formats counts files, or their pages, by format.
type formats [sidecar + 1]int32

func formatOf(file string) format {
	switch strings.ToLower(path.Ext(file)) {
	case ".jpg", ".jpeg", ".jp2", ".png", ".bmp", ".gif", ".webp":
		return image
	case ".tif", ".tiff":
		return tiffFile
	case ".pdf":
		return pdfFile
	case ".txt", ".xml", ".json", ".md5", ".log", ".ini":
		return sidecar
	}
	return document
}

// agree reports whether pages are as stated. An item may be there once in each format.
func (pages formats) agree(stated int32) bool {
	scans := pages[image] + pages[tiffFile]
	return stated == pages[image] || stated == pages[tiffFile] || stated == pages[pdfFile] || stated == scans || stated == scans+pages[pdfFile]
}

// countPages returns the pages of an item if they are known and not as stated, and else 0. It opens no file if there is an image for each page.
func countPages(ctx context.Context, source *Source, counted formats, stated int32, files func() ([]File, error)) (int32, error) {
	pages := counted
	if pages[pdfFile] = 0; pages.agree(stated) {
		return 0, nil
	}
	if counted[tiffFile]+counted[pdfFile] > 0 {
		all, err := files()
		if err != nil || len(all) == 0 {
			return 0, err
		}
		pages[tiffFile] = 0
		for _, f := range all {
			if kind := formatOf(f.Path); kind == tiffFile || kind == pdfFile {
				n, err := pagesIn(ctx, source, f.Path, kind)
				if n == 0 {
					return 0, err
				}
				pages[kind] += int32(n)
			}
		}
	}
	most := max(pages[image], pages[tiffFile], pages[pdfFile])
	if pages.agree(stated) || counted[document] > 0 && most < stated {
		return 0, nil
	}
	return most, nil
}

// pagesIn returns the pages of a file, or 0. What is wrong with the file is for the inspection to say.
func pagesIn(ctx context.Context, source *Source, name string, kind format) (n int, _ error) {
	f, err := source.Open(ctx, name)
	if err == nil {
		defer f.Close()
		if kind == pdfFile {
			n, err = pdfPages(f.SectionReader)
		} else if t, _ := tiff.Open(f.SectionReader); t != nil && !t.Truncated {
			n = len(t.Pages)
		}
	}
	if errors.Is(err, ErrAway) {
		return 0, err
	}
	return n, ctx.Err()
}

// pdfWindow is how much is read at each end of a PDF, where programs write the root of the page tree. To parse a million files would take days.
const pdfWindow = 64 << 10

var (
	pdfPagesType = regexp.MustCompile(`/Type\s*/Pages\b`)
	pdfCount     = regexp.MustCompile(`/Count\s+([0-9]{1,6})\s*(?:/|$)`)
)

// pdfPages returns the count in the last root of a page tree (ISO 32000-1, 7.7.3.2) near the ends of a PDF, or 0.
func pdfPages(f *io.SectionReader) (pages int, _ error) {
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
