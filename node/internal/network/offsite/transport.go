package offsite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/links"
	"dengbei/node/internal/store/assignment"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/replication"
	"dengbei/replication/placement"
)

const (
	maxPauseReason = 200 // characters

	// progressAnswer is how long a holder may take to say how it gets on.
	progressAnswer = 3 * time.Second

	// countedEntries is among how many of this centre's newest records those are counted that a copy lacks.
	countedEntries = 100_000
)

// TransportServer is about the lines over which copies come and go.
type TransportServer struct {
	nodepb.UnimplementedTransportServer
	*Service
}

// FetchFlow holds what comes for copies to calendar and pauses.
func FetchFlow(ctx context.Context, l *links.Links, serverID string, bytes int) error {
	code, _, err := registry.ParseServerID(serverID)
	if err != nil {
		return err
	}
	return l.Wait(ctx, links.In, code, bytes)
}

// ServeFlow holds what copies take from here to calendar and pauses. An owner asks for its own files only to recover or to heal them.
func (s *Service) ServeFlow(ctx context.Context, repository string, bytes int) error {
	s.repos.Urgent.Moved(bytes)
	r, err := s.ledger.State().Repository(repository)
	if err != nil {
		return err
	}
	caller := rpc.CallerOf(ctx).Subject.Code
	if caller == r.GetOwner() {
		return ctx.Err()
	}
	return s.links.Wait(ctx, links.Out, caller, bytes)
}

// Pause implements the service.
func (s TransportServer) Pause(ctx context.Context, req *nodepb.PauseRequest) (*nodepb.PausesReply, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	reason := strings.TrimSpace(req.GetReason())
	if len([]rune(reason)) > maxPauseReason {
		return nil, fmt.Errorf("reason of more than %d characters: %w", maxPauseReason, rpc.ErrInvalid)
	}
	if req.GetCentre() == s.cfg.Centre {
		return nil, fmt.Errorf("%s is this centre: name the other end of the line: %w", s.cfg.Centre, rpc.ErrInvalid)
	}
	if _, err := s.ledger.State().Member(req.GetCentre()); err != nil {
		return nil, err
	}
	p := links.Pause{Centre: req.GetCentre(), Since: time.Now().UTC(), By: call.AccountOf(rpc.CallerOf(ctx).Subject), Reason: reason}
	if err := s.links.Pause(p); err != nil {
		return nil, err
	}
	s.log.Info("copying is paused", "peer", p.Centre, "by", p.By)
	return s.pauses(), nil
}

// Resume implements the service.
func (s TransportServer) Resume(ctx context.Context, req *nodepb.ResumeRequest) (*nodepb.PausesReply, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	if err := s.links.Resume(req.GetCentre()); err != nil {
		return nil, err
	}
	s.replicator.Again()
	s.log.Info("copying is resumed", "peer", req.GetCentre())
	return s.pauses(), nil
}

func (s *Service) pauses() *nodepb.PausesReply {
	reply := &nodepb.PausesReply{}
	for _, p := range s.links.Pauses() {
		reply.Pauses = append(reply.Pauses, &nodepb.LinkPause{Centre: p.Centre, SinceMillis: p.Since.UnixMilli(), By: p.By, Reason: p.Reason})
	}
	return reply
}

// DuePauses are lines that somebody has paused, and copies whose owners have no room left here.
func (s *Service) DuePauses(_, _ time.Time) ([]*nodepb.DueItem, error) {
	var items []*nodepb.DueItem
	for _, p := range s.links.Pauses() {
		what := message.New("due.pause", "name", p.By, "centre", p.Centre)
		if p.Reason != "" {
			what = message.New("due.pause_with_reason", "name", p.By, "text", p.Reason, "centre", p.Centre)
		}
		items = append(items, call.Remind(&nodepb.DueItem{Kind: "pause", Subject: p.Centre, SinceMillis: p.Since.UnixMilli()}, what))
	}
	for _, x := range s.replicator.Status() {
		if errors.Is(x.LastError, replication.ErrQuota) {
			items = append(items, call.Remind(&nodepb.DueItem{Kind: "quota", Subject: x.Repository},
				message.New("due.quota")))
		}
	}
	return items, nil
}

// Progress implements the service. A centre learns only of repositories that it owns or holds.
func (s TransportServer) Progress(ctx context.Context, req *nodepb.ProgressRequest) (*nodepb.ProgressReply, error) {
	if id := req.GetCompare(); id != "" {
		complete, err := s.storage.CompareForPeer(ctx, id)
		return &nodepb.ProgressReply{Complete: &complete}, err
	}

	caller, reply := rpc.CallerOf(ctx).Subject.Code, &nodepb.ProgressReply{}
	for _, x := range s.replicator.Status() {
		r, err := s.ledger.State().Repository(x.Repository)
		if errors.Is(err, registry.ErrNotFound) || err == nil && r.GetOwner() != caller {
			continue
		}
		if err != nil {
			return nil, err
		}
		p := &nodepb.CopyProgress{Repository: x.Repository, State: string(x.State), LeftBytes: uint64(x.Left), BytesPerSecond: uint64(x.BytesPerSecond),
			MeasuredSeconds: uint32(x.Elapsed.Seconds())}
		if x.LastError != nil && x.State != replication.StateFetching {
			p.Reason = ledger.ClipNote(x.LastError.Error())
		}
		reply.Copies = append(reply.Copies, p)
	}
	seeding, err := s.awaitedFrom(caller)
	reply.Seeding, reply.Limits = seeding, weekOf(s.cfg.Links, caller, s.cfg.PullBytesPerSecond)
	return reply, err
}

// Copies implements the service.
func (s TransportServer) Copies(ctx context.Context, req *nodepb.CopiesRequest) (*nodepb.CopiesReply, error) {
	if err := call.RequireOwnCentre(ctx, s.cfg.Centre); err != nil {
		return nil, err
	}
	copies, err := s.CopiesAskedFor()
	if err != nil {
		return nil, err
	}
	if req.GetAtOnce() {
		s.lagState.Describe(copies)
	} else if err := s.countLag(ctx, copies); err != nil {
		return nil, err
	}
	return &nodepb.CopiesReply{Copies: copies}, nil
}

// CopiesAskedFor lists the copies of this centre's repositories that are to get what is new: those under an agreement in force that the
// class needs.
func (s *Service) CopiesAskedFor() ([]*nodepb.OffsiteCopy, error) {
	state := s.ledger.State()
	repositories, err := state.Repositories(s.cfg.Centre)
	if err != nil {
		return nil, err
	}
	agreements, err := state.Agreements(s.cfg.Centre, "")
	if err != nil {
		return nil, err
	}
	facts, err := assignment.Read(&state.Reader)
	if err != nil {
		return nil, err
	}
	var copies []*nodepb.OffsiteCopy
	for _, r := range repositories {
		head, err := state.Head(r.GetId())
		if errors.Is(err, registry.ErrNotFound) {
			continue // empty
		}
		if err != nil {
			return nil, err
		}
		receipts, err := s.CopiesOf(r)
		if err != nil {
			return nil, err
		}
		plan, err := facts.Plan(r)
		if err != nil {
			return nil, err
		}
		held := map[string]*nodepb.OffsiteCopy{}
		for _, a := range agreements {
			if registry.Covers(a, r.GetClass()) && registry.InForce(a, state.NowMillis()) && plan.Of(a.GetHolder()) != placement.Spare {
				held[a.GetHolder()] = &nodepb.OffsiteCopy{Repository: r.GetId(), Centre: a.GetHolder(), Newest: head.GetSequence()}
			}
		}
		for _, x := range receipts {
			if c := held[x.GetHolder()]; c != nil {
				c.Sequence = x.GetManifestSequence()
			}
		}
		for _, c := range held {
			copies = append(copies, c)
		}
	}
	slices.SortFunc(copies, func(a, b *nodepb.OffsiteCopy) int {
		return cmp.Or(cmp.Compare(a.GetRepository(), b.GetRepository()), cmp.Compare(a.GetCentre(), b.GetCentre()))
	})
	return copies, nil
}

// addedSince returns how much was added by the backups that a copy lacks.
func (s *Service) addedSince(c *nodepb.OffsiteCopy) (bytes uint64, err error) {
	if c.GetSequence() >= c.GetNewest() {
		return 0, nil
	}
	more, err := s.ledger.State().Manifests(c.GetRepository(), c.GetSequence(), 0)
	for _, m := range more {
		bytes += m.GetBytesAdded()
	}
	return bytes, err
}

// lacking counts the records that copies lack, from this centre's newest back to one that all of them have.
func (s *Service) lacking(copies []*nodepb.OffsiteCopy) error {
	open := map[string]uint64{} // by repository, the oldest backup that a copy of it ends with
	for _, c := range copies {
		if c.GetSequence() < c.GetNewest() {
			if least, ok := open[c.GetRepository()]; !ok || c.GetSequence() < least {
				open[c.GetRepository()] = c.GetSequence()
			}
		}
	}
	if len(open) == 0 {
		return nil
	}

	state := s.ledger.State()
	positions, err := ledger.NewestPositions(state, countedEntries, state.Kept(s.cfg.Centre)...)
	if err != nil {
		return err
	}
	for _, seq := range slices.Backward(positions) {
		rec, err := state.RecordBySeq(seq)
		if err != nil {
			return err
		}
		for _, c := range copies {
			if c.GetRepository() == rec.GetRepository() && c.GetSequence() < rec.GetManifestSequence() {
				c.BehindRecords++
				c.BehindSinceMillis = rec.GetRegisteredAtMillis()
			}
		}
		if least, ok := open[rec.GetRepository()]; ok && rec.GetManifestSequence() <= least {
			delete(open, rec.GetRepository())
		}
		if len(open) == 0 {
			return nil
		}
	}

	if len(positions) == countedEntries {
		for _, c := range copies {
			_, more := open[c.GetRepository()]
			c.BehindMore = more && c.GetSequence() < c.GetNewest()
		}
	}
	return nil
}

// askProgress adds what holders say of the copies that are behind, and notes which drives they wait for. Who does not answer in time has
// said nothing.
func (s *Service) askProgress(ctx context.Context, copies []*nodepb.OffsiteCopy) {
	s.heard.telling.RLock()
	defer s.heard.telling.RUnlock()
	ctx, cancel := context.WithTimeout(ctx, progressAnswer)
	defer cancel()
	behind := map[string][]*nodepb.OffsiteCopy{}
	pending, _ := s.pendingSeedings() // those that are behind are asked all the same
	for holder := range pending {
		behind[holder] = nil
	}
	for _, c := range copies {
		if c.GetSequence() < c.GetNewest() {
			behind[c.GetCentre()] = append(behind[c.GetCentre()], c)
		}
	}
	var asked sync.WaitGroup
	for centre, theirs := range behind {
		asked.Go(func() {
			reply, err := s.progressAt(ctx, centre, &nodepb.ProgressRequest{})
			s.heard.mu.Lock()
			s.heard.progress[centre] = reply
			s.heard.mu.Unlock()
			if err != nil {
				s.log.Debug("a holder does not say how it gets on", "peer", centre, "err", err)
				return
			}
			if err := s.noteSeeding(centre, reply.GetSeeding()); err != nil {
				s.log.Warn("which drives a holder waits for may be forgotten at the next restart", "peer", centre, "err", err)
			}
			progress := reply.GetCopies()
			for _, c := range theirs {
				i := slices.IndexFunc(progress, func(p *nodepb.CopyProgress) bool { return p.GetRepository() == c.GetRepository() })
				if i >= 0 {
					c.Progress = progress[i]
				}
			}
		})
	}
	asked.Wait()
}

func (s *Service) progressAt(ctx context.Context, centre string, req *nodepb.ProgressRequest) (*nodepb.ProgressReply, error) {
	m, err := s.ledger.State().Member(centre)
	if err != nil {
		return nil, err
	}
	conn, err := s.holdings.Conn(registry.MemberID(m))
	if err != nil {
		return nil, err
	}
	return nodepb.NewTransportClient(conn).Progress(ctx, req)
}
