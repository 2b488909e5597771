package units

import (
	"errors"

	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// AsksForKeyToRecords reports whether a call asks for the first key of a unit that already has records. Whoever has the key reads and amends
// them, so that takes a second officer.
func (s *Service) AsksForKeyToRecords(c rpc.Call) bool {
	switch req := c.Request.(type) {
	case *nodepb.AddRegistrantRequest:
		return s.hasRecordsWithoutKey(req.GetId())
	case *nodepb.InviteBrowserRequest:
		return c.Caller.Subject.Officer() && s.hasRecordsWithoutKey(req.GetUnit())
	}
	return false
}

// hasRecordsWithoutKey reports whether a unit that has never had a key has records all the same: by an import or an assignment. What cannot be
// found out counts as yes.
func (s *Service) hasRecordsWithoutKey(unit string) bool {
	state := s.c.Ledger.State()
	if _, err := state.Registrant(unit); !errors.Is(err, registry.ErrNotFound) {
		return err != nil
	}
	if origins, err := state.Origins(unit); err != nil || len(origins) > 0 {
		return true
	}
	if unit != registry.ArchiveUnit(s.c.Node.Centre) {
		return false
	}

	imported := false
	err := state.Imported(s.c.Node.Centre, 0, func(*registrypb.Record) bool {
		imported = true
		return false
	})
	return imported || err != nil
}
