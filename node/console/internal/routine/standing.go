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
	Why         string // empty if it counts in full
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
		} else if slices.Contains([]string{"no_receipt", "behind", "shared", "drive", "old"}, code) {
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
	case because == "":
	case s.Why == "":
		s.Badge, s.Mood, s.Why = c.Text("standing.near"), look, c.Text("standing.near_because", s.Name, because)
	default:
		s.Why += c.Text("standing.nor_remote", because)
	}
	return s
}

// candidates returns how this centre's copies would count at each other centre, by class.
func (r *Request) candidates() ([]*nodepb.CopyStanding, error) {
	plan, err := r.Placement.Plan(r.Ctx, &nodepb.PlanRequest{Candidates: true})
	return plan.GetCandidates(), err
}

// prospect says how a copy of a class would count at a centre. Stricter classes follow where they differ.
func (r *Request) prospect(all []*nodepb.CopyStanding, centre, class string) (badge, why Cell) {
	of := func(x *nodepb.CopyStanding) bool {
		return x.GetCentre() == centre && x.GetClass() == cmp.Or(class, "standard")
	}
	x := first(all, of)
	if x == nil {
		return badge, why
	}
	s := StandingOf(r.Console, x)
	badge, why = Cell{Text: s.Badge, Mood: s.Mood}, text(cmp.Or(s.Why, r.Text("standing.would_count", s.Name)))
	for _, other := range all {
		if o := StandingOf(r.Console, other); class == "" && other.GetCentre() == centre && s.Why == "" && o.Why != "" {
			why.Note += r.Text("standing.in_class", r.class(other.GetClass()), o.Why)
		}
	}
	return badge, why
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
	unknown := v.GetLongitude() == 0 && v.GetLatitude() == 0 && !r.Post
	v.Longitude, v.Latitude = f.Decimal("longitude", v.GetLongitude(), -180, 180), f.Decimal("latitude", v.GetLatitude(), -90, 90)
	if f.Want(v.GetLongitude() != 0 || v.GetLatitude() != 0, "place.zero"); unknown {
		f.Fields[1].Value, f.Fields[2].Value = "", ""
	}
	v.HazardZone = f.Text("hazard_zone", v.GetHazardZone(), optional)
	if f.Submit = r.Text("place.save"); !f.Accepted() {
		return nil
	}
	return r.done(failure(r.Settings.Change(r.Ctx, &nodepb.ChangeSettingsRequest{Revision: revision, Values: v})))
}
