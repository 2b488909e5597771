package witnessing

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"dengbei/node/nodepb"
)

// What a server decides while no member is in reach is only on its disk, and a member that comes back cannot say whether there was such a
// decision. Heartbeats show when that question is open: the server stores each before it shows it, and the members keep the newest.

const (
	// heartbeatEvery is below the longest pause between two rounds, so that a quiet server beats with each.
	heartbeatEvery = 30 * time.Second

	// partingWait is how long a server that stops waits for its members' last heartbeats.
	partingWait = time.Second

	// maxHeartbeats is more than any server reaches, so that a member's claim cannot make the count overflow.
	maxHeartbeats = 1 << 48
)

// run is the time since this server's start or its last resume.
type run struct {
	id        uint64
	began     time.Time
	explained uint64            // the count up to which the heartbeats of other runs are this disk's own past
	watched   uint64            // the ID of the earlier run that a member has heard to its end; 0 if none has
	heartbeat *nodepb.Heartbeat // the newest that was stored; nil before the first
	beatAt    time.Time
	contactAt time.Time // when a member last answered

	sawOtherPaper bool
}

// beginRun is called with s.mu held.
func (s *Service) beginRun() {
	s.thisRun = run{id: rand.Uint64(), began: time.Now(), explained: s.kept.of(s.c.ServerID).Heartbeat.GetCount(), contactAt: time.Now()}
}

func (s *Service) currentRun() run {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.noticeResume()
	return s.thisRun
}

// beatIfDue comes before a round, which shows the heartbeat to the members.
func (s *Service) beatIfDue() {
	r := s.currentRun()
	if time.Since(r.beatAt) >= heartbeatEvery || r.heartbeat.GetWithdrawalsWait() != s.c.Outbox.HasWithdrawals() {
		s.beat()
	}
}

// beat returns a new heartbeat, or nil if it was not stored. After a restart, one that is not on the disk would look like a rollback.
func (s *Service) beat() *nodepb.Heartbeat {
	r := s.currentRun()
	next := &nodepb.Heartbeat{Run: r.id, Process: s.process, WithdrawalsWait: s.c.Outbox.HasWithdrawals()}
	err := s.kept.change(s.c.ServerID, func(k *kept) {
		next.Count = max(k.Heartbeat.GetCount(), r.explained) + 1
		k.Heartbeat = next
	})
	if err != nil {
		s.c.Log.Debug("a heartbeat was not stored", "err", err)
		return nil
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if s.thisRun.id == r.id && s.thisRun.heartbeat.GetCount() < next.GetCount() {
		s.thisRun.heartbeat, s.thisRun.beatAt = next, time.Now()
	}
	return next
}

// keepHeartbeat stores a member's newest heartbeat. The lower ones of a server that was put back leave the evidence as it is.
func (s *Service) keepHeartbeat(id string, shown *nodepb.Heartbeat) {
	if shown.GetCount() == 0 || shown.GetCount() > maxHeartbeats {
		return
	}

	isNewer := func(k kept) bool { return shown.GetCount() > k.Heartbeat.GetCount() }
	if isNewer(s.kept.of(id)) {
		shown.ProtoReflect().SetUnknown(nil) // they could be of any size
		err := s.kept.change(id, func(k *kept) {
			if isNewer(*k) {
				k.Heartbeat = shown
			}
		})
		if err != nil {
			s.c.Log.Debug("a member's heartbeat is forgotten at the next start", "centre", id, "err", err)
		}
	}

	if s.kept.of(id).Heartbeat.GetRun() == shown.GetRun() {
		s.note(id, func(w *witness) { w.heardAt = time.Now() })
	}
}

// hasWatched reports whether this server has just heard the run of a member whose heartbeat it keeps.
func (s *Service) hasWatched(id string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()

	w := s.witnesses[id] // anybody may ask, and must not fill the map
	return w != nil && !w.heardAt.IsZero() && ageOf(w.heardAt) < pausedAfter
}

// heedHeartbeat looks for a heartbeat of this server that its disk does not know. A member that has watched that run to its end has all
// its restrictions. Any other leaves the question open, once while this server runs, so that it has no veto.
func (s *Service) heedHeartbeat(id string, e *nodepb.ServerEvidence) {
	shown := e.GetHeartbeat()

	isLater, asks := false, false
	s.note(id, func(w *witness) {
		s.noticeResume()
		known := s.thisRun.explained
		if shown.GetRun() == s.thisRun.id {
			known = max(known, s.kept.of(s.c.ServerID).Heartbeat.GetCount())
		} else if e.GetWatched() {
			s.thisRun.watched = shown.GetRun()
		}
		if shown.GetCount() <= known || shown.GetCount() > maxHeartbeats {
			return
		}

		isLater, s.thisRun.explained = true, shown.GetCount()
		isWatched := e.GetWatched() || shown.GetRun() == s.thisRun.watched // one that has stopped meanwhile may have a later heartbeat
		knowsAll := isWatched && !shown.GetWithdrawalsWait()
		if asks = !knowsAll && !w.hasAsked; asks {
			w.hasAsked = true
			s.confirmation.SeenLaterBy = id
		}
	})

	if asks {
		s.c.Log.Warn("a member has seen this server run later than its disk shows", "centre", id)
		s.storeQuestion()
	}
	if isLater { // beyond it, or the next start would ask again
		s.beat()
	}
}

// part collects a last heartbeat from the members in reach, so that even a snapshot from just before this stop is older.
func (s *Service) part() {
	ctx, cancel := context.WithTimeout(s.running, partingWait)
	defer cancel()

	var inReach []string
	s.mu.Lock()
	for id, w := range s.witnesses {
		if w.exchanges {
			inReach = append(inReach, id)
		}
	}
	s.mu.Unlock()

	var asking sync.WaitGroup
	for _, id := range inReach {
		client, err := s.client(id)
		if err != nil {
			continue
		}

		asking.Go(func() {
			if last, err := client.Part(ctx, &nodepb.PartRequest{}); err == nil { // else the one before has to do
				s.keepHeartbeat(id, last.GetHeartbeat())
			}
		})
	}
	asking.Wait()
}

// Part implements [nodepb.WitnessingServer].
func (s Server) Part(context.Context, *nodepb.PartRequest) (*nodepb.PartReply, error) {
	return &nodepb.PartReply{Heartbeat: s.beat()}, nil
}
