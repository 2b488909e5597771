package witnessing

import (
	"slices"
	"time"

	"dengbei/node/nodepb"
)

// A server that was only off, and one that has run out of reach and was then put back, have the same disk and meet the same answers.
// Only a person can tell them apart. So a long absence asks an officer, and a short one asks nobody.

const (
	// shortAbsence is enough for a reboot or an upgrade.
	shortAbsence = 15 * time.Minute

	// storeContactEvery bounds the writes. The stored contact is that much too old, which can only raise the question.
	storeContactEvery = 30 * time.Second
)

// contact is when a member has answered, by two clocks, since one clock is not trusted.
type contact struct {
	OwnMillis    int64 `json:"own_millis"`
	MemberMillis int64 `json:"member_millis,omitempty"` // release 0.6 does not tell it
}

func apart(aMillis, bMillis int64) time.Duration {
	return time.UnixMilli(aMillis).Sub(time.UnixMilli(bMillis)).Abs()
}

// isLongAgo goes by this server's clock. One that has never been answered was not absent.
func (c contact) isLongAgo() bool {
	return c.OwnMillis != 0 && apart(time.Now().UnixMilli(), c.OwnMillis) > shortAbsence
}

// heedClock ends an absence that only this server's clock has shown. While one is open the last contact stays, so that a restart asks
// again. s.mu is held.
func (s *Service) heedClock(member *nodepb.WitnessState) {
	now := contact{OwnMillis: time.Now().UnixMilli(), MemberMillis: member.GetClockMillis()}
	if now.MemberMillis != 0 && apart(now.MemberMillis, s.lastContact.MemberMillis) <= shortAbsence {
		s.confirmation.absent = false
	}

	s.confirmation.answered = now
	if !s.confirmation.absent {
		s.lastContact = now
	}
}

// heedPartnersOutage asks an officer, however short the absence, if this server has crashed and its only partner was off too. Two
// servers seldom fail together, and a snapshot from the partner's outage looks just like that.
func (s *Service) heedPartnersOutage(id string, partner *nodepb.WitnessState) {
	before := s.kept.of(id).Heartbeat
	wasOff := before != nil && before.GetProcess() != partner.GetHeartbeat().GetProcess()

	s.mu.Lock()
	s.noticeResume()
	c := &s.confirmation
	isOnlyPartner := len(c.members) == 2 && slices.Contains(c.members, id)
	asks := wasOff && isOnlyPartner && c.isUnexplainedCrash()
	c.RanAlone = c.RanAlone || asks
	s.mu.Unlock()

	if asks {
		s.storeQuestion()
	}
}

func (c confirmation) isUnexplainedCrash() bool { return c.crashed && c.awaited && !c.ruledOut }

// noteOrderlyStop comes after the last heartbeat. A crash that nobody has explained yet stays on the disk.
func (s *Service) noteOrderlyStop() {
	s.mu.Lock()
	explained := s.callWait > 0 && !s.confirmation.isUnexplainedCrash()
	s.mu.Unlock()
	if !explained {
		return
	}

	if err := s.kept.change(s.c.ServerID, func(k *kept) { k.EndedRun = k.Heartbeat.GetRun() }); err != nil {
		s.c.Log.Debug("the next start will take this stop for a crash", "err", err)
	}
}

// endAbsence is for an officer's word. s.mu is held.
func (s *Service) endAbsence() {
	if s.confirmation.answered != (contact{}) {
		s.lastContact = s.confirmation.answered
	}
	s.confirmation.absent = false
}

// AbsentSince returns when a member has last answered, if nothing but the length of that absence asks an officer. Otherwise it is zero.
func (s *Service) AbsentSince() (millis int64) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.noticeResume()
	if !s.confirmation.absent || s.confirmation.question != (question{}) {
		return 0
	}
	return s.lastContact.OwnMillis
}
