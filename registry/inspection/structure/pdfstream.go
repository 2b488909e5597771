package structure

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"

	"github.com/pdfcpu/pdfcpu/pkg/filter"
	"github.com/pdfcpu/pdfcpu/pkg/pdfcpu/model"
	"github.com/pdfcpu/pdfcpu/pkg/pdfcpu/types"
	"golang.org/x/image/ccitt"

	"dengbei/registry/internal/clip"
	"dengbei/registry/internal/unpack"
)

// maxFilterBytes bounds the output of a filter that is held in memory. The last Flate filter of a stream is not.
const maxFilterBytes = 64 << 20

// pdfStreams decodes the streams of a PDF (ISO 32000-1, 7.4).
type pdfStreams struct {
	x         *examiner
	file      File
	thinned   *thinPDF // of which doc was parsed; may be nil
	doc       *model.Context
	zlib      inflater
	damage    error // of the first
	undecoded map[string]bool
	attached  memberRemarks
	files     map[int]bool // streams that a file specification names, whose /Type is optional
}

func (p *pdfStreams) remarks() (remarks []Remark) {
	if p.damage != nil {
		remarks = append(remarks, damaged("a PDF with a stream that cannot be decoded: "+clip.Remark(p.damage.Error())))
	}
	for _, part := range slices.Sorted(maps.Keys(p.undecoded)) {
		remarks = append(remarks, undecoded(part))
	}
	return append(remarks, p.attached.all...)
}

func (p *pdfStreams) check(number int, sd *types.StreamDict) {
	var part noDecoderError
	switch err := p.decode(number, sd); {
	case errors.As(err, &part):
		if p.undecoded == nil {
			p.undecoded = map[string]bool{}
		}
		p.undecoded[string(part)] = true
	case err != nil && p.damage == nil:
		p.damage = fmt.Errorf("%d 0 obj: %w", number, err)
	}
}

// isDamaged reports a stream that is known to be so.
func (p *pdfStreams) isDamaged(sd *types.StreamDict) bool {
	err := p.decode(0, sd)
	_, isUnknown := errors.AsType[noDecoderError](err)
	return err != nil && !isUnknown
}

func (p *pdfStreams) decode(number int, sd *types.StreamDict) error {
	sd, err := p.thinned.fill(p.doc, sd)
	if err != nil || len(sd.Raw) == 0 {
		return err
	}
	if kind := sd.Type(); p.files[number] || kind != nil && *kind == "EmbeddedFile" {
		return p.attachment(number, sd)
	}
	if len(sd.FilterPipeline) == 0 || p.x.scan != nil {
		return nil
	}
	last := sd.FilterPipeline[len(sd.FilterPipeline)-1]
	data, err := applyFilters(sd, sd.FilterPipeline[:len(sd.FilterPipeline)-1])
	if err != nil {
		return err
	}
	f := File{Content: bytes.NewReader(data), Size: int64(len(data))}
	switch last.Name {
	case filter.Flate:
		if err := p.zlib.reset(bytes.NewReader(data)); err != nil {
			return err
		}
		n, err := copyUntilDone(p.x.ctx, io.Discard, io.LimitReader(p.zlib, maxUnpackedBytes))
		if n == maxUnpackedBytes {
			return errImageLarge
		}
		if errors.Is(err, io.ErrUnexpectedEOF) && hasSuffix(data, "\x00\x00\xff\xff") { // flushed and never closed, which loses nothing
			return nil
		}
		return err
	case filter.DCT:
		return checkJPEG(f, p.integer(sd.Dict, "Height", 0))
	case filter.CCITTFax:
		return p.fax(sd, last.DecodeParms, data)
	case filter.RunLength:
		_, err := runLengthSize(bufio.NewReader(bytes.NewReader(data)), true, math.MaxInt64)
		return err
	case filter.JPX:
		if hasPrefix(data, jp2Magic) {
			return checkImage(p.x.ctx, f, data)
		}
	}
	_, err = applyFilters(&types.StreamDict{Dict: sd.Dict, Raw: data}, []types.PDFFilter{last})
	return err
}

func hasSuffix(data []byte, suffix string) bool {
	return bytes.HasSuffix(bytes.TrimRight(data, "\r\n"), []byte(suffix))
}

// applyFilters returns a stream's bytes after filters that are not for images.
func applyFilters(sd *types.StreamDict, filters []types.PDFFilter) ([]byte, error) {
	filters = slices.DeleteFunc(slices.Clone(filters), func(f types.PDFFilter) bool { return f.Name == "Crypt" }) // done on reading
	if len(filters) == 0 || len(sd.Raw) == 0 {
		return sd.Raw, nil
	}
	for _, f := range filters {
		if !slices.Contains([]string{filter.Flate, filter.LZW, filter.ASCII85, filter.ASCIIHex, filter.RunLength}, f.Name) {
			return nil, noDecoderError("PDF " + clip.Remark(f.Name))
		}
	}
	own := types.StreamDict{Dict: sd.Dict, Raw: sd.Raw, FilterPipeline: filters}
	err := own.DecodeWithLimit(maxFilterBytes)
	if errors.Is(err, filter.ErrDecodeLimitExceeded) {
		return nil, noDecoderError("a stream this large")
	}
	return own.Content, err
}

func (p *pdfStreams) integer(d types.Dict, key string, otherwise int64) int64 {
	if n, err := p.doc.DereferenceInteger(d[key]); err == nil && n != nil {
		return int64(*n)
	}
	return otherwise
}

func (p *pdfStreams) fax(sd *types.StreamDict, parameters types.Dict, data []byte) error {
	width, rows := p.integer(parameters, "Columns", 1728), p.integer(sd.Dict, "Height", ccitt.AutoDetectHeight)
	if width < 1 || max(width, rows) > maxSide {
		return errImageLarge
	}
	in, aligned := bufio.NewReader(bytes.NewReader(data)), parameters["EncodedByteAlign"] == types.Boolean(true)
	if p.integer(parameters, "K", 0) < 0 {
		return checkFax(p.x.ctx, in, ccitt.Group4, width, rows, aligned)
	}
	if checkFax(p.x.ctx, in, ccitt.Group3, width, rows, aligned) != nil { // the decoder knows one of its variants
		return noDecoderError("PDF CCITT Group 3")
	}
	return nil
}

// attachment examines an embedded file (ISO 32000-1, 7.11.4).
func (p *pdfStreams) attachment(number int, sd *types.StreamDict) error {
	data, err := applyFilters(sd, sd.FilterPipeline)
	if err != nil {
		return err
	}
	if bytes.Contains(data[:min(len(data), headBytes)], []byte("xdp:xdp")) { // a piece of an XFA form, and no file
		p.x.textLeft = true
		return nil
	}
	remarks := []Remark{archiveUnread("it lies within too many other archives")}
	if p.x.depth < maxDepth {
		size := int64(len(data))
		remarks, err = p.x.member(p.file, unpack.Member{SizeBytes: size, Content: io.NewSectionReader(bytes.NewReader(data), 0, size)}, nil)
	}
	p.attached.add(fmt.Sprintf("%d 0 obj", number), append(remarks, p.x.unpackRemarks(err)...))
	return nil
}
