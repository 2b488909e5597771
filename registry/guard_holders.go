package registry

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"dengbei/registry/registrypb"
)

// A centre without a superior or another voter is guarded by its holders, from the step that says so. Earlier orders needed nobody.

const holdingGuardLevel = 9

// holdingGuardians returns the members that have ever agreed to hold for a centre, given its agreements. Those whose agreement has not
// been ended come first, and then the oldest. The others stay, or a thief would end the agreements first.
func holdingGuardians(members []*registrypb.Member, agreements []*registrypb.Agreement) []*registrypb.Member {
	const former, present = 1, 2
	rank := map[string]int{}
	for _, a := range agreements {
		switch holder := a.GetHolder(); {
		case !Approved(a) || a.GetByMedia() != nil:
		case a.GetEnded():
			rank[holder] = max(rank[holder], former)
		default:
			rank[holder] = present
		}
	}

	all := slices.DeleteFunc(slices.Clone(members), func(m *registrypb.Member) bool { return !Active(m) || rank[m.GetCode()] == 0 })
	slices.SortFunc(all, func(a, b *registrypb.Member) int {
		return cmp.Or(rank[b.GetCode()]-rank[a.GetCode()], cmp.Compare(a.GetSerial(), b.GetSerial()))
	})
	return all
}

// HoldingGuardians returns the members that guard a centre, or would, while it has no other guardian.
func (r *Reader) HoldingGuardians(centre string) ([]*registrypb.Member, error) {
	members, errMembers := r.Members()
	agreements, err := r.Agreements(centre, "")
	return holdingGuardians(members, agreements), first(errMembers, err)
}

// guardiansOf is [Reader.Guardians] for all turns.
func (t *tx) guardiansOf(centre string) []*registrypb.Member {
	all := guardians(t.divisions.table, t.members(), centre)
	if len(all) > 0 || t.guard(centre).GetHoldersSinceMillis() == 0 {
		return all
	}

	members := t.members()
	var agreements []*registrypb.Agreement
	for _, m := range members {
		if Active(m) {
			agreements = append(agreements, t.agreementsBetween(centre, m.GetCode())...)
		}
	}
	return holdingGuardians(members, agreements)
}

func (t *tx) agreementsBetween(owner, holder string) (all []*registrypb.Agreement) {
	ids, _ := t.value(key(keyParties, owner, holder))
	for id := range strings.SplitSeq(string(ids), "\x00") {
		if a, ok := load(t, key(keyAgreement, id), &registrypb.Agreement{}); ok {
			all = append(all, a)
		}
	}
	return all
}

// addHolders lets a centre's holders guard it.
func (t *tx) addHolders(g *registrypb.Guard) {
	if g.GetHoldersSinceMillis() != 0 {
		return
	}

	// Without a guardian, any holder could end a suspension. Getting one must not bring that back.
	resumed := slices.ContainsFunc(g.GetLast(), func(step *registrypb.GuardStep) bool {
		return step.GetKind() == registrypb.GuardStep_RESUME && step.GetAtMillis() > g.GetRevokedAtMillis()
	})
	if resumed && g.GetResumedAtMillis() == 0 && len(t.guardiansOf(g.GetCentre())) == 0 {
		g.ResumedAtMillis = t.meta.now
	}
	g.HoldersSinceMillis = max(t.meta.now, 1)
}

// hadNoHolder returns an error matching [ErrSignature] if a holder could have agreed to a guarded centre's order at an instant.
func (r *Reader) hadNoHolder(g *registrypb.Guard, millis int64) error {
	if since := g.GetHoldersSinceMillis(); since == 0 || since >= millis {
		return nil
	}
	members, errMembers := r.Members()
	agreements, err := r.Agreements(g.GetCentre(), "")
	agreements = slices.DeleteFunc(agreements, func(a *registrypb.Agreement) bool {
		return max(a.GetOwnerApprovedAtMillis(), a.GetHolderApprovedAtMillis()) >= millis
	})

	for _, m := range holdingGuardians(members, agreements) {
		if m.GetEnrolledAtMillis() < millis {
			return fmt.Errorf("nobody has agreed to it, and a person at holder %s could have: %w", m.GetCode(), ErrSignature)
		}
	}
	return first(errMembers, err)
}
