package witnessing

import "dengbei/node/status/message"

func (s *Service) complain(id string, complaint error) {
	s.note(id, func(w *witness) { w.complaint = complaint })
}

// Complaints returns what active members say against this server without proof. A stop has an alarm of its own.
func (s *Service) Complaints() (all []error) {
	if s.Stopped() != nil {
		return nil
	}

	members, _ := s.memberIDs()
	for _, id := range members {
		s.note(id, func(w *witness) {
			if w.complaint != nil {
				all = append(all, w.complaint)
			}
		})
	}
	return all
}

// AwaitsOfficer returns why this server gives nothing out until an officer answers. Nobody may be at the console to see the task.
func (s *Service) AwaitsOfficer() []error {
	if is, _ := s.Unwitnessed(); !is || s.Stopped() != nil {
		return nil
	}
	if s.ContradictedByPaper() {
		return []error{message.New("witness.other_paper")}
	}
	return []error{message.New("witness.unwitnessed")}
}

// HasOtherHistory reports whether a member says that it was put back, or is refused as the leader.
func (s *Service) HasOtherHistory(serverID string) bool {
	return s.kept.of(serverID).PutBack || serverID == s.c.Raft.RefusedLeader()
}

// OtherHistories returns the text of an alarm for each such member.
func (s *Service) OtherHistories() (all []error) {
	if s.Stopped() != nil {
		return nil
	}

	members, _ := s.memberIDs()
	for _, id := range members {
		if s.kept.of(id).PutBack {
			all = append(all, message.New("witness.put_back", "centre", id))
		} else if s.HasOtherHistory(id) {
			all = append(all, message.New("witness.leader_refused", "centre", id))
		}
	}
	return all
}
