package account

import (
	"cmp"
	"fmt"
)

// Staffing is how a centre divides the duties among its people.
type Staffing string

// The staffings.
const (
	Separate Staffing = "separate" // full separation (三员分立): each person has one role
	Small    Staffing = "small"    // a small archive: a person may hold several roles
)

// Staffing returns the centre's. It is [Separate] unless it was changed.
func (s *Store) Staffing() Staffing {
	s.mu.Lock()
	defer s.mu.Unlock()
	return cmp.Or(s.content.Staffing, Separate)
}

// SetStaffing changes the centre's staffing. [Separate] is refused while an open account has several roles, and ends
// the links that only a small archive has.
func (s *Store) SetStaffing(to Staffing) error {
	return s.change(func(c *content) error {
		if to != Separate && to != Small {
			return fmt.Errorf("staffing %.32q: want %s or %s: %w", to, Separate, Small, ErrRule)
		}
		for _, e := range c.Accounts {
			if to == Separate && !e.Closed && len(e.Roles()) > 1 {
				return fmt.Errorf("%s has several roles: %w", e.Name, ErrConflict)
			}
			if to == Separate && e.Link.Sets != "" {
				e.Link = link{}
				c.Accounts[e.Name] = e
			}
		}
		c.Staffing = to
		return nil
	})
}
