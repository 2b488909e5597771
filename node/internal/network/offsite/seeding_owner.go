package offsite

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"google.golang.org/protobuf/proto"

	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/replication/carrier"
)

// reports are what this centre's holders have last said of themselves.
type reports struct {
	mu       sync.Mutex                       // guards the rest, of which no message is changed; held while seedings are saved
	seedings map[string]*nodepb.Seeding       // by holder; kept on disk, since a holder may be away after a restart
	progress map[string]*nodepb.ProgressReply // of the holders that answered when last asked
	telling  sync.RWMutex                     // held while a holder is told, and shared while any is asked, so that no older answer comes last
}

// noteSeeding keeps what a holder has said of its wait; nil or an empty one is none.
func (s *Service) noteSeeding(holder string, x *nodepb.Seeding) error {
	s.heard.mu.Lock()
	defer s.heard.mu.Unlock()
	next := map[string]*nodepb.Seeding{}
	maps.Copy(next, s.heard.seedings)
	if delete(next, holder); x.GetHolder() == holder {
		next[holder] = x
	}
	if proto.Equal(next[holder], s.heard.seedings[holder]) {
		return nil
	}
	s.heard.seedings = next
	return datadir.SaveProgress(s.cfg, datadir.ReportedWaits, "", next)
}

// pendingSeedings returns the waits of this centre's holders, by holder.
func (s *Service) pendingSeedings() (map[string]*nodepb.Seeding, error) {
	s.heard.mu.Lock()
	all := maps.Clone(s.heard.seedings)
	s.heard.mu.Unlock()
	for holder, x := range all {
		if pending, err := s.isPending(x); err != nil {
			return nil, err
		} else if !pending {
			delete(all, holder)
		}
	}
	return all, nil
}

// travelsByDrive reports whether a copy that ends with a backup waits for the drives of x, which may be nil.
func travelsByDrive(x *nodepb.Seeding, repository string, sequence uint64) bool {
	return x.GetAnnounced() || sequence < x.GetThrough()[repository]
}

// TellHolder has a holder begin, change or end its wait for drives.
func (s *Service) TellHolder(ctx context.Context, holder string, req *nodepb.AwaitDrivesRequest) (x *nodepb.Seeding, _ error) {
	if err := checkDate(req.GetUntilMillis()); err != nil {
		return nil, err
	}
	m, err := s.ledger.State().Member(holder)
	if err != nil {
		return nil, err
	}
	s.heard.telling.Lock()
	defer s.heard.telling.Unlock()
	ctx, cancel := context.WithTimeout(ctx, 5*progressAnswer)
	defer cancel()
	conn, err := s.holdings.Conn(registry.MemberID(m))
	if err == nil {
		x, err = nodepb.NewSeedingsClient(conn).Await(ctx, req)
	}
	if err != nil {
		return nil, fmt.Errorf("%w (%v): %w", message.New("seeding.untold", "centre", holder), err, rpc.ErrAway)
	}
	return x, s.noteSeeding(holder, x)
}

// Announce implements [nodepb.SeedingsServer]. It names all repositories, since the agreement may not be in force yet.
func (s SeedingsServer) Announce(ctx context.Context, req *nodepb.AnnounceDrivesRequest) (*nodepb.Seeding, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	if err := s.requireAgreement(s.cfg.Centre, req.GetHolder()); err != nil {
		return nil, err
	}
	repositories, err := s.ledger.State().Repositories(s.cfg.Centre)
	if err != nil {
		return nil, err
	}
	through := map[string]uint64{}
	for _, r := range repositories {
		head, err := s.ledger.State().Head(r.GetId())
		if err != nil && !errors.Is(err, registry.ErrNotFound) {
			return nil, err
		}
		through[r.GetId()] = head.GetSequence()
	}
	return s.TellHolder(ctx, req.GetHolder(), &nodepb.AwaitDrivesRequest{UntilMillis: req.GetUntilMillis(), Through: through})
}

// NewestFor returns the newest backup of each repository that a centre is to hold.
func (s *Service) NewestFor(holder string) (map[string]uint64, error) {
	if err := s.requireAgreement(s.cfg.Centre, holder); err != nil {
		return nil, err
	}
	copies, err := s.CopiesAskedFor()
	newest := map[string]uint64{}
	for _, c := range copies {
		if c.GetCentre() == holder {
			newest[c.GetRepository()] = c.GetNewest()
		}
	}
	if err == nil && len(newest) == 0 {
		err = message.New("seeding.not_holder", "centre", holder).Wrap(rpc.ErrState)
	}
	return newest, err
}

// SeedGaps returns what a holder has not confirmed of a repository up to a backup, and none of these carriers brings it; and about its size.
func (s *Service) SeedGaps(all *carrier.Inventory, holder, repository string, through uint64) (gaps []carrier.Gap, size uint64, _ error) {
	receipted, err := s.receiptedBy(holder, repository)
	first, end := carrier.Mark{Manifest: receipted + 1}, carrier.Mark{Manifest: through + 1}
	for _, gap := range all.Gaps(repository, carrier.SeedFor(holder)) {
		gap.From = slices.MaxFunc([]carrier.Mark{gap.From, first}, carrier.Mark.Compare)
		if gap.Until == (carrier.Mark{}) || gap.Until.Compare(end) > 0 {
			gap.Until = end
		}
		if gap.From.Compare(gap.Until) < 0 {
			bytes, err := s.sizeOf(repository, gap)
			if err != nil {
				return nil, 0, err
			}
			gaps, size = append(gaps, gap), size+max(bytes, 1)
		}
	}
	return gaps, size, err
}
