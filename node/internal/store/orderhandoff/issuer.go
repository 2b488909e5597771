package orderhandoff

import (
	"crypto/ed25519"
	"encoding/hex"
	"errors"

	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// issuerStatement is described in docs/formats/order.md. The manifest's digest fixes the repository and the files.
func issuerStatement(serverID string, manifest []byte) []byte {
	return registry.Lines("dengbei/order-issuer/v1", [2]string{"node", serverID}, [2]string{"manifest", hex.EncodeToString(manifest)})
}

// Sign marks an order as issued by this node, unless some member's build could not read that.
func (s *Service) Sign(c *registrypb.ReleaseRecords) error {
	signed := &registrypb.ReleaseRecords{Terms: &registrypb.OrderTerms{IssuerSerial: s.Serial}}
	err := s.Ledger.State().AdmitLevel(&registrypb.Command{Kind: &registrypb.Command_ReleaseRecords{ReleaseRecords: signed}})
	if c.GetTerms() == nil || errors.Is(err, registry.ErrLevel) || errors.Is(err, registry.ErrUnknownKind) {
		return nil
	}
	if err != nil {
		return err
	}

	keys, err := s.Keys.Signing()
	if err != nil {
		return err
	}
	statement := issuerStatement(registry.ServerID(s.Centre, s.Serial), c.GetManifest().GetDigest())
	c.Terms.IssuerSerial, c.Terms.IssuerSignature = s.Serial, ed25519.Sign(keys.Receipt, statement)
	return nil
}

// IssuedByPredecessor reports whether a node that this one has replaced signed an order, whose manifest is m. The key is the one with
// which that node would have confirmed its deletion, so a thief gains nothing by this. A node that is not lost goes by its own notes.
func (s *Service) IssuedByPredecessor(x *registrypb.Release, m *registrypb.Manifest) (bool, error) {
	serial := x.GetTerms().GetIssuerSerial()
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
	return registry.SignedWithReceiptKey(issuer, issuerStatement(id, m.GetDigest()), x.GetTerms().GetIssuerSignature()), nil
}
