// Package structure looks inside files, as far as is needed to say whether they open, whether anything in them is encrypted or runs, and
// what their signatures, seals and time-stamps hold.
//
// It decides nothing: what a remark means for a delivery is for the reader to say. Files are hostile: nothing is executed or
// fetched, only large members of archives are written (to a temporary file), and what would take more than a bounded amount of memory or time
// is left with a remark that says so.
package structure

import (
	"archive/zip"
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/emmansun/gmsm/smx509"

	"dengbei/registry/internal/clip"
	"dengbei/registry/internal/secrecy"
	"dengbei/registry/internal/unpack"
)

// File is what is looked at.
type File struct {
	// Name may be empty. Its extension tells RAW photographs and drawings from the TIFF files and texts that a part of them looks like.
	Name    string
	Content io.ReaderAt
	Size    int64
	// Zip is the container that the file is, opened by a caller who has checked its directory. Nil for other files.
	Zip *zip.Reader
	// Roots are whose certificates are believed in signatures, seals and time-stamps. Nil: nobody's.
	Roots *smx509.CertPool
	// Package says that the caller examines the members of this archive itself. They are then only unpacked.
	Package bool
}

// Remark is one thing that stands out in a file.
type Remark struct {
	Code   Code
	Params map[string]string // for the text of the code; "member" is the path within the file, if the remark is about a member
}

// Code says what a remark is about. The values are stable.
type Code string

// The remarks.
const (
	Damaged   Code = "structure_damaged" // problem
	Unopened  Code = "structure_left"    // reason: too large or too slow to open here
	Encrypted Code = "encrypted"         // part: what of the file
	Active    Code = "active_content"    // kind: what would run when the file is opened
	Entities  Code = "xml_entities"      // an XML document that declares entities
	Packing   Code = "packing_unknown"   // entry, method

	Unexamined    Code = "not_examined"       // there is no reader for its format
	Undecoded     Code = "content_undecoded"  // part: its structure is sound, and there is no decoder for this content
	ArchiveUnread Code = "archive_unread"     // reason: some of its members were not seen
	Restricted    Code = "encrypted_openable" // part: encrypted, but it opens without a password

	ClaimBroken Code = "claim_broken" // clause: a PDF that calls itself PDF/A and has what that forbids, as far as it is looked for

	SignatureHolds     Code = "signature_holds"     // signer, time, covers
	SignatureUntrusted Code = "signature_untrusted" // the same; it holds, and nobody here vouches for the signer
	SignatureBroken    Code = "signature_broken"    // signer, problem
	SignaturePartial   Code = "signature_partial"   // signer, covers: something was added after it
	SignatureUnread    Code = "signature_unread"    // problem

	SealHolds     Code = "seal_holds"     // as for signatures
	SealUntrusted Code = "seal_untrusted" // as for signatures, or nobody here vouches for who made the seal and gave it to the signer
	SealBroken    Code = "seal_broken"    // as for signatures
	SealPartial   Code = "seal_partial"   // as for signatures
	SealUnread    Code = "seal_unread"    // as for signatures

	StampHolds     Code = "stamp_holds"     // authority, time
	StampUntrusted Code = "stamp_untrusted" // the same; it is over what it claims, and nobody here vouches for the authority
	StampBroken    Code = "stamp_broken"    // signer, problem
	StampUnread    Code = "stamp_unread"    // problem
)

// Codes returns every code.
func Codes() []Code {
	return []Code{Damaged, Unopened, Encrypted, Active, Entities, Packing, ClaimBroken, SignatureHolds, SignatureUntrusted, SignatureBroken, SignaturePartial, SignatureUnread,
		SealHolds, SealUntrusted, SealBroken, SealPartial, SealUnread, StampHolds, StampUntrusted, StampBroken, StampUnread,
		Unexamined, Undecoded, ArchiveUnread, Restricted}
}

// Patience is how long one file may take. A reader that is slower is stopped where it can be.
const Patience = time.Minute

// PatienceFor is [Patience] and the time to decode a file of that size on a slow machine.
func PatienceFor(sizeBytes int64) time.Duration {
	const bytesPerSecond = 1 << 20
	return Patience + time.Duration(min(sizeBytes, 1<<40)/bytesPerSecond)*time.Second
}

// headBytes is how much of a file tells what it is.
const headBytes = 4096

var heads = sync.Pool{New: func() any { return new([headBytes]byte) }}

// Result is what [Examine] found, and how far it got.
type Result struct {
	Remarks []Remark // in an order that the same file always gives
	// AllText says that all the text a person would see was read. It is false for pictures, and for documents that contain some.
	AllText bool
	// MayHaveScans says that it is or holds a picture, or a PDF or OFD page whose text was not all read or may be drawn as shapes.
	// Only OCR can search those.
	MayHaveScans bool
	// Searched says that all of the file was searched for encryption and active content.
	Searched bool
	// LargestMember is the unpacked size of the largest member of an archive or document, at any depth.
	LargestMember int64
	// Marks are the secrecy marks of the file and of the documents in it.
	Marks []Mark
}

// Examine reads f as far as its format has a reader, and remarks on what it did not read. It passes the text in f to text in overlapping pieces
// of some 64 KiB. It ends early with ctx.
func Examine(ctx context.Context, f File, text func(string)) Result {
	ctx, cancel := context.WithTimeout(ctx, PatienceFor(f.Size))
	defer cancel()
	x := newExaminer(ctx, f, text)
	remarks := x.file(f)
	x.text.close()
	x.keepMark()
	return Result{Remarks: remarks, AllText: !x.textLeft, MayHaveScans: x.pictures, Searched: !x.unsearched, LargestMember: x.largest, Marks: x.marks}
}

// Look returns the remarks of [Examine], and the beginning of the text.
func Look(ctx context.Context, f File) (remarks []Remark, text string) {
	r := Examine(ctx, f, func(piece string) { text = cmp.Or(text, piece) })
	return r.Remarks, text
}

// examiner is the state of one [Examine], shared with the members of the file.
type examiner struct {
	ctx                  context.Context
	text                 *textSink
	textLeft, unsearched bool
	pictures             bool  // see [Result.MayHaveScans]
	depth                int   // archives and documents around the current file
	room                 int64 // bytes that may still be unpacked, so that ratios do not multiply
	largest              int64
	lettered             Lettering // for [LetteringOf]

	at        Location       // of the current file
	inArchive bool           // the current file is one
	finder    secrecy.Finder // of the current file
	marks     []Mark
	scan      func(File) // set by [Scans] and [Members]

	visitMember func(File) // set by [Members]
}

func newExaminer(ctx context.Context, f File, text func(string)) *examiner {
	return &examiner{ctx: ctx, finder: secrecy.Finder{Done: ctx.Done()}, text: newTextSink(text), room: max(maxUnpackedBytes, maxRatio*min(f.Size, 1<<50))}
}

// file examines the file or one of its members.
func (x *examiner) file(f File) (remarks []Remark) {
	room := heads.Get().(*[headBytes]byte)
	defer heads.Put(room)
	clear(room[:]) // a file may be shorter than it is said to be
	head := room[:min(f.Size, headBytes)]
	leftBefore := x.textLeft
	x.textLeft = false // until it ends, it is about this file
	defer func() {
		if recover() != nil { // a reader that trips over hostile bytes has not opened the file
			remarks, x.unsearched = []Remark{damaged("a reader of this format fails on it")}, true
		}
		if x.ctx.Err() != nil { // a reader that was stopped has found no damage
			remarks = append(slices.DeleteFunc(remarks, func(r Remark) bool { return r.Code == Damaged }), TooSlow())
		}
		if has(remarks, Unopened) {
			remarks = append(remarks, unsought(f, head)...)
		}
		x.unsearched = x.unsearched || has(remarks, Unopened, Unexamined, ArchiveUnread)
		x.textLeft = x.textLeft || x.unsearched || has(remarks, Damaged, Encrypted, Packing, Entities, Undecoded)
		x.pictures = x.pictures || x.scan == nil && x.mayShowScan(f, head)
		x.textLeft = x.textLeft || leftBefore
	}()
	if _, err := f.Content.ReadAt(head, 0); err != nil && !errors.Is(err, io.EOF) {
		return []Remark{unopened("its content cannot be read again")}
	}
	f.Content = &patient{f.Content, x.ctx}
	if x.scan != nil {
		return x.findScans(f, head)
	}
	return x.byFormat(f, head)
}

func (x *examiner) byFormat(f File, head []byte) []Remark {
	if f.Zip != nil {
		return x.zip(f)
	}
	if bytes.HasPrefix(head, []byte(oleMagic)) {
		return x.ole(f)
	}
	if isImage(head) {
		x.textLeft = true
		return remarkOf(checkImage(x.ctx, f, head))
	}
	if looksLikeXML(head) {
		return x.xml(f, head)
	}
	if kind := unpack.KindOf(f.Content, f.Size); kind != "" {
		return x.archive(f, kind)
	}
	if pdfStart(head) >= 0 {
		return x.pdf(f, head)
	}
	if follow := mediaFormat(head); follow != nil {
		x.textLeft = true
		return checkMedia(f, follow)
	}
	if hasBlankHead(f, head) {
		x.unsearched = true
		return []Remark{damaged("its first sector is blank")}
	}
	before := x.text.mentions
	isText := x.plainText(f, head)
	if x.textMarks(f, head, x.text.mentions > before); isMarkup(head) {
		x.inlineFiles(f, head)
	}
	if isText {
		return checkTextDrawing(f, head)
	}
	if isCutDrawing(f, head) {
		x.unsearched = true
		return drawingCut()
	}
	if z, err := unpack.OpenZip(f.Content, f.Size); err == nil && len(z.File) > 0 { // some programs put bytes of their own first
		f.Zip = z
		return append(x.zip(f), Remark{Code: Unexamined})
	}
	return []Remark{{Code: Unexamined}}
}

// HasScanEnding reports the name of a picture or document such as scanners write. Each of these formats has a signature and a reader.
func HasScanEnding(name string) bool {
	return slices.Contains([]string{".jpg", ".jpeg", ".jp2", ".tif", ".tiff", ".png", ".bmp", ".pdf", ".ofd"}, strings.ToLower(path.Ext(name)))
}

// BeginsAsScan reports the first bytes of a picture or a PDF.
func BeginsAsScan(head []byte) bool { return isImage(head) || pdfStart(head) >= 0 }

// hasBlankHead reports a scan or document that begins as an unreadable sector is copied. No such format does.
func hasBlankHead(f File, head []byte) bool {
	const sectorBytes = 512
	if len(head) < sectorBytes || !HasScanEnding(f.Name) {
		return false
	}
	return (head[0] == 0 || head[0] == 0xFF) && bytes.Count(head[:sectorBytes], head[:1]) == sectorBytes
}

func has(remarks []Remark, codes ...Code) bool {
	return slices.ContainsFunc(remarks, func(r Remark) bool { return slices.Contains(codes, r.Code) })
}

func encrypted(part string) []Remark {
	return []Remark{{Code: Encrypted, Params: map[string]string{"part": clip.Remark(part)}}}
}

func undecoded(part string) Remark {
	return Remark{Code: Undecoded, Params: map[string]string{"part": part}}
}

// unsought says of a file of a format that is signed inside that it was not looked through for signatures.
func unsought(f File, head []byte) []Remark {
	const problem = "the file was not looked through"
	if f.Zip == nil && pdfStart(head) >= 0 {
		return []Remark{unread(SignatureUnread, problem)}
	}
	if f.Zip != nil {
		if _, err := entry(f.Zip, "OFD.xml"); err == nil {
			return []Remark{unread(SealUnread, problem)}
		}
	}
	return nil
}

// patient gives a file's bytes until its context ends, which stops readers that know of none.
type patient struct {
	in  io.ReaderAt
	ctx context.Context
}

func (p *patient) ReadAt(b []byte, off int64) (int, error) {
	if err := p.ctx.Err(); err != nil {
		return 0, err
	}
	return p.in.ReadAt(b, off)
}

// TooSlow is the remark about a file that took longer than it may.
func TooSlow() Remark { return unopened("it takes too long to read") }

func damaged(problem string) Remark {
	return Remark{Code: Damaged, Params: map[string]string{"problem": problem}}
}

func unopened(reason string) Remark {
	return Remark{Code: Unopened, Params: map[string]string{"reason": reason}}
}

// entry opens one entry of a container by its path, with or without a leading slash.
func entry(z *zip.Reader, name string) (*zip.File, error) {
	name = strings.TrimPrefix(name, "/")
	for _, f := range z.File {
		if unpack.PartName(f.Name) == name {
			return f, nil
		}
	}
	return nil, fs.ErrNotExist
}

// readEntry returns the whole of a small entry.
func readEntry(f *zip.File) ([]byte, error) {
	const most = 16 << 20
	r, err := f.Open()
	if err != nil {
		return nil, err
	}
	defer r.Close()
	b, err := io.ReadAll(io.LimitReader(r, most+1))
	if err == nil && len(b) > most {
		err = errors.New("the entry is too large")
	}
	return b, err
}
