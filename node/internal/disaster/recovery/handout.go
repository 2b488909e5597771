package recovery

import (
	"context"
	"errors"
	"iter"
	"net/netip"
	"reflect"
	"slices"
	"sync"
	"time"

	"dengbei/node/durable"
	"dengbei/node/identity"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/job"
	"dengbei/node/nodepb"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry/registrypb"
)

// handout is a split among named holders.
type handout struct {
	Bundle    uint64   `json:"bundle"` // number of its escrow among this centre's
	Split     string   `json:"split,omitempty"`
	Threshold int      `json:"threshold"`
	Holders   []holder `json:"holders"`
	Successor string   `json:"successor,omitempty"` // fingerprint of the CA that it holds, until that has taken over
	Earlier   *custody `json:"earlier,omitempty"`   // of the last split of the same keys that was held

	TookOverAtMillis int64 `json:"took_over_at_millis,omitempty"` // registry time by which that successor was in force
}

type holder struct {
	Account   string     `json:"account"`
	Digest    string     `json:"digest,omitempty"`
	Downloads []download `json:"downloads,omitempty"`
	Stored    string     `json:"share,omitempty"` // only release 0.3 has written it

	SlipDigest string    `json:"slip_digest,omitempty"` // empty without an envelope, and up to release 0.5
	SlipTried  time.Time `json:"slip_tried,omitzero"`

	// In memory only, until an hour after the first download.
	share *identity.Share
	file  *nodepb.ShareFile // never changed; the same for both shares that are in it
	shown bool              // the file's passphrase
}

type download struct {
	At   time.Time  `json:"at"`
	From netip.Addr `json:"from"`
	File bool       `json:"file,omitempty"` // not the bare share that a program gets
}

func (x holder) hasFile() bool {
	return slices.ContainsFunc(x.Downloads, func(d download) bool { return d.File })
}

// custody is who has collected the shares of a split.
type custody struct {
	Threshold int      `json:"threshold"`
	Holders   []string `json:"holders"`
}

// handouts is shares.json. It has no share and no passphrase.
type handouts struct {
	Centre handout `json:"centre,omitzero"`
	CA     handout `json:"ca,omitzero"`
	Trials []trial `json:"trials,omitempty"`

	Retirement retirement `json:"retirement,omitzero"`

	CentreCopies bundleCopies `json:"centre_copies,omitzero"`
	CACopies     bundleCopies `json:"ca_copies,omitzero"`

	SheetUpToMillis int64 `json:"sheet_up_to_millis,omitempty"` // enrolment of the newest member on the printed recovery sheet
}

func (h *handouts) of(ca bool) *handout {
	if ca {
		return &h.CA
	}
	return &h.Centre
}

// holders yields the entries of both splits, each with whether it is of the CA.
func (h *handouts) holders() iter.Seq2[bool, *holder] {
	return func(yield func(bool, *holder) bool) {
		for _, ca := range []bool{false, true} {
			for i := range h.of(ca).Holders {
				if !yield(ca, &h.of(ca).Holders[i]) {
					return
				}
			}
		}
	}
}

func (h handout) accounts() (names []string) {
	for _, x := range h.Holders {
		names = append(names, x.Account)
	}
	return names
}

// state returns a holder's downloads, and whether the share can still be collected. The envelope is collected with the files of its two people.
func (h handout) state(x holder) (downloads []download, available bool) {
	if x.Account != Envelope {
		return x.Downloads, x.file != nil
	}
	a, b := h.Holders[0], h.Holders[1]
	if a.hasFile() && b.hasFile() {
		return []download{slices.MaxFunc([]download{a.Downloads[0], b.Downloads[0]}, func(p, q download) int { return p.At.Compare(q.At) })}, false
	}
	return nil, (a.hasFile() || a.file != nil) && (b.hasFile() || b.file != nil)
}

func (h handout) custody() *custody {
	c := &custody{Threshold: h.Threshold}
	for _, x := range h.Holders {
		if downloads, _ := h.state(x); len(downloads) > 0 {
			c.Holders = append(c.Holders, x.Account)
		}
	}
	return c
}

func (s *Service) isClosed(holder string) bool {
	a, _ := s.accounts.Get(holder)
	return a.Closed
}

// suffices reports whether enough of those who have collected a share are still there.
func (s *Service) suffices(c *custody) bool {
	return c != nil && len(slices.DeleteFunc(slices.Clone(c.Holders), s.isClosed)) >= c.Threshold
}

// isLost reports whether the node was restarted before a holder collected the share.
func (s *Service) isLost(h handout, x holder) bool {
	downloads, available := h.state(x)
	return len(downloads) == 0 && !available && !s.isClosed(x.Account)
}

func (s *Service) hasLost(h handout) bool {
	return slices.ContainsFunc(h.Holders, func(x holder) bool { return s.isLost(h, x) })
}

// describes reports whether h is the split of a registered bundle.
func (s *Service) describes(h handout, e *registrypb.Escrow) bool {
	return e.GetCode() == s.cfg.Centre && e.GetNumber() == h.Bundle && int(e.GetShares()) == len(h.Holders)
}

type handoutStore struct {
	mu  sync.Mutex // guards all, and is held while it is written
	all handouts   // its slices are replaced, never changed
}

func (s *Service) handoutFile() durable.JSONFile[handouts] {
	return durable.JSONFile[handouts]{Path: datadir.Shares.Path(s.cfg), Indent: " ", Checksum: true}
}

// LoadShares reads who holds shares, and moves those that release 0.3 has stored into memory. A damaged file raises an alarm.
func (s *Service) LoadShares() error {
	var all handouts
	_, err := s.handoutFile().Load(&all)
	if errors.Is(err, durable.ErrDamaged) { // err would quote from the file
		s.incidents.Raise(alarm.Escrow, message.New("share.file_damaged", "path", s.handoutFile().Path), message.New("share.split_again"))
		return nil
	} else if err != nil {
		return err
	}
	stored := false
	for ca, x := range all.holders() {
		if share, err := identity.ParseShare([]byte(x.Stored)); err == nil { // any other counts as lost
			x.share, x.Digest, all.of(ca).Split = &share, digestOf(share), share.SplitID()
		}
		stored, x.Stored = stored || x.Stored != "", ""
	}
	if err := s.makeFiles(&all); err != nil {
		return err
	}
	if s.handouts.all = all; stored {
		return s.handoutFile().Save(all)
	}
	return nil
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

// DropShares deletes the node's copies of the shares that were collected before an instant, and of those of closed accounts.
func (s *Service) DropShares(before time.Time) error {
	return s.changeHandouts(func(all *handouts) {
		for _, x := range all.holders() {
			if s.isClosed(x.Account) || len(x.Downloads) > 0 && x.Downloads[0].At.Before(before) {
				x.share, x.file = nil, nil
			}
		}
	})
}

func (s *Service) sharesJob() job.Job {
	return job.Job{
		Name: "shares", Every: time.Minute, Version: func() uint64 {
			all := s.handedOut()
			collected := uint64(len(all.CA.custody().Holders))<<16 | uint64(len(all.Centre.custody().Holders))
			return (all.CA.Bundle+all.Centre.Bundle)<<32 | collected // a new split may be collected between two polls
		},
		Retry: job.Backoff{First: time.Second, Max: time.Minute}, Failure: job.Warn("the new shares are not in force yet"),
		Run: job.Plain(func(ctx context.Context) error {
			return errors.Join(s.DropShares(time.Now().Add(-time.Hour)), s.finishReplacement(ctx), s.finishRetirement(ctx), s.splitAgain(ctx))
		}),
	}
}
