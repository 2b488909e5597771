package routine

import (
	"cmp"
	"slices"
	"strings"

	"dengbei/node/nodepb"
)

// Standing is in words whether a copy counts.
type Standing struct {
	Name, Badge string
	Mood        Mood
	Why         string
}

// StandingOf words what the node has decided of a copy. Every page that speaks of a copy uses it.
func StandingOf(c Console, x *nodepb.CopyStanding) Standing {
	s := Standing{Name: cmp.Or(x.GetName(), c.Centre(x.GetCentre())), Badge: c.Text("standing.counts"), Mood: good}
	if x.GetKind() == "set" {
		s.Name = c.Text("offline.named", x.GetName())
	}
	if code := x.GetObstacle(); code != "" {
		s.Badge, s.Mood = c.Text("standing.not"), bad
		if slices.Contains([]string{"spare", "ended"}, code) {
			s.Mood = ""
		} else if slices.Contains([]string{"no_receipt", "behind", "seeding", "shared", "drive", "old"}, code) {
			s.Mood = look
		}
		key := "obstacle." + x.GetKind() + "." + code
		if c.Text(key) == key {
			key = "obstacle." + code
		}
		s.Why = c.Text("standing.not_because", s.Name, c.Text(key, c.Centre(x.GetSharesWith())))
	}
	var near []string
	for _, code := range x.GetNear() {
		near = append(near, c.Text("near."+code, x.GetDistanceKm(), x.GetWantedKm()))
	}
	switch because := strings.Join(near, c.Text("standing.and")); {
	case because == "" && s.Why == "" && x.GetWantedKm() > 0:
		s.Why = c.Text("standing.remote", s.Name)
	case because == "":
	case s.Why == "":
		s.Badge, s.Mood, s.Why = c.Text("standing.near"), look, c.Text("standing.near_because", s.Name, because)
	default:
		s.Why += c.Text("standing.nor_remote", because)
	}
	return s
}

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
		standing := StandingOf(r.Console, x)
		why := text(standing.Why)
		for _, plan := range p.GetRepositories() {
			class := plan.GetClass().GetName()
			other := StandingOf(r.Console, p.at(partner.Value, class)).Why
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
