package witnessing

import (
	"bytes"
	"errors"
	"slices"

	"golang.org/x/mod/sumdb/note"

	"dengbei/node/consensus"
	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/tlog"
)

// doubt is a position or a checkpoint that this server has signed, and that its replica does not have.
type doubt struct {
	Witness    string                 `json:"witness"`
	Address    string                 `json:"address,omitempty"` // of the witness, by its own word
	Position   *nodepb.SignedPosition `json:"position,omitempty"`
	Checkpoint []byte                 `json:"checkpoint,omitempty"`
}

// replaces reports whether two doubts are of one witness and kind.
func (d doubt) replaces(other doubt) bool {
	return d.Witness == other.Witness && (d.Position == nil) == (other.Position == nil)
}

func (d doubt) equal(other doubt) bool {
	return d.Witness == other.Witness && d.Position == other.Position && bytes.Equal(d.Checkpoint, other.Checkpoint)
}

// heed takes in a member's evidence about this server.
func (s *Service) heed(witnessID string, e *nodepb.ServerEvidence) {
	if err := s.HeedNotice(e.GetLoss()); err != nil {
		s.c.Log.Warn("a loss notice was not heeded", "centre", witnessID, "err", err)
	}

	positions, address := e.GetPositions()[:min(len(e.GetPositions()), keptKeys)], e.GetWitness().GetPeerAddress()
	var shown []doubt
	for _, signed := range [][]byte{e.GetCheckpoint(), e.GetForkedCheckpoint()} {
		shown = append(shown, doubt{Witness: witnessID, Address: address, Checkpoint: signed})
	}
	for _, p := range positions {
		shown = append(shown, doubt{Witness: witnessID, Address: address, Position: p})
	}
	shown = slices.DeleteFunc(shown, func(d doubt) bool {
		unknown, err := s.isUnknown(d)
		return err == nil && !unknown
	})

	s.note(witnessID, func(w *witness) {
		w.keeps = kept{Positions: positions}
		for _, d := range shown {
			s.doubts = append(slices.DeleteFunc(s.doubts, d.replaces), d)
		}
	})
}

func (s *Service) openDoubts() []doubt {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.doubts)
}

// judge drops the doubts that the replica has answered by now. If it has caught up, any other stops this server.
func (s *Service) judge(doubts []doubt, caughtUp bool) {
	s.judging.Lock()
	defer s.judging.Unlock()

	var answered []doubt
	for _, d := range doubts {
		switch unknown, err := s.isUnknown(d); {
		case err != nil: // the gate stays closed until the state can be read
		case !unknown:
			answered = append(answered, d)
		case caughtUp:
			s.stopAsPutBack(d)
		}
	}
	s.c.CheckAuditHead()

	s.mu.Lock()
	defer s.mu.Unlock()
	s.doubts = slices.DeleteFunc(s.doubts, func(d doubt) bool { return slices.ContainsFunc(answered, d.equal) })
}

// isUnknown reports whether this server has signed what its replica lacks, and no later recovery explains that.
func (s *Service) isUnknown(d doubt) (bool, error) {
	if d.Position == nil {
		return s.isUnknownCheckpoint(d.Checkpoint)
	}

	p := d.Position
	if !s.isOwnSignature(s.positionStatement(p), p.GetSignature()) {
		return false, nil
	}
	if s.c.Raft.HasApplied(consensus.CommandID{Index: p.GetIndex(), Term: p.GetTerm(), Checksum: p.GetChecksum()}) {
		return false, nil
	}

	recovered, err := s.recoveredAtMillis()
	return recovered <= p.GetRecoveredAtMillis(), err
}

func (s *Service) isUnknownCheckpoint(signed []byte) (bool, error) {
	cp, signedAtSeconds, own := s.openCosigned(signed)
	if !own {
		return false, nil
	}

	if state := s.c.Ledger.State(); cp.Size <= state.Size() {
		// The stored checkpoint counts too: a tree that was changed on the disk is no rollback.
		published, _ := state.CheckpointCovering(cp.Size - 1)
		root, err := state.Root(cp.Size)
		if err != nil || root == cp.Root || bytes.Equal(published.GetRoot(), cp.Root[:]) {
			return false, err
		}
	}

	recovered, err := s.recoveredAtMillis()
	return recovered/1000 < signedAtSeconds, err
}

// openCosigned returns a checkpoint of this network that this server has cosigned with its present key.
func (s *Service) openCosigned(signed []byte) (cp tlog.Checkpoint, atSeconds int64, ok bool) {
	own, _ := s.c.Members.Member(s.c.ServerID) // one that is not known has no key
	verifier, err := tlog.NewCosignatureVerifier(own.GetCosignerVkey())
	if err != nil {
		return cp, 0, false
	}
	n, err := note.Open(signed, note.VerifierList(verifier))
	if err != nil {
		return cp, 0, false
	}

	cp, errText := tlog.ParseCheckpoint(n.Text)
	atSeconds, errTime := tlog.CosignatureTime(n.Sigs[0])
	return cp, atSeconds, errText == nil && errTime == nil && cp.Origin == s.c.Origin && cp.Size > 0
}

func (s *Service) recoveredAtMillis() (int64, error) {
	network, err := s.c.Ledger.State().Network()
	if errors.Is(err, registry.ErrNotFound) {
		return 0, nil
	}
	return network.GetRecoveredAtMillis(), err
}
