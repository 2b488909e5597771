package structure

import (
	"bytes"
	"context"
	"io"
	"regexp"
	"strconv"

	"github.com/pdfcpu/pdfcpu/pkg/pdfcpu/model"
	"github.com/pdfcpu/pdfcpu/pkg/pdfcpu/types"
)

// streamHead is an object's number and dictionary, up to where its stream begins.
var streamHead = regexp.MustCompile(`(?s)^.*\b([0-9]+)\s+[0-9]+\s+obj\s*(<<.*>>)\s*stream\r?\n$`)

// largePDF decodes the streams of a PDF that is too large for the library, one at a time and in the order of the file. That finds damaged
// scans. Its objects, text and signatures stay unread.
func (x *examiner) largePDF(f pdfFile) []Remark {
	const window, maxDictionaryBytes = 64 << 10, 2 << 10
	streams := pdfStreams{x: x, file: f.File, doc: &model.Context{XRefTable: &model.XRefTable{}}}
	buffer := make([]byte, window)
	for at := int64(0); at < f.Size && streams.damage == nil && x.ctx.Err() == nil; {
		n, _ := f.Content.ReadAt(buffer, at)
		found := bytes.Index(buffer[:n], []byte("stream"))
		if found < 0 || found > window-len("stream\r\n") {
			at += window - maxDictionaryBytes
			continue
		}
		end := found + len("stream") + 1 + bytes.IndexByte(buffer[found+len("stream"):][:2], '\n')
		head := streamHead.FindSubmatch(buffer[max(found-maxDictionaryBytes, 0):end])
		if at += int64(end); head == nil {
			continue
		}
		if sd, ok := readStream(x.ctx, f.File, at, string(head[2])); ok {
			number, _ := strconv.Atoi(string(head[1])) // for the message only
			streams.check(number, &sd)
			at += int64(len(sd.Raw))
		}
	}
	if streams.damage != nil {
		return x.unreadPDF(f.whole, streams.remarks()[0].Params["problem"])
	}
	return append(streams.attached.all, unopened("a PDF this large is read for its streams only"))
}

// readStream reads the stream that begins at an offset, or returns false if that takes other objects or too much memory.
func readStream(ctx context.Context, f File, at int64, dictionary string) (sd types.StreamDict, ok bool) {
	o, err := model.ParseObject(ctx, &dictionary, 0)
	if sd.Dict, ok = o.(types.Dict); !ok || err != nil {
		return sd, false
	}
	list := func(o types.Object) types.Array {
		if a, ok := o.(types.Array); ok || o == nil {
			return a
		}
		return types.Array{o}
	}
	parameters := list(sd.Dict["DecodeParms"])
	for i, o := range list(sd.Dict["Filter"]) {
		name, ok := o.(types.Name)
		filter := types.PDFFilter{Name: string(name)}
		if ok && i < len(parameters) && parameters[i] != nil {
			filter.DecodeParms, ok = parameters[i].(types.Dict)
		}
		if !ok {
			return sd, false
		}
		sd.FilterPipeline = append(sd.FilterPipeline, filter)
	}
	if length, stated := sd.Dict["Length"].(types.Integer); stated {
		if length < 0 || length >= maxPDFBytes {
			return sd, false
		}
		sd.Raw = make([]byte, length)
		n, _ := f.Content.ReadAt(sd.Raw, at)
		return sd, n == len(sd.Raw)
	}
	var content bytes.Buffer
	for in := io.NewSectionReader(f.Content, at, maxPDFBytes); ; { // its length is another object
		from := max(content.Len()-len("endstream"), 0)
		n, _ := io.CopyN(&content, in, int64(max(content.Len(), 512)))
		if end := bytes.Index(content.Bytes()[from:], []byte("endstream")); end >= 0 {
			sd.Raw = content.Bytes()[:from+end]
			return sd, true
		}
		if n == 0 {
			return sd, false
		}
	}
}
