package centres

import (
	"slices"
	"strings"
	"time"

	"dengbei/node/internal/disaster/recovery"
	"dengbei/node/internal/store/assignment"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// lowerMembers returns the members below this centre, by code. One whose server is lost stays among them until it is replaced or removed.
func (w *Watch) lowerMembers() ([]*registrypb.Member, error) {
	state := w.c.Ledger.State()
	members, err := state.Members()
	if err != nil {
		return nil, err
	}
	awaited, err := state.BeingReplaced()
	if err != nil {
		return nil, err
	}

	members = slices.DeleteFunc(append(members, awaited...), func(m *registrypb.Member) bool {
		return !state.Divisions().Supervises(w.c.Node.Centre, m.GetCode())
	})
	slices.SortFunc(members, func(a, b *registrypb.Member) int { return strings.Compare(a.GetCode(), b.GetCode()) })
	return members, nil
}

// readRegistered returns an observation of each member that has only what the registry says.
func (w *Watch) readRegistered(members []*registrypb.Member) ([]observation, error) {
	if len(members) == 0 {
		return nil, nil
	}

	state := w.c.Ledger.State()
	facts, err := assignment.Read(&state.Reader)
	if err != nil {
		return nil, err
	}
	units, err := countUnits(state)
	if err != nil {
		return nil, err
	}

	var all []observation
	for _, m := range members {
		row := &nodepb.LowerCentre{Code: m.GetCode(), Name: state.Divisions().Name(m.GetCode())}
		row.DrillAtMillis, row.DrillResult, err = recovery.LastDrill(state, w.c.Keys, m.GetCode())
		if err == nil {
			err = w.fillCopies(row, facts)
		}
		if err != nil {
			return nil, message.New("about.centre", "centre", m.GetCode()).Wrap(err)
		}
		all = append(all, observation{Registered: row, Units: units[m.GetCode()]})
	}
	return all, nil
}

// countUnits returns how many units can submit at each centre.
func countUnits(state *registry.State) (map[string]uint32, error) {
	registrants, err := state.Registrants("")

	counts, now := map[string]uint32{}, time.Now().UnixMilli()
	for _, r := range registrants {
		ended := r.GetCredentialUntilMillis() != 0 && r.GetCredentialUntilMillis() <= now // also by a revocation
		hasCredential := len(r.GetCredentialSha256()) > 0 && !ended
		if hasCredential || len(r.GetBrowsers()) > 0 {
			counts[state.CentreOf(r.GetAuthority())]++
		}
	}
	return counts, err
}

func (w *Watch) fillCopies(row *nodepb.LowerCentre, facts *assignment.Facts) error {
	repositories, err := w.c.Ledger.State().Repositories(row.GetCode())
	if err != nil {
		return err
	}

	for _, r := range repositories {
		c, err := w.c.Offsite.Confirmed(facts, r)
		if err != nil {
			return err
		}
		if c.Wanted == 0 { // it is empty
			continue
		}

		if row.Repositories++; c.BelowClass {
			row.BelowClass++
		}
		lacksMore := int(c.Wanted)-int(c.Copies) > int(row.GetCopiesWanted())-int(row.GetCopies())
		if row.GetRepositories() == 1 || lacksMore {
			row.Copies, row.CopiesWanted = c.Copies, c.Wanted
		}
	}
	return nil
}
