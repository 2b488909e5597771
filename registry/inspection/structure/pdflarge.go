package structure

import (
	"bytes"
	"context"
	"io"
	"iter"
	"regexp"
	"strconv"

	"github.com/pdfcpu/pdfcpu/pkg/pdfcpu/model"
	"github.com/pdfcpu/pdfcpu/pkg/pdfcpu/types"
)

// streamHead is an object's number and dictionary, up to where its stream begins.
var streamHead = regexp.MustCompile(`(?s)^.*\b([0-9]+)\s+[0-9]+\s+obj\s*(<<.*>>)\s*stream\r?\n$`)

// placedStream is a stream that was found without the table of objects.
type placedStream struct {
	number     int
	dictionary []byte // as it stands in the file, valid until the next stream
	dict       types.Dict

	dictionaryAt, at, sizeBytes int64
}

// streamsOf finds the streams of a PDF in the order of the file. It leaves out those with a very long dictionary.
func streamsOf(ctx context.Context, f File) iter.Seq[placedStream] {
	const window, maxDictionaryBytes = 8 << 10, 2 << 10
	return func(yield func(placedStream) bool) {
		buffer := make([]byte, window)
		for at := int64(0); at < f.Size && ctx.Err() == nil; {
			n, _ := f.Content.ReadAt(buffer, at)
			found := bytes.Index(buffer[:n], []byte("stream"))
			if found < 0 || found > window-len("stream\r\n") {
				at += window - maxDictionaryBytes
				continue
			}

			from := max(found-maxDictionaryBytes, 0)
			end := found + len("stream") + 1 + bytes.IndexByte(buffer[found+len("stream"):][:2], '\n')
			head, headAt := buffer[from:end], at+int64(from)
			parts := streamHead.FindSubmatchIndex(head)
			if at += int64(end); parts == nil {
				continue
			}

			s := placedStream{dictionary: head[parts[4]:parts[5]], dictionaryAt: headAt + int64(parts[4]), at: at}
			s.number, _ = strconv.Atoi(string(head[parts[2]:parts[3]])) // for messages only
			if !s.measure(ctx, f) {
				continue
			}
			if at += s.sizeBytes; !yield(s) {
				return
			}
		}
	}
}

// measure parses the dictionary and finds the end of the data, and reports whether it could.
func (s *placedStream) measure(ctx context.Context, f File) (ok bool) {
	text := string(s.dictionary)
	o, err := model.ParseObject(ctx, &text, 0)
	if s.dict, ok = o.(types.Dict); !ok || err != nil {
		return false
	}

	keyword := []byte("endstream")
	if length, isStated := s.dict["Length"].(types.Integer); isStated && length >= 0 && int64(length) < f.Size {
		behind := make([]byte, 2*len(keyword))
		if n, _ := f.Content.ReadAt(behind, s.at+int64(length)); bytes.Contains(behind[:n], keyword) {
			s.sizeBytes = int64(length)
			return true
		}
	}

	// The length is another object, or wrong.
	piece := make([]byte, 16<<10)
	for at := s.at; at < f.Size && ctx.Err() == nil; at += int64(len(piece) - len(keyword)) {
		n, _ := f.Content.ReadAt(piece, at)
		if end := bytes.Index(piece[:n], keyword); end >= 0 {
			s.sizeBytes = at + int64(end) - s.at
			return true
		}
	}
	return false
}

// readData returns the bytes of a stream, or false if they take too much memory or cannot be read.
func readData(content io.ReaderAt, at, sizeBytes int64) ([]byte, bool) {
	if sizeBytes >= maxPDFBytes {
		return nil, false
	}
	data := make([]byte, sizeBytes)
	n, _ := content.ReadAt(data, at)
	return data, n == len(data)
}

// largePDF decodes the streams of a PDF that is too large for the library even without its pictures, one at a time. That finds damaged
// scans. Its objects, text and signatures stay unread.
func (x *examiner) largePDF(f pdfFile) []Remark {
	streams := pdfStreams{x: x, file: f.File, doc: &model.Context{XRefTable: &model.XRefTable{}}}
	for s := range streamsOf(x.ctx, f.File) {
		filters, isKnown := filtersOf(s.dict)
		if data, ok := readData(f.Content, s.at, s.sizeBytes); ok && isKnown {
			streams.check(s.number, &types.StreamDict{Dict: s.dict, FilterPipeline: filters, Raw: data})
		}
		if streams.damage != nil {
			return x.unreadPDF(f.whole, streams.remarks()[0].Params["problem"])
		}
	}
	return append(streams.attached.all, unopened("a PDF this large is read for its streams only"))
}

// filtersOf returns the filters of a stream, or false if that takes other objects.
func filtersOf(dict types.Dict) (filters []types.PDFFilter, _ bool) {
	list := func(o types.Object) types.Array {
		if a, ok := o.(types.Array); ok || o == nil {
			return a
		}
		return types.Array{o}
	}

	parameters := list(dict["DecodeParms"])
	for i, o := range list(dict["Filter"]) {
		name, ok := o.(types.Name)
		filter := types.PDFFilter{Name: string(name)}
		if ok && i < len(parameters) && parameters[i] != nil {
			filter.DecodeParms, ok = parameters[i].(types.Dict)
		}
		if !ok {
			return nil, false
		}
		filters = append(filters, filter)
	}
	return filters, true
}
