package visibility

import (
	"context"
	"slices"
	"strings"

	"dengbei/node/identity"
	"dengbei/node/internal/host/call"
	"dengbei/node/rpc"
	"dengbei/registry"
)

// Purpose is the way in which something of an item would reach the caller.
type Purpose int

// The purposes.
const (
	// Look is a search, a list or a view that no second person has approved.
	Look Purpose = iota
	// Request is a view or a download of items under an approval.
	Request
	// Restore is that of records under an approval. A unit gets back all that it has handed in.
	Restore
	// Acceptance is the decision on a delivery, for which the desks see its trade secrets.
	Acceptance
	// Paper is a list that changes hands, so it names no trade secret. Its method decides who gets it.
	Paper
	// Export is content that leaves for a medium or the public. See [Anybody].
	Export
)

// Caller is somebody who asks about items.
type Caller struct {
	state   *registry.State
	subject identity.Subject
	unit    string            // its ID, if it is one
	limits  []identity.Limits // each applies
	purpose Purpose
}

// CallerOf returns the caller of a method.
func CallerOf(ctx context.Context, state *registry.State, purpose Purpose) Caller {
	peer := rpc.CallerOf(ctx)
	c := Caller{state: state, subject: peer.Subject, purpose: purpose}
	if peer.Subject.Has(identity.Registrant) {
		c.unit = call.RegistrantOf(peer.Subject)
	}
	return c.Within(peer.Limits)
}

// Anybody returns the unknown reader of a [Paper] or an [Export].
func Anybody(purpose Purpose) Caller { return Caller{purpose: purpose} }

// Within returns the caller with further limits.
func (c Caller) Within(l identity.Limits) Caller {
	if l.None() {
		return c
	}

	l.Fonds = slices.Clone(l.Fonds)
	for i, fonds := range l.Fonds {
		l.Fonds[i] = FondsKey(fonds)
	}
	c.limits = append(slices.Clip(c.limits), l)
	return c
}

// Anywhere returns the caller with its clearance, but without the centres, units and fonds of its limits.
func (c Caller) Anywhere() Caller {
	c.limits = []identity.Limits{{PublicOnly: c.publicOnly()}}
	return c
}

// Fonds returns the fonds numbers that the caller's limits name.
func (c Caller) Fonds() (numbers []string) {
	for _, l := range c.limits {
		for _, id := range l.Fonds {
			_, number, _ := strings.Cut(id, "/")
			numbers = append(numbers, number)
		}
	}
	return numbers
}

// DependsOnFonds reports whether the fonds of an item can change the decision about it.
func (c Caller) DependsOnFonds(it Item) bool {
	return slices.ContainsFunc(c.limits, func(l identity.Limits) bool { return len(l.Fonds) > 0 && !l.Cover(it.Keeper, "", true) })
}

// DependsOnItems reports whether the caller's limits can tell the items of a record or a delivery apart. If not, none has to be read.
func (c Caller) DependsOnItems(all Item) bool { return c.publicOnly() || c.DependsOnFonds(all) }

func (c Caller) publicOnly() bool {
	return slices.ContainsFunc(c.limits, func(l identity.Limits) bool { return l.PublicOnly })
}

// covers applies the centres, units and fonds of the limits.
func (c Caller) covers(it Item) bool {
	if it.Fonds == "" && !it.AnyFonds && c.DependsOnFonds(it) {
		keeper, _ := c.state.Unit(it.Keeper) // without its entry the item is in no fonds
		it.Fonds = keeper.GetFonds()
	}

	code, _, _ := strings.Cut(it.Keeper, "/")
	ofCentre := func(fonds string) bool { return strings.HasPrefix(fonds, code+"/") }
	for _, l := range c.limits {
		if !l.Cover(it.Keeper, FondsKey(it.Fonds), true) && !(it.AnyFonds && slices.ContainsFunc(l.Fonds, ofCentre)) {
			return false
		}
	}
	return true
}

func (c Caller) atDesk() bool {
	return c.subject.Has(identity.Registrar) || c.subject.Has(identity.Custodian)
}

// worksAt reports a unit, a registrar or a custodian of the centre that has an item.
func (c Caller) worksAt(it Item) bool {
	return (c.unit != "" || c.atDesk()) && c.subject.Code == c.state.CentreOf(it.Authority)
}

// supervises reports a supervisor of that centre, or an officer above it. A node's own credential only forwards questions from above.
func (c Caller) supervises(it Item) bool {
	centre := c.state.CentreOf(it.Authority)
	if c.subject.Code == centre {
		return c.subject.Has(identity.Supervisor)
	}
	hasRole := c.atDesk() || c.subject.Has(identity.Supervisor) || c.subject.Has(identity.Centre)
	return hasRole && c.state.Divisions().Supervises(c.subject.Code, centre)
}

// owns reports the unit whose secret an item would be. The key of an archive's own unit is in the hands of an officer, so it counts only
// with a second person's approval.
func (c Caller) owns(it Item) bool {
	alone := c.purpose == Look && c.unit == registry.ArchiveUnit(c.subject.Code)
	return c.unit != "" && c.unit == it.Keeper && it.keeperReadsSecrets() && !alone
}
