// Package placement chooses which centres keep the copies of a repository, and says why.
//
// It is a pure function of what the registry knows: every centre computes the same plan by itself, so nobody has to be there to decide.
// Among the centres with an agreement it takes those that meet the protection class (保护等级) best, and of these the ones to which the
// fewest bytes have to move. A copy that is not wanted any more stays until those that take its place are whole.
//
// Sizes are bytes. Every text is for people, in English.
package placement

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"math"
	"slices"
	"strings"
)

// Class is what a protection class asks for.
type Class struct {
	Name   string
	Copies int // whole copies in all, the owner's among them

	// Remote of the copies elsewhere survive what strikes the owner's whole area: they lie at least DistanceKM from it and, if asked for, in
	// other cities, and in hazard zones that neither the owner nor another one of them lies in.
	Remote     int
	DistanceKM int
	OtherCity  bool
	OtherZone  bool

	// Apart are the failure domains that no two copies may share. Copies that share one count as one place.
	Apart []Domain
}

// Domain names one kind of failure domain (失效域).
type Domain string

// The failure domains.
const (
	Site          Domain = "site"
	Power         Domain = "power"
	Array         Domain = "array"
	Administrator Domain = "administrator"
)

// Domains returns every failure domain.
func Domains() []Domain { return []Domain{Site, Power, Array, Administrator} }

// Centre is where a copy lies or could lie.
type Centre struct {
	Code        string
	City        string // code of its city
	LongitudeE6 int32  // micro-degrees; both 0 = not known
	LatitudeE6  int32
	Zone        string            // hazard zone; empty = not declared
	Domains     map[Domain]string // what it could fail together with; absent or empty = its own
}

// Candidate is a centre that has a copy, or that an agreement lets have one.
type Candidate struct {
	Centre
	Agreed    bool   // an agreement in force lets it keep the repository
	Sequence  uint64 // newest backup up to which it has confirmed to have all; 0 = none
	SizeBytes int64  // of the set then
	Room      int64  // for more; negative = not known
	Silent    bool   // nobody has heard of it for so long that it is given up, until it is back
	Doubted   bool   // it cannot show its copy: that counts for nothing, and is kept until others have all of it
	Draining  bool   // it takes nothing new on
}

// MediaHolder is an archive that keeps a copy on carriers. That counts towards the class like any other. But it lacks what has come since the
// last shipment, so nobody is let go for it who fetches within minutes.
type MediaHolder struct {
	Candidate
	Verified string // day of its oldest reading
	Fault    string // why its copy does not count; empty: it does
}

// Situation is what is known of one repository.
type Situation struct {
	Repository string
	Sequence   uint64 // newest backup
	SizeBytes  int64  // of the set then
	Class      Class
	Owner      Centre
	OwnerThere bool // its own copy counts
	Candidates []Candidate
	ByMedia    []MediaHolder
}

// Role is what a candidate is to a repository.
type Role string

// The roles.
const (
	Holds Role = "holds" // it keeps the repository, and fetches what is new
	Stays Role = "stays" // its copy counts until others make up for it
	Media Role = "media" // it keeps the repository on carriers
	Spare Role = "spare" // it is not needed, or cannot be
)

// Choice is what the plan makes of a candidate.
type Choice struct {
	Centre    string
	Role      Role
	Sequence  uint64 // up to which it has all
	MoveBytes int64  // that it has to fetch, about; 0 for a spare one
	Km        int    // from the owner; negative = not known
	Remote    bool
	Reason    string
}

// Lack is what a plan falls short of.
type Lack string

// What can be lacking.
const (
	LackCopies Lack = "copies" // whole copies
	LackPlaces Lack = "places" // copies that share nothing
	LackRemote Lack = "remote" // copies that are far enough away
	LackMedium Lack = "medium" // sets of carriers on another kind of medium
)

// Shortfall is one thing that no choice among the candidates can give.
type Shortfall struct {
	Lack       Lack
	Have, Want int
	Text       string
}

// Plan is who keeps a repository.
type Plan struct {
	Choices    []Choice // every candidate: first who holds, then who stays, by code
	Shortfalls []Shortfall
	Warnings   []string // of diversity that is none
	MoveBytes  int64    // in all
}

// Of returns what the plan makes of a centre.
func (p Plan) Of(centre string) Role {
	for _, c := range p.Choices {
		if c.Centre == centre {
			return c.Role
		}
	}
	return Spare
}

// maxLooked bounds the candidates that are combined. Of more, the nearest to done are taken, half of them remote if there are so many.
const maxLooked = 12

// MaxCopies is how many copies a class may ask for.
const MaxCopies = 6

// Make returns the plan for a situation. Equal situations give equal plans, whatever the order of the candidates.
func Make(s Situation) Plan {
	chosen := s.choose(s.Candidates)
	p := Plan{}
	holds, stays := map[string]bool{}, s.staying(chosen)
	for _, c := range chosen {
		holds[c.Code] = true
	}
	for _, c := range s.Candidates {
		x := Choice{Centre: c.Code, Role: Spare, Sequence: c.Sequence, Km: Distance(s.Owner, c.Centre), Remote: s.remote(c.Centre)}
		switch {
		case holds[c.Code]:
			x.Role, x.MoveBytes, x.Reason = Holds, s.missing(c), s.whyChosen(c)
			p.MoveBytes += x.MoveBytes
		case c.Doubted && !c.Silent && !s.madeUp(c, chosen):
			x.Role, x.Reason = Stays, "it has failed its audits: its copy does not count, and is audited on until others make up for it"
		case stays[c.Code]:
			x.Role, x.Reason = Stays, "its copy counts until others make up for it"
		default:
			x.Reason = s.whyNot(c, chosen)
		}
		p.Choices = append(p.Choices, x)
	}
	for _, h := range s.ByMedia {
		x := Choice{h.Code, Media, h.Sequence, s.missing(h.Candidate), Distance(s.Owner, h.Centre), s.remote(h.Centre), "on carriers that were read on " + h.Verified}
		if h.Fault != "" {
			x.Role, x.MoveBytes, x.Reason = Spare, 0, h.Fault
		}
		p.Choices = append(p.Choices, x)
	}
	chosen = s.withMedia(chosen)
	order := []Role{Holds, Stays, Media, Spare}
	slices.SortFunc(p.Choices, func(a, b Choice) int {
		return cmp.Or(cmp.Compare(slices.Index(order, a.Role), slices.Index(order, b.Role)), cmp.Compare(a.Centre, b.Centre))
	})
	p.Shortfalls, p.Warnings = s.shortfalls(chosen), s.warnings(chosen)
	return p
}

// Cures returns up to three centres without an agreement of which any one would bring the plan nearer to the class, the best first.
func Cures(s Situation, others []Candidate) []string {
	type cure struct {
		Candidate
		quality
	}
	now := s.quality(s.withMedia(s.choose(s.Candidates)))
	var found []cure
	for _, c := range others {
		c.Agreed = true
		with := slices.DeleteFunc(slices.Clone(s.Candidates), func(x Candidate) bool { return x.Code == c.Code })
		if q := s.quality(s.withMedia(s.choose(append(with, c)))); q.compare(now) > 0 {
			found = append(found, cure{c, q})
		}
	}
	slices.SortFunc(found, func(a, b cure) int { return cmp.Or(b.compare(a.quality), s.order(a.Candidate, b.Candidate)) })
	var out []string
	for _, c := range found[:min(len(found), 3)] {
		out = append(out, c.Code)
	}
	return out
}

// withMedia adds the copies on carriers that count. One archive has one copy, however that gets there.
func (s *Situation) withMedia(chosen []Candidate) []Candidate {
	all := slices.Clone(chosen)
	for _, h := range s.ByMedia {
		if h.Fault == "" && len(all) < maxLooked && !slices.ContainsFunc(all, func(c Candidate) bool { return c.Code == h.Code }) {
			all = append(all, h.Candidate)
		}
	}
	return all
}

// wanted is how many copies elsewhere the class asks for.
func (s *Situation) wanted() int {
	if s.OwnerThere {
		return max(s.Class.Copies-1, 0)
	}
	return s.Class.Copies
}

// missing is about how many bytes a candidate lacks.
func (s *Situation) missing(c Candidate) int64 {
	if c.Sequence >= s.Sequence {
		return 0
	}
	return max(s.SizeBytes-c.SizeBytes, 0)
}

// fits reports whether a candidate can be chosen.
func (s *Situation) fits(c Candidate) bool { return s.unfit(c) == "" }

// order sorts by what has to move, then by a lot that is drawn once for each repository and centre: so the load is spread, and who has begun
// to fetch is not passed over for another one.
func (s *Situation) order(a, b Candidate) int {
	lot := func(c Candidate) string {
		sum := sha256.Sum256([]byte(s.Repository + " " + c.Code))
		return string(sum[:])
	}
	return cmp.Or(cmp.Compare(s.missing(a), s.missing(b)), cmp.Compare(lot(a), lot(b)))
}

// quality is how near some copies are to the class; no part of it counts above what the class asks for.
type quality struct{ remote, places, copies int }

// compare puts first what outlives the loss of a whole area, then what shares nothing, then mere number.
func (q quality) compare(o quality) int {
	return cmp.Or(cmp.Compare(q.remote, o.remote), cmp.Compare(q.places, o.places), cmp.Compare(q.copies, o.copies))
}

func (s *Situation) quality(chosen []Candidate) quality {
	all := make([]Centre, 0, len(chosen)+1)
	if s.OwnerThere {
		all = append(all, s.Owner)
	}
	remote, zones := 0, map[string]bool{}
	for _, c := range chosen {
		all = append(all, c.Centre)
		if s.remote(c.Centre) && (!s.Class.OtherZone || !zones[c.Zone]) {
			zones[c.Zone] = true
			remote++
		}
	}
	return quality{min(remote, s.Class.Remote), min(s.places(all), s.Class.Copies), min(len(all), s.Class.Copies)}
}

// choose returns the candidates that hold the repository.
func (s *Situation) choose(candidates []Candidate) []Candidate {
	fit := slices.DeleteFunc(slices.Clone(candidates), func(c Candidate) bool { return !s.fits(c) })
	slices.SortFunc(fit, s.order)
	fit = s.narrow(fit)
	n := min(s.wanted(), len(fit), MaxCopies)
	if n == 0 {
		return nil
	}
	best := fit[:n]
	bestQuality, bestCost := s.quality(best), s.cost(best)
	ideal := quality{s.Class.Remote, s.Class.Copies, s.Class.Copies}
	if bestQuality == ideal {
		return best // nothing is nearer to done than these
	}
	picked := make([]Candidate, 0, n)
	var try func(from int, cost int64)
	try = func(from int, cost int64) {
		if bestQuality == ideal && cost >= bestCost {
			return
		}
		if len(picked) == n {
			q := s.quality(picked)
			if c := q.compare(bestQuality); c > 0 || c == 0 && cost < bestCost {
				best, bestQuality, bestCost = slices.Clone(picked), q, cost
			}
			return
		}
		for i := from; i <= len(fit)-(n-len(picked)); i++ {
			picked = append(picked, fit[i])
			try(i+1, cost+s.missing(fit[i]))
			picked = picked[:len(picked)-1]
		}
	}
	try(0, 0)
	return best
}

// narrow keeps what can be combined in a moment.
func (s *Situation) narrow(fit []Candidate) []Candidate {
	if len(fit) <= maxLooked {
		return fit
	}
	var near, far []Candidate
	for _, c := range fit {
		if s.remote(c.Centre) {
			far = append(far, c)
		} else {
			near = append(near, c)
		}
	}
	farther := min(len(far), max(maxLooked/2, maxLooked-len(near)))
	out := append(slices.Clone(far[:farther]), near[:maxLooked-farther]...)
	slices.SortFunc(out, s.order)
	return out
}

func (s *Situation) cost(chosen []Candidate) (total int64) {
	for _, c := range chosen {
		total += s.missing(c)
	}
	return total
}

// staying returns the copies that are not chosen and still count: without one of them some backup would have less of its class. They are let
// go one after the other, so that two do not rely on each other.
func (s *Situation) staying(chosen []Candidate) map[string]bool {
	var kept []Candidate // everything that is there
	var old []Candidate
	for _, c := range s.Candidates {
		if c.Sequence == 0 || c.Silent || c.Doubted {
			continue
		}
		kept = append(kept, c)
		if !slices.ContainsFunc(chosen, func(x Candidate) bool { return x.Code == c.Code }) {
			old = append(old, c)
		}
	}
	slices.SortFunc(old, func(a, b Candidate) int { return s.order(b, a) }) // who has least goes first
	out := map[string]bool{}
	for _, c := range old {
		without := slices.DeleteFunc(slices.Clone(kept), func(x Candidate) bool { return x.Code == c.Code })
		if len(kept) > maxLooked || s.needed(c, kept, without) {
			out[c.Code] = true
		} else {
			kept = without
		}
	}
	return out
}

// madeUp reports whether the chosen ones have all that a doubted copy should have, and would gain nothing by it if it were sound.
func (s *Situation) madeUp(c Candidate, chosen []Candidate) bool {
	whole := slices.DeleteFunc(slices.Clone(chosen), func(x Candidate) bool { return x.Sequence < c.Sequence })
	return s.quality(append(slices.Clone(whole), c)).compare(s.quality(whole)) <= 0
}

// needed reports whether a backup that c has would have less of its class without it.
func (s *Situation) needed(c Candidate, with, without []Candidate) bool {
	for _, x := range with {
		whole := func(all []Candidate) quality { // the quality of those that have this backup
			return s.quality(slices.DeleteFunc(slices.Clone(all), func(y Candidate) bool { return y.Sequence < x.Sequence }))
		}
		if x.Sequence <= c.Sequence && whole(with).compare(whole(without)) > 0 {
			return true
		}
	}
	return false
}

// remote reports whether a centre outlives what strikes the owner's area.
func (s *Situation) remote(c Centre) bool { return len(s.near(c)) == 0 }

// shared returns the failure domains that two centres have in common, of those that count.
func (s *Situation) shared(a, b Centre) (out []Domain) {
	for _, d := range s.Class.Apart {
		if v := a.Domains[d]; v != "" && v == b.Domains[d] {
			out = append(out, d)
		}
	}
	return out
}

// places returns how many of some centres share nothing with each other.
func (s *Situation) places(all []Centre) int {
	if len(all) == 0 {
		return 0
	}
	first, rest := all[0], all[1:]
	apart := slices.DeleteFunc(slices.Clone(rest), func(c Centre) bool { return len(s.shared(first, c)) > 0 })
	with := 1 + s.places(apart)
	if len(apart) == len(rest) {
		return with
	}
	return max(with, s.places(rest))
}

func (s *Situation) whyChosen(c Candidate) string {
	what := "it is to fetch all of it"
	switch {
	case c.Sequence >= s.Sequence:
		what = "it has all of it"
	case c.Sequence > 0:
		what = fmt.Sprintf("it has %d of %d backups, and fetches the rest", c.Sequence, s.Sequence)
	}
	if s.remote(c.Centre) {
		what += "; it is remote"
	}
	return what
}

func (s *Situation) whyNot(c Candidate, chosen []Candidate) string {
	switch s.unfit(c) {
	case "silent":
		return "it is silent and given up until it is back"
	case "doubted":
		return "it has failed its audits, and others have made up for it"
	case "ended":
		return "its agreement has ended"
	case "draining":
		return "it takes nothing new on"
	case "full":
		return fmt.Sprintf("it has room for %d MB, and would have to fetch %d MB", c.Room/1e6, s.missing(c)/1e6)
	}
	for _, x := range append([]Centre{s.Owner}, centres(chosen)...) {
		if d := s.shared(x, c.Centre); len(d) > 0 {
			return fmt.Sprintf("it shares %s with %s, and the two would count as one place", names(d), x.Code)
		}
	}
	return "others hold it, and nothing more has to move"
}

func (s *Situation) shortfalls(chosen []Candidate) (out []Shortfall) {
	k, q := s.Class, s.quality(chosen)
	if q.copies < k.Copies {
		out = append(out, Shortfall{LackCopies, q.copies, k.Copies, fmt.Sprintf("%d of %d copies, the owner's among them", q.copies, k.Copies)})
	}
	if q.places < q.copies {
		out = append(out, Shortfall{LackPlaces, q.places, k.Copies,
			fmt.Sprintf("the %d copies lie in %d places that can fail by themselves", q.copies, q.places)})
	}
	if q.remote < k.Remote {
		var far []string
		if k.DistanceKM > 0 {
			far = append(far, fmt.Sprintf("%d km away", k.DistanceKM))
		}
		if k.OtherCity {
			far = append(far, "in another city")
		}
		if k.OtherZone {
			far = append(far, "in another hazard zone")
		}
		out = append(out, Shortfall{LackRemote, q.remote, k.Remote,
			fmt.Sprintf("%d of %d copies that lie %s", q.remote, k.Remote, strings.Join(far, " and "))})
	}
	return out
}

// warnings name copies that look like two and can be lost as one, and what nobody can judge.
func (s *Situation) warnings(chosen []Candidate) (out []string) {
	all := append([]Centre{s.Owner}, centres(chosen)...)
	slices.SortFunc(all[1:], func(a, b Centre) int { return cmp.Compare(a.Code, b.Code) })
	for i, a := range all {
		for _, b := range all[i+1:] {
			if d := s.shared(a, b); len(d) > 0 {
				out = append(out, fmt.Sprintf("%s and %s have the same %s: what takes the one takes the other", a.Code, b.Code, names(d)))
			}
		}
	}
	for _, c := range all {
		if len(s.Class.Apart) > 0 && !slices.ContainsFunc(s.Class.Apart, func(d Domain) bool { return c.Domains[d] != "" }) {
			out = append(out, fmt.Sprintf("%s does not say what it could fail together with (failure_domain in its configuration)", c.Code))
		}
	}
	return out
}

func centres(list []Candidate) []Centre {
	out := make([]Centre, len(list))
	for i, c := range list {
		out[i] = c.Centre
	}
	return out
}

func names(list []Domain) string {
	out := make([]string, len(list))
	for i, d := range list {
		out[i] = string(d)
	}
	return strings.Join(out, " and ")
}

// Distance returns the whole kilometres between two centres along the ground, or −1 if the place of one is not known.
func Distance(a, b Centre) int {
	if !a.placed() || !b.placed() {
		return -1
	}
	const radius, unit = 6371.0, math.Pi / 180e6
	lat1, lat2 := float64(a.LatitudeE6)*unit, float64(b.LatitudeE6)*unit
	y, x := math.Sin((lat2-lat1)/2), math.Sin((float64(b.LongitudeE6)-float64(a.LongitudeE6))*unit/2)
	h := y*y + math.Cos(lat1)*math.Cos(lat2)*x*x
	return int(2 * radius * math.Asin(math.Sqrt(min(h, 1))))
}
