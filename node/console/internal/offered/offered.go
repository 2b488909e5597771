// Package offered says which jobs a record, a member or a guard offers in its present state, and what a form proposes. The node decides the rights.
package offered

import (
	"slices"
	"strings"
	"time"

	"dengbei/node/nodepb"
	"dengbei/registry"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// ForRecord returns the paths of the jobs that apply to a record. Nobody is offered the second step after her own first one.
func ForRecord(rec *nodepb.Record, me *nodepb.MeReply) (paths []string) {
	if rec.GetState() == "destroyed" {
		return nil
	}
	own, blocked := KeptAt(rec, me.GetCode()), registry.Blocked(rec.GetRecord())
	if own && !blocked {
		paths = append(ForVersion(rec), "records/inspect")
	}
	if rec.GetHeld() && !IsMe(me, LiftingBy(rec)) {
		paths = append(paths, "records/lift")
	}
	keepsAll := func(h *registrypb.HoldRecord) bool { return h.GetLiftedAtMillis() == 0 && len(h.GetItems()) == 0 }
	if !slices.ContainsFunc(rec.GetRecord().GetHolds(), keepsAll) && (own || !rec.GetUndisclosed()) {
		paths = append(paths, "records/hold")
	}
	switch {
	case own && !blocked && registry.PartlyInForce(rec.GetRecord()):
		paths = append(paths, "records/withdraw")
	case !own || blocked || rec.GetRecord().GetEnded() != nil:
	case !CancellationWaits(rec):
		paths = append(paths, "records/cancel")
	case !IsMe(me, rec.GetCancellation().GetPreparedBy()):
		paths = append(paths, "records/confirm-cancellation")
	}
	return paths
}

// ToAmend returns the number of the record that a unit amends to change the items of one, or "" if it has none in the holdings. Only the
// last of a chain of amendments can be amended.
func ToAmend(rec *nodepb.Record) string {
	record, chain := rec.GetRecord(), rec.GetVersions()
	switch {
	case record.GetEnded() == nil && rec.GetState() != "destroyed", registry.Replaceable(record):
		return record.GetNumber()
	case len(chain) > 0 && registry.MayHaveItemsInForce(record):
		return chain[len(chain)-1].GetNumber()
	}
	return ""
}

// ForItem returns the path of the job that holds an item, or lifts its hold; "" if neither applies.
func ForItem(x *nodepb.Item, me *nodepb.MeReply) string {
	switch {
	case x.GetDestroyedAtMillis() != 0, x.GetScanOf() != "", x.GetHeld() && IsMe(me, x.GetLiftingBy()):
		return ""
	case x.GetHeld():
		return "records/lift"
	}
	return "records/hold"
}

// ForPurge returns the path of the job with which the purge of a record begins or goes on, if the record is the centre's.
func ForPurge(rec *nodepb.Record, centre string) []string {
	switch {
	case !KeptAt(rec, centre):
		return nil
	case registry.Blocked(rec.GetRecord()):
		return []string{"records/purge-progress"}
	}
	return []string{"records/purge"}
}

// ForVersion returns the paths of the jobs that apply to a version of a series.
func ForVersion(rec *nodepb.Record) []string {
	switch {
	case rec.GetRecord().GetSeries() == "" || rec.GetUndisclosed():
		return nil
	case rec.GetSuspect() != "":
		return []string{"records/confirm-version"}
	case rec.GetOverdue():
		return []string{"records/confirm-version", "records/reload-failed"}
	}
	return []string{"records/reload-failed"}
}

// ForGuard returns those of a centre's deletion guard.
func ForGuard(g *nodepb.CentreGuard, me string) (paths []string) {
	own, asked, stopped := g.GetCentre() == me, g.GetOffAskedAtMillis() != 0, slices.Contains(g.GetStoppedBy(), me)
	offer := func(path string, wanted bool) {
		if wanted {
			paths = append(paths, path)
		}
	}
	offer("copies/guard-on", own && (asked || !g.GetOn()) || asked && g.GetGuardian() == me)
	offer("copies/guard-off", own && g.GetOn() && !asked || asked && g.GetGuardian() == me)
	offer("copies/stop-deletions", !own && !stopped)
	offer("copies/revert", g.GetBelow() && g.GetRevoked() && g.GetOn())

	asHolder := !own && g.GetGuardian() == "" && g.GetSuspended()
	offer("copies/resume-deletions", stopped || asHolder || g.GetBelow() && (len(g.GetStoppedBy()) > 0 || g.GetSuspended()))
	return paths
}

// LiftingBy returns the officer who has taken the first step to lift a hold that still stands.
func LiftingBy(rec *nodepb.Record) (officer string) {
	if !slices.ContainsFunc(rec.GetRecord().GetHolds(), func(h *registrypb.HoldRecord) bool { return h.GetLifting() != nil && h.GetLiftedAtMillis() == 0 }) {
		return ""
	}
	var newest int64
	for _, e := range rec.GetEvents() {
		if strings.EqualFold(e.GetKind(), string(life.Lift)) && e.GetAtMillis() >= newest {
			officer, newest = e.GetBy(), e.GetAtMillis()
		}
	}
	return officer
}

// CancellationWaits reports whether a cancellation waits for the second officer.
func CancellationWaits(rec *nodepb.Record) bool {
	return rec.GetRecord().GetEnded() == nil && rec.GetCancellation().GetExpiresAtMillis() > time.Now().UnixMilli()
}

// IsMe reports whether an officer is the one who is signed in.
func IsMe(me *nodepb.MeReply, officer string) bool {
	return officer == me.GetAccount()+"@"+me.GetCode()
}

// KeptAt reports whether a centre has registered a record, or taken it over.
func KeptAt(rec *nodepb.Record, centre string) bool {
	return rec.GetRecord().GetAuthority() == centre ||
		slices.ContainsFunc(rec.GetCopies(), func(c *nodepb.Copy) bool { return c.GetOwner() && c.GetCentre() == centre })
}

// MemberRole follows the registry: Raft's role changes some seconds later.
func MemberRole(m *nodepb.MemberStatus) string {
	switch {
	case m.GetMember().GetRevokedAtMillis() != 0:
		return "replaced"
	case !m.GetMember().GetVoter():
		return "nonvoter"
	case m.GetRaftRole() == "leader":
		return "leader"
	}
	return "voter"
}

// RemovalWaits reports whether a removal waits for the second officer.
func RemovalWaits(m *nodepb.MemberStatus) bool {
	removal := m.GetMember().GetRemoval()
	void := m.GetMember().GetRevokedAtMillis() != 0 && !removal.GetReplaced() // it was prepared before the revocation
	return !void && removal.GetExpiresAtMillis() > time.Now().UnixMilli()
}

// ProposesVote leads to three voters. A county that joins second waits for the third centre, since two voters both have to be online.
// A task then asks for its vote.
func ProposesVote(members []*nodepb.MemberStatus, code string) bool {
	voters := 0
	for _, m := range members {
		if m.GetMember().GetVoter() {
			voters++
		}
	}
	return voters < 3 && (len(members) >= 2 || strings.HasSuffix(code, "00"))
}
