package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"sync"
	"time"

	"dengbei/node/alarm"
	"dengbei/node/durable"
	"dengbei/node/identity"
	"dengbei/node/internal/cluster"
	"dengbei/node/internal/job"
	"dengbei/node/message"
	"dengbei/node/rpc"
)

// handout is a split among accounts.
type handout struct {
	Bundle    uint64   `json:"bundle"` // number of its escrow among this centre's
	Threshold int      `json:"threshold"`
	Holders   []holder `json:"holders"`
	Successor string   `json:"successor,omitempty"` // fingerprint of the CA that it holds, until that has taken over
}

type holder struct {
	Account   string     `json:"account"`
	Share     string     `json:"share,omitempty"` // until an hour after its first download
	Downloads []download `json:"downloads,omitempty"`
}

type download struct {
	At   time.Time  `json:"at"`
	From netip.Addr `json:"from"`
}

// handouts is shares.json. Its shares open nothing but what lies in the clear in the same directory.
type handouts struct {
	Centre handout `json:"centre,omitzero"`
	CA     handout `json:"ca,omitzero"`
}

func (h *handouts) of(ca bool) *handout {
	if ca {
		return &h.CA
	}
	return &h.Centre
}

// collected counts the shares that officers have.
func (s *Service) collected(h handout) (n int) {
	for _, x := range h.Holders {
		if a, _ := s.accounts.Get(x.Account); !a.Closed && len(x.Downloads) > 0 {
			n++
		}
	}
	return n
}

type handoutStore struct {
	mu  sync.Mutex // guards all, and is held while it is written
	all handouts   // its slices are replaced, never changed
}

func (s *Service) handoutFile() durable.JSONFile[handouts] {
	return durable.JSONFile[handouts]{Path: s.cfg.Path("shares.json"), Indent: " ", Checksum: true}
}

// LoadShares reads who holds shares. A damaged file costs the shares that were not collected, and raises an alarm.
func (s *Service) LoadShares() error {
	var all handouts
	_, err := s.handoutFile().Load(&all)
	if errors.Is(err, durable.ErrDamaged) { // err would quote from the file
		s.incidents.Raise(alarm.Escrow, message.New("share.file_damaged", "path", s.handoutFile().Path), message.New("share.split_again"))
		return nil
	}
	s.handouts.all = all
	return err
}

func (s *Service) handedOut() handouts {
	s.handouts.mu.Lock()
	defer s.handouts.mu.Unlock()
	return s.handouts.all
}

// changeHandouts has f change a copy, which counts once it is on disk.
func (s *Service) changeHandouts(f func(*handouts)) error {
	s.handouts.mu.Lock()
	defer s.handouts.mu.Unlock()
	next := s.handouts.all
	next.Centre.Holders, next.CA.Holders = slices.Clone(next.Centre.Holders), slices.Clone(next.CA.Holders)
	if f(&next); reflect.DeepEqual(next, s.handouts.all) {
		return nil
	}
	if err := s.handoutFile().Save(next); err != nil {
		return err
	}
	s.handouts.all = next
	return nil
}

// SplitAmong splits the centre's keys among accounts, and the network's CA if it is here and in use.
func (s *Service) SplitAmong(ctx context.Context, accounts []string, threshold int) error {
	s.splitting.Lock()
	defer s.splitting.Unlock()
	err := s.handOut(false, accounts, threshold, func(x cluster.Split) (string, error) { return "", s.escrowKeys(ctx, x) })
	if err != nil || !s.cluster.HoldsCA() || s.cluster.CheckCA(ctx) != nil || s.handedOut().CA.Successor != "" {
		return err
	}
	return s.handOut(true, accounts, threshold, func(x cluster.Split) (string, error) { return "", s.cluster.EscrowCA(ctx, x) })
}

// handOut registers a bundle before it stores the shares. After a crash between the two nobody has a share of it, which raises an alarm;
// earlier shares open what they did.
func (s *Service) handOut(ca bool, accounts []string, threshold int, register func(cluster.Split) (successor string, _ error)) error {
	secret, shares, err := identity.Split(s.network.GetNetwork(), s.cfg.Centre, len(accounts), threshold)
	if err != nil {
		return err
	}
	h, x := handout{Threshold: threshold}, cluster.Split{Secret: secret, Threshold: uint32(threshold), Shares: uint32(len(shares))}
	for i, name := range accounts {
		encoded, err := shares[i].Encode()
		if err != nil {
			return err
		}
		h.Holders, x.Holders = append(h.Holders, holder{Account: name, Share: string(encoded)}), append(x.Holders, s.personOf(name))
	}
	if h.Successor, err = register(x); err != nil {
		return err
	}
	newest, err := s.newestEscrow(ca, h.Successor)
	if err != nil {
		return err
	}
	h.Bundle = newest.GetNumber()
	return s.changeHandouts(func(all *handouts) { *all.of(ca) = h })
}

func (s *Service) personOf(account string) string {
	a, _ := s.accounts.Get(account)
	return cmp.Or(a.FullName, account)
}

// maxDownloads bounds the repeats of one holder.
const maxDownloads = 20

// CollectShare returns the caller's share, after noting when and where it went.
func (s *Service) CollectShare(ctx context.Context, ca bool) (share string, err error) {
	name := rpc.CallerOf(ctx).Subject.Account
	err = s.changeHandouts(func(all *handouts) {
		for i, x := range all.of(ca).Holders {
			if x.Account == name && x.Share != "" && len(x.Downloads) < maxDownloads {
				share = x.Share
				all.of(ca).Holders[i].Downloads = append(slices.Clip(x.Downloads), download{time.Now(), identity.Address(rpc.AddressOf(ctx))})
			}
		}
	})
	if err == nil && share == "" {
		err = fmt.Errorf("no share waits for %s: %w", name, rpc.ErrNotFound)
	}
	return share, err
}

// DropShares deletes the node's copies of the shares that were collected before an instant, and of those of closed accounts.
func (s *Service) DropShares(before time.Time) error {
	return s.changeHandouts(func(all *handouts) {
		for _, holders := range [][]holder{all.Centre.Holders, all.CA.Holders} {
			for i, x := range holders {
				if a, _ := s.accounts.Get(x.Account); a.Closed || len(x.Downloads) > 0 && x.Downloads[0].At.Before(before) {
					holders[i].Share = ""
				}
			}
		}
	})
}

func (s *Service) sharesJob() job.Job {
	return job.Job{
		Name: "shares", Every: time.Minute, Version: func() uint64 { return uint64(s.collected(s.handedOut().CA)) },
		Retry: job.Backoff{First: time.Second, Max: time.Minute}, Failure: job.Warn("the new shares are not in force yet"),
		Run: job.Plain(func(ctx context.Context) error {
			return errors.Join(s.DropShares(time.Now().Add(-time.Hour)), s.finishReplacement(ctx))
		}),
	}
}
