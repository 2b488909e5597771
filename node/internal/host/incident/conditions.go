package incident

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dengbei/node/internal/host/stall"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
)

// SourceTimeout is how long one source may hold up the alarms of the others, once.
const SourceTimeout = 10 * time.Second

// Source finds conditions of one kind: alarms that end with their cause.
type Source struct {
	Kind  alarm.Kind
	Check func() (conditions []error, err error)
}

// Conditions polls sources so that one that fails or hangs hides no other. The zero value is ready, and safe for concurrent use.
type Conditions struct {
	once  sync.Once
	polls []poll // by the position of the source
}

type poll struct {
	guard stall.Guard
	last  atomic.Pointer[[]error]
}

// Poll asks all sources at once. Each call must give the same ones in the same order. A source without an answer is a condition itself,
// and what it found last still counts.
func (c *Conditions) Poll(sources []Source) []alarm.Alarm {
	c.once.Do(func() { c.polls = make([]poll, len(sources)) })
	found := make([][]alarm.Alarm, len(sources))
	var asking sync.WaitGroup
	for i, s := range sources {
		asking.Go(func() { found[i] = c.polls[i].ask(s) })
	}
	asking.Wait()
	return slices.Concat(found...)
}

func (p *poll) ask(s Source) (all []alarm.Alarm) {
	conditions, err := stall.Call(&p.guard, stall.After(SourceTimeout), func() ([]error, error) {
		conditions, err := s.Check()
		if err != nil {
			return nil, err
		}
		p.last.Store(&conditions)
		return conditions, nil
	}, nil)
	if err != nil {
		all = append(all, alarm.New(alarm.Failure, message.New("alarms.unchecked").Wrap(fmt.Errorf("%s: %w", s.Kind, err))))
		if last := p.last.Load(); last != nil {
			conditions = *last
		}
	}
	for _, what := range conditions {
		all = append(all, alarm.New(s.Kind, what))
	}
	return all
}
