package page

import (
	"slices"
	"strings"
	"time"
)

// Medium is a carrier on the paper about a deletion.
type Medium struct {
	Number  string // as it was when the carrier was listed
	Present string // its number since a merger; empty if that is the same
	Place   string

	FoundAt     time.Time // zero: it was listed from the start
	Uncertain   bool      // it may have the content
	ClearedAt   time.Time // when it turned out not to have it
	Destruction *Destruction
}

// Destruction is what two witnesses have stated about a carrier.
type Destruction struct {
	Method, By string
	ByName     string // of that officer then; empty if it is not known
	Witnesses  []string
	At         time.Time
	Lost       bool // it could not be found
}

// Left reports whether people still have to destroy the medium.
func (m Medium) Left() bool { return m.Destruction == nil && m.ClearedAt.IsZero() }

// Remark says when the medium was added to the paper, and what is known of its content. It is empty for most.
func (m Medium) Remark(lang string) string {
	t := laterTexts(lang)
	var parts []string
	if !m.FoundAt.IsZero() {
		parts = append(parts, t.T("medium.found", "time", t.At(m.FoundAt)))
	}
	if !m.ClearedAt.IsZero() {
		parts = append(parts, t.T("medium.cleared", "time", t.At(m.ClearedAt)))
	} else if m.Uncertain {
		parts = append(parts, t.T("medium.uncertain"))
	}
	return strings.Join(parts, " ")
}

// Media are the carriers of one paper or order.
type Media []Medium

// Remain reports whether one of them is left, or was lost.
func (all Media) Remain() bool {
	return slices.ContainsFunc(all, func(m Medium) bool {
		lost := m.Destruction != nil && m.Destruction.Lost
		return m.Left() || lost
	})
}

// Later gives the present numbers of those that a merger has renumbered.
func (all Media) Later() (later Later) {
	for _, m := range all {
		if m.Present != "" {
			later = append(later, Event{Kind: "renumbered", Subject: m.Number, Detail: m.Present})
		}
	}
	return later
}
