package verdict

import (
	"cmp"
	"slices"
	"strings"

	"dengbei/node/console/internal/widget"
	"dengbei/node/nodepb"
)

// Standing is in words whether a copy counts.
type Standing struct {
	Name, Badge string
	Mood        widget.Mood
	Why         string
}

// StandingOf words what the node has decided of a copy. Every page that speaks of a copy uses it.
func StandingOf(c Words, x *nodepb.CopyStanding) Standing {
	s := Standing{Name: cmp.Or(x.GetName(), c.Centre(x.GetCentre())), Badge: c.Text("standing.counts"), Mood: "good"}
	if x.GetKind() == "set" {
		s.Name = c.Text("offline.named", strings.ToUpper(x.GetName()))
	}
	if code := x.GetObstacle(); code != "" {
		s.Badge, s.Mood = c.Text("standing.not"), "bad"
		if slices.Contains([]string{"spare", "ended"}, code) {
			s.Mood = ""
		} else if slices.Contains([]string{"no_receipt", "behind", "seeding", "shared", "drive", "old"}, code) {
			s.Mood = "look"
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
		s.Badge, s.Mood, s.Why = c.Text("standing.near"), "look", c.Text("standing.near_because", s.Name, because)
	default:
		s.Why += c.Text("standing.nor_remote", because)
	}
	return s
}
