package witnessing

// A validly signed certificate that the registry lacks shows that there are two histories, and not which of them counts: it may be from
// a clone, or from stolen keys. So it stops no server. But a lone centre has no other witness of its rollback.

// HeedOtherPaper has the only voter withhold until an officer answers. Beside other voters, their majority says which history counts.
// It asks once while this server runs, so that whoever holds the paper has no veto.
func (s *Service) HeedOtherPaper() {
	if !s.c.Raft.IsOnlyVoter() {
		return
	}

	s.mu.Lock()
	s.noticeResume()
	asks := !s.thisRun.sawOtherPaper
	if asks {
		s.thisRun.sawOtherPaper, s.confirmation.OtherPaper = true, true
	}
	s.mu.Unlock()

	if asks {
		s.storeQuestion()
	}
}

// ContradictedByPaper reports whether an officer is asked because of such a certificate.
func (s *Service) ContradictedByPaper() bool {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.noticeResume()
	return s.confirmation.OtherPaper
}
