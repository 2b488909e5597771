package structure

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"hash"
	"io"

	"github.com/emmansun/gmsm/pkcs7"
	"github.com/emmansun/gmsm/smx509"

	"dengbei/registry/internal/clip"
	"dengbei/registry/internal/cms"
	"dengbei/registry/timestamp"
)

// MaxDetachedBytes is how large a signature or time-stamp in a file of its own may be to be looked at.
const MaxDetachedBytes = 1 << 20

// Detached is a signature (CMS, in a .p7s file) or time-stamp (RFC 3161, in a .tsr or .tst file) that lies beside the file that it is over.
type Detached struct {
	Value []byte // in DER or BER, in Base64, or in PEM
	Over  string // name of the other file, for people
	// Known are digests of the other file's bytes, by sha256, sm3 and so on. What is not among them is taken from Read.
	Known map[string][]byte
	Read  func(to io.Writer) error // gives the other file's bytes
	Roots *smx509.CertPool         // as for a [File]
}

// Look holds a signature, or a time-stamp, against the bytes of the file that it is over.
func (d *Detached) Look(isStamp bool) (remarks []Remark) {
	code := SignatureUnread
	if isStamp {
		code = StampUnread
	}
	defer func() {
		if recover() != nil { // a reader that trips over hostile bytes has not checked it
			remarks = []Remark{unread(code, "a reader of this format fails on it")}
		}
	}()
	if isStamp {
		return []Remark{d.stamp()}
	}
	return d.signature()
}

func (d *Detached) signature() []Remark {
	s := signature{covers: clip.Remark(d.Over), roots: d.Roots, differs: d.differs()}
	return s.each(unwrapped(d.Value), maxSignatures, func(p7 *pkcs7.PKCS7) []Remark { return d.signedBy(&s, p7) })
}

// signedBy checks the signature of one signer.
func (d *Detached) signedBy(s *signature, p7 *pkcs7.PKCS7) []Remark {
	if len(p7.Content) == 0 {
		return s.judge(p7, verifySigner(p7, d.sum))
	}
	sum, err := d.sum(timestamp.SHA256, sha256.New())
	own := sha256.Sum256(p7.Content)
	fits := bytes.Equal(sum, own[:]) // it has a copy of what it signs, or else a digest
	if err == nil && !fits {
		fits, err = isDigest(p7.Content, d.sum)
	}
	switch {
	case err != nil:
		return []Remark{unread(SignatureUnread, unreadable)}
	case !fits:
		return []Remark{broken(SignatureBroken, s.signer, s.differs)}
	}
	return s.judge(p7, verifySigner(p7, digestsOf(p7.Content)))
}

// stamp reads a time-stamp that is alone, or in the reply that brought it.
func (d *Detached) stamp() Remark {
	t, err := tokenIn(d.Value)
	if err != nil {
		return stampFault(err)
	}
	sum, err := d.sum(t.Hash, t.Hash.New())
	if err != nil {
		return unread(StampUnread, unreadable)
	}
	if t.CoversDigest(sum) != nil {
		return broken(StampBroken, t.Authority(), d.differs())
	}
	return vouchedStamp(t, d.Roots)
}

func tokenIn(value []byte) (*timestamp.Token, error) {
	value = unwrapped(value)
	t, err := timestamp.ParseReply(value)
	if errors.Is(err, timestamp.ErrMalformed) {
		return timestamp.Parse(value)
	}
	return t, err
}

// IsSignature reports whether b is a CMS message that somebody has signed, as [Detached] takes it.
func IsSignature(b []byte) bool {
	p7, err := cms.Parse(unwrapped(b))
	return err == nil && len(p7.Signers) > 0
}

// IsStamp reports whether b is a time-stamp, as [Detached] takes it.
func IsStamp(b []byte) bool {
	_, err := tokenIn(b)
	return err == nil
}

// unreadable is said of the other file.
const unreadable = "the file that it is over cannot be read again in time"

func (d *Detached) differs() string { return "it does not fit the bytes of " + clip.Remark(d.Over) }

// unwrapped returns the bytes that programs wrap in text.
func unwrapped(value []byte) []byte {
	const sequence = 0x30
	if bytes.HasPrefix(value, []byte{sequence}) {
		return value
	}
	if block, _ := pem.Decode(value); block != nil {
		return block.Bytes
	}
	if b, err := base64.StdEncoding.DecodeString(string(bytes.Join(bytes.Fields(value), nil))); err == nil {
		return b
	}
	return value
}

// sum returns the other file's digest: one that is known, or else by h.
func (d *Detached) sum(algorithm timestamp.Hash, h hash.Hash) ([]byte, error) {
	if sum := d.Known[string(algorithm)]; sum != nil {
		return sum, nil
	}
	if d.Read(h) != nil {
		return nil, errors.New(unreadable)
	}
	return h.Sum(nil), nil
}
