package review

import (
	"fmt"
	"time"

	"dengbei/node/status/message"
)

// Outcome is how an attempt to carry out an act ended.
type Outcome struct {
	At      time.Time `json:"at"`
	Result  string    `json:"result,omitempty"` // the reply message; never of an act that is collected
	Reason  string    `json:"reason,omitempty"` // public code of the failure
	Failure string    `json:"failure,omitempty"`

	Message *message.Message `json:"message,omitempty"` // Failure with its codes; nil if an earlier release stored it
}

// Direct reports whether approving r carries it out.
func (r Review) Direct() bool { return r.Call != "" && !r.Collect }

// Find returns the review that a repeat of an act refers to: one that is open or under way or, with unread, one whose outcome its preparer
// has not got yet.
func (s *Store) Find(a Act, unread bool, now time.Time) (Review, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.find(a, unread, now)
}

func (s *Store) find(a Act, unread bool, now time.Time) (last Review, found bool) {
	for _, r := range s.all {
		switch {
		case r.Act != a:
		case r.at(now).Open(), r.State == Running && r.Direct():
			return r, true
		case r.Prepared.After(last.Prepared):
			last = r
		}
	}
	if !unread || !last.Unread || !now.Before(last.Until) {
		return Review{}, false
	}
	for _, r := range s.all {
		if r.Method == last.Method && r.Subject == last.Subject && r.State == Done && r.Outcome.At.After(last.Outcome.At) {
			return Review{}, false // the result no longer describes the subject
		}
	}
	return last, true
}

// Begin is [Store.Take] for the act of draft, from which a new review is made. An approved review becomes [Running] until [Store.Finish].
// With unread, a review that has ended is returned once, and the repeat after that prepares a new one.
func (s *Store) Begin(draft Review, unread bool, stands func(account string) bool, now time.Time) (Review, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch r, found := s.find(draft.Act, unread, now); {
	case !found || r.Open():
		return s.take(draft, Running, stands, now)
	case r.State == Running:
		return r, fmt.Errorf("review %s is being carried out, repeat the command in a moment: %w", r.ID, ErrState)
	default:
		r.Unread = false
		return r, s.put(r)
	}
}

// Start approves a review and makes it [Running] in one write, so that no crash can come between the two.
func (s *Store) Start(id, by, reason string, now time.Time) (Review, error) {
	return s.decide(id, by, Running, reason, now)
}

// Finish records how a running review ended. The state [Approved] allows another attempt. The outcome counts even if it cannot be written;
// after a restart the review is then [Interrupted].
func (s *Store) Finish(r Review, state State, o Outcome, unread bool) (Review, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r.State, r.Outcome, r.Unread = state, o, unread && state != Approved
	s.all[r.ID] = r
	return r, s.put(r)
}
