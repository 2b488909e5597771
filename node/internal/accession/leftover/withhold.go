package leftover

import (
	"context"
	"fmt"
	"slices"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/store/storage"
	"dengbei/node/status/message"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

const (
	// readTime bounds the reading for one answer, for which a page may be waiting. What could not be read is tried again after as long.
	readTime = 30 * time.Second

	// maxUnpackedBytes is the size of the largest submission whose archives are unpacked for that answer. The search before an order has no limit.
	maxUnpackedBytes = 256 << 20
)

// Hold is why a submission is withheld.
type Hold struct {
	Record string // number of the one that is blocked or purged
	Since  time.Time
}

// Why says that to people.
func (h *Hold) Why() *message.Message { return message.New("submission.withheld", "record", h.Record) }

// block is one of this centre's, with the submissions that it withholds.
type block struct {
	hold Hold

	listed Lists // after the purge

	content  *content // before it
	readAt   time.Time
	compared map[version]bool
}

// version is a submission in one phase. Its files and codes become known as it gets on.
type version struct {
	id    digest.Digest
	phase intake.Phase
}

// blockKey changes whenever a block covers something else.
func blockKey(p *registrypb.Purge) string {
	return fmt.Sprintf("%x %d %t %d", p.GetBlock().GetId(), len(p.GetClassified()), p.GetWhole(), p.GetPurgedAtMillis())
}

// HoldOn returns why an unregistered submission may be neither shown nor accepted, or nil. A nil service withholds nothing.
func (s *Service) HoldOn(id digest.Digest) (*Hold, error) {
	if s == nil {
		return nil, nil
	}
	sub, here := s.c.Quarantine.Summary(id)
	if here && !isCandidate(&sub) {
		return nil, nil
	}

	state := s.c.Ledger.State()
	purges, err := state.Purges()
	purges = slices.DeleteFunc(purges, func(p *registrypb.Purge) bool {
		return p.GetUnblocking() != nil || state.CentreOf(p.GetBlock().GetAuthority()) != s.c.Centre
	})
	if err != nil || len(purges) == 0 {
		return nil, err
	}
	if _, err := recordinfo.RecordsOf(state, s.c.Centre, id); err == nil { // it brings back a lost record, which has its own blocks
		return nil, nil
	}

	ctx, cancel := context.WithTimeout(context.Background(), readTime)
	defer cancel()
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.follow(purges); err != nil {
		return nil, err
	}

	for _, p := range purges {
		b := s.blocks[blockKey(p)]
		compared := here && p.GetPurgedAtMillis() == 0
		if b.listed.withholds(id) || compared && s.covers(ctx, b, p, &sub) {
			return &b.hold, nil
		}
	}
	return nil, nil
}

// follow makes s.blocks those of some purges. s.mu is held.
func (s *Service) follow(purges []*registrypb.Purge) error {
	state, blocks := s.c.Ledger.State(), map[string]*block{}
	for _, p := range purges {
		key := blockKey(p)
		if blocks[key] = s.blocks[key]; blocks[key] != nil {
			continue
		}

		rec, err := state.RecordBySeq(p.GetBlock().GetSeq())
		if err != nil {
			return err
		}
		b := &block{hold: Hold{rec.GetNumber(), time.UnixMilli(p.GetBlockedAtMillis())}}
		if p.GetPurgedAtMillis() != 0 {
			orders, err := state.PurgeOrders(p)
			if err != nil {
				return err
			}
			if b.listed, err = s.ListsOf(storage.NamingOrder(orders)); err != nil {
				return err
			}
		}
		blocks[key] = b
	}
	s.blocks = blocks
	return nil
}

// covers reports whether a submission has an item of a block. s.mu is held.
func (s *Service) covers(ctx context.Context, b *block, p *registrypb.Purge, sub *intake.Summary) bool {
	if b.content == nil || b.content.unread && time.Since(b.readAt) > readTime {
		rec, err := s.c.Ledger.State().BehindBlock(p.GetBlock().GetSeq())
		if err != nil {
			return true
		}
		b.content, b.readAt, b.compared = s.contentOf(ctx, LossBy(p, rec)), time.Now(), map[version]bool{}
	}

	v := version{sub.ID, sub.Phase}
	if has, known := b.compared[v]; known {
		return has
	}

	f, err := s.fateOf(ctx, b.content, sub, sub.SizeBytes <= maxUnpackedBytes)
	if err != nil && ctx.Err() != nil { // it is compared again with the next question
		return true
	}
	b.compared[v] = f != ""
	return f != ""
}
