package orderhandoff

import (
	"crypto/ed25519"
	"encoding/hex"
	"errors"
	"fmt"

	"dengbei/node/internal/trust/keyring"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// issuerStatement is described in docs/formats/order.md. The manifest's digest fixes the repository and the files.
func issuerStatement(serverID string, manifest []byte) []byte {
	return registry.Lines("dengbei/order-issuer/v1", [2]string{"node", serverID}, [2]string{"manifest", hex.EncodeToString(manifest)})
}

// hiddenIssuer is the sealed field of an order with the issuer's serial and signature, while a member's build could not read them in the terms.
const hiddenIssuer = "issuer"

// Sign marks an order as issued by this node. One without terms needs no mark.
func (s *Service) Sign(c *registrypb.ReleaseRecords) error {
	if c.GetTerms() == nil {
		return nil
	}
	keys, err := s.Keys.Signing()
	if err != nil {
		return err
	}
	signature := ed25519.Sign(keys.Receipt, issuerStatement(registry.ServerID(s.Centre, s.Serial), c.GetManifest().GetDigest()))

	signed := &registrypb.ReleaseRecords{Terms: &registrypb.OrderTerms{IssuerSerial: s.Serial}}
	err = s.Ledger.State().AdmitLevel(&registrypb.Command{Kind: &registrypb.Command_ReleaseRecords{ReleaseRecords: signed}})
	if errors.Is(err, registry.ErrLevel) || errors.Is(err, registry.ErrUnknownKind) {
		return s.sealIssuer(c, signature)
	}
	if err == nil {
		c.Terms.IssuerSerial, c.Terms.IssuerSignature = s.Serial, signature
	}
	return err
}

func (s *Service) sealIssuer(c *registrypb.ReleaseRecords, signature []byte) (err error) {
	var hidden keyring.Hidden
	if len(c.GetSealed()) > 0 {
		if hidden, err = s.Keys.OpenHidden(c.GetSealed()); err != nil {
			return err
		}
	}
	if hidden.Fields == nil {
		hidden.Fields = map[string]string{}
	}

	hidden.Fields[hiddenIssuer] = fmt.Sprintf("%d %x", s.Serial, signature)
	c.Sealed, err = s.Keys.SealHidden(s.Ledger.State(), hidden)
	return err
}

// issuerOf returns the mark of an order. The serial is 0 if it has none that can be read here.
func (s *Service) issuerOf(x *registrypb.Release) (serial uint64, signature []byte) {
	if serial = x.GetTerms().GetIssuerSerial(); serial != 0 {
		return serial, x.GetTerms().GetIssuerSignature()
	}
	hidden, err := s.Keys.OpenHidden(x.GetSealed())
	if err != nil {
		return 0, nil
	}
	if _, err := fmt.Sscanf(hidden.Fields[hiddenIssuer], "%d %x", &serial, &signature); err != nil {
		return 0, nil
	}
	return serial, signature
}

// IssuedByPredecessor reports whether a node that this one has replaced signed an order, whose manifest is m. The key is the one with
// which that node would have confirmed its deletion, so a thief gains nothing by this. A node that is not lost goes by its own notes.
func (s *Service) IssuedByPredecessor(x *registrypb.Release, m *registrypb.Manifest) (bool, error) {
	serial, signature := s.issuerOf(x)
	if serial == 0 || serial >= s.Serial {
		return false, nil
	}

	id := registry.ServerID(s.Centre, serial)
	issuer, err := s.Ledger.State().MemberByServerID(id)
	if errors.Is(err, registry.ErrNotFound) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	return registry.SignedWithReceiptKey(issuer, issuerStatement(id, m.GetDigest()), signature), nil
}
