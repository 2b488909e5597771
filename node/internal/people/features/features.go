// Package features tells which optional parts of the product a centre or a unit uses, so that the console can leave the others out of its menu.
// The answer decides no rights.
package features

import (
	"context"
	"sync"
	"time"

	"dengbei/node/officer/access"
	"dengbei/node/rpc"
)

// Probe finds out whether the caller has a use for one feature.
type Probe struct {
	Name   string // as in MeReply.features
	Method string // such as "Series/List": only who may call it is told
	Used   func(context.Context) (bool, error)
}

// recheckAfter is how long "not used" is believed. Every page asks, and some probes read a list. "Used" is believed until a restart.
const recheckAfter = 10 * time.Second

// Cache remembers the answers of its probes for each account. It is safe for concurrent use.
type Cache struct {
	Probes []Probe

	mu      sync.Mutex
	answers map[question]answer
}

type question struct{ account, feature string }

type answer struct {
	used bool
	at   time.Time
}

// Used returns the names of the features that the caller uses. One whose probe fails counts as used, so that its page can say why.
func (c *Cache) Used(ctx context.Context, now time.Time) (names []string) {
	caller := rpc.CallerOf(ctx).Subject
	for _, p := range c.Probes {
		if access.Allowed(access.Full(p.Method), caller.Roles) && c.ask(ctx, p, question{caller.Account, p.Name}, now) {
			names = append(names, p.Name)
		}
	}
	return names
}

func (c *Cache) ask(ctx context.Context, p Probe, q question, now time.Time) bool {
	c.mu.Lock()
	a := c.answers[q]
	c.mu.Unlock()
	if a.used || now.Sub(a.at).Abs() < recheckAfter {
		return a.used
	}
	used, err := p.Used(ctx)
	if err != nil {
		return true
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.answers == nil {
		c.answers = map[question]answer{}
	}
	c.answers[q] = answer{used, now}
	return used
}
