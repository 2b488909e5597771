package assignment

import (
	"maps"
	"slices"
	"sync"

	"google.golang.org/protobuf/proto"

	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/replication/placement"
)

// Cache keeps the plans of repositories for as long as nothing that they rest on has changed. A backup then costs the plan of its own
// repository only. The zero Cache is ready; it is safe for concurrent use.
type Cache struct {
	mu       sync.Mutex // guards the rest
	last     *Facts
	revision uint64 // at which last was read
}

// Read is [Read] with facts whose [Facts.At] and [Facts.Left] use the cache.
func (c *Cache) Read(state *registry.State) (*Facts, error) {
	c.mu.Lock()
	defer c.mu.Unlock()

	revision := state.Revision(registry.PlacementRevision)
	f, err := c.current(state, revision)
	if err != nil {
		return nil, err
	}
	if c.last != nil && c.last.memo.state == state && c.last.same(f) {
		f.memo = c.last.memo
	} else {
		f.memo = &memo{state: state}
	}
	c.last, c.revision = f, revision
	return f, nil
}

// current decodes the members and their agreements only if one has changed: every member reads the facts after every commit.
func (c *Cache) current(state *registry.State, revision uint64) (*Facts, error) {
	if c.last == nil || c.last.memo.state != state || c.revision != revision {
		return Read(&state.Reader)
	}

	f := *c.last
	f.now, f.divisions = state.NowMillis(), state.Divisions()
	return &f, nil
}

// same reports whether f and g give the same plan for any repository.
func (f *Facts) same(g *Facts) bool {
	for code := range f.newest {
		if g.newest[code] == nil || f.ownerThere(code) != g.ownerThere(code) {
			return false
		}
	}
	return f.divisions == g.divisions && proto.Equal(f.protection, g.protection) && sameMessages(f.newest, g.newest) &&
		sameMessages(f.declared, g.declared) && sameMessages(f.silent, g.silent) &&
		slices.EqualFunc(f.agreements, g.agreements, func(a, b *registrypb.Agreement) bool {
			return proto.Equal(a, b) && registry.InForce(a, f.now) == registry.InForce(b, g.now)
		})
}

func sameMessages[M proto.Message](a, b map[string]M) bool {
	return maps.EqualFunc(a, b, func(x, y M) bool { return proto.Equal(x, y) })
}

// memo is what was found out under one set of facts.
type memo struct {
	state        *registry.State
	repositories registry.Memo[[]*registrypb.Repository] // by owner
	plans        registry.Memo[planned]                  // by repository
}

// planned is a plan with the centres that it chose from.
type planned struct {
	candidates []placement.Candidate
	plan       placement.Plan
}

func (f *Facts) repositories(owner string) ([]*registrypb.Repository, error) {
	read := func() ([]*registrypb.Repository, error) { return f.registry.Repositories(owner) }
	if f.memo == nil {
		return read()
	}
	return f.memo.repositories.Get(f.memo.state, "", owner, read)
}

func (f *Facts) planned(r *registrypb.Repository) (planned, error) {
	read := func() (planned, error) {
		s, err := f.Situation(r)
		if err != nil {
			return planned{}, err
		}
		return planned{s.Candidates, placement.Make(s)}, nil
	}
	if f.memo == nil {
		return read()
	}
	return f.memo.plans.Get(f.memo.state, r.GetId(), r.GetId(), read)
}
