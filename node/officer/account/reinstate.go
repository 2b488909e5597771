package account

import (
	"slices"
	"time"
)

// Reinstate makes an account of a lost node again, with its roles, full name and limits, and with no factor that anybody knows. An account
// that is here only gets the limits, if it has the same roles and none of its own.
func (s *Store) Reinstate(a Account, now time.Time) error {
	return s.change(func(c *content) error {
		if _, here := c.Accounts[a.Name]; !here {
			if err := c.assign(Assignment{Name: a.Name, Role: a.Role, Further: a.Further, FullName: a.FullName}, newSeed(), now); err != nil {
				return err
			}
		}
		if e := c.Accounts[a.Name]; slices.Equal(e.Roles(), a.Roles()) && e.Limits.None() {
			e.Limits = a.Limits
			c.Accounts[a.Name] = e
		}
		return nil
	})
}
