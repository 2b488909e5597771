package storage

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"dengbei/node/internal/host/job"
	"dengbei/node/internal/host/throughput"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry/papers/page"
	"dengbei/replication"
)

// scrubJob reads every file of this centre's repositories, and of those that it holds for others, once in each ScrubEvery: what a disk has
// spoilt is found and replaced while somebody still has a sound copy.
func (s *Service) scrubJob() job.Job {
	if s.cfg.ScrubEvery == 0 {
		return job.Job{}
	}
	return job.Job{
		Name: "scrub", Every: s.scrubPoll(), Failure: job.Alarm(alarm.Failure, message.New("repository.not_scrubbed")),
		Run: job.Plain(func(ctx context.Context) error {
			_, err := s.ScrubOldest(ctx)
			return err
		}),
	}
}

// scrubPoll is how often the scrub looks for due repositories and retries failed ones.
func (s *Service) scrubPoll() time.Duration { return min(time.Hour, s.cfg.ScrubEvery/10) }

type dueScrub struct {
	KeptFiles
	at ScrubProgress
}

// scrubQueue is the scrub's work on one volume.
type scrubQueue struct {
	due        []dueScrub // the oldest first
	totalBytes uint64     // of all its repositories, due or not
	meter      *throughput.Meter
}

// ScrubOldest reads the repositories that are due: on each volume one at a time and the oldest first, and the volumes concurrently. It
// reports whether it has read any to its end. Calls must not overlap.
func (s *Service) ScrubOldest(ctx context.Context) (read bool, failed error) {
	type result struct {
		volume string
		err    error
	}
	results, poll := make(chan result), time.Tick(s.scrubPoll())
	reading := map[string]string{} // the repository, by volume
	tried := map[string]bool{}     // repositories, since the last poll
	for {
		queues, err := s.scrubQueues()
		failed = errors.Join(failed, err)
		for volume, q := range queues {
			if reading[volume] != "" || ctx.Err() != nil {
				continue
			}
			i := slices.IndexFunc(q.due, func(d dueScrub) bool { return !tried[d.UpTo.GetRepository()] })
			if i < 0 {
				q.meter.Idle()
				continue
			}
			next := q.due[i]
			reading[volume], tried[next.UpTo.GetRepository()] = next.UpTo.GetRepository(), true
			go func() { results <- result{volume, s.ScrubFiles(ctx, next.KeptFiles, next.at, s.scrubPace(q))} }()
		}
		if len(reading) == 0 {
			return read, failed
		}
		select {
		case r := <-results:
			if r.err == nil {
				read = true
				delete(tried, reading[r.volume]) // after an overrun it is due again at once
			}
			delete(reading, r.volume)
			failed = errors.Join(failed, r.err)
		case <-poll:
			if failed != nil && ctx.Err() == nil { // the call may last for weeks
				s.incidents.Raise(alarm.Failure, message.New("repository.not_scrubbed"), failed)
				failed = nil
			}
			clear(tried)
			for _, id := range reading { // which may have moved to another volume
				tried[id] = true
			}
		}
	}
}

// scrubQueues returns the work by volume.
func (s *Service) scrubQueues() (map[string]scrubQueue, error) {
	all, err := s.keptFiles()
	if err != nil {
		return nil, err
	}
	queues := map[string]scrubQueue{}
	for _, k := range all {
		at, err := s.ScrubState(k.UpTo.GetRepository())
		if err != nil {
			return nil, err
		}
		volume := s.holdings.Volumes.VolumeOf(k.UpTo.GetRepository())
		q := queues[volume]
		q.totalBytes += k.UpTo.GetSizeBytes()
		if at.Reading || job.Due(at.Next, time.Now(), s.cfg.ScrubEvery) {
			q.due = append(q.due, dueScrub{k, at})
		}
		queues[volume] = q
	}
	s.metering.Lock()
	defer s.metering.Unlock()
	meters := map[string]*throughput.Meter{} // without those of emptied volumes
	for volume, q := range queues {
		slices.SortStableFunc(q.due, func(a, b dueScrub) int { return a.at.Next.Compare(b.at.Next) })
		if q.meter = s.scrubMeters[volume]; q.meter == nil {
			q.meter = throughput.Open(s.cfg, s.log, "scrub-"+volume, s.cfg.ScrubEvery)
		}
		queues[volume], meters[volume] = q, q.meter
	}
	s.scrubMeters = meters
	return queues, nil
}

// scrubPace limits and measures the reading of a volume. Half of the period is enough for all of it, so that a machine that was off catches up.
func (s *Service) scrubPace(q scrubQueue) func(context.Context, int) error {
	limiter := replication.NewLimiter(max(int64(float64(q.totalBytes)/(s.cfg.ScrubEvery/2).Seconds()), s.cfg.ScrubRate, 1))
	return func(ctx context.Context, sizeBytes int) error {
		if err := errors.Join(s.repos.Urgent.Wait(ctx), limiter.Wait(ctx, sizeBytes)); err != nil {
			return err
		}
		q.meter.Add(time.Now(), uint64(sizeBytes), func() (uint64, error) { return q.totalBytes, nil })
		return nil
	}
}

// SlowScrubs names the volumes that cannot be read through within ScrubEvery at their measured rate.
func (s *Service) SlowScrubs() (found []error) {
	s.metering.Lock()
	defer s.metering.Unlock()
	for _, volume := range slices.Sorted(maps.Keys(s.scrubMeters)) {
		if r, slow := s.scrubMeters[volume].TooSlow(); slow {
			found = append(found, message.New("overrun.scrub", "volume", volume, "rate", page.Size(uint64(r.Achieved)), "needed", page.Size(uint64(r.Needed))))
		}
	}
	return found
}
