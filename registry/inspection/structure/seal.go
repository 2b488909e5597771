package structure

import (
	"bytes"
	"context"
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/emmansun/gmsm/sm2"
	"github.com/emmansun/gmsm/sm3"
	"github.com/emmansun/gmsm/smx509"
	"golang.org/x/crypto/cryptobyte"
	"golang.org/x/crypto/cryptobyte/asn1"

	"dengbei/registry/internal/clip"
	"dengbei/registry/internal/cms"
)

// The parts of an OFD document that lead to its signatures (GB/T 33190-2016, 7.4 and 18).
type (
	ofdRoot struct {
		Bodies []struct {
			DocRoot    string
			Signatures string
		} `xml:"DocBody"`
	}
	ofdSignatures struct {
		Signatures []struct {
			Type    string `xml:"Type,attr"`
			BaseLoc string `xml:"BaseLoc,attr"`
		} `xml:"Signature"`
	}
	ofdSignature struct {
		SignedValue string
		Info        struct {
			SignatureDateTime string
			Seal              struct{ BaseLoc string }
			References        struct {
				CheckMethod string `xml:"CheckMethod,attr"`
				References  []struct {
					FileRef    string `xml:"FileRef,attr"`
					CheckValue string
				} `xml:"Reference"`
			}
		} `xml:"SignedInfo"`
	}
)

// Limits of one file: each document may be as large as an entry, and each signature may cover all of the file.
const (
	maxDocuments  = 100
	maxSignatures = 32
)

// seals checks the signatures and seals of an OFD document.
func (o *ofd) seals(ctx context.Context) (remarks []Remark) {
	type located struct{ list, name string }
	var all []located
	for _, body := range o.root.Bodies {
		if body.Signatures == "" || ctx.Err() != nil {
			continue
		}
		var list ofdSignatures
		at, _, err := o.decode("/", body.Signatures, &list)
		if err != nil {
			remarks = append(remarks, sealUnreadable(err))
			continue
		}
		o.signing[at] = true
		for _, s := range list.Signatures {
			all = append(all, located{at, s.BaseLoc})
		}
	}
	checked := all[:min(len(all), maxSignatures)]
	for _, l := range checked { // first, because a seal does not cover those made after it
		var s ofdSignature
		if at, _, err := o.decode(l.list, l.name, &s); err == nil {
			o.signing[at], o.signing[o.Locate(at, s.SignedValue)], o.signing[o.Locate(at, s.Info.Seal.BaseLoc)] = true, true, true
		}
	}
	for _, l := range checked {
		if ctx.Err() == nil {
			remarks = append(remarks, o.seal(l.list, l.name)...)
		}
	}
	if len(all) > len(checked) {
		remarks = append(remarks, tooManySignatures(SealUnread))
	}
	return remarks
}

// sealUnreadable is the remark about a part of a seal that cannot be read. Only one that is gone breaks the seal.
func sealUnreadable(err error) Remark {
	if errors.Is(err, errNoPart) {
		return broken(SealBroken, "", err.Error())
	}
	return unread(SealUnread, clip.Remark(err.Error()))
}

func tooManySignatures(code Code) Remark {
	return unread(code, fmt.Sprintf("there are more than %d", maxSignatures))
}

// seal holds one signature or seal against the entries that it covers.
func (o *ofd) seal(list, name string) []Remark {
	var s ofdSignature
	at, raw, err := o.decode(list, name, &s)
	if err != nil {
		return []Remark{sealUnreadable(err)}
	}
	_, value, err := o.decode(at, s.SignedValue, nil)
	if err != nil {
		return []Remark{sealUnreadable(err)}
	}
	signer := sealerOf(value)
	if o.Twice != "" {
		return []Remark{broken(SealBroken, signer, clip.Remark(o.Twice)+" is in the file twice")}
	}
	method := s.Info.References.CheckMethod
	if hashOf(method) == nil {
		return []Remark{unread(SealUnread, "digests by "+clip.Remark(method))}
	}
	covered := map[string]bool{}
	for _, ref := range s.Info.References.References {
		name := o.Locate("/", ref.FileRef)
		sum, err := o.sum(method, name)
		if err != nil {
			return []Remark{broken(SealBroken, signer, clip.Remark(ref.FileRef)+" is covered by it and cannot be read")}
		}
		want, err := base64.StdEncoding.DecodeString(strings.TrimSpace(ref.CheckValue))
		if err != nil || !bytes.Equal(want, sum) {
			return []Remark{broken(SealBroken, signer, clip.Remark(ref.FileRef)+" was changed after it")}
		}
		covered[name] = true
	}
	covers := fmt.Sprintf("%d/%d", len(covered), len(o.Entries))
	var remarks []Remark
	if isCMS(value) {
		cms := signature{covers: covers, roots: o.roots}
		remarks = cms.check(value, raw)
	} else {
		remarks = []Remark{checkSeal(value, raw, covers, o.roots)}
	}
	if name := o.uncovered(covered); name != "" {
		remarks = append(remarks, Remark{Code: SealPartial, Params: map[string]string{"covers": covers, "entry": clip.Remark(name)}})
	}
	return remarks
}

// uncovered returns the first entry that is not covered and is no part of a signature. Pictures, fonts and notes change what a reader shows as much
// as pages do.
func (o *ofd) uncovered(covered map[string]bool) string {
	for _, name := range o.shown { // whatever it is called
		if !covered[name] {
			return name
		}
	}
	for _, name := range slices.Sorted(maps.Keys(o.Entries)) {
		switch path.Base(name) {
		case "OFD.xml", "Signatures.xml", "Signature.xml", "SignedValue.dat", "Seal.esl": // the first two name the signatures, and change with each
			continue
		}
		if !covered[name] && !o.signing[name] && !strings.HasSuffix(name, "/") {
			return name
		}
	}
	return ""
}

// hashOf knows the names and object identifiers that programs write.
func hashOf(method string) func() hash.Hash {
	switch strings.ToUpper(strings.ReplaceAll(method, "-", "")) {
	case "SM3", "1.2.156.10197.1.401", "1.2.156.10197.1.401.1": // 401.2 takes a key, which is not in the file
		return sm3.New
	case "MD5", "", "1.2.840.113549.2.5": // GB/T 33190 takes MD5 where nothing is said
		return md5.New
	case "SHA1", "1.3.14.3.2.26":
		return sha1.New
	case "SHA256", "2.16.840.1.101.3.4.2.1":
		return sha256.New
	case "SHA384", "2.16.840.1.101.3.4.2.2":
		return sha512.New384
	case "SHA512", "2.16.840.1.101.3.4.2.3":
		return sha512.New
	default:
		return nil
	}
}

// sum returns the digest of an entry.
func (o *ofd) sum(method, name string) ([]byte, error) {
	if sum := o.sums[method+"/"+name]; sum != nil {
		return sum, nil
	}
	f := o.Entries[name]
	if f == nil {
		return nil, fs.ErrNotExist
	}
	r, err := f.Open()
	if err != nil {
		return nil, err
	}
	defer r.Close()
	h := hashOf(method)()
	if _, err := io.Copy(h, r); err != nil {
		return nil, err
	}
	o.sums[method+"/"+name] = h.Sum(nil)
	return o.sums[method+"/"+name], nil
}

// sealerOf returns the name in the certificate of a signature value, whether it holds or not.
func sealerOf(value []byte) string {
	if isCMS(value) {
		if p7, err := cms.Parse(value); err == nil && p7.GetOnlySigner() != nil {
			return nameOf(p7.GetOnlySigner())
		}
		return ""
	}
	s, err := parseSeal(value)
	if err != nil {
		return ""
	}
	cert, err := smx509.ParseCertificate(s.cert)
	if err != nil {
		return ""
	}
	return nameOf(cert)
}

// isCMS tells a CMS signature from the seal's own form: it begins with an object identifier.
func isCMS(der []byte) bool {
	s, inner := cryptobyte.String(der), cryptobyte.String(nil)
	return s.ReadASN1(&inner, asn1.SEQUENCE) && inner.PeekASN1Tag(asn1.OBJECT_IDENTIFIER)
}

// sealed is what an electronic seal's signature says: GB/T 38540-2020 and its forerunner GM/T 0031-2014, which puts the certificate inside
// what is signed.
type sealed struct {
	signed    []byte // what the signature is over
	seal      []byte // see [sealData]
	digest    []byte // of the Signature.xml that it belongs to
	at        time.Time
	cert      []byte
	signature []byte
}

var errSeal = errors.New("neither a seal by GB/T 38540 nor by GM/T 0031")

func parseSeal(der []byte) (*sealed, error) {
	var outer, element, tbs, seal, cert, number cryptobyte.String
	input, s := cryptobyte.String(der), &sealed{}
	if !input.ReadASN1(&outer, asn1.SEQUENCE) || !outer.ReadASN1Element(&element, asn1.SEQUENCE) {
		return nil, errSeal
	}
	s.signed = element
	if !element.ReadASN1(&tbs, asn1.SEQUENCE) || !tbs.ReadASN1(&number, asn1.INTEGER) || !tbs.ReadASN1Element(&seal, asn1.SEQUENCE) {
		return nil, errSeal
	}
	s.seal = seal
	if tbs.PeekASN1Tag(asn1.GeneralizedTime) {
		if !tbs.ReadASN1GeneralizedTime(&s.at) {
			return nil, errSeal
		}
	} else if !tbs.SkipASN1(asn1.BIT_STRING) { // a time-stamp, or text, in the older form
		return nil, errSeal
	}
	if !tbs.ReadASN1BitStringAsBytes(&s.digest) || !tbs.SkipASN1(asn1.IA5String) {
		return nil, errSeal
	}
	where := &outer
	if tbs.PeekASN1Tag(asn1.OCTET_STRING) {
		where = &tbs
	}
	if !where.ReadASN1(&cert, asn1.OCTET_STRING) || !where.SkipASN1(asn1.OBJECT_IDENTIFIER) || !outer.ReadASN1BitStringAsBytes(&s.signature) {
		return nil, errSeal
	}
	s.cert = cert
	return s, nil
}

// checkSeal holds an electronic seal's signature against the Signature.xml that it belongs to.
func checkSeal(der, signatureXML []byte, covers string, roots *smx509.CertPool) Remark {
	s, err := parseSeal(der)
	if err != nil {
		return unread(SealUnread, err.Error())
	}
	cert, err := smx509.ParseCertificate(s.cert)
	if err != nil {
		return unread(SealUnread, "certificate: "+clip.Remark(err.Error()))
	}
	if !sm2.IsSM2PublicKey(cert.PublicKey) {
		return unread(SealUnread, "its algorithm is not known here")
	}
	if !isDigestOf(s.digest, signatureXML) {
		return broken(SealBroken, nameOf(cert), "what it covers was changed after it")
	}
	if err := cert.CheckSignature(smx509.SM2WithSM3, s.signed, sm2InDER(s.signature)); err != nil {
		return broken(SealBroken, nameOf(cert), "its signature does not hold")
	}
	if !s.at.IsZero() && (s.at.Before(cert.NotBefore) || s.at.After(cert.NotAfter)) {
		return outsideValidity(SealBroken, nameOf(cert), s.at)
	}
	r := vouched(SealHolds, SealUntrusted, cert, nil, roots, s.at, covers)
	if r.Code == SealHolds {
		if data, ok := parseSealData(s.seal); !ok || !data.isGivenTo(s.cert, s.at, roots) {
			r.Code = SealUntrusted
		}
	}
	return r
}
