package account

import (
	"fmt"
	"maps"
	"strings"
	"unicode"

	"dengbei/node/status/message"
)

// External is an identity at an OpenID Connect provider, which may stand in for an account's password. The zero value is none.
type External struct {
	Issuer  string `json:"issuer"`
	Subject string `json:"subject"`
}

// linked returns the name of the account that has an identity, or "".
func (c *content) linked(x External) string {
	for _, e := range c.Accounts {
		if x.Subject != "" && e.External == x && !e.Closed {
			return e.Name
		}
	}
	return ""
}

// Linked returns the name of the account that has an identity, or "".
func (s *Store) Linked(x External) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.content.linked(x)
}

func (c *content) linkable(name string, x External) error {
	const maxSubjectBytes = 255 // OpenID Connect Core 1.0, section 2
	if e, ok := c.Accounts[name]; !ok || e.Closed {
		return fmt.Errorf("account %.64q: %w", name, ErrUnknown)
	}
	if len(x.Subject) > maxSubjectBytes || strings.ContainsFunc(x.Subject, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return message.New("account.subject").Wrap(ErrRule)
	}
	if c.Staffing == Small && x.Subject != "" && !c.Accounts[name].OwnSeed { // or who has seen the second factor could link himself
		return message.New("staffing.seed_seen", "person", name).Wrap(ErrConflict)
	}
	if other := c.linked(x); other != "" && other != name {
		return message.New("account.linked", "person", other).Wrap(ErrConflict)
	}
	return nil
}

// CheckExternal returns why [Store.SetExternal] would refuse.
func (s *Store) CheckExternal(name string, x External) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.content.linkable(name, x)
}

// SetExternal replaces the outside identity of an account and ends its sessions. Its API tokens end too if it had an identity before.
func (s *Store) SetExternal(name string, x External) error {
	return s.change(func(c *content) error {
		if err := c.linkable(name, x); err != nil {
			return err
		}
		e := c.Accounts[name]
		maps.DeleteFunc(c.Sessions, func(_ string, s Session) bool {
			return s.Account == name && (s.Token == nil || e.External.Subject != "")
		})
		e.External = x
		c.Accounts[name] = e
		return nil
	})
}
