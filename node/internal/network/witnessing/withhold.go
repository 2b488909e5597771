package witnessing

import (
	"context"
	"slices"
	"time"

	"dengbei/node/internal/host/declaration"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// Without proof a server is not stopped. But while it may lack a restriction, it shows no record and takes none.

// These end by themselves or by an officer's step, so units and agents try again.
var (
	errUnconfirmed = message.New("witness.unconfirmed").Wrap(registry.ErrRebuilding)
	errUnwitnessed = message.New("witness.unwitnessed").Wrap(registry.ErrRebuilding)
	errDiverged    = message.New("registry.withheld").Wrap(registry.ErrRebuilding)
	errOtherPaper  = message.New("witness.other_paper").Wrap(registry.ErrRebuilding)
)

// question is why no member's answer can rule a rollback out. It is stored, so that a restart or a snapshot keeps it.
type question struct {
	RanAlone    bool   `json:"ran_alone,omitempty"`     // no member was in reach at the last stored moment
	SeenLaterBy string `json:"seen_later_by,omitempty"` // a member with a heartbeat that the disk does not know
	OtherPaper  bool   `json:"other_paper,omitempty"`   // a validly signed certificate has contradicted the registry
}

// confirmation is what speaks for this server since its start or its last resume.
type confirmation struct {
	awaited  bool     // it had other members then, and none has answered
	members  []string // of that time; a later one knows only what this server has told it
	question          // only an officer can answer it
	absent   bool     // an officer is asked about the time since the last contact, until a member explains it
	crashed  bool     // its disk shows no orderly stop, like a snapshot of a running server
	answered contact  // the last answer since
	ruledOut bool     // an officer has said that it was not put back

	unexplained bool // neither a member nor an officer has accounted for the time since the last contact
}

func (c confirmation) asksOfficer() bool { return c.question != question{} || c.absent }

// awaitConfirmation is called with s.mu held. A lone centre has nobody to wait for.
func (s *Service) awaitConfirmation() {
	if s.callWait == 0 { // without a peer port nobody could answer
		return
	}
	members, _ := s.memberIDs()
	own := s.kept.of(s.c.ServerID)
	s.confirmation = confirmation{awaited: s.hasOthers(), members: members, question: own.Question, crashed: own.Heartbeat.GetRun() != own.EndedRun}

	c := &s.confirmation
	c.unexplained = c.awaited && s.lastContact.OwnMillis != 0 // one that has never been answered was not absent
	c.absent = c.unexplained && s.ownAbsence() > c.allowance()
}

// hasOthers counts a centre whose new server has yet to enrol.
func (s *Service) hasOthers() bool {
	if slices.ContainsFunc(s.c.Members.Active(), func(m *registrypb.Member) bool { return registry.MemberID(m) != s.c.ServerID }) {
		return true
	}

	replaced, err := s.c.Ledger.State().BeingReplaced()
	return err != nil || len(replaced) > 0
}

// awaitsBesideNewMember reports whether a member has joined while this server waits. It would pass for a witness after the next start.
// s.mu is held.
func (s *Service) awaitsBesideNewMember() bool {
	if !s.confirmation.awaited || s.confirmation.ruledOut {
		return false
	}

	members, _ := s.memberIDs()
	return slices.ContainsFunc(members, func(id string) bool { return id != s.c.ServerID && !slices.Contains(s.confirmation.members, id) })
}

// noteAnswer comes after all else that a member has about this server was taken in.
func (s *Service) noteAnswer(id string, e *nodepb.ServerEvidence) {
	s.heedHeartbeat(id, e)
	s.heedPartnersOutage(id, e.GetWitness())
	s.note(id, func(w *witness) {
		w.contradicts = e.GetRefusedAsLeader()
		if !w.contradicts && slices.Contains(s.confirmation.members, id) {
			s.confirmation.awaited = false
		}
		s.thisRun.contactAt = time.Now()
		s.heedAbsence(e.GetWitness())
	})
	s.keepHeartbeat(id, e.GetWitness().GetHeartbeat())
}

// storeQuestion writes down what the next start has to ask: what is unanswered now, whether this server runs alone, and its last contact.
func (s *Service) storeQuestion() {
	s.storing.Lock()
	defer s.storing.Unlock()
	hasOthers := s.hasOthers()

	s.mu.Lock()
	s.noticeResume()
	open := s.confirmation.question
	runsAlone := hasOthers && time.Since(s.thisRun.contactAt) >= s.aloneAfter
	open.RanAlone = open.RanAlone || runsAlone || s.awaitsBesideNewMember()
	serves, last := s.callWait > 0, s.lastContact
	s.mu.Unlock()

	stored := s.kept.of(s.c.ServerID)
	isCurrent := open == stored.Question && apart(last.OwnMillis, stored.Contact.OwnMillis) < storeContactEvery
	if !serves || isCurrent {
		return
	}
	if err := s.kept.change(s.c.ServerID, func(k *kept) { k.Question, k.Contact = open, last }); err != nil {
		s.c.Log.Warn("the next start will not know whether this server has run alone", "err", err)
	}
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
	return s.confirmation.asksOfficer() || (s.confirmation.awaited || contradicted) && !s.confirmation.ruledOut
}

// Unwitnessed reports whether the members in reach cannot end the wait, and names a member that has seen this server run later, if any.
func (s *Service) Unwitnessed() (is bool, seenLaterBy string) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.noticeResume()
	return s.confirmation.asksOfficer() || s.awaitsBesideNewMember(), s.confirmation.SeenLaterBy
}

// RuleOutRollback takes an officer's word. It is not stored, since a snapshot would bring it back. Proof still stops the server.
func (s *Service) RuleOutRollback() {
	if !s.Unconfirmed() { // it must not answer a question that comes later
		return
	}

	s.mu.Lock()
	s.confirmation.ruledOut, s.confirmation.question = true, question{}
	s.endAbsence()
	s.mu.Unlock()
	s.storeQuestion()
}

// DropQuestion is for when officers are asked for the lost decisions in another way. A server that nobody answers goes on waiting.
func (s *Service) DropQuestion() {
	s.mu.Lock()
	if s.awaitsBesideNewMember() {
		s.confirmation.awaited = false
	}
	s.confirmation.question = question{}
	s.endAbsence()
	s.mu.Unlock()
	s.storeQuestion()
}

// Diverged reports whether a majority of the voters contradicts this server's registry.
func (s *Service) Diverged() bool { return s.c.Diverged() }

// Withholds returns why this server gives nothing out, by what is known now, or nil.
func (s *Service) Withholds() error {
	if s.Diverged() {
		return errDiverged
	}
	if s.ContradictedByPaper() {
		return errOtherPaper
	}
	if is, seenLaterBy := s.Unwitnessed(); seenLaterBy != "" {
		return message.New("witness.seen_later", "centre", seenLaterBy).Wrap(errUnwitnessed)
	} else if is {
		return errUnwitnessed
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
