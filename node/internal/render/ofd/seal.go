package ofd

import (
	"bytes"
	"errors"

	"golang.org/x/crypto/cryptobyte"
	"golang.org/x/crypto/cryptobyte/asn1"

	"dengbei/registry/inspection/delivery"
)

// seals draws the pictures of the seals that are stamped on the page.
func (p *painter) seals(depth int) {
	for _, entry := range p.optional(p.body.signatures).all("Signature") {
		signature := p.optional(entry.base())
		info := signature.child("SignedInfo")
		for _, stamp := range info.all("StampAnnot") {
			if stamp.attr("PageRef") != p.id {
				continue
			}
			// The picture within the signed value is the one that the signature covers.
			var picture []byte
			for _, part := range []*element{signature.child("SignedValue"), info.child("Seal").child("BaseLoc")} {
				if der, err := p.doc.read(part.target()); err == nil && picture == nil {
					picture = sealPicture(der, 0)
				}
			}
			if err := p.stamp(stamp, picture, depth); err != nil {
				p.result.Incomplete = true
			}
		}
	}
}

func (p *painter) stamp(stamp *element, picture []byte, depth int) error {
	b := boxOf(stamp.attr("Boundary"))
	p.op("q")
	defer p.op("Q")
	p.op("cm", 1, 0, 0, 1, b.x, b.y)
	if clip := boxOf(stamp.attr("Clip")); !clip.empty() { // one slice of a seal across the edges of pages
		p.op("re W n", clip.x, clip.y, clip.w, clip.h)
	}
	p.multiply()
	p.alpha(1, 1)
	if !bytes.HasPrefix(picture, []byte("PK")) {
		number, err := p.addImage(picture)
		if err == nil {
			p.op("cm", b.w, 0, 0, b.h, 0, 0)
			p.paintImage(number)
		}
		return err
	}
	parts, err := delivery.OpenParts(bytes.NewReader(picture), int64(len(picture)))
	if err != nil {
		return err
	}
	doc, err := Open(parts)
	if err != nil || doc.Pages() == 0 || depth > 0 {
		return errors.Join(err, errors.New("the seal has no picture"))
	}
	inner, err := doc.page(0)
	if err == nil {
		p.op("cm", b.w/inner.area.w, 0, 0, b.h/inner.area.h, 0, 0)
		p.drawPage(inner, depth+1)
	}
	return err
}

// sealPicture finds SES_ESPictrueInfo, a sequence of format, data, width and height. GM/T 0031 and GB/T 38540 nest it at different depths.
func sealPicture(der cryptobyte.String, depth int) []byte {
	for depth < maxDepth {
		var content, data cryptobyte.String
		var tag asn1.Tag
		if !der.ReadAnyASN1(&content, &tag) {
			break
		}
		if tag != asn1.SEQUENCE {
			continue
		}
		if s := content; s.SkipASN1(asn1.IA5String) && s.ReadASN1(&data, asn1.OCTET_STRING) && s.SkipASN1(asn1.INTEGER) && s.SkipASN1(asn1.INTEGER) {
			return data
		}
		if picture := sealPicture(content, depth+1); picture != nil {
			return picture
		}
	}
	return nil
}
