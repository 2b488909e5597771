package account

import "time"

// Reinstate makes an account of a lost node again, with its role, full name and limits, and with no factor that anybody knows. An account
// that is here only gets the limits, if it has the same role and none of its own.
func (s *Store) Reinstate(a Account, now time.Time) error {
	return s.change(func(c *content) error {
		if _, here := c.Accounts[a.Name]; !here {
			if err := c.assign(Assignment{Name: a.Name, Role: a.Role, FullName: a.FullName}, newSeed(), now); err != nil {
				return err
			}
		}
		if e := c.Accounts[a.Name]; e.Role == a.Role && e.Limits.None() {
			e.Limits = a.Limits
			c.Accounts[a.Name] = e
		}
		return nil
	})
}
