package witnessing

import (
	"context"
	"slices"

	"dengbei/node/access"
	"dengbei/node/internal/host/declaration"
	"dengbei/node/message"
	"dengbei/node/nodepb"
	"dengbei/registry"
)

// Without proof a server is not stopped. But while it may lack a restriction, it shows no record and takes none.

// Both end by themselves or by an officer's step, so units and agents try again.
var (
	errUnconfirmed = message.New("witness.unconfirmed").Wrap(registry.ErrRebuilding)
	errDiverged    = message.New("registry.withheld").Wrap(registry.ErrRebuilding)
)

// confirmation is what speaks for this server since its start or its last resume.
type confirmation struct {
	awaited  bool // it had other members then, and none has answered
	ruledOut bool // an officer has said that it was not put back
}

// awaitConfirmation is called with s.mu held. A lone centre has nobody to wait for.
func (s *Service) awaitConfirmation() {
	if s.callWait == 0 { // without a peer port nobody could answer
		return
	}

	members, _ := s.memberIDs()
	hasOthers := slices.ContainsFunc(members, func(id string) bool { return id != s.c.ServerID })
	s.confirmation = confirmation{awaited: hasOthers}
}

// noteAnswer comes after all that a member has about this server was taken in.
func (s *Service) noteAnswer(id string, contradicts bool) {
	s.note(id, func(w *witness) {
		w.contradicts = contradicts
		s.confirmation.awaited = s.confirmation.awaited && contradicts
	})
}

// Unconfirmed reports whether this server waits for a member's answer, or for an officer's word.
func (s *Service) Unconfirmed() bool {
	// Beside other voters, their majority says who is right.
	var judges []string
	if s.c.Raft.IsOnlyVoter() {
		judges, _ = s.memberIDs()
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.noticeResume()

	contradicted := slices.ContainsFunc(judges, func(id string) bool { return s.witnesses[id] != nil && s.witnesses[id].contradicts })
	return (s.confirmation.awaited || contradicted) && !s.confirmation.ruledOut
}

// RuleOutRollback takes an officer's word. It is not stored, since a snapshot would bring it back. Proof still stops the server.
func (s *Service) RuleOutRollback() {
	if !s.Unconfirmed() { // it must not answer a question that comes later
		return
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.confirmation.ruledOut = true
}

// Diverged reports whether a majority of the voters contradicts this server's registry.
func (s *Service) Diverged() bool { return s.c.Diverged() }

// Withholds returns why this server gives nothing out, by what is known now, or nil.
func (s *Service) Withholds() error {
	if s.Diverged() {
		return errDiverged
	}
	if s.Unconfirmed() {
		return errUnconfirmed
	}
	return nil
}

// MayShow is [Service.Ready] for whatever shows a record.
func (s *Service) MayShow(ctx context.Context) error {
	if err := s.Ready(ctx); err != nil {
		return err
	}
	if err := s.Withholds(); err != nil {
		return err
	}
	return s.Closed() // the answer that has just ended the wait may have brought proof
}

// showsNoRecord reports whether a method goes on while the server withholds. A new method does not, unless administrators may call it.
func showsNoRecord(method string) bool {
	others := []string{
		nodepb.LaterDecisions_Show_FullMethodName, nodepb.LaterDecisions_Confirm_FullMethodName,
		nodepb.Network_AddRegistrant_FullMethodName, // which revokes a stolen credential
	}
	return access.Allowed(method, administrators()) || declaration.Has(method, nodepb.MethodRule_RESTRICTS) || slices.Contains(others, method)
}
