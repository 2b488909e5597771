package account

import (
	"maps"
	"time"
)

// isAhead reports whether something began under a clock that was ahead. Its age is then not known.
func isAhead(began, now time.Time) bool { return began.Sub(now) > time.Hour }

// EndMisdated ends for good the sessions, API tokens and links that began under a clock that was ahead. They do not work now, but
// would when their date comes.
func (s *Store) EndMisdated(now time.Time) error {
	s.mu.Lock()
	found := false
	for _, x := range s.content.Sessions {
		found = found || isAhead(x.Began, now)
	}
	for _, e := range s.content.Accounts {
		found = found || e.Link.isAhead(now)
	}
	s.mu.Unlock()
	if !found {
		return nil
	}

	return s.change(func(c *content) error {
		maps.DeleteFunc(c.Sessions, func(_ string, x Session) bool { return isAhead(x.Began, now) })
		for name, e := range c.Accounts {
			if e.Link.isAhead(now) {
				e.Link.Until = time.Time{}
				c.Accounts[name] = e
			}
		}
		return nil
	})
}
