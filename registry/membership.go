package registry

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// enrolled returns the active member with this very enrolment.
func (t *tx) enrolled(code string, serial uint64) (*registrypb.Member, Result) {
	m, ok := t.member(code)
	if !ok || m.GetSerial() != serial {
		return nil, refuse(RejectNotMember, "%.80q", ServerID(code, serial))
	}
	return m, Result{}
}

func (t *tx) changeMember(m *registrypb.Member, change func(*registrypb.Member)) Result {
	m = proto.CloneOf(m)
	change(m)
	t.store(memberKey(m.GetCode(), m.GetSerial()), m)
	return Result{Member: MemberID(m)}
}

func (t *tx) changeNetwork(change func(*registrypb.Network)) {
	t.net = proto.CloneOf(t.net)
	change(t.net)
	t.store(key(keyNetwork), t.net)
}

// hasCA reports whether m has the network's CA.
func hasCA(n *registrypb.Network, m *registrypb.Member) bool { return MemberID(m) == n.GetCaHolder() }

// ordered reports whether the centre with the CA has signed a statement. Members are its business, and every replica checks its word: a
// voter that leads could put anything into the log.
func (t *tx) ordered(by string, statement []byte, signature string) bool {
	m, ok := t.member(by)
	return ok && hasCA(t.net, m) && tlog.VerifyStatement(m.GetAuthorityVkey(), statement, signature) == nil
}

// signedByCA reports whether the network's CA has signed a statement. Who joins is its business, and every replica checks its word: the key
// of a member that a leader made up would countersign, and what is confidential would be sealed to it. The CA's certificate was made by this
// program, and parses in every build.
func (t *tx) signedByCA(statement, signature []byte) bool {
	ca, err := x509.ParseCertificate(t.net.GetCaCertificate())
	if err != nil {
		return false
	}
	public, ok := ca.PublicKey.(*ecdsa.PublicKey)
	sum := sha256.Sum256(statement)
	return ok && ecdsa.VerifyASN1(public, sum[:], signature)
}

func (t *tx) changeVote(c *registrypb.ChangeVote) Result {
	m, refused := t.enrolled(c.GetCode(), c.GetSerial())
	if refused.Reject != RejectNone {
		return refused
	}
	switch {
	case m.GetVoter() == c.GetVoter():
		return Result{Existing: true, Member: MemberID(m)}
	case c.GetVoter() == (len(c.GetSealedLogKey()) == 0):
		return refuse(RejectMalformed, "vote of %s: the key of the log comes with it, and only then", MemberID(m))
	case m.GetOutgoingOnly():
		return refuse(RejectMalformed, "vote of %s, which accepts no connection", MemberID(m))
	case hasCA(t.net, m):
		return refuse(RejectCAHolder, "demotion of %s", MemberID(m))
	case !t.ordered(c.GetBy(), VoteStatement(t.net.GetOrigin(), m, c.GetSealedLogKey()), c.GetSignature()):
		return refuse(RejectSignature, "vote of %s changed by %q", MemberID(m), c.GetBy())
	}
	return t.changeMember(m, func(m *registrypb.Member) {
		if m.Voter = c.GetVoter(); m.Voter { // who votes no more keeps its copy until the log has another key
			m.SealedLogKey = c.GetSealedLogKey()
		}
		m.VoteChangedAtMillis = append(m.VoteChangedAtMillis, t.meta.now)
	})
}

func (t *tx) drainMember(c *registrypb.DrainMember) Result {
	m, refused := t.enrolled(c.GetCode(), c.GetSerial())
	if refused.Reject != RejectNone {
		return refused
	}
	if c.GetEnded() == (m.GetDrainingSinceMillis() == 0) {
		return Result{Existing: true, Member: MemberID(m)}
	}
	return t.changeMember(m, func(m *registrypb.Member) {
		m.DrainingSinceMillis = max(t.meta.now, 1)
		if c.GetEnded() {
			m.DrainingSinceMillis = 0
		}
	})
}

func (t *tx) prepareRemoval(c *registrypb.PrepareRemoval) Result {
	m, refused := t.enrolled(c.GetCode(), c.GetSerial())
	if c.GetReplaced() {
		m, refused = t.beingReplaced(c.GetCode(), c.GetSerial())
	}
	if refused.Reject != RejectNone {
		return refused
	}
	switch {
	case len(c.GetId()) != eventIDBytes || c.GetOfficer() == "" || strings.TrimSpace(c.GetReason()) == "" ||
		!validMillis(c.GetExpiresAtMillis()) || c.GetExpiresAtMillis() <= t.meta.now || c.GetPreparedAtMillis() != 0:
		return refuse(RejectMalformed, "removal of %s", MemberID(m))
	case bytes.Equal(m.GetRemoval().GetId(), c.GetId()):
		return Result{Existing: true, Member: MemberID(m)}
	case hasCA(t.net, m):
		return refuse(RejectCAHolder, "removal of %s", MemberID(m))
	case !t.ordered(c.GetBy(), PreparationStatement(t.net.GetOrigin(), c), c.GetSignature()):
		return refuse(RejectSignature, "removal of %s prepared by %q", MemberID(m), c.GetBy())
	}
	return t.changeMember(m, func(m *registrypb.Member) {
		m.Removal = proto.CloneOf(c)
		m.Removal.PreparedAtMillis = t.meta.now
	})
}

func (t *tx) removeMember(c *registrypb.RemoveMember) Result {
	if !validCode(c.GetCode()) {
		return refuse(RejectMalformed, "removal of %q", c.GetCode())
	}
	m, ok := load(t, memberKey(c.GetCode(), c.GetSerial()), &registrypb.Member{})
	if !ok {
		return refuse(RejectNotMember, "%s", ServerID(c.GetCode(), c.GetSerial()))
	}
	if out := mayRemove(m, c, t.meta.now); out.Reject != RejectNone || out.Existing {
		return out
	}
	if hasCA(t.net, m) { // it was given the CA since
		return refuse(RejectCAHolder, "removal of %s", MemberID(m))
	}
	if !t.ordered(c.GetBy(), RemovalStatement(t.net.GetOrigin(), c), c.GetSignature()) {
		return refuse(RejectSignature, "removal of %s decided by %q", MemberID(m), c.GetBy())
	}
	if !Active(m) {
		return t.removeReplaced(m, c.GetOfficer())
	}
	m = proto.CloneOf(m)
	m.RemovedBy = c.GetOfficer()
	t.revoke(m, m.GetRemoval().GetReason())
	return Result{Member: MemberID(m)}
}

// mayRemove says whether a decision removes m now, or did so already.
func mayRemove(m *registrypb.Member, c *registrypb.RemoveMember, now int64) Result {
	prepared := m.GetRemoval()
	this := prepared != nil && bytes.Equal(prepared.GetId(), c.GetId())
	switch {
	case this && !Active(m) && m.GetRemovedBy() != "": // a retry after a lost reply
		return Result{Existing: true, Member: MemberID(m)}
	case !Active(m) && !prepared.GetReplaced():
		return refuse(RejectNotMember, "%s", MemberID(m))
	case c.GetOfficer() == "":
		return refuse(RejectMalformed, "removal of %s by nobody", MemberID(m))
	case !this:
		return refuse(RejectNotOrdered, "removal of %s", MemberID(m))
	case now >= prepared.GetExpiresAtMillis():
		return refuse(RejectOrderExpired, "removal of %s", MemberID(m))
	case c.GetOfficer() == prepared.GetOfficer():
		return refuse(RejectOneOfficer, "removal of %s by %s", MemberID(m), c.GetOfficer())
	}
	return Result{}
}

// admitVote refuses a demotion that would leave too few voters.
func (s *State) admitVote(c *registrypb.ChangeVote) error {
	m, err := s.enrolled(c.GetCode(), c.GetSerial())
	if err != nil || c.GetVoter() || !m.GetVoter() {
		return err
	}
	return first(s.admitRevocation(MemberID(m)), s.admitFewerVoters(m))
}

// enrolled is [tx.enrolled] for Admit.
func (s *State) enrolled(code string, serial uint64) (*registrypb.Member, error) {
	m, err := s.Member(code)
	if errors.Is(err, ErrNotFound) || err == nil && m.GetSerial() != serial {
		return nil, fmt.Errorf("%.80q: %w", ServerID(code, serial), ErrNotMember)
	}
	return m, err
}

// admitFewerVoters wants enough voters for a checkpoint when m is none any more.
func (s *State) admitFewerVoters(m *registrypb.Member) error {
	n, err := s.Network()
	if err != nil || !m.GetVoter() || !Active(m) {
		return err
	}
	voters, err := s.Voters()
	if err != nil {
		return err
	}
	if left, needed := len(voters)-1, max(int(n.GetQuorum()), 1); left < needed {
		return fmt.Errorf("without %s %d voters are left, a checkpoint needs %d cosignatures: %w", MemberID(m), left, needed, ErrFewVoters)
	}
	return nil
}

func (s *State) admitPrepareRemoval(c *registrypb.PrepareRemoval, now int64) error {
	if c.GetExpiresAtMillis() > now+maxPreparationMillis {
		return fmt.Errorf("removal of %s that waits for more than %d days: %w", c.GetCode(), maxPreparationMillis/(24*60*60*1000), ErrMalformed)
	}
	m, err := s.enrolled(c.GetCode(), c.GetSerial())
	if c.GetReplaced() { // Apply checks that it is
		m, err = s.MemberByServerID(ServerID(c.GetCode(), c.GetSerial()))
	}
	if err != nil {
		return err
	}
	return first(admitText("reason", c.GetReason(), maxReasonBytes), s.admitRevocation(MemberID(m)), s.admitFewerVoters(m), s.admitLoss(m, c.GetGivenUp()))
}

func (s *State) admitRemoval(c *registrypb.RemoveMember, now int64) error {
	m, err := s.MemberByServerID(ServerID(c.GetCode(), c.GetSerial()))
	if errors.Is(err, ErrNotFound) {
		return fmt.Errorf("%.80q: %w", ServerID(c.GetCode(), c.GetSerial()), ErrNotMember)
	}
	if err != nil {
		return err
	}
	if out := mayRemove(m, c, now); out.Existing || out.Err() != nil {
		return out.Err()
	}
	return first(s.admitRevocation(MemberID(m)), s.admitFewerVoters(m), s.admitLoss(m, m.GetRemoval().GetGivenUp()))
}

// admitLoss refuses to let a member go with the only whole copy of a repository that is not given up.
func (s *State) admitLoss(m *registrypb.Member, givenUp []string) error {
	copies, err := s.CopiesAt(m)
	if err != nil {
		return err
	}
	given := make(map[string]bool, len(givenUp))
	for _, id := range givenUp {
		given[id] = true
	}
	for _, c := range copies {
		if c.Elsewhere == 0 && !given[c.Repository] {
			return fmt.Errorf("repository %s at %s: %w", c.Repository, MemberID(m), ErrLastCopy)
		}
	}
	return nil
}

// admitHolder refuses to give copies to a centre that takes nothing new on.
func (s *State) admitHolder(a *registrypb.Agreement) error {
	if h := a.GetByMedia(); h != nil { // which may lie in any province
		return first(admitName("holder "+a.GetHolder(), h.GetName()), admitText("hazard zone", h.GetHazardZone(), 255), admitText("site", h.GetSite(), 255))
	}
	if err := s.admitCode(a.GetHolder()); err != nil {
		return err
	}
	m, err := s.Member(a.GetHolder())
	if errors.Is(err, ErrNotFound) || err == nil && (m.GetDrainingSinceMillis() == 0 || a.GetEnded()) {
		return nil
	}
	if err != nil {
		return err
	}
	return fmt.Errorf("agreement %s: %s: %w", a.GetId(), MemberID(m), ErrDraining)
}

// RegisteredBy returns how many records an authority has registered.
func (r *Reader) RegisteredBy(authority string) (count uint64, err error) {
	if !validCode(authority) {
		return 0, nil
	}
	err = r.reading(func() error {
		return scan(r.db, key(keyCounter, authority), nil, func(_, v []byte) (bool, error) {
			if len(v) != 8 {
				return false, ErrCorrupt
			}
			count += binary.BigEndian.Uint64(v)
			return true, nil
		})
	})
	if err != nil {
		return 0, fmt.Errorf("records of %s: %w", authority, err)
	}
	return count, nil
}
