package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dengbei/node/consensus"
	"dengbei/node/identity"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/job"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// Membership answers who is a member, where, and who may speak Raft, from the replica of the registry; before the
// replica has anything, from what enrolment left.
type Membership struct {
	initial []*registrypb.Member
	state   func() *registry.State
	raft    atomic.Pointer[consensus.Raft] // nil until it runs
	roster  atomic.Pointer[roster]

	mu    sync.Mutex // guards the rest, held for an instant
	at    *registry.State
	since uint64                 // at's roster when known was begun
	known map[callerKey]struct{} // callers that were found to be current

	provisional map[string]provisional // by server ID
}

// NewMembership returns the members as state has them; initial are those that enrolment named.
func NewMembership(initial []*registrypb.Member, state func() *registry.State) *Membership {
	m := &Membership{initial: initial, state: state, provisional: map[string]provisional{}}
	for _, x := range initial {
		m.UseAddress(x, x.GetPeerAddress()) // it may be newer than the registered one
	}
	return m
}

// In returns the membership as another state has it.
func (m *Membership) In(state *registry.State) *Membership {
	return NewMembership(m.initial, func() *registry.State { return state })
}

// RaftStarted lets the membership ask Raft from now on. Peers may call before Raft runs.
func (m *Membership) RaftStarted(r *consensus.Raft) { m.raft.Store(r) }

// Leader returns the server ID of the leader, or "" while there is none or Raft does not run.
func (m *Membership) Leader() string {
	if r := m.raft.Load(); r != nil {
		return r.Leader()
	}
	return ""
}

// callerKey tells credentials apart.
type callerKey struct {
	caller     string
	registrant bool
	key        [32]byte
}

// maxKnown bounds the callers that are remembered.
const maxKnown = 1 << 14

// Member returns what is known of a server ID, active or revoked. The caller must not change it.
func (m *Membership) Member(serverID string) (*registrypb.Member, error) {
	if active := m.currentRoster().byID[serverID]; active != nil {
		return active, nil
	}

	found, err := m.state().MemberByServerID(serverID)
	if err == nil {
		return found, nil
	}
	for _, x := range m.initial {
		if registry.MemberID(x) == serverID {
			return x, nil
		}
	}
	return nil, err
}

// Current reports whether a credential is the one that the registry knows: a centre's of its active member, an officer's of
// the same enrolment, a registrant's of the unit as it was registered last, whatever has become of its centre. A centre's
// credential of a later enrolment, or with a later key, than any this replica knows is believed, for the CA has issued it: a replica that was away
// learns of it through that very member.
//
// It is asked with every call, so what it finds is remembered until a member or registrant changes.
func (m *Membership) Current(p identity.Peer) error {
	state := m.state()
	roster, k := state.Roster(), callerKey{p.Subject.String(), p.Subject.Has(identity.Registrant), p.Key}
	m.mu.Lock()
	if m.at != state || m.since != roster || len(m.known) >= maxKnown {
		m.at, m.since, m.known = state, roster, map[callerKey]struct{}{}
	}
	_, known := m.known[k]
	m.mu.Unlock()
	if known {
		return nil
	}
	if err := m.check(p); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.at == state && m.since == roster {
		m.known[k] = struct{}{}
	}
	return nil
}

// isBehind reports whether this node's log holds entries that the registry has not been handed.
func (m *Membership) isBehind() bool {
	r := m.raft.Load()
	return r != nil && r.Behind()
}

func (m *Membership) check(p identity.Peer) error {
	s := p.Subject
	if s.Has(identity.Registrant) {
		r, err := m.state().Registrant(call.RegistrantOf(s))
		otherKey := err == nil && string(r.GetCredentialSha256()) != string(p.Key[:])
		if errors.Is(err, registry.ErrNotFound) && m.isBehind() {
			return fmt.Errorf("%s: this node has just started and does not know every unit's credential yet, try again: %w", s, rpc.ErrNoLeader)
		}
		if errors.Is(err, registry.ErrNotFound) {
			return fmt.Errorf("%s: %w", s, registry.ErrUnknownRegistrant)
		}
		if otherKey {
			err = fmt.Errorf("%s has a new credential, this is an old one: %w", s, registry.ErrUnknownRegistrant)
		}
		return err
	}
	x, err := m.Member(s.ServerID())
	if errors.Is(err, registry.ErrNotFound) {
		newest, err := m.newestSerial()
		if err != nil {
			return err
		}
		if s.Serial > newest {
			return nil
		}
		return fmt.Errorf("%s: %w", s.ServerID(), registry.ErrNotMember)
	}
	if err != nil {
		return err
	}
	if !registry.Active(x) {
		return fmt.Errorf("%s was revoked: %w", s.ServerID(), registry.ErrNotMember)
	}
	if s.Account == "" && !registry.HasCredential(x, p.Key) && s.Generation <= x.GetCredentialGeneration() {
		return fmt.Errorf("%s goes by another key: %w", s.ServerID(), registry.ErrNotMember)
	}
	return nil
}

// Vet is for [identity.Trust]. The keys of people are looked up with every call. A centre is refused a key that it has replaced, and on the word
// of a former CA it is believed nothing that the registry does not know.
func (m *Membership) Vet(p identity.Peer, superseded bool) error {
	s := p.Subject
	if s.Account != "" {
		return nil
	}
	x, _ := m.Member(s.ServerID()) // one that is not known has no key
	if now := x.GetCredentialGeneration(); now > 0 && s.Generation <= now && !registry.HasCredential(x, p.Key) {
		return fmt.Errorf("%s has replaced this key", s)
	}
	if superseded && (!registry.Active(x) || !registry.HasCredential(x, p.Key) || s.Mandate > uint64(len(x.GetVoteChangedAtMillis()))) {
		return fmt.Errorf("a former CA has issued it, and the registry knows nothing like it of %s", s)
	}
	return nil
}

// MayVote reports whether a credential may speak Raft: the voter role is in it, and the centre votes. One that the registry has demoted
// does until Raft has let it go: the others may need it to elect the next leader. A replica that was away learns of a promotion through that
// very member, so a credential is believed that was issued for a later one than any known here.
func (m *Membership) MayVote(p identity.Peer) error {
	if !p.Subject.Has(identity.Voter) {
		return fmt.Errorf("%s is no voter: %w", p.Subject, registry.ErrNotMember)
	}
	if err := m.Current(p); err != nil {
		return err
	}
	x, err := m.Member(p.Subject.ServerID())
	if errors.Is(err, registry.ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	if x.GetVoter() || m.counts(p.Subject.ServerID()) || p.Subject.Mandate > uint64(len(x.GetVoteChangedAtMillis())) {
		return nil
	}
	return fmt.Errorf("%s is no voter: %w", p.Subject.ServerID(), registry.ErrNotMember)
}

// counts reports whether Raft counts a member's vote, as far as this node knows.
func (m *Membership) counts(serverID string) bool {
	r := m.raft.Load()
	if r == nil {
		return false
	}
	servers, err := r.Servers()
	return err == nil && slices.Contains(servers, consensus.Server{ID: serverID, Voter: true})
}

func (m *Membership) newestSerial() (uint64, error) {
	all, err := m.state().AllMembers()
	if err != nil {
		return 0, err
	}
	var newest uint64
	for _, x := range append(all, m.initial...) {
		newest = max(newest, x.GetSerial())
	}
	return newest, nil
}

// revocationsJob closes the connections of members as they are revoked or demoted, and forgets them as callees.
func (s *Service) revocationsJob() job.Job {
	var last string
	var lastRoster *roster
	var lastServers []consensus.Server
	run := func(context.Context) error {
		now := s.members.currentRoster()
		servers, _ := s.raft.Servers() // a stopped Raft counts no vote
		if now == lastRoster && slices.Equal(servers, lastServers) {
			return nil
		}

		all, err := s.ledger.State().AllMembers()
		if err != nil {
			return err
		}
		lastRoster, lastServers = now, servers
		revoked, demoted, key := map[string]bool{}, map[string]bool{}, ""
		for _, m := range all {
			id := registry.MemberID(m)
			if !registry.Active(m) {
				revoked[id] = true
				key += id + " "
			} else if !m.GetVoter() && !slices.Contains(servers, consensus.Server{ID: id, Voter: true}) {
				demoted[id] = true
				key += id + "- "
			}
		}
		if key != last {
			last = key
			s.mux.CloseWhere(func(s identity.Subject) bool { return s.Account == "" && revoked[s.ServerID()] })
			s.mux.CloseProto(identity.ProtoRaft, func(s identity.Subject) bool { return demoted[s.ServerID()] })
			for id := range revoked {
				s.peers.Forget(id)
			}
		}
		return nil
	}
	return job.Job{
		Name: "revocations", Changed: s.ledger.Changed, Settle: 50 * time.Millisecond,
		Failure: job.Log(slog.LevelDebug, "revoked members are not known"), Run: job.Plain(run),
	}
}
