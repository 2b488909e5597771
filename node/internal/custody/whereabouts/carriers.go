package whereabouts

import (
	"cmp"
	"slices"
	"strings"

	"dengbei/node/internal/network/offsite"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/replication/carrier"
)

// Carriers says what people have registered about the media of some orders. It names them by the numbers that commands take today.
type Carriers struct {
	Left      []string          // to be destroyed
	Places    map[string]string // of Left, when they were listed
	Destroyed []*nodepb.CarrierDestruction
	GivenUp   []string // without witnesses
	Notes     []*nodepb.CarrierNote
}

// Carriers looks the listed media of an order up in the centre's inventory. One that is not in it counts as left.
func (s *Service) Carriers(facts *Facts, inventory *carrier.Inventory) Carriers {
	reported := map[string]*carrier.Entry{}
	for _, e := range inventory.Entries() {
		reported[s.identity(e)] = e
	}

	all := Carriers{Places: map[string]string{}}
	for _, m := range facts.Media {
		e := cmp.Or(reported[m.identity], &carrier.Entry{Carrier: carrier.Carrier{Number: m.Number}})
		if note := noteOn(m, e.Number); note != nil {
			all.Notes = append(all.Notes, note)
		}

		switch {
		case e.Gone && e.Destruction != nil:
			all.Destroyed = append(all.Destroyed, offsite.DestructionOf(e))
		case m.Finding == Cleared:
		case e.Gone:
			all.GivenUp = append(all.GivenUp, e.Number)
		default:
			all.Left, all.Places[e.Number] = append(all.Left, e.Number), m.Place
		}
	}
	return all
}

// noteOn returns what a paper has to add about a medium that has some number today, or nil.
func noteOn(m Medium, number string) *nodepb.CarrierNote {
	if m.FoundAtMillis == 0 && m.Finding == Has && m.Number == number {
		return nil
	}

	note := &nodepb.CarrierNote{Number: number, FoundAtMillis: m.FoundAtMillis, Uncertain: m.Finding == MayHave, ClearedAtMillis: m.ClearedAtMillis}
	if m.Number != number {
		note.ListedAs = m.Number
	}
	return note
}

// Reminder asks people to destroy some carriers, and says which of them are not known to have the content.
func Reminder(left []string, notes []*nodepb.CarrierNote) *message.Message {
	uncertain := uncertainOf(left, notes)
	if len(uncertain) == 0 {
		return message.New("due.carrier_disposal", "carriers", strings.Join(left, ", "))
	}
	return message.New("due.carrier_uncertain", "carriers", strings.Join(left, ", "), "uncertain", strings.Join(uncertain, ", "))
}

func uncertainOf(left []string, notes []*nodepb.CarrierNote) (numbers []string) {
	for _, n := range notes {
		if n.GetUncertain() && slices.Contains(left, n.GetNumber()) {
			numbers = append(numbers, n.GetNumber())
		}
	}
	return numbers
}
