package registry

import (
	"bytes"
	"fmt"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/registrypb"
)

// textKind is something with sealed values that may quote a record's title or the names of its files.
type textKind struct {
	name    string // in orders: add, never change
	key     byte
	waiting byte // kind of the key that it has until somebody answers it; 0 = none
	// decode returns the stored value, and its sealed fields.
	decode func(v []byte) (proto.Message, []*[]byte, error)
}

var textKinds = []textKind{
	{"use", keyUse, keyUseWaiting, func(v []byte) (proto.Message, []*[]byte, error) {
		u, err := decode("request for use", v, &registrypb.Use{})
		if u.Decision == nil {
			return u, []*[]byte{&u.Request}, err
		}
		return u, []*[]byte{&u.Request, &u.Decision.Sealed}, err
	}},
	{"restore", keyRestore, 0, func(v []byte) (proto.Message, []*[]byte, error) {
		r, err := decode("restore", v, &registrypb.Restore{})
		return r, []*[]byte{&r.Order, &r.Outcome}, err
	}},
	{"verification", keyVerification, keyWaiting, func(v []byte) (proto.Message, []*[]byte, error) {
		x, err := decode("verification", v, &registrypb.Verification{})
		return x, []*[]byte{&x.Question, &x.Answer}, err
	}},
	{"drill", keyDrill, 0, func(v []byte) (proto.Message, []*[]byte, error) {
		d, err := decode("drill", v, &registrypb.Drill{})
		return d, []*[]byte{&d.Sealed}, err
	}},
	{"appraisal", keyDisposal, 0, func(v []byte) (proto.Message, []*[]byte, error) {
		d, err := decode("appraisal", v, &registrypb.Disposal{})
		if d.Appraisal == nil {
			return d, nil, err
		}
		return d, []*[]byte{&d.Appraisal.Sealed}, err
	}},
}

func kindOfText(x *registrypb.PurgedText) *textKind {
	for i := range textKinds {
		if textKinds[i].name == x.GetKind() {
			return &textKinds[i]
		}
	}
	return nil
}

// textKey returns where a text of an authority is stored, nil if its kind is unknown.
func textKey(authority string, x *registrypb.PurgedText) []byte {
	if kind := kindOfText(x); kind != nil {
		return key(kind.key, authority, x.GetId())
	}
	return nil
}

func (t *tx) textOwner(centre string, x *registrypb.PurgedText) string {
	if kind := kindOfText(x); kind != nil {
		return t.filedUnder(kind.key, centre, x.GetId())
	}
	return centre
}

// blankText removes the sealed values of a text that is known to exist.
func (t *tx) blankText(authority string, x *registrypb.PurgedText) {
	kind, k := kindOfText(x), textKey(authority, x)
	v, _ := t.get(k)
	m, sealed, err := kind.decode(v)
	if err != nil {
		halt("read the state", err)
	}
	for _, field := range sealed {
		*field = nil
	}
	t.set(k, marshal(m))
	if kind.waiting != 0 {
		t.remove(key(kind.waiting, authority, x.GetId()))
	}
}

// SealedTexts returns an authority's requests for use, restores, verifications, drill reports and appraisals for whose sealed values
// match reports true. match must not call the reader.
func (r *Reader) SealedTexts(authority string, match func(sealed [][]byte) bool) (found []*registrypb.PurgedText, _ error) {
	return keptAll(r, authority, func(code string) ([]*registrypb.PurgedText, error) { return r.sealedTexts(code, match) })
}

func (r *Reader) sealedTexts(authority string, match func(sealed [][]byte) bool) (found []*registrypb.PurgedText, _ error) {
	for _, kind := range textKinds {
		prefix := key(kind.key, authority)
		err := r.reading(func() error {
			return scan(r.db, prefix, nil, func(k, v []byte) (bool, error) {
				_, fields, err := kind.decode(v)
				var sealed [][]byte
				for _, field := range fields {
					sealed = append(sealed, *field)
				}
				if err == nil && match(sealed) {
					found = append(found, &registrypb.PurgedText{Kind: kind.name, Id: bytes.Clone(k[len(prefix):])})
				}
				return true, err
			})
		})
		if err != nil {
			return nil, fmt.Errorf("sealed texts of %s: %w", authority, err)
		}
	}
	return found, nil
}
