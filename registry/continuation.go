package registry

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// continuationLevel is the level from which a recovery can move the CA, replace the log's key and skip serials.
const continuationLevel = 7

// maxSkippedSerials keeps a number within the length that [ParseNumber] reads, also after many jumps.
const maxSkippedSerials = 1 << 40

// LossStatement is what the network's CA signs (ECDSA with SHA-256) in a loss notice:
//
//	dengbei/loss/v1
//	network <name of the log>
//	successor <server ID>
//	credential <SHA-256 of its key, hex>
//	lost <server ID>, once for each
func LossStatement(origin string, n *registrypb.LossNotice) []byte {
	b := appendLine([]byte("dengbei/loss/v1\n"), "network", origin)
	b = appendLine(b, "successor", n.GetSuccessor())
	b = appendLine(b, "credential", hex.EncodeToString(n.GetCredentialSha256()))
	for _, id := range n.GetLost() {
		b = appendLine(b, "lost", id)
	}
	return b
}

// DecisionsStatement is the member statement, with the order "decisions", by which a centre's own authority confirms its decisions:
//
//	recoveries <how many>
//	break-ins <how many>, unless that is 0
func DecisionsStatement(origin string, c *registrypb.ConfirmDecisions) []byte {
	b := memberStatement(origin, ServerID(c.GetCode(), c.GetSerial()), "decisions")
	b = appendLine(b, "recoveries", strconv.FormatUint(uint64(c.GetRecoveries()), 10))
	if n := c.GetBreakIns(); n > 0 {
		b = appendLine(b, "break-ins", strconv.FormatUint(uint64(n), 10))
	}
	return b
}

// appendContinuation adds the last lines of a [RecoveryStatement].
func appendContinuation(b []byte, x *registrypb.Continuation) []byte {
	b = appendLine(b, "successor", x.GetNotice().GetSuccessor())
	b = appendLine(b, "end", strconv.FormatUint(x.GetEndIndex(), 10))
	for _, id := range x.GetFollowers() {
		b = appendLine(b, "follower", id)
	}

	b = appendLine(b, "log", x.GetLogKey().GetVkey())
	for _, c := range x.GetLogKey().GetCopies() {
		b = appendLine(b, "copy", fmt.Sprintf("%s %x", ServerID(c.GetCode(), c.GetSerial()), sha256.Sum256(c.GetSealed())))
	}

	if j := x.GetJump(); j != nil {
		b = appendLine(b, "jump", fmt.Sprintf("%d %d %d %t", j.GetYear(), j.GetSkipped(), j.GetKnownUntilMillis(), j.GetRestricts()))
	}
	return b
}

// keepsMajority reports whether a recovery leaves the Raft group as it is, and only replaces the centre with the CA.
func keepsMajority(c *registrypb.RecoverNetwork) bool {
	return c.GetContinuation() != nil && c.GetContinuation().GetLogKey() == nil
}

func (s *State) admitRecovery(c *registrypb.RecoverNetwork) error {
	if !keepsMajority(c) {
		return fmt.Errorf("recovery of a network is nothing to propose, `dengbei network recover` writes it into the log: %w", ErrMalformed)
	}
	network, err := s.Network()
	if err != nil {
		return err
	}
	return first(admitMember(network.GetOrigin(), c.GetMember()), admitText("reason", c.GetReason(), 1024))
}

// checkContinuation refuses whatever [tx.applyContinuation] could not apply whole.
func (t *tx) checkContinuation(c *registrypb.RecoverNetwork) Result {
	x := c.GetContinuation()
	if x == nil {
		return Result{}
	}

	notice, successor := x.GetNotice(), c.GetSurvivor()
	if m := c.GetMember(); m != nil {
		successor = ServerID(m.GetCode(), t.meta.serial+1)
		if !bytes.Equal(m.GetCredentialSha256(), notice.GetCredentialSha256()) {
			return refuse(RejectMalformed, "loss notice for another machine of %s", m.GetCode())
		}
	}
	if len(c.GetLost()) == 0 || notice.GetSuccessor() != successor || !slices.Equal(notice.GetLost(), c.GetLost()) {
		return refuse(RejectMalformed, "loss notice of another recovery than that by %s", successor)
	}
	if !t.signedByCA(LossStatement(t.net.GetOrigin(), notice), notice.GetSignature()) {
		return refuse(RejectSignature, "loss notice by %s", successor)
	}

	if j := x.GetJump(); j != nil && (keepsMajority(c) || j.GetSkipped() == 0 || j.GetSkipped() > maxSkippedSerials) {
		return refuse(RejectMalformed, "jump of %d serials", j.GetSkipped())
	}
	if keepsMajority(c) {
		return Result{}
	}
	return t.checkNewLogKey(c, successor)
}

// checkNewLogKey wants a fresh key, with a copy for each voter that the recovery leaves.
func (t *tx) checkNewLogKey(c *registrypb.RecoverNetwork, successor string) Result {
	logKey := c.GetContinuation().GetLogKey()
	if r := t.checkLogKey(logKey); r.Reject != RejectNone {
		return r
	}
	if m := c.GetMember(); m != nil && t.taken(append(policyKeys(m), policyKey{logKey.GetVkey(), "log"})) != "" {
		return refuse(RejectKeyTaken, "key of the log: a key of %s", successor)
	}

	sealed := map[string]bool{}
	for _, x := range logKey.GetCopies() {
		sealed[ServerID(x.GetCode(), x.GetSerial())] = len(x.GetSealed()) > 0
	}
	voters := []string{successor}
	for _, m := range (keyring{members: t.members()}).voters() {
		voters = append(voters, MemberID(m))
	}
	for _, id := range voters {
		if !sealed[id] && !slices.Contains(c.GetLost(), id) {
			return refuse(RejectNotMember, "key of the log: none for voter %s", id)
		}
	}
	return Result{}
}

// applyContinuation runs after the lost members were revoked and the new one was added.
func (t *tx) applyContinuation(x *registrypb.Continuation) {
	kept := &registrypb.NetworkRecovery{Continuation: proto.CloneOf(x), AtMillis: t.meta.now}
	kept.Continuation.LogKey = nil
	if x.GetJump() != nil {
		// Revoked members count too: their centres may be recovered later.
		for _, m := range t.members() {
			kept.Unconfirmed = append(kept.Unconfirmed, m.GetCode())
		}
		kept.Unconfirmed = slices.Compact(kept.Unconfirmed)
	}

	t.changeNetwork(func(n *registrypb.Network) {
		n.Recoveries = append(n.Recoveries, kept)
		if holder := x.GetNotice().GetSuccessor(); holder != n.GetCaHolder() {
			n.CaHolder, n.CaMoves, n.CaMovedAtMillis = holder, n.GetCaMoves()+1, t.meta.now
		}
	})
	if x.GetLogKey() == nil {
		return
	}

	// The key and its policy wait for no confirmation and no checkpoint: the old key must not sign a second tree.
	t.rotateLogKey(x.GetLogKey())
	t.changeNetwork(func(n *registrypb.Network) { n.LogVkey, n.NextLogVkey = x.GetLogKey().GetVkey(), "" })
	t.noteKeys()
	t.changeNetwork(func(n *registrypb.Network) { n.Policy = n.GetNewestPolicy() })
}

// skippedSerials returns how many serials of a year every authority has skipped. The counters count only records.
func (t *tx) skippedSerials(year int) (skipped uint64) {
	for _, r := range t.net.GetRecoveries() {
		if j := r.GetContinuation().GetJump(); int(j.GetYear()) == year {
			skipped += j.GetSkipped()
		}
	}
	return skipped
}

// confirmDecisions also answers for the centres that this one has taken over.
func (t *tx) confirmDecisions(c *registrypb.ConfirmDecisions) Result {
	m, refused := t.enrolled(c.GetCode(), c.GetSerial())
	switch {
	case refused.Reject != RejectNone:
		return refused
	case uint64(c.GetRecoveries()) > uint64(len(t.net.GetRecoveries())):
		return refuse(RejectMalformed, "decisions of %s after %d recoveries", MemberID(m), c.GetRecoveries())
	case tlog.VerifyStatement(m.GetAuthorityVkey(), DecisionsStatement(t.net.GetOrigin(), c), c.GetSignature()) != nil:
		return refuse(RejectSignature, "decisions of %s", MemberID(m))
	}

	breakIns := t.confirmBreakIns(c)
	if breakIns.Reject != RejectNone {
		return breakIns
	}

	own := func(code string) bool { return t.centreOf(code) == c.GetCode() }
	open := func(r *registrypb.NetworkRecovery) bool { return slices.ContainsFunc(r.GetUnconfirmed(), own) }
	if !slices.ContainsFunc(t.net.GetRecoveries()[:c.GetRecoveries()], open) {
		return breakIns
	}

	t.changeNetwork(func(n *registrypb.Network) {
		for _, r := range n.GetRecoveries()[:c.GetRecoveries()] {
			r.Unconfirmed = slices.DeleteFunc(r.Unconfirmed, own)
		}
	})
	return Result{}
}
