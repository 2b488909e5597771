package structure

import (
	"bytes"
	"context"
	"errors"
	"io"
	"maps"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/pdfcpu/pdfcpu/pkg/pdfcpu"
	"github.com/pdfcpu/pdfcpu/pkg/pdfcpu/model"
	"github.com/pdfcpu/pdfcpu/pkg/pdfcpu/types"
)

// Limits of a PDF that is read whole, or without its pictures. The reader holds a file in memory about twice.
const (
	maxPDFBytes   = 32 << 20
	maxPDFObjects = 1_000_000
)

// pdfStart returns where the header of a PDF is, or -1. Readers accept up to 1,024 bytes before it.
func pdfStart(head []byte) int {
	at := bytes.Index(head[:min(len(head), 1024+len("%PDF-"))], []byte("%PDF-"))
	if at > 0 && !headerAndObject.Match(head[at:]) { // a text may speak of PDF
		return -1
	}
	return at
}

var headerAndObject = regexp.MustCompile(`(?s)^%PDF-[0-9]\.[0-9].*[0-9]\s+[0-9]+\s+obj`)

// pdfFile is a PDF without the bytes that some programs put before and after it.
type pdfFile struct {
	File       // from where its offsets count, up to the end of the last line
	whole File // as it is, which signatures cover
	start int64
}

func openPDF(f File, head []byte) pdfFile {
	const maxPadding = 1 << 20
	p := pdfFile{File: f, whole: f, start: int64(pdfStart(head))}
	for tail := make([]byte, min(f.Size, 1024)); p.Size > max(f.Size-maxPadding, int64(len(tail))); {
		n, _ := f.Content.ReadAt(tail, p.Size-int64(len(tail)))
		padding := n - len(bytes.TrimRight(tail[:n], "\x00 \t\r\n"))
		if p.Size -= int64(padding); padding < len(tail) {
			break
		}
	}
	p.Size = min(f.Size, p.Size+int64(len("\r\n")))
	shifted := File{Content: io.NewSectionReader(f.Content, p.start, p.Size-p.start), Size: p.Size - p.start, Roots: f.Roots}
	before := p.start
	if p.start > 0 && followPDF(shifted) == "" { // the bytes were put there afterwards
		p.File, before = shifted, 0
	}
	if version := head[p.start:]; before > 0 || laterVersion.Match(version) { // the library wants a version that it knows, and wants it first
		p.Content = withHeader{p.Content, []byte("%PDF-2.0" + strings.Repeat(" ", int(before)))}
	}
	return p
}

var laterVersion = regexp.MustCompile(`^%PDF-(1\.[89]|2\.[1-9])`)

// withHeader shows a file with other first bytes.
type withHeader struct {
	in     io.ReaderAt
	header []byte
}

func (w withHeader) ReadAt(b []byte, off int64) (int, error) {
	n, err := w.in.ReadAt(b, off)
	if off >= 0 && off < int64(len(w.header)) {
		copy(b[:n], w.header[off:])
	}
	return n, err
}

// pdf examines a PDF.
func (x *examiner) pdf(whole File, head []byte) []Remark {
	f := openPDF(whole, head)
	problem, thinned := followPDF(f.File), thin(x.ctx, f.File)
	isTooLarge := thinned.sizeBytes > maxPDFBytes
	switch {
	case (problem != "" || isTooLarge) && isLocked(f.File):
		return encrypted("PDF")
	case problem != "":
		x.searchRepaired(thinned)
		return x.unreadPDF(whole, problem)
	case isTooLarge:
		return x.largePDF(f)
	}
	ctx, cancel := context.WithCancel(x.ctx)
	if x.scan != nil { // [Scans] has no time limit
		defer time.AfterFunc(PatienceFor(f.Size), cancel).Stop()
	}
	defer cancel()
	doc, err := thinned.parse(ctx, maxPDFBytes)
	switch {
	case errors.Is(err, pdfcpu.ErrWrongPassword), err != nil && isLocked(f.File):
		return encrypted("PDF")
	case x.ctx.Err() != nil:
		return nil // the caller says so
	case err != nil, !canUnpack(doc): // what the reader says may depend on the order in which it looks
		return x.unreadPDF(whole, "a PDF whose objects cannot be read")
	}
	var remarks []Remark
	if doc.Encrypt != nil || doc.E != nil { // it has opened with the empty password
		remarks = append(remarks, Remark{Code: Restricted, Params: map[string]string{"part": "PDF"}})
	}
	pages, ok := pagesOf(doc)
	if !ok {
		remarks = append(remarks, damaged("a PDF whose catalogue or pages are not as ISO 32000 wants them"))
	}
	remarks = append(remarks, x.pdfObjects(f, thinned, doc)...)
	if x.scan == nil {
		x.pdfText(doc, pages, 1, nil)
	}
	return remarks
}

// searchRepaired reads what text the library still finds in a damaged PDF. Viewers show it too, and it may have a secrecy mark.
func (x *examiner) searchRepaired(thinned *thinPDF) {
	if x.scan != nil || thinned.sizeBytes > maxPDFBytes {
		return
	}
	if doc, err := thinned.parse(x.ctx, maxPDFBytes); err == nil && canUnpack(doc) {
		pages, _ := pagesOf(doc)
		x.pdfText(doc, pages, 1, nil)
	}
}

func pdfConfiguration() *model.Configuration {
	conf := model.NewStatelessConfiguration()
	conf.Cmd, conf.Offline, conf.Optimize = model.VALIDATE, true, false
	conf.Limits.MaxStreamBytes, conf.Limits.MaxDecodeBytes = maxPDFBytes, 2*maxPDFBytes
	conf.Limits.MaxObjectCount, conf.Limits.MaxXRefEntries = maxPDFObjects, maxPDFObjects
	return conf
}

// readPDF returns an error for a panic too. The library takes objects in map order, so a file with two faults may give either.
// heldBytes is how much of the file it is expected to load.
func readPDF(ctx context.Context, f File, heldBytes int64, conf *model.Configuration) (_ *model.Context, err error) {
	defer func() {
		if recover() != nil {
			err = errors.New("the PDF reader has stopped")
		}
	}()
	return pdfcpu.Read(ctx, &guarded{in: io.NewSectionReader(&patient{f.Content, ctx}, 0, f.Size), left: 1<<20 + 8*heldBytes}, conf)
}

// unreadPDF is for a damaged PDF, whose signatures must not go unmentioned.
func (x *examiner) unreadPDF(f File, problem string) []Remark {
	x.unsearched = true
	remarks := []Remark{damaged(problem)}
	const word = "/ByteRange"
	b := make([]byte, min(f.Size, 1<<20))
	for at := int64(0); at < f.Size; at += 1<<20 - int64(len(word)) {
		n, _ := f.Content.ReadAt(b, at)
		if bytes.Contains(b[:n], []byte(word)) {
			return append(remarks, unread(SignatureUnread, "the file was not looked through"))
		}
	}
	return remarks
}

// guarded keeps the PDF reader from using up the stack, which would end the program, or the memory: it follows references as deep as they lead,
// and makes room for each stream as long as that says it is. It is stopped by a panic, after which Look calls the file damaged.
type guarded struct {
	in    *io.SectionReader
	left  int64 // how much of streams may be read
	seeks int
}

func (g *guarded) Seek(offset int64, whence int) (int64, error) {
	const deepest = 2000 // calls; a sound file takes some thirty
	const every = 32     // seeks: to count calls takes longer than to read an object
	if g.seeks++; g.seeks%every == 0 && runtime.Callers(deepest, make([]uintptr, 1)) > 0 {
		panic("structure: a PDF whose references lead too deep")
	}
	return g.in.Seek(offset, whence)
}

func (g *guarded) Read(b []byte) (int, error) {
	const buffered = 4096 // what is read at once of anything but a stream
	n, err := g.in.Read(b)
	if n > buffered {
		if g.left -= int64(n); g.left < 0 {
			panic("structure: a PDF whose streams overlap")
		}
	}
	return n, err
}

// canUnpack reports whether the streams in which a document keeps objects can be unpacked, and held in memory together.
func canUnpack(doc *model.Context) bool {
	left := int64(2 * maxPDFBytes)
	for _, row := range doc.Table {
		if row == nil {
			continue
		}
		if s, ok := row.Object.(types.ObjectStreamDict); ok {
			if s.DecodeWithLimit(left) != nil || int64(len(s.Content)) >= left {
				return false
			}
			left -= int64(len(s.Content))
		}
	}
	return true
}

// pdfPage is a page with the resources that it has or inherits.
type pdfPage struct {
	node      types.Object
	resources types.Object
}

// pagesOf follows the catalogue to the pages (ISO 32000-1, 7.7.2 and 7.7.3). The library's validation would look at more, and never come back from
// references that lead in a circle.
func pagesOf(doc *model.Context) (pages []pdfPage, ok bool) {
	catalogue, err := doc.Catalog()
	if err != nil {
		return nil, false
	}
	met, left := map[int]bool{}, []pdfPage{{node: catalogue["Pages"]}}
	for len(left) > 0 {
		p := left[len(left)-1]
		left = left[:len(left)-1]
		ref, ok := p.node.(types.IndirectRef)
		if !ok || met[ref.ObjectNumber.Value()] {
			return pages, false
		}
		met[ref.ObjectNumber.Value()] = true
		node, err := doc.DereferenceDict(ref)
		if err != nil || node.Type() == nil {
			return pages, false
		}
		if own := node["Resources"]; own != nil {
			p.resources = own
		}
		if *node.Type() == "Page" {
			pages = append(pages, p)
			continue
		}
		kids, err := doc.DereferenceArray(node["Kids"])
		if err != nil {
			return pages, false
		}
		for _, kid := range slices.Backward(kids) {
			left = append(left, pdfPage{kid, p.resources})
		}
	}
	return pages, len(pages) > 0
}

// tableOf returns where the file's end says that the table of its objects is, or what is wrong with that end.
func tableOf(f File) (at int64, problem string) {
	tail := make([]byte, min(f.Size, 2048))
	if n, _ := f.Content.ReadAt(tail, f.Size-int64(len(tail))); n < len(tail) {
		return 0, "a PDF whose end cannot be read"
	}
	i := bytes.LastIndex(tail, []byte("startxref"))
	if i < 0 {
		return 0, "a PDF without startxref before its end"
	}
	end := bytes.TrimLeft(tail[i+len("startxref"):], " \r\n\t")
	if !bytes.Contains(end, []byte("%%EOF")) {
		return 0, "a PDF without %%EOF at its end"
	}
	digits := end[:len(end)-len(bytes.TrimLeft(end, "0123456789"))]
	at, err := strconv.ParseInt(string(digits), 10, 64)
	if err != nil || at >= f.Size {
		return 0, "a PDF whose startxref leads out of the file"
	}
	if rest := end[len(digits):]; len(rest) > 0 && !bytes.ContainsAny(rest[:1], " \r\n\t") {
		return 0, "a PDF whose %%EOF does not stand on a line of its own"
	}
	return at, ""
}

// followPDF goes the way that every reader goes (ISO 32000-1, 7.5.5), which repairs of a reader would hide: from the end of the file to the table of
// its objects.
func followPDF(f File) string {
	at, problem := tableOf(f)
	if problem != "" {
		return problem
	}
	b := make([]byte, min(f.Size-at, 64))
	if n, _ := f.Content.ReadAt(b, at); n < len(b) {
		return "a PDF whose table of objects cannot be read"
	}
	b = bytes.TrimLeft(b, "\x00 \r\n\t")
	if bytes.HasPrefix(b, []byte("xref")) {
		return followTrailer(f, at)
	}
	number := bytes.TrimLeft(b, "0123456789")
	if len(number) == len(b) || !bytes.Contains(b, []byte("obj")) {
		return "a PDF whose startxref does not lead to its table of objects"
	}
	return ""
}

// followTrailer wants the trailer's keyword after a table, within what a table of its claimed length takes.
func followTrailer(f File, at int64) string {
	const window = 1 << 20
	last := make([]byte, min(f.Size-at, window))
	if n, _ := f.Content.ReadAt(last, f.Size-int64(len(last))); n < len(last) || bytes.Contains(last, []byte("trailer")) {
		return ""
	}
	if f.Size-at <= window {
		return "a PDF without a trailer after its table of objects"
	}
	return ""
}

// encryptEntry is what a trailer says of encryption (ISO 32000-1, 7.5.5).
var encryptEntry = regexp.MustCompile(`/Encrypt\s*(?:<<|[0-9]+\s+[0-9]+\s+R)`)

// IsLockedPDF reports whether a file is a PDF that says by its trailer that it is encrypted, as far as content shows it.
func IsLockedPDF(content io.ReaderAt, size int64) bool {
	head := make([]byte, headBytes)
	n, _ := content.ReadAt(head, 0)
	return pdfStart(head[:n]) >= 0 && isLocked(File{Content: content, Size: size})
}

// isLocked tells an encrypted PDF by its trailer, whatever else is wrong with it. That stands at the end, or where the table begins if this is a stream
// or the file was made to be shown page by page.
func isLocked(f File) bool {
	const window = 64 << 10
	at, _ := tableOf(f) // without one, the beginning of the file is as good
	for _, from := range []int64{max(0, f.Size-window), at} {
		b := make([]byte, min(f.Size-from, window))
		if n, _ := f.Content.ReadAt(b, from); encryptEntry.Match(b[:n]) {
			return true
		}
	}
	return false
}

// pdfObjects decodes the streams, and looks for what runs and for what is signed, in the order of object numbers.
func (x *examiner) pdfObjects(f pdfFile, thinned *thinPDF, doc *model.Context) []Remark {
	var remarks, signatures []Remark
	ctx, streams := x.ctx, pdfStreams{x: x, file: f.File, thinned: thinned, doc: doc, files: map[int]bool{}}
	var checks []func() // of streams, once the attachments are known
	signed, unread := 0, false
	active, pdfa := map[string]bool{}, claim{broken: map[string]bool{}}
	for _, number := range slices.Sorted(maps.Keys(doc.Table)) {
		row := doc.Table[number]
		if row == nil || row.Free {
			continue
		}
		if ctx.Err() != nil {
			break
		}
		o := row.Object
		if _, packed := o.(types.LazyObjectStreamObject); packed { // with others, as most programs do since PDF 1.5
			var err error
			if o, err = doc.Dereference(*types.NewIndirectRef(number, 0)); err != nil {
				unread = true
				continue
			}
		}
		pdfa.look(doc, o)
		if sd, ok := o.(types.StreamDict); ok {
			checks = append(checks, func() { streams.check(number, &sd) })
		}
		dictionaries(o, 0, func(d types.Dict) {
			embedded, _ := doc.DereferenceDict(d["EF"])
			for _, file := range embedded {
				if ref, ok := file.(types.IndirectRef); ok {
					streams.files[ref.ObjectNumber.Value()] = true
				}
			}
			if kind := runs(d); kind != "" {
				active[kind] = true
			}
			if a := d.ArrayEntry("ByteRange"); a != nil && x.scan == nil {
				if signed++; signed <= maxSignatures {
					signatures = append(signatures, f.signature(d, a)...)
				}
			}
		})
	}
	for i := 0; i < len(checks) && ctx.Err() == nil; i++ {
		checks[i]()
	}
	if unread {
		remarks = append(remarks, damaged("a PDF whose objects cannot be read"))
	}
	remarks = append(remarks, streams.remarks()...)
	if pdfa.finish(ctx); pdfa.made {
		for _, clause := range slices.Sorted(maps.Keys(pdfa.broken)) {
			remarks = append(remarks, Remark{Code: ClaimBroken, Params: map[string]string{"clause": clause}})
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(active)) {
		remarks = append(remarks, Remark{Code: Active, Params: map[string]string{"kind": kind}})
	}
	if signed > maxSignatures {
		signatures = append(signatures, tooManySignatures(SignatureUnread))
	}
	return append(remarks, signatures...)
}

// runs names what an action would start (ISO 32000-1, 12.6.4), or is empty.
func runs(d types.Dict) string {
	s, _ := d["S"].(types.Name)
	switch {
	case s == "JavaScript" || d["JS"] != nil:
		return "JavaScript"
	case s == "Launch":
		return "Launch"
	default:
		return ""
	}
}

// dictionaries visits every dictionary in an object, not following references.
func dictionaries(o types.Object, depth int, visit func(types.Dict)) {
	const deepest = 32
	if depth > deepest {
		return
	}
	switch o := o.(type) {
	case types.Dict:
		visit(o)
		for _, key := range slices.Sorted(maps.Keys(o)) {
			dictionaries(o[key], depth+1, visit)
		}
	case types.Array:
		for _, item := range o {
			dictionaries(item, depth+1, visit)
		}
	case types.StreamDict:
		dictionaries(o.Dict, depth+1, visit)
	case *types.StreamDict:
		dictionaries(o.Dict, depth+1, visit)
	}
}

// signature holds a signature dictionary (ISO 32000-1, 12.8.1) against the bytes that it covers.
func (p pdfFile) signature(d types.Dict, ranges types.Array) []Remark {
	var at [4]int64
	if len(ranges) > len(at) && len(ranges)%2 == 0 {
		return []Remark{unread(SignatureUnread, "it covers no two ranges of the file")}
	}
	f := p.whole
	for i, o := range ranges {
		n, ok := o.(types.Integer)
		if !ok || len(ranges) != len(at) || n < 0 || int64(n) > f.Size {
			return []Remark{broken(SignatureBroken, "", "it covers no two ranges of the file")}
		}
		at[i] = int64(n)
	}
	if at[0] != 0 || at[0]+at[1] >= at[2] || at[2]+at[3] > f.Size {
		return []Remark{broken(SignatureBroken, "", "it covers no two ranges of the file")}
	}
	if shifted := io.NewSectionReader(f.Content, p.start, f.Size-p.start); p.start > 0 && !isValue(f, at[1], at[2]) { // it was signed before bytes were put in front
		f.Content, f.Size = shifted, shifted.Size()
	}
	if !isValue(f, at[0]+at[1], at[2]) {
		return []Remark{broken(SignatureBroken, "", "it leaves out more of the file than its own value")}
	}
	raw, err := contents(d)
	if err != nil {
		return []Remark{unread(SignatureUnread, "its value cannot be read")}
	}
	if f.Size > maxPDFBytes {
		return []Remark{unread(SignatureUnread, "the file is too large")}
	}
	covered := make([]byte, at[1]+at[3])
	n, _ := f.Content.ReadAt(covered[:at[1]], 0)
	m, _ := f.Content.ReadAt(covered[at[1]:], at[2])
	if int64(n+m) < at[1]+at[3] {
		return []Remark{unopened("its content cannot be read again")}
	}
	filter := d.NameEntry("SubFilter")
	if filter != nil && *filter == "ETSI.RFC3161" {
		return []Remark{stamp(raw, covered, f.Roots)}
	}
	s := signature{covers: "0-" + strconv.FormatInt(at[2]+at[3], 10) + "/" + strconv.FormatInt(f.Size, 10), roots: f.Roots}
	remarks := s.check(raw, covered)
	if at[2]+at[3] < f.Size && !isPadding(f, at[2]+at[3]) {
		remarks = append(remarks, Remark{Code: SignaturePartial, Params: map[string]string{"signer": s.signer, "covers": s.covers}})
	}
	return remarks
}

// isPadding reports whether a file has only blanks and zeros from a place on.
func isPadding(f File, from int64) bool {
	b := make([]byte, min(f.Size-from, 1<<20))
	n, _ := f.Content.ReadAt(b, from)
	return from+int64(n) == f.Size && len(bytes.Trim(b, "\x00 \t\r\n")) == 0
}

// isValue reports whether nothing but a string in hex lies between two places (ISO 32000-1, 12.8.1). Anything else there could be changed at will,
// up to all that a reader shows, while the signature holds.
func isValue(f File, from, to int64) bool {
	if to-from > maxPDFBytes {
		return false
	}
	b := make([]byte, to-from)
	if n, _ := f.Content.ReadAt(b, from); n < len(b) {
		return false
	}
	inner, begins := bytes.CutPrefix(bytes.TrimSpace(b), []byte("<"))
	inner, ends := bytes.CutSuffix(inner, []byte(">"))
	return begins && ends && len(bytes.Trim(inner, "0123456789abcdefABCDEF \t\r\n\f\x00")) == 0
}

// contents returns the value of a signature without the zeros that fill its place up.
func contents(d types.Dict) ([]byte, error) {
	switch v := d["Contents"].(type) {
	case types.HexLiteral:
		b, err := v.Bytes()
		return first(b), err
	case types.StringLiteral:
		b, err := types.Unescape(string(v))
		return first(b), err
	default:
		return nil, errors.New("no contents")
	}
}
