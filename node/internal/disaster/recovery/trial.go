package recovery

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/officer/escrow"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/papers/drill"
	"dengbei/registry/registrypb"
)

// trial is the last time that a share was shown to be readable.
type trial struct {
	CA    bool      `json:"ca,omitempty"`
	Split string    `json:"split"`
	Index int       `json:"index"`
	By    string    `json:"by"`
	At    time.Time `json:"at"`
}

// digestOf lets the node recognise a share that it no longer has. The value is 256 random bits, so the digest tells nothing of it.
func digestOf(share identity.Share) string {
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "dengbei share digest v1 %d %d %x", share.Index, share.Threshold, share.Value)))
}

// splitOf returns the ID of a registered split, or "" if neither the registry nor this node knows it.
func (s *Service) splitOf(h handout, e *registrypb.Escrow) string {
	if s.describes(h, e) {
		return cmp.Or(e.GetSplit(), h.Split)
	}
	return e.GetSplit()
}

// TryAs checks the shares of one holder's file against the newest splits, and notes the day for those that belong to them. It keeps no share.
func (s *Service) TryAs(holder string, shares [][]byte) (*nodepb.TryShareReply, error) {
	return s.tryFile(holder, shares, "")
}

// tryFile also checks the holder's slip for the envelope, unless that is empty.
func (s *Service) tryFile(holder string, shares [][]byte, slip string) (*nodepb.TryShareReply, error) {
	if len(shares) == 0 || len(shares) > 2 {
		return nil, fmt.Errorf("%d shares: want the one or two of a file: %w", len(shares), rpc.ErrInvalid)
	}
	reply := &nodepb.TryShareReply{}
	for _, text := range shares {
		share, err := identity.ParseShare(text)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", rpc.ErrInvalid, err)
		}
		tried, err := s.try(holder, share, slip)
		if err != nil {
			return nil, err
		}
		reply.Shares = append(reply.Shares, tried)
	}
	return reply, nil
}

func (s *Service) try(name string, share identity.Share, slip string) (*nodepb.TriedShare, error) {
	if share.Network != s.network.GetNetwork() || share.Code != s.cfg.Centre {
		return nil, message.New("share.not_yours").Wrap(fmt.Errorf("%w: it is of centre %s in network %s: %w", rpc.ErrInvalid, share.Code, share.Network, identity.ErrForeignShare))
	}
	all, split := s.handedOut(), share.SplitID()
	ca := split == all.CA.Split || s.caEscrowOf(split) != nil
	h := *all.of(ca)
	e, err := s.newestEscrow(ca, h.Successor)
	switch newest := s.splitOf(h, e); {
	case err != nil:
		return nil, err
	case newest == "" && !ca:
		return nil, message.New("share.split_unknown").Wrap(rpc.ErrState)
	case newest != split:
		return &nodepb.TriedShare{Ca: ca, Outdated: true}, nil
	case share.Index > int(e.GetShares()):
		return nil, message.New("share.not_yours").Wrap(rpc.ErrInvalid)
	case s.describes(h, e):
		x := h.Holders[share.Index-1]
		if x.Account != name || x.Digest != "" && x.Digest != digestOf(share) {
			return nil, message.New("share.not_yours").Wrap(rpc.ErrInvalid)
		}
		if slip != "" && x.SlipDigest != escrow.SlipDigest(slip) {
			return nil, message.New("share.wrong_slip").Wrap(rpc.ErrInvalid)
		}
	}

	return &nodepb.TriedShare{Ca: ca}, s.changeHandouts(func(all *handouts) {
		for _, x := range all.holders() {
			if x.Account == name && x.SlipDigest == escrow.SlipDigest(slip) {
				x.SlipTried = time.Now()
			}
		}
		replaced := func(t trial) bool { return t.CA == ca && (t.Split != split || t.Index == share.Index) }
		all.Trials = append(slices.DeleteFunc(slices.Clone(all.Trials), replaced), trial{ca, split, share.Index, name, time.Now()})
	})
}

// untriedSince returns when the holder of a share has last collected or tried it, if that is more than a year before now. Otherwise it is 0.
func untriedSince(x *nodepb.SplitStatus, index int, now time.Time) (millis int64) {
	if downloads := x.GetHolders()[index-1].GetDownloads(); len(downloads) > 0 {
		millis = downloads[0].GetAtMillis()
	}
	for _, t := range x.GetTrials() {
		if int(t.GetIndex()) == index {
			millis = max(millis, t.GetAtMillis())
		}
	}
	if now.Sub(time.UnixMilli(millis)) < openKeysEvery {
		return 0
	}
	return millis
}

// envelopeTrial returns nil until both slips were typed back. The envelope's share itself is in the files that were opened with them.
func (h handout) envelopeTrial() *nodepb.ShareTrial {
	i := slices.Index(h.accounts(), Envelope)
	if i < 0 || h.Holders[0].SlipTried.IsZero() || h.Holders[1].SlipTried.IsZero() {
		return nil
	}
	return &nodepb.ShareTrial{Index: uint32(i + 1), By: Envelope, AtMillis: max(h.Holders[0].SlipTried.UnixMilli(), h.Holders[1].SlipTried.UnixMilli())}
}

// NeverTried reports whether a share, counted from 1, was collected by a holder who is still there, and was not tried since.
func NeverTried(x *nodepb.SplitStatus, index int) bool {
	h := x.GetHolders()[index-1]
	tried := slices.ContainsFunc(x.GetTrials(), func(t *nodepb.ShareTrial) bool { return int(t.GetIndex()) == index })
	return len(h.GetDownloads()) > 0 && !h.GetClosed() && !tried
}

// Rehearsed reports whether enough shares of the centre's newest split were tried, one by one or together in a drill.
func (s *Service) Rehearsed(x *nodepb.SplitStatus) (bool, error) {
	if len(x.GetTrials()) >= int(x.GetThreshold()) {
		return true, nil
	}

	drills, err := s.ledger.State().Drills(s.cfg.Centre)
	return slices.ContainsFunc(drills, func(d *registrypb.Drill) bool {
		if d.GetKind() != registry.DrillOfKeys || d.GetRegisteredAtMillis() < x.GetMadeAtMillis() {
			return false
		}
		r, err := OpenDrill(s.keys, d)
		return err == nil && r.Result() == drill.Back && (r.Split == nil || r.Split.Number == r.Split.Newest)
	}), err
}
