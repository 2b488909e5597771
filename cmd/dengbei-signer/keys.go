//go:build cgo && linux

package main

import (
	"crypto/ed25519"
	"errors"

	"github.com/miekg/pkcs11"
)

// Mechanisms of PKCS#11 3.0, which the library's headers predate.
const mechanismEdwardsKeyPair, mechanismEdDSA = 0x1055, 0x1057

// curveEd25519 is the object identifier 1.3.101.112 in DER.
const curveEd25519 = "\x06\x03\x2b\x65\x70"

func (t *token) find(label string, class uint) (pkcs11.ObjectHandle, error) {
	if err := t.library.FindObjectsInit(t.session, []*pkcs11.Attribute{pkcs11.NewAttribute(pkcs11.CKA_LABEL, label), pkcs11.NewAttribute(pkcs11.CKA_CLASS, class)}); err != nil {
		return 0, err
	}
	found, _, err := t.library.FindObjects(t.session, 1)
	if err = errors.Join(err, t.library.FindObjectsFinal(t.session)); err != nil {
		return 0, err
	}
	if len(found) == 0 {
		return 0, errNoKey
	}
	return found[0], nil
}

func (t *token) create(label string) ([]byte, error) {
	_, err := t.find(label, pkcs11.CKO_PRIVATE_KEY)
	if errors.Is(err, errNoKey) {
		if err = t.destroy(label); err == nil { // a kill may have left the public half alone
			err = t.generate(label)
		}
	}
	if err != nil {
		return nil, err
	}
	public, err := t.find(label, pkcs11.CKO_PUBLIC_KEY)
	if err != nil {
		return nil, err
	}
	values, err := t.library.GetAttributeValue(t.session, public, []*pkcs11.Attribute{pkcs11.NewAttribute(pkcs11.CKA_EC_POINT, nil)})
	if err != nil {
		return nil, err
	}
	point := values[0].Value // bare, or in a DER octet string
	return point[max(len(point)-ed25519.PublicKeySize, 0):], nil
}

func (t *token) generate(label string) error {
	set := pkcs11.NewAttribute
	both := []*pkcs11.Attribute{set(pkcs11.CKA_TOKEN, true), set(pkcs11.CKA_LABEL, label), set(pkcs11.CKA_ID, label)}
	public := append([]*pkcs11.Attribute{set(pkcs11.CKA_EC_PARAMS, curveEd25519), set(pkcs11.CKA_VERIFY, true)}, both...)
	private := append([]*pkcs11.Attribute{
		set(pkcs11.CKA_SIGN, true), set(pkcs11.CKA_PRIVATE, true), set(pkcs11.CKA_SENSITIVE, true), set(pkcs11.CKA_EXTRACTABLE, false),
	}, both...)
	_, _, err := t.library.GenerateKeyPair(t.session, []*pkcs11.Mechanism{pkcs11.NewMechanism(mechanismEdwardsKeyPair, nil)}, public, private)
	return err
}

func (t *token) sign(label string, message []byte) ([]byte, error) {
	key, err := t.find(label, pkcs11.CKO_PRIVATE_KEY)
	if err == nil {
		err = t.library.SignInit(t.session, []*pkcs11.Mechanism{pkcs11.NewMechanism(mechanismEdDSA, nil)}, key)
	}
	if err != nil {
		return nil, err
	}
	return t.library.Sign(t.session, message)
}

func (t *token) destroy(label string) error {
	for _, class := range []uint{pkcs11.CKO_PRIVATE_KEY, pkcs11.CKO_PUBLIC_KEY} {
		key, err := t.find(label, class)
		if err == nil {
			err = t.library.DestroyObject(t.session, key)
		}
		if err != nil && !errors.Is(err, errNoKey) {
			return err
		}
	}
	return nil
}
