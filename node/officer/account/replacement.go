package account

import (
	"fmt"
	"slices"
	"time"
)

// undoPeriod is how long a replaced officer can object, and her successor is restricted.
const undoPeriod = 14 * 24 * time.Hour

// Replacement records that one officer has enrolled a successor for an absent one, without a second officer's approval.
type Replacement struct {
	By        string    `json:"by"`
	Replaced  string    `json:"replaced"`
	Successor string    `json:"successor"` // identifies it, since an account's name is never used again
	At        time.Time `json:"at"`
	Undone    bool      `json:"undone,omitempty"`

	ObjectedAt time.Time `json:"objected_at,omitzero"`
	DecidedBy  string    `json:"decided_by,omitempty"` // who has upheld or dismissed the objection

	// Recovered says that it was made on a lost server. In the recovery the successor could take any name, so every account but By counts as hers.
	Recovered bool `json:"recovered,omitempty"`

	FollowUp
}

// FollowUp is what remains to be done after a replacement, and again after an objection and its decision.
type FollowUp struct {
	Unnotified          []string `json:"unnotified,omitempty"`             // codes of centres
	KeysRetiredAtMillis int64    `json:"keys_retired_at_millis,omitempty"` // the last retirement before it; another one is due
	Unplanned           bool     `json:"unplanned,omitempty"`              // the node was stopped: see [Store.PlanFollowUps]
}

// Until returns when it becomes final, unless there is an objection.
func (r Replacement) Until() time.Time { return r.At.Add(undoPeriod) }

// Open reports whether it is not final yet.
func (r Replacement) Open(now time.Time) bool {
	return r.Contested() || !r.Undone && now.Before(r.Until())
}

// Replace closes an account, and makes a successor with its roles and limits and an enrolment link. The closed account keeps its factors
// until [Store.ExpireReplaced].
func (s *Store) Replace(r Replacement, fullName, secret string) error {
	return s.change(func(c *content) error {
		old, there := c.Accounts[r.Replaced]
		if !there || old.Closed {
			return fmt.Errorf("account %.64q: %w", r.Replaced, ErrUnknown)
		}
		if !c.Accounts[r.By].Active() { // two officers may replace each other at once
			return ErrRevoked
		}

		if err := c.assign(Assignment{Name: r.Successor, FullName: fullName, Role: old.Role, Further: old.Further}, "", r.At); err != nil {
			return err
		}
		e := c.Accounts[r.Successor]
		e.reset(NewOneTimePassword(), r.At) // which nobody is told
		e.Limits, e.Link = old.Limits, initialLink(secret, r.At)
		c.Accounts[e.Name] = e

		old.Closed, old.UndoUntil, old.Link, old.Approvals = true, r.Until(), link{}, nil
		c.Accounts[old.Name] = old
		c.endSessions(old.Name)

		c.Replacements = append(slices.Clip(c.Replacements), r)
		return nil
	})
}

// ExpireReplaced deletes the factors of the replaced accounts that can no longer object, and have no objection waiting.
func (s *Store) ExpireReplaced(now time.Time) error {
	expired := func(a Account, all []Replacement) bool {
		waits := slices.ContainsFunc(all, func(r Replacement) bool { return r.Replaced == a.Name && r.Contested() })
		return !a.UndoUntil.IsZero() && !now.Before(a.UndoUntil) && !waits
	}
	if !slices.ContainsFunc(s.List(), func(a Account) bool { return expired(a, s.Replacements()) }) {
		return nil
	}

	return s.change(func(c *content) error {
		for name, e := range c.Accounts {
			if expired(e.Account, c.Replacements) {
				c.close(name)
			}
		}
		return nil
	})
}

// Replacements returns all that there have been, oldest first. Callers do not change them.
func (s *Store) Replacements() []Replacement {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.content.Replacements
}

// OpenReplacements returns those that still restrict an account.
func (s *Store) OpenReplacements(now time.Time) []Replacement {
	return slices.DeleteFunc(slices.Clone(s.Replacements()), func(r Replacement) bool { return !r.Open(now) && (r.Undone || !s.Contested(r.Successor)) })
}

// MarkNotified notes that a centre knows of a replacement, unless there is more to tell meanwhile.
func (s *Store) MarkNotified(sent Replacement, centre string) error {
	return s.change(func(c *content) error {
		c.Replacements = slices.Clone(c.Replacements)
		for i, r := range c.Replacements {
			same := r.Undone == sent.Undone && r.ObjectedAt.Equal(sent.ObjectedAt) && r.DecidedBy == sent.DecidedBy
			if r.Successor == sent.Successor && same {
				c.Replacements[i].Unnotified = slices.DeleteFunc(slices.Clone(r.Unnotified), func(code string) bool { return code == centre })
			}
		}
		return nil
	})
}

// RestrictedUntil returns when the restrictions of a successor end for an account, or for all if name is empty. That may be past, or zero.
// They last beyond it while [Store.Contested].
func (s *Store) RestrictedUntil(name string) time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()

	until := s.content.RestrictedUntil
	for _, r := range s.content.Replacements {
		if !r.Undone && (name == "" || r.restricts(name)) && r.Until().After(until) {
			until = r.Until()
		}
	}
	return until
}

func (r Replacement) restricts(name string) bool {
	return name == r.Successor || r.Recovered && name != r.By
}

// Inherit takes over the open replacements of a lost server.
func (s *Store) Inherit(open []Replacement) error {
	return s.change(func(c *content) error {
		for _, r := range open {
			if !slices.ContainsFunc(c.Replacements, func(x Replacement) bool { return x.Successor == r.Successor }) {
				r.Recovered = true
				c.Replacements = append(slices.Clip(c.Replacements), r)
			}
		}
		return nil
	})
}

// RestrictAll treats every account as a successor until an instant. It is for the recovery of a server that has not named its replacements.
func (s *Store) RestrictAll(until time.Time) error {
	return s.change(func(c *content) error {
		if until.After(c.RestrictedUntil) {
			c.RestrictedUntil = until
		}
		return nil
	})
}
