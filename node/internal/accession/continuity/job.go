package continuity

import (
	"context"
	"errors"
	"slices"
	"time"

	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// An amendment is registered without links by release 0.6, beside a member that runs it, and while its record cannot be read. One job
// links these, and the items that release 0.6 has carried over.

const recordsAtOnce = 512

// Job runs [Service.LinkSome].
func (s *Service) Job() job.Job {
	return job.Job{
		Name: "item-links", Every: 10 * time.Second, Retry: job.Backoff{First: 10 * time.Second, Max: 10 * time.Minute},
		Failure: job.Warn("some items are not linked to their earlier versions yet"), Run: job.Batches(s.LinkSome),
	}
}

// LinkSome looks at the next records, and returns how many. At the end of the log it links those that wait, oldest first. One goroutine
// at a time may call it.
func (s *Service) LinkSome(ctx context.Context) (int, error) {
	if recovering, err := s.c.Repositories.Recovering(); err != nil || recovering || s.c.Restricted() {
		return 0, err
	}

	state := s.c.Ledger.State()
	if kept := state.Kept(s.c.Centre); !slices.Equal(kept, s.centres) {
		s.centres, s.next, s.unlinked = kept, 0, nil
	}
	records, err := state.Records(s.next, recordsAtOnce)
	for _, rec := range records {
		if s.next = rec.GetSeq() + 1; registry.AwaitsLinks(rec) && state.Keeps(s.c.Centre, rec) {
			s.unlinked = append(s.unlinked, rec.GetSeq())
		}
	}
	if err != nil || len(records) == recordsAtOnce {
		return len(records), err
	}
	return 0, s.linkWaiting(ctx)
}

func (s *Service) linkWaiting(ctx context.Context) (failed error) {
	var left []uint64
	for i, seq := range s.unlinked {
		err := s.link(ctx, seq, left)
		if ledger.Waits(err) || ctx.Err() != nil { // the others would wait too
			left = append(left, s.unlinked[i:]...)
			break
		}

		if err != nil {
			left = append(left, seq)
		}
		if err != nil && !errors.Is(err, rpc.ErrNotPublished) && !errors.Is(err, errEarlierWaits) {
			failed = errors.Join(failed, err)
		}
	}
	s.unlinked = left
	return failed
}

var errEarlierWaits = errors.New("the record that it amends has no links yet")

func linkCommand(centre string, seq uint64, x *registrypb.ItemLinks) *registrypb.Command {
	return &registrypb.Command{Kind: &registrypb.Command_LinkItems{LinkItems: &registrypb.LinkItems{Authority: centre, Seq: seq, Links: x}}}
}

// link registers the links of the record at a position. waiting are the earlier records that have none.
func (s *Service) link(ctx context.Context, seq uint64, waiting []uint64) error {
	rec, err := s.c.Ledger.State().BehindBlock(seq)
	if err != nil || !registry.AwaitsLinks(rec) {
		return err
	}
	if a := rec.GetContent().GetAmendment(); a != nil && slices.Contains(waiting, a.GetSeq()) {
		return errEarlierWaits
	}

	var x *registrypb.ItemLinks
	if len(rec.GetPredecessors()) > 0 {
		x, err = s.carriedOver(rec)
	} else {
		x, err = s.amended(ctx, rec)
	}
	if err == nil {
		err = s.register(ctx, rec, x)
	}
	if err != nil {
		return message.New("about.record", "record", rec.GetNumber()).Wrap(err)
	}
	return nil
}

// amended returns the links of an amendment. If a list is gone for good, any line may continue any item.
func (s *Service) amended(ctx context.Context, rec *registrypb.Record) (*registrypb.ItemLinks, error) {
	toAny := &registrypb.ItemLinks{Links: []*registrypb.ItemLink{{Other: rec.GetContent().GetAmendment().GetSeq(), Guessed: true}}}
	if rec.GetDestroyedAtMillis() != 0 {
		return toAny, nil
	}

	c, err := s.Registered(ctx, rec)
	if err != nil {
		return nil, err
	}
	isGone := itemlist.IsGone(c.Uncompared) || errors.Is(c.Uncompared, rpc.ErrElsewhere)
	if c.Uncompared != nil && !isGone {
		return nil, c.Uncompared
	}

	if err := s.restoreRemaining(ctx, c); err != nil || isGone {
		return toAny, err
	}
	return s.Links(c)
}

// carriedOver returns the links that release 0.6 has registered as predecessors.
func (s *Service) carriedOver(rec *registrypb.Record) (*registrypb.ItemLinks, error) {
	state := s.c.Ledger.State()
	lineage := state.Lineage()

	var links []*registrypb.ItemLink
	taken := map[[2]uint64]bool{}
	for _, p := range rec.GetPredecessors() {
		earlier, err := state.RecordBySeq(p.GetSeq())
		if err != nil {
			return nil, err
		}
		for i, ordinal := range p.GetOrdinals() {
			// That release let two lines continue one item.
			place := [2]uint64{p.GetSeq(), uint64(p.GetEarlier()[i])}
			later := lineage.Later(registry.Version{Record: earlier, Ordinal: int(p.GetEarlier()[i])})
			isFirst := !taken[place] && (len(later) == 0 || later[0].Record.GetSeq() == rec.GetSeq())
			taken[place] = true

			links = append(links, &registrypb.ItemLink{
				Other: p.GetSeq(), First: ordinal, OtherFirst: p.GetEarlier()[i], Count: 1, Guessed: !isFirst, Replaces: isFirst, Copied: !rec.GetAwaitsWork(),
			})
		}
	}
	slices.SortStableFunc(links, func(a, b *registrypb.ItemLink) int { return int(a.GetFirst()) - int(b.GetFirst()) })

	scans, err := s.cancelledScans(links)
	return &registrypb.ItemLinks{Links: joinRuns(links), Scans: scans}, errors.Join(err, lineage.Err())
}

// register proposes links in as many commands as they need, behind those that an earlier attempt has registered.
func (s *Service) register(ctx context.Context, rec *registrypb.Record, all *registrypb.ItemLinks) error {
	rest := all.GetLinks()
	if n := len(rec.GetContinues()); n > 0 {
		last := rec.GetContinues()[n-1]
		rest = slices.DeleteFunc(rest, func(l *registrypb.ItemLink) bool { return l.GetFirst() < last.GetFirst()+last.GetCount() })
	}

	for more := true; more; {
		n := min(len(rest), registry.MaxItemLinks)
		x := &registrypb.ItemLinks{Record: rec.GetOrdinal(), Links: rest[:n], Scans: all.GetScans(), More: n < len(rest)}
		rest, more = rest[n:], x.GetMore()

		var err error
		x.Signature, err = s.c.Keys.SignNow(s.c.Ledger.State(), func(origin string) []byte { return registry.LinksStatement(origin, rec.GetSubmission(), x) })
		if err != nil {
			return err
		}
		if _, err := s.c.Ledger.ProposeOne(ctx, linkCommand(s.c.Centre, rec.GetSeq(), x)); err != nil {
			return err
		}
	}
	return nil
}
