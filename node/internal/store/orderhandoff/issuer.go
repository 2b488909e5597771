package orderhandoff

import (
	"crypto/ed25519"
	"encoding/hex"
	"errors"
	"fmt"

	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// issuerStatement is described in docs/formats/order.md. The manifest's digest fixes the repository and the files.
func issuerStatement(serverID string, manifest []byte) []byte {
	return registry.Lines("dengbei/order-issuer/v1", [2]string{"node", serverID}, [2]string{"manifest", hex.EncodeToString(manifest)})
}

// hiddenIssuer is the sealed field of an order in which release 0.6 kept the issuer's serial and signature beside an older member.
const hiddenIssuer = "issuer"

// Sign marks an order as issued by this node.
func (s *Service) Sign(c *registrypb.ReleaseRecords) error {
	keys, err := s.Keys.Signing()
	if err != nil {
		return err
	}

	statement := issuerStatement(registry.ServerID(s.Centre, s.Serial), c.GetManifest().GetDigest())
	c.Terms.IssuerSerial, c.Terms.IssuerSignature = s.Serial, ed25519.Sign(keys.Receipt, statement)
	return nil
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
