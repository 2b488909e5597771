package units

import (
	"google.golang.org/protobuf/proto"

	"dengbei/node/internal/trust/keyring"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// isEntered reports whether a request enters a unit that the register has with just these details. Another version would only move its
// dates.
func (s *Service) isEntered(req *nodepb.ChangeUnitRequest, d *draft) bool {
	known, err := s.c.Ledger.State().Unit(req.GetId())
	if err != nil || req.GetChange() != registry.UnitEntered {
		return false
	}
	hidden, err := s.c.Keys.OpenHidden(known.GetSealed())
	if err != nil {
		return false
	}
	for _, field := range []string{sealedContact, keyring.SealedPerson} {
		if hidden.Fields[field] != d.hidden.Fields[field] {
			return false
		}
	}

	asked := proto.CloneOf(d.unit)
	asked.Version, asked.Change, asked.RegisteredAtMillis = known.GetVersion(), known.GetChange(), known.GetRegisteredAtMillis()
	asked.NamedFromMillis, asked.Application = known.GetNamedFromMillis(), known.GetApplication()
	if req.GetOnMillis() == 0 {
		asked.FromMillis = known.GetFromMillis()
	}
	return proto.Equal(asked, known)
}

// isProposed reports whether the terms of a draft wait for the unit's signature already, or bind under its present key.
func (s *Service) isProposed(d *draft) bool {
	state, id := s.c.Ledger.State(), d.unit.GetId()
	known, err := state.Unit(id)
	if err != nil {
		return false
	}
	hasTerms := func(a *registrypb.UnitAgreement) bool {
		asked := proto.CloneOf(d.unit.GetProposal())
		asked.Version, asked.Signature = a.GetVersion(), a.GetSignature()
		return a != nil && proto.Equal(asked, a)
	}
	if known.GetProposal() != nil {
		return hasTerms(known.GetProposal())
	}

	signed := known.GetAgreement()
	r, err := state.Registrant(id)
	return err == nil && hasTerms(signed) && registry.SignedBy(r, registry.UnitAgreementStatement(id, signed), signed.GetSignature())
}
