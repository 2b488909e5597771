package registry

import (
	"cmp"
	"slices"

	"dengbei/registry/registrypb"
)

// recoverNetwork revokes the centres that were lost. The voter that goes on, or the member that begins again, is alone until others are
// enrolled or have caught up.
func (t *tx) recoverNetwork(c *registrypb.RecoverNetwork) Result {
	newcomer, survivor := c.GetMember(), c.GetSurvivor()
	if (newcomer == nil) == (survivor == "") || slices.Contains(c.GetLost(), survivor) {
		return refuse(RejectMalformed, "recovery by %q", survivor)
	}
	lost := make([]*registrypb.Member, len(c.GetLost()))
	for i, id := range c.GetLost() {
		var ok bool
		if lost[i], ok = t.memberByID(id); !ok {
			return refuse(RejectNotMember, "%q, lost", id)
		}
	}
	if newcomer != nil {
		if r := t.checkNewcomer(newcomer, c.GetLost()); r.Reject != RejectNone {
			return r
		}
	} else if m, ok := t.memberByID(survivor); !ok || !Active(m) || !m.GetVoter() {
		return refuse(RejectNotMember, "%q as a voter", survivor)
	}
	if len(lost) > 0 && !slices.ContainsFunc(lost, Active) { // whoever leads could repeat what the CA once signed
		return Result{Existing: true, Member: survivor}
	}
	if !t.signedByCA(RecoveryStatement(t.net.GetOrigin(), c), c.GetSignature()) {
		return refuse(RejectSignature, "recovery by %q", cmp.Or(survivor, newcomer.GetCode()))
	}
	if r := t.checkContinuation(c); r.Reject != RejectNone {
		return r
	}
	for _, m := range lost {
		if Active(m) {
			t.revoke(m, c.GetReason())
		}
	}
	t.changeNetwork(func(n *registrypb.Network) {
		n.Quorum = c.GetQuorum()
		if !keepsMajority(c) {
			n.RecoveredAtMillis = max(t.meta.now, 1) // 0 would mean never
		}
	})
	if newcomer != nil {
		t.claim(policyKeys(newcomer))
		survivor = t.addMember(newcomer, true)
	}
	if c.GetContinuation() != nil {
		t.applyContinuation(c.GetContinuation())
	}
	return Result{Member: survivor}
}

// checkNewcomer refuses a member that could not be enrolled once the lost ones are revoked.
func (t *tx) checkNewcomer(m *registrypb.Member, lost []string) Result {
	if !validMember(t.net.GetOrigin(), m) {
		return refuse(RejectMalformed, "member %q", m.GetCode())
	}
	if active, ok := t.member(m.GetCode()); ok && !slices.Contains(lost, MemberID(active)) {
		return refuse(RejectActiveMember, "centre %s", m.GetCode())
	}
	if other := t.taken(policyKeys(m)); other != "" {
		return refuse(RejectKeyTaken, "centre %s: a key of %s", m.GetCode(), other)
	}
	return Result{}
}

// memberByID returns a member, active or revoked.
func (t *tx) memberByID(id string) (*registrypb.Member, bool) {
	code, serial, err := ParseServerID(id)
	if err != nil {
		return nil, false
	}
	return load(t, memberKey(code, serial), &registrypb.Member{})
}
