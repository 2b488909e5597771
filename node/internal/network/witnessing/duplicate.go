package witnessing

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"fmt"
	"time"

	"dengbei/node/config"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
)

// A server signs any nonce but those of its own open questions. Its signature on one of those is therefore another server's.

type nonce [16]byte

// challengeWait leaves a witness time to answer, although the caller's registered address is silent.
const challengeWait = answerWait / 2

func (s *Service) duplicateStatement(n nonce) []byte {
	return fmt.Appendf(nil, "dengbei/duplicate/v1\nnetwork %s\nserver %s\nnonce %x\n", s.c.Origin, s.c.ServerID, n[:])
}

// drawNonce returns a nonce that this server does not sign until done is called.
func (s *Service) drawNonce() (n nonce, done func()) {
	rand.Read(n[:])

	s.mu.Lock()
	defer s.mu.Unlock()
	s.nonces[n] = true

	return n, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.nonces, n)
	}
}

func (s *Service) lookForDuplicate(ctx context.Context) error {
	n, done := s.drawNonce()
	defer done()

	proof, err := s.challenge(ctx, s.c.ServerID, n[:], askTimeout)
	s.heedDuplicate(n, proof)
	return err
}

// challenge calls whoever answers as a member at its registered address.
func (s *Service) challenge(ctx context.Context, id string, n []byte, wait time.Duration) (*nodepb.DuplicateProof, error) {
	client, err := s.client(id)
	if err != nil {
		return nil, err
	}

	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	return client.Challenge(ctx, &nodepb.DuplicateChallenge{Nonce: n})
}

func (s *Service) heedDuplicate(n nonce, proof *nodepb.DuplicateProof) {
	if s.isOwnSignature(s.duplicateStatement(n), proof.GetSignature()) {
		s.stop(alarm.Duplicate, message.New("server.duplicate"), message.New("connection.duplicate"))
	}
}

// Challenge implements [nodepb.WitnessingServer]. Only a server that works at its registered address claims the identity.
func (s Server) Challenge(_ context.Context, req *nodepb.DuplicateChallenge) (*nodepb.DuplicateProof, error) {
	if len(req.GetNonce()) != len(nonce{}) {
		return nil, fmt.Errorf("nonce of %d bytes: %w", len(req.GetNonce()), rpc.ErrInvalid)
	}
	n := nonce(req.GetNonce())

	s.mu.Lock()
	own := s.nonces[n]
	s.mu.Unlock()

	keys, err := s.c.Keys.Signing()
	if own || err != nil || !s.isAtRegisteredAddress() {
		return &nodepb.DuplicateProof{}, nil
	}
	return &nodepb.DuplicateProof{Signature: ed25519.Sign(keys.Receipt, s.duplicateStatement(n))}, nil
}

func (s *Service) isAtRegisteredAddress() bool {
	own, err := s.c.Members.Member(s.c.ServerID)
	address := s.c.Node.Peer.Advertise
	return err == nil && (address == own.GetPeerAddress() || !config.ValidAddress(address))
}
