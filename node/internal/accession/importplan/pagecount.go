package importplan

import (
	"context"
	"errors"
	"path"
	"strings"

	"dengbei/node/internal/accession/pagecount"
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
			n, err = pagecount.OfPDF(f.SectionReader)
		} else {
			n = pagecount.OfTIFF(f.SectionReader)
		}
	}
	if errors.Is(err, ErrAway) {
		return 0, err
	}
	return n, ctx.Err()
}
