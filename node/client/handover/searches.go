package handover

import (
	"dengbei/node/nodepb"
	"dengbei/registry/papers/page"
)

// Searches returns an owner's searches for deleted content as a paper prints them.
func Searches(all []*nodepb.PlaceSearch) (searches page.Searches) {
	for _, s := range all {
		searches = append(searches, page.Search{
			Centre: s.GetCentre(), At: at(s.GetAtMillis()), Places: findings(s.GetPlaces()), Submissions: findings(s.GetSubmissions()),
		})
	}
	return searches
}

func findings(places []*nodepb.SearchedPlace) (all []page.Finding) {
	for _, p := range places {
		all = append(all, page.Finding{Name: p.GetName(), Outcome: p.GetOutcome()})
	}
	return all
}
