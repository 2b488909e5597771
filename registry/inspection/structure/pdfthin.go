package structure

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"

	"github.com/pdfcpu/pdfcpu/pkg/pdfcpu/model"
	"github.com/pdfcpu/pdfcpu/pkg/pdfcpu/types"
)

// thinPDF shows a large PDF with its pictures empty, and everything at its old offset. The library loads all streams at once, so that is
// what it gets. A picture is read when it is needed.
type thinPDF struct {
	original  File
	sizeBytes int64           // without the pictures
	patches   []patch         // ascending
	pictures  map[int64]int64 // their sizes, by where their data begin
}

// patch is bytes that are shown in the place of others.
type patch struct {
	at   int64
	text string
}

func (p patch) end() int64 { return p.at + int64(len(p.text)) }

var lengthEntry = regexp.MustCompile(`/Length\s+[0-9]+(?:\s+[0-9]+\s+R)?`)

// thin leaves a file as it is if the library can take it whole.
func thin(ctx context.Context, f File) *thinPDF {
	const endOfObject = "\nendstream\nendobj\n"
	t := &thinPDF{original: f, sizeBytes: f.Size, pictures: map[int64]int64{}}
	if f.Size <= maxPDFBytes {
		return t
	}

	for s := range streamsOf(ctx, f) {
		if len(t.pictures) == maxPDFObjects { // the library takes no more either
			break
		}
		entries := lengthEntry.FindAllIndex(s.dictionary, 2)
		if isPicture := s.dict["Subtype"] == types.Name("Image"); !isPicture || len(entries) != 1 || s.sizeBytes < int64(len(endOfObject)) {
			continue
		}

		entry := entries[0]
		noLength := fmt.Sprintf("%-*s", entry[1]-entry[0], "/Length 0")
		t.patches = append(t.patches, patch{s.dictionaryAt + int64(entry[0]), noLength}, patch{s.at, endOfObject})
		t.pictures[s.at], t.sizeBytes = s.sizeBytes, t.sizeBytes-s.sizeBytes
	}
	return t
}

// ReadAt implements [io.ReaderAt].
func (t *thinPDF) ReadAt(b []byte, at int64) (int, error) {
	n, err := t.original.Content.ReadAt(b, at)

	first, _ := slices.BinarySearchFunc(t.patches, at, func(p patch, at int64) int { return cmp.Compare(p.end(), at) })
	for _, p := range t.patches[first:] {
		if p.at >= at+int64(n) {
			break
		}
		copy(b[max(p.at-at, 0):n], p.text[max(at-p.at, 0):])
	}
	return n, err
}

// parse reads the objects. maxBytes bounds one stream.
func (t *thinPDF) parse(ctx context.Context, maxBytes int64) (*model.Context, error) {
	conf := pdfConfiguration()
	conf.Limits.MaxStreamBytes = maxBytes
	return readPDF(ctx, File{Content: t, Size: t.original.Size}, t.sizeBytes, conf)
}

// fill returns a stream of the parsed document with its data. t may be nil.
func (t *thinPDF) fill(doc *model.Context, sd *types.StreamDict) (*types.StreamDict, error) {
	if t == nil || t.pictures[sd.StreamOffset] == 0 {
		return sd, nil
	}
	if doc.Encrypt != nil {
		return nil, noDecoderError("an encrypted picture in a PDF this large")
	}

	filled := *sd
	var ok bool
	if filled.Raw, ok = readData(t.original.Content, sd.StreamOffset, t.pictures[sd.StreamOffset]); !ok {
		return nil, noDecoderError("a stream this large")
	}
	return &filled, nil
}
