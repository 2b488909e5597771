package account

import (
	"fmt"

	"dengbei/node/identity"
	"dengbei/node/status/message"
)

// CheckOpen refuses an account that does not exist or is closed.
func (s *Store) CheckOpen(name string) error {
	if a, ok := s.Get(name); !ok || a.Closed {
		return fmt.Errorf("account %.64q: %w", name, ErrUnknown)
	}
	return nil
}

// CheckLimits returns why [Store.Limit] would fail.
func (s *Store) CheckLimits(name string, l identity.Limits) error {
	if !l.Valid() {
		return fmt.Errorf("limits of %.64s: want centres as 330102, units as 330102/name and fonds as 330102/J001: %w", name, ErrRule)
	}
	if a, _ := s.Get(name); len(a.Roles()) > 1 && a.administers() && !l.None() {
		return message.New("staffing.limited", "person", name).Wrap(ErrRule)
	} else if a.Role.Administers() && !l.None() {
		return fmt.Errorf("%s is %s and sees no records, so there is nothing to limit: %w", name, a.Role, ErrRule)
	}
	return s.CheckOpen(name)
}

// CheckClose returns why [Store.CloseAccount] would fail.
func (s *Store) CheckClose(name string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.content.closable(name)
}

func (c *content) closable(name string) error {
	e, ok := c.Accounts[name]
	if !ok {
		return fmt.Errorf("account %.64q: %w", name, ErrUnknown)
	}
	if c.Staffing != Small && e.Role.Administers() && c.only(e) {
		return fmt.Errorf("%w: %w: %w", message.New("account.last_of_role", "person", name, "roles", string(e.Role)),
			message.New("account.add_successor"), ErrConflict)
	}
	return nil
}
