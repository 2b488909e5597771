package witnessing

import (
	"slices"
	"time"

	"dengbei/node/nodepb"
)

// A server that was only off, and one that has run out of reach and was then put back, have the same disk. Only a person can tell them
// apart. So an absence asks an officer, unless it looks like an ordinary restart in all that can be seen.

const (
	// plannedAbsence is enough for a reboot or an upgrade. It needs an orderly stop, and a member that would have answered meanwhile.
	plannedAbsence = 15 * time.Minute

	// briefAbsence holds otherwise. The stored contact of a quiet server is a minute old, which leaves two to start it again.
	briefAbsence = 3 * time.Minute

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

// allowance is how long this server may have been absent without an officer's word.
func (c confirmation) allowance() time.Duration {
	if c.crashed {
		return briefAbsence
	}
	return plannedAbsence
}

// ownAbsence is the time from the last contact to the beginning of this run, by this server's clock. s.mu is held.
func (s *Service) ownAbsence() time.Duration {
	return apart(s.thisRun.began.UnixMilli(), s.lastContact.OwnMillis)
}

// explainsAbsence reports whether a member's answer leaves no more room for an unseen run than is allowed. s.mu is held.
func (s *Service) explainsAbsence(member *nodepb.WitnessState) bool {
	sinceStart := time.Since(s.thisRun.began) // the disk knows what has happened in that time

	absence := s.ownAbsence()
	if now := member.GetClockMillis(); now != 0 {
		absence = min(absence, apart(now-sinceStart.Milliseconds(), s.lastContact.MemberMillis))
	}

	// The member is no witness for the time before its own start.
	watchedMillis := max(0, member.GetRunningMillis()-sinceStart.Milliseconds())
	isWatched := absence.Milliseconds()-watchedMillis <= briefAbsence.Milliseconds()
	return isWatched && absence <= s.confirmation.allowance()
}

// heedAbsence lets any one member explain the absence. While an officer is asked the last contact stays, so that a restart asks again.
// s.mu is held.
func (s *Service) heedAbsence(member *nodepb.WitnessState) {
	c := &s.confirmation
	if c.unexplained {
		c.unexplained = !s.explainsAbsence(member)
		c.absent = c.unexplained
	}

	c.answered = contact{OwnMillis: time.Now().UnixMilli(), MemberMillis: member.GetClockMillis()}
	if !c.absent {
		s.lastContact = c.answered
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
	c := s.confirmation
	staysCrashed := c.isUnexplainedCrash() || c.crashed && c.absent
	explained := s.callWait > 0 && !staysCrashed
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
	s.confirmation.absent, s.confirmation.unexplained = false, false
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
