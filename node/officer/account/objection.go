package account

import (
	"slices"
	"time"

	"dengbei/node/status/message"
)

// The node cannot tell whether a replaced officer was pushed out, or has left and wants back in. So her objection only holds things as they
// are, and somebody from outside decides.

// Contested reports whether the replaced officer has objected, and nobody has decided.
func (r Replacement) Contested() bool {
	return !r.ObjectedAt.IsZero() && r.DecidedBy == "" && !r.Undone
}

// Contested reports whether an undecided objection restricts an account: the successor's, or one that has replaced that in turn.
func (s *Store) Contested(name string) bool {
	heirs := map[string]bool{}
	for _, r := range s.Replacements() {
		if r.Undone || !r.Contested() && !heirs[r.Replaced] {
			continue
		}
		if r.restricts(name) {
			return true
		}
		heirs[r.Successor] = true
	}
	return false
}

// Object notes the objection of a replaced account; a repeat changes nothing. Unless it can still object, the error matches [ErrRule].
func (s *Store) Object(name, successor string, next FollowUp, now time.Time) error {
	return s.change(func(c *content) error {
		i := slices.IndexFunc(c.Replacements, func(r Replacement) bool { return r.Replaced == name && r.Successor == successor && r.Open(now) })
		if i < 0 || c.Accounts[name].UndoUntil.IsZero() {
			return message.New("successor.nothing_to_undo").Wrap(ErrRule)
		}

		c.Replacements = slices.Clone(c.Replacements)
		if r := &c.Replacements[i]; r.ObjectedAt.IsZero() {
			r.ObjectedAt = now
			r.follow(next)
		}
		return nil
	})
}

// follow begins the follow-up anew. Only an undoing asks for new keys once more, since the successor may have shares by then.
func (r *Replacement) follow(next FollowUp) {
	if !r.Undone {
		next.KeysRetiredAtMillis = r.KeysRetiredAtMillis
	}
	r.FollowUp = next
}

// decide returns the index of the contested replacement of a successor, which the caller may then change.
func (c *content) decide(successor, by string) (int, error) {
	i := slices.IndexFunc(c.Replacements, func(r Replacement) bool { return r.Successor == successor && r.Contested() })
	if i < 0 {
		return 0, message.New("successor.no_objection").Wrap(ErrRule)
	}
	c.Replacements = slices.Clone(c.Replacements)
	c.Replacements[i].DecidedBy = by
	return i, nil
}

// ConfirmReplacement dismisses an objection, and deletes the factors of the replaced account. The rest of the successor's 14 days stays.
// Without such an objection the error matches [ErrRule].
func (s *Store) ConfirmReplacement(successor, by string, next FollowUp) error {
	return s.change(func(c *content) error {
		i, err := c.decide(successor, by)
		if err != nil {
			return err
		}

		r := &c.Replacements[i]
		r.follow(next)
		if !c.Accounts[r.Replaced].UndoUntil.IsZero() { // a recovered server has no such account
			c.close(r.Replaced)
		}
		return nil
	})
}

// UndoReplacement upholds an objection. It opens the replaced account again, with any suspension, and closes the successor's and those that
// have replaced that in turn. Without such an objection the error matches [ErrRule].
func (s *Store) UndoReplacement(successor, by string, next FollowUp) error {
	return s.change(func(c *content) error {
		first, err := c.decide(successor, by)
		if err != nil {
			return err
		}

		replaced := c.Replacements[first].Replaced
		c.reopen(replaced)
		for i := first; i < len(c.Replacements); i++ {
			r := &c.Replacements[i]
			if r.Replaced != replaced || r.Undone {
				continue
			}
			r.Undone, replaced = true, r.Successor
			r.follow(next)
			if _, there := c.Accounts[r.Successor]; there {
				c.close(r.Successor)
			}
		}
		return nil
	})
}

// reopen opens a replaced account, if this server has it. She signs in anew.
func (c *content) reopen(name string) {
	e := c.Accounts[name]
	if e.UndoUntil.IsZero() {
		return
	}

	e.Closed, e.UndoUntil = false, time.Time{}
	if c.linked(e.External) != "" { // another account has got that identity meanwhile
		e.External = External{}
	}
	c.Accounts[name] = e
	c.endSessions(name)
}

// PlanFollowUps gives the decisions that were made on the stopped node their follow-up.
func (s *Store) PlanFollowUps(next FollowUp) error {
	return s.change(func(c *content) error {
		c.Replacements = slices.Clone(c.Replacements)
		for i := range c.Replacements {
			if r := &c.Replacements[i]; r.Unplanned {
				r.follow(next)
			}
		}
		return nil
	})
}
