package setup

import (
	"cmp"
	"strings"

	"dengbei/node/config"
	"dengbei/node/internal/host/areacode"
	"dengbei/registry"
)

// unlisted is a founder's division that the list lacks. It lies in the one chosen from the list, directly or through a city.
type unlisted struct {
	Code     string `json:"code"`
	Name     string `json:"name"`
	City     string `json:"city,omitempty"`
	CityName string `json:"city_name,omitempty"`
}

// mostCandidates bounds the divisions that a problem offers.
const mostCandidates = 12

func fullNames(divisions []registry.Division) (names []string) {
	for _, d := range divisions {
		if d.InUse() {
			names = append(names, areacode.Country().FullName(d.Code))
		}
	}
	return names
}

// chosenDivision returns the one division that a text names. It guesses nothing, for the code stays for ever.
func chosenDivision(text string) (registry.Division, error) {
	named, candidates := areacode.Find(text)
	key := "problem.division"
	if len(named) == 1 {
		return named[0], nil
	} else if len(named) > 1 {
		key, candidates = "problem.ambiguous", named
	}
	return registry.Division{}, &problem{Key: key, Value: text, Candidates: fullNames(candidates[:min(len(candidates), mostCandidates)])}
}

// locate finds a founder's code, and what enters its division in the network's table.
func (p *plan) locate() error {
	d, err := chosenDivision(p.Form.Division)
	if err != nil {
		return err
	}
	name, parent, parentName := areacode.Entry(registry.BuiltinDivisions(), d.Code)
	u := p.Form.Unlisted
	if u == (unlisted{}) {
		p.Code, p.Division = d.Code, config.Division{Name: name, Parent: parent, ParentName: parentName}
		return nil
	}
	p.Code, p.Division = u.Code, config.Division{Name: u.Name, Parent: cmp.Or(u.City, d.Code), ParentName: cmp.Or(u.CityName, name)}
	if _, err := registry.FoundingDivisions(u.Code, u.Name, p.Division.Parent, p.Division.ParentName); err != nil {
		return &problem{Key: "problem.unlisted", Value: u.Code + " " + u.Name, Detail: err.Error()}
	}
	inCounty := name != "" && d.Level == registry.LevelCounty // which would be entered as a city
	if (u.City == "") != (u.CityName == "") || !strings.HasPrefix(u.Code, d.Code[:2]) || inCounty {
		return &problem{Key: "problem.unlisted", Value: u.Code + " " + u.Name}
	}
	return nil
}

// proposeNames gives the institutions that were left unnamed their usual names, which the recovery sheet has compared with the seals. A
// district's follow its city's, for many cities have one of the same name. A lost centre's come back with it, and are not guessed.
func (p *plan) proposeNames() {
	d, err := areacode.Country().Of(p.Code)
	if err != nil || p.Form.Way == wayRecover || p.Form.Unlisted != (unlisted{}) {
		return
	}
	if above := areacode.Country().Name(d.Parent); strings.HasSuffix(d.Name, "区") && strings.HasSuffix(above, "市") {
		d.Name = above + d.Name
	}
	p.Form.Authority, p.Form.Archive = cmp.Or(p.Form.Authority, d.Name+"档案局"), cmp.Or(p.Form.Archive, d.Name+"档案馆")
}
