package placement

import (
	"fmt"
	"testing"
)

func TestObstacles(t *testing.T) {
	unplaced := func(c *Candidate) { c.LongitudeE6, c.LatitudeE6 = 0, 0 }
	inZone := func(code, zone string) Candidate { return but(has(code, 1), func(c *Candidate) { c.Zone = zone }) }
	for _, tt := range []struct {
		name        string
		zones       bool
		owner, give Candidate
		others      []Centre
		want        string
	}{
		{"far away", false, has("330102", 1), has("330200", 1), nil, "//[]"},
		{"next door", false, has("330102", 1), has("330100", 1), nil, "//[same_city too_near]"},
		{"the owner has no coordinates", false, but(has("330102", 1), unplaced), has("330100", 1), nil, "//[same_city own_place]"},
		{"the holder has none", false, has("330102", 1), but(has("330200", 1), unplaced), nil, "//[place]"},
		{"one array", false, has("330102", 1), has("330200", 1, "array=a"), []Centre{centre("330300", "array=a")}, "/330300/[]"},
		{"no room", false, has("330102", 1), but(has("330200", 0), func(c *Candidate) { c.Room = 99 }), nil, "full//[]"},
		{"no zones", true, has("330102", 1), has("330200", 1), nil, "//[own_zone zone]"},
		{"the owner's zone", true, inZone("330102", "a"), inZone("330200", "a"), nil, "//[same_zone]"},
		{"another holder's zone", true, inZone("330102", "a"), inZone("330200", "b"), []Centre{inZone("330300", "b").Centre}, "//[zone_taken]"},
	} {
		s := Situation{Sequence: 1, SizeBytes: 100, Class: standard(), Owner: tt.owner.Centre}
		s.Class.OtherZone = tt.zones
		unfit, with, near := s.Obstacles(tt.give, tt.others)
		if got := fmt.Sprintf("%s/%s/%v", unfit, with, near); got != tt.want {
			t.Errorf("%s: %s; want %s", tt.name, got, tt.want)
		}
	}
}
