package recovery

import (
	"fmt"
	"slices"

	"dengbei/node/identity"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

// HoldsWithEnvelope reports whether a holder and the [Envelope] have shares of the newest split of the centre's keys.
func (s *Service) HoldsWithEnvelope(holder string) (bool, error) {
	return s.holdsWithEnvelope(s.handedOut().Centre, holder)
}

func (s *Service) holdsWithEnvelope(h handout, holder string) (bool, error) {
	newest, err := s.newestEscrow(false, "")
	collected := h.custody().Holders
	return s.describes(h, newest) && slices.Contains(collected, holder) && slices.Contains(collected, Envelope), err
}

// CheckWithEnvelope refuses anything but those two shares, in that order. It keeps neither, and needs no quorum.
func (s *Service) CheckWithEnvelope(holder string, shares [][]byte) error {
	h, owners := s.handedOut().Centre, []string{holder, Envelope}
	switch held, err := s.holdsWithEnvelope(h, holder); {
	case err != nil:
		return err
	case !held:
		return message.New("successor.no_envelope").Wrap(rpc.ErrState)
	case len(shares) != len(owners):
		return message.New("successor.two_shares").Wrap(rpc.ErrInvalid)
	}

	for i, owner := range owners {
		switch share, err := identity.ParseShare(shares[i]); {
		case err != nil:
			return fmt.Errorf("%w: %w", rpc.ErrInvalid, err)
		case share.SplitID() != h.Split:
			return message.New("successor.outdated").Wrap(rpc.ErrInvalid)
		case digestOf(share) != h.Holders[slices.Index(h.accounts(), owner)].Digest:
			return message.New("successor.two_shares").Wrap(rpc.ErrInvalid)
		}
	}
	return nil
}
