package itemlist

import (
	"slices"

	"dengbei/registry/registrypb"
)

// History is what the registry knows of the corrections of a record's items. It takes no list to read, and outlasts a lost one.
type History struct {
	// By ordinal, the newest list that has:
	Corrected map[int]*registrypb.Corrections // changed the item
	Closed    map[int]*registrypb.Corrections // given it a stricter label or opinion
	Extended  map[int]*registrypb.Corrections // given it a longer term
}

// History returns that of the record at a position.
func (l *Lists) History(seq uint64) (History, error) {
	h := History{map[int]*registrypb.Corrections{}, map[int]*registrypb.Corrections{}, map[int]*registrypb.Corrections{}}
	all, err := l.ledger.State().CorrectionsOf(seq)
	for _, list := range slices.Backward(all) {
		note := func(newest map[int]*registrypb.Corrections, ordinals []uint32) {
			for _, ordinal := range ordinals {
				newest[int(ordinal)] = list
			}
		}
		note(h.Corrected, list.GetItems())
		note(h.Closed, list.GetClosed())
		note(h.Extended, list.GetExtended())
	}
	return h, err
}
