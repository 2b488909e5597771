package verdict

import (
	"slices"

	"dengbei/node/nodepb"
)

// OffsiteCopy is what another centre has of a repository.
type OffsiteCopy struct {
	*nodepb.OffsiteCopy
	Holder *nodepb.Holder // nil before its first receipt
}

// Left is in how many seconds it will be whole; 0 if nobody can say.
func (c OffsiteCopy) Left() float64 {
	if p := c.GetProgress(); p.GetState() == "fetching" && p.GetBytesPerSecond() > 0 {
		return float64(p.GetLeftBytes()) / float64(p.GetBytesPerSecond())
	}
	return 0
}

// Remedies returns the pages on which a copy that does not count is put right or replaced.
func Remedies(x *nodepb.CopyStanding) (paths []string) {
	near := func(codes ...string) bool {
		return slices.ContainsFunc(x.GetNear(), func(code string) bool { return slices.Contains(codes, code) })
	}
	switch code := x.GetObstacle(); {
	case code == "" || code == "spare" || code == "seeding":
	case code == "unreachable":
		return []string{"volumes"}
	case code == "damaged": // a holder that answers repairs it
		return []string{"members/connections"}
	case x.GetKind() == "own":
		return []string{"recovery"}
	case x.GetKind() != "centre":
		paths = append(paths, "media")
	case code == "failed":
		paths = append(paths, "drills")
	case code == "no_receipt" || code == "behind" || code == "unheard" || code == "incomplete":
		paths = append(paths, "members/connections")
	default:
		return []string{"agreements/propose"}
	}
	if near("same_city", "too_near", "same_zone", "zone_taken") {
		paths = append(paths, "agreements/propose")
	}
	if near("own_place", "own_zone") {
		paths = append(paths, "copies/place")
	}
	return paths
}

// CopiesOf has those that agreements ask for, and those that stay after theirs has ended.
func CopiesOf(repository string, asked []*nodepb.OffsiteCopy, holders []*nodepb.Holder) (all []OffsiteCopy) {
	for _, x := range asked {
		if x.GetRepository() == repository {
			all = append(all, OffsiteCopy{OffsiteCopy: x})
		}
	}
	for _, h := range holders {
		switch i := slices.IndexFunc(all, func(x OffsiteCopy) bool { return x.GetCentre() == h.GetCentre() }); {
		case h.GetRepository() != repository:
		case i >= 0:
			all[i].Holder = h
		default:
			all = append(all, OffsiteCopy{&nodepb.OffsiteCopy{Centre: h.GetCentre(), Sequence: h.GetSequence(), Newest: h.GetNewest()}, h})
		}
	}
	return all
}
