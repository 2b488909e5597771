// Package scheduling orders a centre's work by the scope of the registrant that it is for.
package scheduling

import (
	"slices"

	"dengbei/node/internal/trust/ledger"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// Priority is the order in which work is done for the units of this centre: see [registry.Scope.Turn]. Every queue asks here.
type Priority struct {
	ledger *ledger.Ledger
	scopes map[string]registry.Scope // by registrant, as they were when first asked for
}

// NewPriority returns the order of registrants as the registry has it now.
func NewPriority(l *ledger.Ledger) Priority { return Priority{l, map[string]registry.Scope{}} }

// Scope returns the scope of a registrant.
func (t Priority) Scope(registrant string) registry.Scope {
	scope, ok := t.scopes[registrant]
	if !ok {
		scope = registry.GovUnit // as for one that nobody has entered
		if u, err := t.ledger.State().Unit(registrant); err == nil {
			scope = registry.Scope(u.GetScope())
		}
		t.scopes[registrant] = scope
	}
	return scope
}

// Place returns where a submission stands.
func (t Priority) Place(s *intake.Summary) intake.Place {
	p := s.Place()
	p.ReceivedAt = t.Scope(s.Registrant).Turn(p.ReceivedAt)
	return p
}

// Sort puts first what is to be done first.
func (t Priority) Sort(all []intake.Summary) {
	slices.SortFunc(all, func(a, b intake.Summary) int { return t.Place(&a).Compare(t.Place(&b)) })
}

// MostUrgent returns the most urgent scope among those whose records some manifests bring. What is not said comes last.
func MostUrgent(manifests []*registrypb.Manifest) registry.Scope {
	var out registry.Scope
	for _, m := range manifests {
		if s := registry.Scope(m.GetScope()); s.Priority() < out.Priority() {
			out = s
		}
	}
	return out
}
