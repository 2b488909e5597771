package routine

import (
	"cmp"
	"slices"
	"strings"

	"dengbei/node/console/internal/verdict"
	"dengbei/node/nodepb"
)

// prospects are how this centre's copies would count at each other centre.
type prospects struct{ *nodepb.PlanReply }

func (r *Request) prospects() (prospects, error) {
	plan, err := r.Placement.Plan(r.Ctx, &nodepb.PlanRequest{Candidates: true})
	return prospects{plan}, err
}

// at returns nil for a centre that is no member. No class stands for the standard one.
func (p prospects) at(centre, class string) *nodepb.CopyStanding {
	return first(p.GetCandidates(), func(x *nodepb.CopyStanding) bool {
		return x.GetCentre() == centre && x.GetClass() == cmp.Or(class, "standard")
	})
}

// maxCandidateRows keeps the form in sight. Of more centres, each choice has the sentence itself.
const maxCandidateRows = 8

// show says beside each partner how a copy of the standard class would count there, and of the other classes that this centre has records of.
func (p prospects) show(r *Request, partners []Choice) {
	s := &Section{}
	if len(partners) <= maxCandidateRows {
		s = r.table("", "", "field.partner", "copies.counts", "copies.why")
	}
	for i, partner := range partners {
		x := p.at(partner.Value, "")
		if x == nil {
			continue
		}
		standing := verdict.StandingOf(r.Console, x)
		why := text(standing.Why)
		for _, plan := range p.GetRepositories() {
			class := plan.GetClass().GetName()
			other := verdict.StandingOf(r.Console, p.at(partner.Value, class)).Why
			if note := r.Text("standing.in_class", r.class(class), other); other != why.Text && !strings.Contains(why.Note, note) {
				why.Note += note
			}
		}
		s.row(text(partner.Text), Cell{Text: standing.Badge, Mood: standing.Mood}, why)
		if partners[i].Text += " · " + standing.Badge; len(partners) > maxCandidateRows {
			partners[i].Text = cmp.Or(why.Text, partners[i].Text)
		}
		if slices.Contains(x.GetNear(), "own_place") {
			s.Actions = r.links("", "copies/place")
		}
	}
}

// setPlace has the settings on which it depends whether a copy is remote. They take effect at once.
func setPlace(r *Request) error {
	s, f, revision, err := r.settingsForm()
	if err != nil {
		return err
	}
	v := s.GetValues()
	if v == nil {
		return r.refuse("settings.read_only")
	}
	v.Longitude, v.Latitude = f.Coordinates(v.GetLongitude(), v.GetLatitude(), required)
	f.Want(v.GetLongitude() != 0 || v.GetLatitude() != 0, "place.zero")
	v.HazardZone = f.Text("hazard_zone", v.GetHazardZone(), optional)
	if f.Submit = r.Text("place.save"); !f.Accepted() {
		return nil
	}
	return r.done(failure(r.Settings.Change(r.Ctx, &nodepb.ChangeSettingsRequest{Revision: revision, Values: v})))
}
