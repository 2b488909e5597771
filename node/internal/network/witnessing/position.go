package witnessing

import (
	"context"
	"crypto/ed25519"
	"fmt"
	"slices"
	"sync"

	"dengbei/node/internal/trust/keyring"
	"dengbei/node/nodepb"
)

func (s *Service) positionStatement(p *nodepb.SignedPosition) []byte {
	return fmt.Appendf(nil, "dengbei/position/v1\nnetwork %s\nserver %s\nindex %d\nterm %d\nchecksum %08x\nrecovered %d\n",
		s.c.Origin, s.c.ServerID, p.GetIndex(), p.GetTerm(), p.GetChecksum(), p.GetRecoveredAtMillis())
}

// isOwnSignature accepts only the present key, so that one which was stolen and replaced stops nothing.
func (s *Service) isOwnSignature(statement, signature []byte) bool {
	own, _ := s.c.Members.Member(s.c.ServerID) // one that is not known has no key
	key := own.GetReceiptKey()
	return len(key) == ed25519.PublicKeySize && ed25519.Verify(key, statement, signature)
}

// signPosition returns nil if the log has no applied command.
func (s *Service) signPosition(keys *keyring.SigningKeys) (*nodepb.SignedPosition, error) {
	recovered, err := s.recoveredAtMillis()
	last := s.c.Raft.LastApplied()
	if err != nil || last.Index == 0 {
		return nil, err
	}

	p := &nodepb.SignedPosition{
		Index: last.Index, Term: last.Term, Checksum: last.Checksum, RecoveredAtMillis: recovered, Key: keys.Receipt.Public().(ed25519.PublicKey),
	}
	p.Signature = ed25519.Sign(keys.Receipt, s.positionStatement(p))
	return p, nil
}

// SignLastPosition has replaced keys sign a position before they are erased. A copy from before the rotation knows no other keys.
func (s *Service) SignLastPosition(old *keyring.SigningKeys) error {
	p, err := s.signPosition(old)
	if p == nil {
		return err
	}

	defer s.signedMore.Store(true)
	return s.kept.change(s.c.ServerID, func(k *kept) { k.add(p) })
}

// leavePositions gives each witness that has answered the positions that it lacks: the present one, and the last under earlier keys.
func (s *Service) leavePositions(ctx context.Context) error {
	keys, err := s.c.Keys.Signing()
	if err != nil {
		return err
	}
	now, err := s.signPosition(keys)
	if now == nil {
		return err
	}
	own := s.kept.of(s.c.ServerID)
	own.add(now)

	ctx, cancel := context.WithTimeout(ctx, answerWait)
	defer cancel()
	var sending sync.WaitGroup
	for _, id := range s.allWitnesses() {
		var due []*nodepb.SignedPosition
		s.note(id, func(w *witness) {
			if w.exchanges {
				due = slices.DeleteFunc(slices.Clone(own.Positions), w.keeps.covers)
			}
		})

		sending.Go(func() {
			for _, p := range due {
				s.leavePosition(ctx, id, p)
			}
		})
	}
	sending.Wait()
	return nil
}

// leavePosition leaves a failure to the next round.
func (s *Service) leavePosition(ctx context.Context, id string, p *nodepb.SignedPosition) {
	client, err := s.client(id)
	if err != nil {
		return
	}
	if _, err := client.Keep(ctx, p); err == nil {
		s.note(id, func(w *witness) { w.keeps.add(p) })
	}
}
