package witnessing

import (
	"context"
	"crypto/ed25519"
	"fmt"
	"sync"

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

// leavePosition gives this server's position to the witnesses that have answered with an older one.
func (s *Service) leavePosition(ctx context.Context) error {
	network, err := s.c.Ledger.State().Network()
	if err != nil {
		return err
	}
	keys, err := s.c.Keys.Signing()
	if err != nil {
		return err
	}
	last := s.c.Raft.LastApplied()
	if last.Index == 0 {
		return nil
	}

	p := &nodepb.SignedPosition{
		Index: last.Index, Term: last.Term, Checksum: last.Checksum, RecoveredAtMillis: network.GetRecoveredAtMillis(),
		Key: keys.Receipt.Public().(ed25519.PublicKey),
	}
	p.Signature = ed25519.Sign(keys.Receipt, s.positionStatement(p))

	ctx, cancel := context.WithTimeout(ctx, answerWait)
	defer cancel()
	var sending sync.WaitGroup
	for _, id := range s.allWitnesses() {
		var due bool
		s.note(id, func(w *witness) { due = w.exchanges && w.keeps != p.GetIndex() })
		if !due {
			continue
		}

		sending.Go(func() {
			if client, err := s.client(id); err == nil {
				_, _ = client.Keep(ctx, p) // the next round shows whether it was kept
			}
		})
	}
	sending.Wait()
	return nil
}
