//go:build e2e && linux

package simulation

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// The centres. The county and the district have units; the others hold copies or only vote.
const (
	province = "330000"
	hangzhou = "330100"
	shaoxing = "330600"
	ningbo   = "330200" // above the county and the district
	county   = "330282"
	district = "330205" // takes over the county
	wenzhou  = "330300" // joins later
)

// foundingCodes are the centres that a network can begin with, in the order in which owners choose their holders.
var foundingCodes = []string{province, hangzhou, shaoxing, ningbo, district, county}

// layout is how a network is founded.
type layout struct {
	codes  []string // the first founds it and has the CA
	voters int      // so many of the first codes vote
	small  bool     // each centre with units has a staff of two
	guard  bool     // and the deletion guard
}

// usualLayout is that of a history which names none.
func usualLayout() layout {
	return layout{codes: []string{province, hangzhou, ningbo, county, district}, voters: 3}
}

func randomLayout(seed uint64) layout {
	random := rand.New(rand.NewPCG(seed, 1))
	shuffled := func(codes []string) []string {
		random.Shuffle(len(codes), func(i, j int) { codes[i], codes[j] = codes[j], codes[i] })
		return codes
	}

	others := shuffled(filter(foundingCodes, func(code string) bool { return code != county }))
	codes := shuffled(append(others[:random.IntN(len(foundingCodes))], county))

	// Most networks follow the advice to have three voters.
	voters := []int{1, 2, 3, 3, 3, 5}[random.IntN(6)]
	l := layout{codes: codes, voters: min(voters, len(codes)), small: random.IntN(2) == 0, guard: random.IntN(2) == 0}

	// The console proposes two counties with one voter, which the draws above seldom give.
	if random.IntN(6) == 0 {
		l.codes, l.voters = shuffled([]string{county, district}), 1
	}
	return l
}

// layoutOf is [randomLayout], but with pairs an even seed gives two counties of two people each.
func layoutOf(seed uint64, pairs bool) layout {
	l := randomLayout(seed)
	if pairs && seed%2 == 0 {
		l.codes, l.voters, l.small = []string{county, district}, 1, true
		if seed%4 == 0 { // the other one founds the network
			slices.Reverse(l.codes)
		}
	}
	return l
}

// String gives a word such as @330282v,330200,small,guard, where v marks a voter.
func (l layout) String() string {
	words := slices.Clone(l.codes)
	for i := range l.voters {
		words[i] += "v"
	}
	if l.small {
		words = append(words, "small")
	}
	if l.guard {
		words = append(words, "guard")
	}
	return "@" + strings.Join(words, ",")
}

func parseLayout(text string) (l layout, _ error) {
	for word := range strings.SplitSeq(strings.TrimPrefix(text, "@"), ",") {
		code, votes := strings.CutSuffix(word, "v")
		switch {
		case word == "small":
			l.small = true
		case word == "guard":
			l.guard = true
		case !slices.Contains(foundingCodes, code) || slices.Contains(l.codes, code):
			return l, fmt.Errorf("%q in %s: want small, guard, or each of %v at most once", word, text, foundingCodes)
		case votes && l.voters < len(l.codes):
			return l, fmt.Errorf("%s: the voters must come first", text)
		case votes:
			l.voters++
			fallthrough
		default:
			l.codes = append(l.codes, code)
		}
	}

	if l.voters == 0 || !slices.Contains(l.codes, county) {
		return l, fmt.Errorf("%s: want a voter, and the county %s", text, county)
	}
	return l, nil
}

func TestLayouts(t *testing.T) {
	sizes, pairs := map[int]bool{}, 0
	for seed := range uint64(100) {
		l := randomLayout(seed)
		sizes[len(l.codes)] = true
		if len(l.codes) == 2 && l.voters == 1 && slices.Contains(l.codes, district) {
			pairs++
		}
		if back, err := parseLayout(l.String()); err != nil || back.String() != l.String() {
			t.Errorf("%s is read as %s: %v", l, back, err)
		}
	}
	if got := slices.Sorted(maps.Keys(sizes)); !slices.Equal(got, []int{1, 2, 3, 4, 5, 6}) {
		t.Errorf("networks have %v centres", got)
	}
	if pairs < 10 {
		t.Errorf("%d of 100 networks are two counties with one voter; want at least 10", pairs)
	}

	for _, text := range []string{"@", "@330282", "@330000v", "@330282,330000v", "@330282v,330282", "@330282v,large"} {
		if _, err := parseLayout(text); err == nil {
			t.Errorf("%s is accepted", text)
		}
	}
}
