package placement

import "slices"

// Obstacles says by codes what the rules hold against a copy at a candidate, beside the owner's and those at others that count already.
//
// unfit is why it cannot be chosen: silent, doubted, ended, draining or full. sharesWith is the code of a centre with which it counts as one
// place. near is why it is not remote: same_city, too_near, own_place or place (the owner's or its own is not declared), same_zone, own_zone,
// zone, or zone_taken (by another remote copy).
func (s *Situation) Obstacles(c Candidate, others []Centre) (unfit, sharesWith string, near []string) {
	all := append([]Centre{s.Owner}, others...)
	i := slices.IndexFunc(all, func(x Centre) bool { return len(s.shared(x, c.Centre)) > 0 })
	if i >= 0 {
		sharesWith = all[i].Code
	}
	taken := s.Class.OtherZone && slices.ContainsFunc(others, func(x Centre) bool { return x.Zone == c.Zone && s.remote(x) })
	if near = s.near(c.Centre); near == nil && taken {
		near = []string{"zone_taken"}
	}
	return s.unfit(c), sharesWith, near
}

func (s *Situation) unfit(c Candidate) string {
	switch {
	case c.Silent:
		return "silent"
	case c.Doubted:
		return "doubted"
	case !c.Agreed:
		return "ended"
	case c.Draining && c.Sequence == 0:
		return "draining"
	case c.Room >= 0 && s.missing(c) > c.Room:
		return "full"
	}
	return ""
}

// near returns why a centre is not remote. What is not declared proves nothing.
func (s *Situation) near(c Centre) (why []string) {
	add := func(holds bool, code string) {
		if holds {
			why = append(why, code)
		}
	}
	add(s.Class.OtherCity && c.City == s.Owner.City, "same_city")
	if s.Class.DistanceKM > 0 {
		km := Distance(s.Owner, c)
		add(0 <= km && km < s.Class.DistanceKM, "too_near")
		add(!s.Owner.placed(), "own_place")
		add(!c.placed(), "place")
	}
	if s.Class.OtherZone {
		add(c.Zone != "" && c.Zone == s.Owner.Zone, "same_zone")
		add(s.Owner.Zone == "", "own_zone")
		add(c.Zone == "", "zone")
	}
	return why
}

func (c Centre) placed() bool { return c.LongitudeE6 != 0 || c.LatitudeE6 != 0 }
