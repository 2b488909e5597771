package escrow

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"dengbei/node/identity"
)

// Kept is how long a share that was presented counts.
const Kept = 12 * time.Hour

// Ceremony is where officers bring their shares, each his own, so that no person ever has the secret. Nothing of it is written. The zero value is
// ready, and safe for concurrent use.
type Ceremony struct {
	mu     sync.Mutex // guards shares
	shares map[string]*identity.Share
}

// Present takes the share of an account, in the place of one that it has brought before, and returns the accounts that have brought shares of the
// same split. One that somebody else has brought gives an error matching [identity.ErrDuplicateShare].
func (c *Ceremony) Present(account string, s identity.Share) ([]string, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for other, has := range c.shares {
		if other != account && *has == s {
			return nil, fmt.Errorf("%s has presented share %d already: %w", other, s.Index, identity.ErrDuplicateShare)
		}
	}
	if c.shares == nil {
		c.shares = map[string]*identity.Share{}
	}
	c.drop(account)
	c.shares[account] = &s
	time.AfterFunc(Kept, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.shares[account] == &s {
			c.drop(account)
		}
	})
	return c.of(s.Set), nil
}

func (c *Ceremony) drop(account string) {
	if s := c.shares[account]; s != nil {
		clear(s.Value[:])
		delete(c.shares, account)
	}
}

func (c *Ceremony) of(set string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c.shares)), func(account string) bool { return c.shares[account].Set != set })
}

// Secret combines the shares of a split of which there are enough. Those of accounts that no longer stand are left out, and so is one that is false.
// Errors are those of [identity.Combine].
func (c *Ceremony) Secret(stands func(account string) bool) (identity.Secret, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for account := range c.shares {
		if !stands(account) {
			c.drop(account)
		}
	}
	secret, err := identity.Combine(nil)
	for _, account := range slices.Sorted(maps.Keys(c.shares)) {
		var shares []identity.Share
		from := c.of(c.shares[account].Set)
		for _, other := range from {
			shares = append(shares, *c.shares[other])
		}
		if secret, err = combine(shares); err == nil {
			break
		}
		err = fmt.Errorf("shares of %v: %w", from, err)
	}
	return secret, err
}

func combine(shares []identity.Share) (identity.Secret, error) {
	for i := range shares {
		if secret, err := identity.Combine(slices.Delete(slices.Clone(shares), i, i+1)); err == nil {
			return secret, nil
		}
	}
	return identity.Combine(shares)
}

// Accounts returns those that have presented a share, sorted.
func (c *Ceremony) Accounts() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Sorted(maps.Keys(c.shares))
}

// Presented is a share without its value.
type Presented struct {
	Account, Code, Split string
	Index, Threshold     int
}

// List returns what was presented, by account.
func (c *Ceremony) List() (all []Presented) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, account := range slices.Sorted(maps.Keys(c.shares)) {
		s := c.shares[account]
		all = append(all, Presented{account, s.Code, s.SplitID(), s.Index, s.Threshold})
	}
	return all
}

// End forgets all shares.
func (c *Ceremony) End() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for account := range c.shares {
		c.drop(account)
	}
}
