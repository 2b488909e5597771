package recovery

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"dengbei/node/identity"
	"dengbei/node/message"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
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
	if len(shares) == 0 || len(shares) > 2 {
		return nil, fmt.Errorf("%d shares: want the one or two of a file: %w", len(shares), rpc.ErrInvalid)
	}
	reply := &nodepb.TryShareReply{}
	for _, text := range shares {
		share, err := identity.ParseShare(text)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", rpc.ErrInvalid, err)
		}
		tried, err := s.try(holder, share)
		if err != nil {
			return nil, err
		}
		reply.Shares = append(reply.Shares, tried)
	}
	return reply, nil
}

func (s *Service) try(name string, share identity.Share) (*nodepb.TriedShare, error) {
	if share.Network != s.network.GetNetwork() || share.Code != s.cfg.Centre {
		return nil, fmt.Errorf("%w: it is of centre %s in network %s: %w", rpc.ErrInvalid, share.Code, share.Network, identity.ErrForeignShare)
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
		if x := h.Holders[share.Index-1]; x.Account != name || x.Digest != "" && x.Digest != digestOf(share) {
			return nil, message.New("share.not_yours").Wrap(rpc.ErrInvalid)
		}
	}
	return &nodepb.TriedShare{Ca: ca}, s.changeHandouts(func(all *handouts) {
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
