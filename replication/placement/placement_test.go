package placement

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// Places of the profession's real cities, in micro-degrees.
var places = map[string][2]int32{
	"330000": {120_153_000, 30_267_000}, "330100": {120_209_000, 30_246_000}, "330102": {120_170_000, 30_250_000}, "330200": {121_549_800, 29_868_400},
	"330300": {120_672_100, 28_000_600}, "330400": {120_750_900, 30_762_700}, "330500": {120_102_400, 30_867_200},
}

func centre(code string, shared ...string) Centre {
	at := places[code]
	c := Centre{Code: code, City: code[:4] + "00", LongitudeE6: at[0], LatitudeE6: at[1], Domains: map[Domain]string{}}
	for _, d := range Domains() {
		c.Domains[d] = code
	}
	for _, s := range shared {
		d, v, _ := strings.Cut(s, "=")
		c.Domains[Domain(d)] = v
	}
	return c
}

// has is a candidate under an agreement that has so many backups of 100 bytes each.
func has(code string, backups uint64, shared ...string) Candidate {
	return Candidate{Centre: centre(code, shared...), Agreed: true, Sequence: backups, SizeBytes: int64(backups) * 100, Room: -1}
}

func but(c Candidate, change func(*Candidate)) Candidate {
	change(&c)
	return c
}

func standard() Class {
	return Class{Name: "standard", Copies: 3, Remote: 1, DistanceKM: 50, OtherCity: true, Apart: Domains()}
}

// said is a plan in short: who holds, who stays, what is lacking, and what moves.
func said(p Plan) string {
	var out []string
	for _, c := range p.Choices {
		if c.Role != Spare {
			out = append(out, fmt.Sprintf("%s %s", c.Centre, c.Role))
		}
	}
	for _, l := range p.Shortfalls {
		out = append(out, fmt.Sprintf("%s %d/%d", l.Lack, l.Have, l.Want))
	}
	return strings.Join(append(out, fmt.Sprint(p.MoveBytes)), ", ")
}

func TestPlans(t *testing.T) {
	ended := func(c *Candidate) { c.Agreed = false }
	silent := func(c *Candidate) { c.Silent = true }
	doubted := func(c *Candidate) { c.Doubted = true }
	draining := func(c *Candidate) { c.Draining = true }
	for _, tt := range []struct {
		name       string
		change     func(*Situation)
		candidates []Candidate
		want       string
	}{
		{"who has it already goes on", nil, []Candidate{has("330100", 10), has("330200", 10), has("330300", 0)}, "330100 holds, 330200 holds, 0"},
		{"who fails its audits is made up for", nil, []Candidate{has("330100", 10), but(has("330200", 10), doubted), has("330300", 0)},
			"330100 holds, 330300 holds, 330200 stays, 1000"},
		{"and then let go", nil, []Candidate{has("330100", 10), but(has("330200", 10), doubted), has("330300", 10)}, "330100 holds, 330300 holds, 0"},
		{"without another it stays, and does not count", nil, []Candidate{has("330200", 10), but(has("330300", 10), doubted)},
			"330200 holds, 330300 stays, copies 2/3, 0"},
		{"nobody is let go for it", nil, []Candidate{but(has("330100", 10), ended), has("330200", 10), but(has("330300", 10), doubted)},
			"330200 holds, 330100 stays, 330300 stays, copies 2/3, 0"},
		{"who lacks least is first", nil, []Candidate{has("330100", 7), has("330200", 9), has("330300", 2)}, "330100 holds, 330200 holds, 400"},
		{"one has to be remote, whatever it costs", nil, []Candidate{has("330000", 10), has("330100", 10), has("330300", 0)},
			"330100 holds, 330300 holds, 330000 stays, 1000"},
		{"once that one is whole nobody else is needed", nil, []Candidate{has("330000", 10), has("330100", 10), has("330300", 10)},
			"330100 holds, 330300 holds, 0"},
		{"two on one disk array are one place", nil, []Candidate{has("330200", 10, "array=nas"), has("330300", 10, "array=nas"), has("330500", 0)},
			"330300 holds, 330500 holds, 330200 stays, 1000"},
		{"a copy with the owner's power feed is better than none", nil, []Candidate{has("330200", 10, "power=330102"), has("330300", 10)},
			"330200 holds, 330300 holds, places 2/3, 0"},
		{"an ended agreement: the old copy stays until the next is whole", nil,
			[]Candidate{but(has("330100", 10), ended), has("330200", 10), has("330300", 4)},
			"330200 holds, 330300 holds, 330100 stays, 600"},
		{"and goes then", nil, []Candidate{but(has("330100", 10), ended), has("330200", 10), has("330300", 10)}, "330200 holds, 330300 holds, 0"},
		{"it stays for good if nobody takes its place", nil, []Candidate{but(has("330200", 10), ended), has("330100", 10)},
			"330100 holds, 330200 stays, copies 2/3, remote 0/1, 0"},
		{"a silent holder is replaced", nil, []Candidate{but(has("330100", 10), silent), has("330200", 10), has("330300", 0)},
			"330200 holds, 330300 holds, 1000"},
		{"one that will be away keeps what it has", nil, []Candidate{but(has("330100", 10), draining), has("330200", 10), has("330300", 0)},
			"330100 holds, 330200 holds, 0"},
		{"and gets nothing new", nil, []Candidate{but(has("330100", 0), draining), has("330200", 10), has("330300", 0)},
			"330200 holds, 330300 holds, 1000"},
		{"without room nothing comes", nil, []Candidate{but(has("330100", 0), func(c *Candidate) { c.Room = 999 }), has("330200", 10), has("330300", 0)},
			"330200 holds, 330300 holds, 1000"},
		{"what it has needs no room", nil, []Candidate{but(has("330100", 9), func(c *Candidate) { c.Room = 100 }), has("330200", 10), has("330300", 0)},
			"330100 holds, 330200 holds, 100"},
		{"the owner is lost with its copy", func(s *Situation) { s.OwnerThere = false },
			[]Candidate{has("330100", 10), has("330200", 10), has("330300", 0)},
			"330100 holds, 330200 holds, 330300 holds, 1000"},
		{"nobody has agreed", nil, nil, "copies 1/3, remote 0/1, 0"},
		{"without coordinates nothing is remote", func(s *Situation) { s.Owner.LongitudeE6, s.Owner.LatitudeE6 = 0, 0 },
			[]Candidate{has("330100", 1), has("330200", 10)},
			"330100 holds, 330200 holds, remote 0/1, 900"},
		{"a hazard zone that is not declared proves nothing", func(s *Situation) { s.Class.OtherZone = true },
			[]Candidate{has("330100", 10), has("330200", 10)},
			"330100 holds, 330200 holds, remote 0/1, 0"},
		{"remote copies lie in zones of their own", func(s *Situation) { s.Class.OtherZone, s.Class.Remote, s.Owner.Zone = true, 2, "钱塘江" }, []Candidate{
			but(has("330200", 10), func(c *Candidate) { c.Zone = "甬江" }), but(has("330400", 10), func(c *Candidate) { c.Zone = "甬江" }),
			but(has("330300", 0), func(c *Candidate) { c.Zone = "瓯江" })}, "330300 holds, 330400 holds, 330200 stays, 1000"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := Situation{Repository: "330102-standard-1", Sequence: 10, SizeBytes: 1000, Class: standard(), Owner: centre("330102"),
				OwnerThere: true, Candidates: tt.candidates}
			if tt.change != nil {
				tt.change(&s)
			}
			p := Make(s)
			if got := said(p); got != tt.want {
				t.Errorf("%s; want %s", got, tt.want)
			}
			for _, c := range p.Choices {
				if c.Reason == "" {
					t.Errorf("%s is %s without a reason", c.Centre, c.Role)
				}
			}
		})
	}
}

func TestWarnings(t *testing.T) {
	s := Situation{Sequence: 1, SizeBytes: 100, Class: standard(), Owner: centre("330102", "administrator=one office"),
		OwnerThere: true, Candidates: []Candidate{
			has("330200", 1, "array=nas", "site=cellar"), has("330300", 1, "array=nas", "site=cellar", "administrator=one office")}}
	s.Candidates = append(s.Candidates, but(has("330400", 0), func(c *Candidate) { c.Domains = nil }))
	s.Class.Copies = 4
	got := strings.Join(Make(s).Warnings, "\n")
	for _, want := range []string{"330102 and 330300 have the same administrator", "330200 and 330300 have the same site and array",
		"330400 does not say"} {
		if !strings.Contains(got, want) {
			t.Errorf("warnings %q; want %q", got, want)
		}
	}
}

func TestCures(t *testing.T) {
	s := Situation{Repository: "r", Sequence: 1, SizeBytes: 100, Class: standard(), Owner: centre("330102"),
		OwnerThere: true, Candidates: []Candidate{has("330000", 1), has("330100", 1)}}
	others := []Candidate{has("330500", 0, "power=330102"), has("330300", 0), has("330102", 0)}
	if got := Cures(s, others); !slices.Equal(got, []string{"330300", "330500"}) {
		t.Errorf("cures %v; want the one that shares nothing, then the one that is remote at least", got)
	}
	s.Candidates = append(s.Candidates, others[1])
	if got := Cures(s, others[:1]); len(got) > 0 {
		t.Errorf("cures %v of a plan that lacks nothing", got)
	}
}

func TestDistance(t *testing.T) {
	// As the profession's own table has them: 衢州–舟山 335 km, 温州–湖州 323 km.
	for _, tt := range []struct {
		a, b [2]int32
		want int
	}{{[2]int32{118_872_600, 28_941_700}, [2]int32{122_106_900, 30_016_000}, 335}, {places["330300"], places["330500"], 323},
		{places["330300"], [2]int32{}, -1}} {
		got := Distance(Centre{LongitudeE6: tt.a[0], LatitudeE6: tt.a[1]}, Centre{LongitudeE6: tt.b[0], LatitudeE6: tt.b[1]})
		if got < tt.want-1 || got > tt.want+1 {
			t.Errorf("distance %d km; want %d", got, tt.want)
		}
	}
}

// draw makes any situation, most with false diversity.
func draw(t *rapid.T) Situation {
	codes := slices.Sorted(maps.Keys(places))
	few := func(name string, n int) string {
		return []string{"", "a", "b", "c", "d"}[rapid.IntRange(0, n).Draw(t, name)]
	}
	at := func(code string) Centre {
		c := centre(code)
		c.Zone = few("zone", 3)
		for _, d := range Domains() {
			c.Domains[d] = few(string(d), 4)
		}
		return c
	}
	s := Situation{Repository: "r", Sequence: 5, SizeBytes: 500, Owner: at("330102"), OwnerThere: rapid.Bool().Draw(t, "there"), Class: Class{
		Copies: rapid.IntRange(1, 4).Draw(t, "copies"), Remote: rapid.IntRange(0, 2).Draw(t, "remote"),
		DistanceKM: rapid.SampledFrom([]int{0, 50, 200}).Draw(t, "km"),
		OtherCity:  rapid.Bool().Draw(t, "city"), OtherZone: rapid.Bool().Draw(t, "other zone"),
		Apart: rapid.SliceOfDistinct(rapid.SampledFrom(Domains()), rapid.ID).Draw(t, "apart"),
	}}
	for _, code := range codes {
		if code == "330102" || rapid.IntRange(0, 3).Draw(t, "absent") == 0 {
			continue
		}
		n := uint64(rapid.IntRange(0, 5).Draw(t, "has"))
		s.Candidates = append(s.Candidates, Candidate{Centre: at(code), Sequence: n, SizeBytes: int64(n) * 100,
			Agreed: rapid.IntRange(0, 4).Draw(t, "agreed") > 0,
			Room:   rapid.SampledFrom([]int64{-1, 0, 250}).Draw(t, "room"),
			Silent: rapid.IntRange(0, 5).Draw(t, "silent") == 0, Draining: rapid.IntRange(0, 5).Draw(t, "draining") == 0})
	}
	return s
}

// Whatever the situation, no other choice is nearer to the class, and none that is as near moves fewer bytes.
func TestNoChoiceIsBetter(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := draw(t)
		p := Make(s)
		var held []Candidate
		for _, c := range s.Candidates {
			if p.Of(c.Code) == Holds {
				held = append(held, c)
				if !s.fits(c) {
					t.Fatalf("%s holds and cannot", c.Code)
				}
			}
		}
		if len(held) > s.wanted() {
			t.Fatalf("%d hold; the class wants %d", len(held), s.wanted())
		}
		for set := range 1 << len(s.Candidates) {
			var other []Candidate
			for i, c := range s.Candidates {
				if set>>i&1 == 1 && s.fits(c) {
					other = append(other, c)
				}
			}
			if len(other) > s.wanted() {
				continue
			}
			if d := s.quality(other).compare(s.quality(held)); d > 0 || d == 0 && s.cost(other) < p.MoveBytes {
				t.Fatalf("%s; better is %v", said(p), centres(other))
			}
		}
	})
}

// Every centre has to come to the same plan.
func TestPlanDependsOnNoOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := draw(t)
		want := fmt.Sprint(Make(s))
		s.Candidates = rapid.Permutation(s.Candidates).Draw(t, "order")
		if got := fmt.Sprint(Make(s)); got != want {
			t.Fatalf("%s; want %s", got, want)
		}
	})
}

// What is let go takes no backup below what it had of its class.
func TestNoBackupLosesByThePlan(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := draw(t)
		p := Make(s)
		for backup := uint64(1); backup <= s.Sequence; backup++ {
			var before, after []Candidate
			for _, c := range s.Candidates {
				if c.Sequence < backup || c.Silent {
					continue
				}
				before = append(before, c)
				if p.Of(c.Code) != Spare {
					after = append(after, c)
				}
			}
			if s.quality(after).compare(s.quality(before)) < 0 {
				t.Fatalf("backup %d had %v, and has %v: %s", backup, s.quality(before), s.quality(after), said(p))
			}
		}
	})
}

// One centre after the other fetches what the plan asks for: it comes to an end, nobody fetches anything twice, and little more than the
// least moves.
func TestPlanComesToRest(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := draw(t)
		first, moved := Make(s), int64(0)
		for range 2*len(s.Candidates) + 1 {
			p := Make(s)
			if p.MoveBytes == 0 && !slices.ContainsFunc(p.Choices, func(c Choice) bool { return c.Role == Holds && c.Sequence < s.Sequence }) {
				if moved != first.MoveBytes {
					t.Fatalf("%d bytes moved; the first plan was to move %d", moved, first.MoveBytes)
				}
				return
			}
			for i, c := range s.Candidates {
				if p.Of(c.Code) == Holds && c.Sequence < s.Sequence {
					moved += s.missing(c)
					s.Candidates[i].Sequence, s.Candidates[i].SizeBytes = s.Sequence, s.SizeBytes
					break
				}
			}
		}
		t.Fatal("it never does")
	})
}
