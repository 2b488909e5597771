// Package sharefile opens a share file that a holder has uploaded.
package sharefile

import (
	"bytes"
	"errors"

	"filippo.io/age"

	"dengbei/node/identity"
	"dengbei/node/officer/escrow"
	"dengbei/registry/text/typed"
)

// Upload is a share file of any release, with what opens it. Its methods return the key of a text as their problem.
type Upload struct {
	File, Key    []byte
	Passphrase   string
	Slip1, Slip2 string // of the sealed envelope
}

// Open returns the holder's own file.
func (u Upload) Open() (_ escrow.File, problem string) {
	key, _ := typed.Decode(u.Key)                              // an editor may have saved it in another encoding
	identities, _ := age.ParseIdentities(bytes.NewReader(key)) // most files need none
	file, err := escrow.OpenFile(u.File, u.Passphrase, identities...)
	switch {
	case err == nil:
		return file, ""
	case errors.Is(err, escrow.ErrPassphrase):
		return file, "escrow.wrong_passphrase"
	case len(u.Key) > 0:
		return file, "escrow.wrong_key"
	}
	return file, "escrow.unreadable"
}

// Shares returns the holder's share of the CA or of the centre's keys, and with the slips also the envelope's.
func (u Upload) Shares(ca bool) (shares []identity.Share, problem string) {
	file, problem := u.Open()
	switch {
	case problem != "":
		return nil, problem
	case file.Share(ca) == nil && ca:
		return nil, "escrow.lacks_ca"
	case file.Share(ca) == nil:
		return nil, "escrow.lacks_centre"
	case u.Slip1+u.Slip2 == "":
		return []identity.Share{*file.Share(ca)}, ""
	case len(file.Envelope) == 0:
		return nil, "escrow.no_envelope"
	}
	envelope, err := file.OpenEnvelope(u.Slip1, u.Slip2)
	if err != nil || envelope.Share(ca) == nil {
		return nil, "escrow.wrong_slips"
	}
	return []identity.Share{*file.Share(ca), *envelope.Share(ca)}, ""
}

// PresentEach gives present each share as the node takes it, up to the first error.
func PresentEach(shares []identity.Share, present func(encoded []byte) error) error {
	for _, share := range shares {
		encoded, err := share.Encode()
		if err != nil {
			return err
		}
		if err := present(encoded); err != nil {
			return err
		}
	}
	return nil
}
