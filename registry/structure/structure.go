// Package structure looks inside files, as far as is needed to say whether they open, whether anything in them is encrypted or runs, and
// what their signatures, seals and time-stamps hold.
//
// It decides nothing: what a remark means for a delivery is for the reader to say. Files are hostile: nothing is executed, fetched or
// written, and what would take more than a bounded amount of memory or time is left with a remark that says so.
package structure

import (
	"archive/zip"
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/emmansun/gmsm/smx509"
)

// File is what is looked at.
type File struct {
	Content io.ReaderAt
	Size    int64
	// Zip is the container that the file is, opened by a caller who has checked its directory. Nil for other files.
	Zip *zip.Reader
	// Roots are whose certificates are believed in signatures, seals and time-stamps. Nil: nobody's.
	Roots *smx509.CertPool
}

// Remark is one thing that stands out in a file.
type Remark struct {
	Code   Code
	Params map[string]string // for the text of the code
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
		SealHolds, SealUntrusted, SealBroken, SealPartial, SealUnread, StampHolds, StampUntrusted, StampBroken, StampUnread}
}

// Patience is how long one file may take. A reader that is slower is stopped where it can be.
const Patience = time.Minute

// maxTextBytes is how much text of a file is returned.
const maxTextBytes = 64 << 10

// headBytes is how much of a file tells what it is.
const headBytes = 4096

var heads = sync.Pool{New: func() any { return new([headBytes]byte) }}

// Look returns what stands out in f, in an order that the same file always gives, and the beginning of the text in it, as far as its format
// gives text away cheaply: plain text, XML, OFD and the XML formats of office programs. It ends early with ctx.
func Look(ctx context.Context, f File) (remarks []Remark, text string) {
	ctx, cancel := context.WithTimeout(ctx, Patience)
	defer cancel()
	room := heads.Get().(*[headBytes]byte)
	defer heads.Put(room)
	clear(room[:]) // a file may be shorter than it is said to be
	head := room[:min(f.Size, headBytes)]
	defer func() {
		if recover() != nil { // a reader that trips over hostile bytes has not opened the file
			remarks, text = []Remark{damaged("a reader of this format fails on it")}, ""
		}
		if ctx.Err() != nil {
			remarks = append(remarks, TooSlow())
		}
		if slices.ContainsFunc(remarks, func(r Remark) bool { return r.Code == Unopened }) {
			remarks = append(remarks, unsought(f, head)...)
		}
	}()
	if _, err := f.Content.ReadAt(head, 0); err != nil && !errors.Is(err, io.EOF) {
		return []Remark{unopened("its content cannot be read again")}, ""
	}
	f.Content = &patient{f.Content, ctx}
	switch {
	case f.Zip != nil:
		return lookZip(ctx, f)
	case bytes.HasPrefix(head, []byte("%PDF-")):
		return lookPDF(ctx, f), ""
	case bytes.HasPrefix(head, []byte(oleMagic)):
		return lookOLE(f), ""
	case isImage(head):
		return lookImage(f, head), ""
	case looksLikeXML(head):
		if remarks, text = lookXML(io.NewSectionReader(f.Content, 0, f.Size), f.Size); len(remarks) > 0 || text == "" {
			text += plainText(f, head) // a person sees what the parser did not get to
		}
		return remarks, text
	default:
		return nil, plainText(f, head)
	}
}

// unsought says of a file of a format that is signed inside that it was not looked through for signatures.
func unsought(f File, head []byte) []Remark {
	const problem = "the file was not looked through"
	if bytes.HasPrefix(head, []byte("%PDF-")) {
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

// clip keeps names out of hostile files short and readable.
func clip(s string) string {
	s = strings.ToValidUTF8(s, "\uFFFD")
	if r := []rune(s); len(r) > 80 {
		return string(r[:80]) + "..."
	}
	return s
}

// entry opens one entry of a container by its path, with or without a leading slash.
func entry(z *zip.Reader, name string) (*zip.File, error) {
	name = strings.TrimPrefix(name, "/")
	for _, f := range z.File {
		if strings.TrimPrefix(f.Name, "/") == name {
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
