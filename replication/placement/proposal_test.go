package placement

import (
	"slices"
	"testing"
)

func TestPropose(t *testing.T) {
	at := func(code, city string, latitude int32) Candidate {
		return Candidate{Centre: Centre{Code: code, City: city, LongitudeE6: 120e6, LatitudeE6: latitude}, Room: -1}
	}
	owner, city, neighbour := at("owner", "south", 28e6), at("city", "south", 28e6), at("neighbour", "south", 28e6)
	nextDoor, far := at("next door", "north", 28.2e6), at("far", "north", 30e6)
	silent, agreed := at("silent", "north", 31e6), far
	silent.Silent, agreed.Agreed = true, true

	for _, tt := range []struct {
		name        string
		has, others []Candidate
		want        []string
	}{
		{"a remote one, and the first of the others", nil, []Candidate{owner, city, neighbour, nextDoor, silent, far}, []string{"far", "city"}},
		{"enough copies where none is remote", nil, []Candidate{city, neighbour, nextDoor}, []string{"city", "neighbour"}},
		{"only what is missing", []Candidate{agreed}, []Candidate{far, neighbour, city}, []string{"neighbour"}},
		{"nobody to ask", nil, []Candidate{owner}, nil},
	} {
		s := Situation{Class: Class{Copies: 3, Remote: 1, DistanceKM: 50, OtherCity: true}, Owner: owner.Centre, OwnerThere: true, Candidates: tt.has}
		var got []string
		for _, c := range Propose(s, tt.others) {
			got = append(got, c.Code)
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s: Propose = %q; want %q", tt.name, got, tt.want)
		}
	}
}
