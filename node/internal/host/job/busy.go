package job

import (
	"slices"
	"time"
)

// pollsWithin is the longest period of a job that looks for work instead of being told of it.
const pollsWithin = 5 * time.Second

// activity is whether a job has acted on the present state.
type activity struct {
	due      bool   // a run is under way, or about to begin
	polls    bool   // it looks for work by itself
	position uint64 // at which it has last looked
}

func (j Job) isPolling() bool { return !j.Lasts && j.Every > 0 && j.Every <= pollsWithin }

// Follow gives the scheduler the position of the state on which the jobs act. Call it before [Scheduler.Run].
func (s *Scheduler) Follow(position func() uint64) { s.position = position }

// Busy returns the names of the jobs that have yet to act on the present state. One that waits after a failure is not among them, and
// neither is one whose run lasts.
func (s *Scheduler) Busy() (names []string) {
	now := s.position()

	s.mu.Lock()
	defer s.mu.Unlock()
	for name, a := range s.activity {
		if a.due || a.polls && a.position != now {
			names = append(names, name)
		}
	}

	slices.Sort(names)
	return names
}

func (s *Scheduler) noteActivity(j Job, change func(*activity)) {
	s.mu.Lock()
	defer s.mu.Unlock()

	a := s.activity[j.Name]
	change(&a)
	s.activity[j.Name] = a
}

// noteDue leaves out a polling job, which is nearly always about to run.
func (s *Scheduler) noteDue(j Job) {
	s.noteActivity(j, func(a *activity) { a.due, a.polls = a.due || !j.Lasts && !j.isPolling(), a.polls || j.isPolling() })
}

// noteDone records a run that began at a position, and asked for the next after a delay.
func (s *Scheduler) noteDone(j Job, position uint64, next time.Duration, err error) {
	polls := err == nil && (j.isPolling() && next <= pollsWithin || j.Version != nil)
	s.noteActivity(j, func(a *activity) { *a = activity{due: err == nil && next == Now, polls: polls, position: position} })
}
