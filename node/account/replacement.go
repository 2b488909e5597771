package account

import (
	"fmt"
	"slices"
	"time"

	"dengbei/node/message"
)

// undoPeriod is how long a replacement can be undone, and its successor is restricted.
const undoPeriod = 14 * 24 * time.Hour

// Replacement records that one officer has enrolled a successor for an absent one, without a second officer's approval.
type Replacement struct {
	By        string    `json:"by"`
	Replaced  string    `json:"replaced"`
	Successor string    `json:"successor"` // identifies it, since an account's name is never used again
	At        time.Time `json:"at"`
	Undone    bool      `json:"undone,omitempty"`
	FollowUp
}

// FollowUp is what remains to be done after a replacement, and again after it was undone.
type FollowUp struct {
	Unnotified          []string `json:"unnotified,omitempty"`             // codes of centres
	KeysRetiredAtMillis int64    `json:"keys_retired_at_millis,omitempty"` // the last retirement before it; another one is due
}

// Until returns when it becomes final.
func (r Replacement) Until() time.Time { return r.At.Add(undoPeriod) }

// Open reports whether it can still be undone.
func (r Replacement) Open(now time.Time) bool { return !r.Undone && now.Before(r.Until()) }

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

// UndoReplacement opens a replaced account again; a suspension stays. It closes the successor's account, and those that have replaced
// that in turn. Without such an open replacement the error matches [ErrRule].
func (s *Store) UndoReplacement(name, successor string, next FollowUp, now time.Time) error {
	return s.change(func(c *content) error {
		e := c.Accounts[name]
		first := slices.IndexFunc(c.Replacements, func(r Replacement) bool { return r.Replaced == name && r.Successor == successor && r.Open(now) })
		if first < 0 || e.UndoUntil.IsZero() {
			return message.New("successor.nothing_to_undo").Wrap(ErrRule)
		}

		e.Closed, e.UndoUntil = false, time.Time{}
		if c.linked(e.External) != "" { // another account has got that identity meanwhile
			e.External = External{}
		}
		c.Accounts[name] = e
		if e.Suspended {
			c.endSessions(name)
		}

		c.Replacements = slices.Clone(c.Replacements)
		for i, replaced := first, name; i < len(c.Replacements); i++ {
			if r := &c.Replacements[i]; r.Replaced == replaced && !r.Undone {
				r.Undone, r.FollowUp, replaced = true, next, r.Successor
				c.close(r.Successor)
			}
		}
		return nil
	})
}

// ExpireReplaced deletes the factors of the replaced accounts that can no longer undo that.
func (s *Store) ExpireReplaced(now time.Time) error {
	expired := func(a Account) bool { return !a.UndoUntil.IsZero() && !now.Before(a.UndoUntil) }
	if !slices.ContainsFunc(s.List(), expired) {
		return nil
	}

	return s.change(func(c *content) error {
		for name, e := range c.Accounts {
			if expired(e.Account) {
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

// MarkNotified notes that a centre knows of a replacement, unless that was undone meanwhile.
func (s *Store) MarkNotified(sent Replacement, centre string) error {
	return s.change(func(c *content) error {
		c.Replacements = slices.Clone(c.Replacements)
		for i, r := range c.Replacements {
			if r.Successor == sent.Successor && r.Undone == sent.Undone {
				c.Replacements[i].Unnotified = slices.DeleteFunc(slices.Clone(r.Unnotified), func(code string) bool { return code == centre })
			}
		}
		return nil
	})
}

// RestrictedUntil returns when the restrictions of a successor end for an account, or for all if name is empty. That may be past, or zero.
func (s *Store) RestrictedUntil(name string) time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()

	until := s.content.RestrictedUntil
	for _, r := range s.content.Replacements {
		if !r.Undone && (name == "" || name == r.Successor) && r.Until().After(until) {
			until = r.Until()
		}
	}
	return until
}

// RestrictAll treats every account as a successor until an instant. It is for a recovery, where a successor could take any name.
func (s *Store) RestrictAll(until time.Time) error {
	return s.change(func(c *content) error {
		if until.After(c.RestrictedUntil) {
			c.RestrictedUntil = until
		}
		return nil
	})
}
