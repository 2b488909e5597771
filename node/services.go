package node

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"dengbei/node/account"
	"dengbei/node/alarm"
	"dengbei/node/consensus"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// peeringService is what other nodes ask.
type peeringService struct {
	nodepb.UnimplementedPeeringServer
	n *Node
}

// Propose admits and commits commands that another node forwards. They are not forwarded again.
func (s peeringService) Propose(ctx context.Context, req *nodepb.ProposeRequest) (*nodepb.ProposeReply, error) {
	if len(req.GetCommands()) > maxGroupCommands {
		return nil, fmt.Errorf("%d commands in one call, at most %d: %w", len(req.GetCommands()), maxGroupCommands, rpc.ErrInvalid)
	}
	caller := rpc.CallerOf(ctx).Subject
	commands := make([]*registrypb.Command, len(req.GetCommands()))
	size := 0
	for i, b := range req.GetCommands() {
		if size += len(b); size > maxGroupBytes {
			return nil, fmt.Errorf("more than %d bytes of commands in one call: %w", maxGroupBytes, rpc.ErrInvalid)
		}
		commands[i] = &registrypb.Command{}
		if err := proto.Unmarshal(b, commands[i]); err != nil {
			return nil, fmt.Errorf("command %d: %w: %w", i, registry.ErrMalformed, err)
		}
		if err := competent(caller, s.n.caHolder, commands[i]); err != nil {
			return nil, fmt.Errorf("command %d: %w", i, err)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	outcomes, index, err := s.n.ledger.proposeHere(ctx, commands)
	if err != nil {
		return nil, noLeader(err)
	}
	return &nodepb.ProposeReply{Outcomes: outcomes, AppliedIndex: index, Term: s.n.raft.LeaderTerm()}, nil
}

// ReadIndex answers a linearizable read point.
func (s peeringService) ReadIndex(ctx context.Context, _ *nodepb.ReadIndexRequest) (*nodepb.ReadIndexReply, error) {
	index, err := s.n.raft.ReadIndex(ctx)
	if err != nil {
		return nil, noLeader(err)
	}
	return &nodepb.ReadIndexReply{Index: index, Term: s.n.raft.LeaderTerm()}, nil
}

// Cosign waits a moment for this replica to catch up, recomputes and signs.
func (s peeringService) Cosign(ctx context.Context, req *nodepb.CosignRequest) (*nodepb.CosignReply, error) {
	caller := rpc.CallerOf(ctx).Subject.ServerID()
	if leader := s.n.raft.Leader(); caller != leader {
		return nil, fmt.Errorf("%s asks for a cosignature, which is the leader's business, here %q: %w", caller, leader, rpc.ErrDenied)
	}
	s.n.raft.NoteCommitted(req.GetTerm(), req.GetAppliedIndex())
	for {
		wait := s.n.ledger.state().Changed()
		line, err := s.n.cosigner.Cosign(ctx, req.GetNote())
		if err == nil {
			return &nodepb.CosignReply{Line: line}, nil
		}
		if errors.Is(err, rpc.ErrDiverged) {
			s.n.incidents.Raise(alarm.Diverged, "this centre does not countersign what "+caller+" says of the log", err)
			return nil, err
		}
		if !errors.Is(err, errBehind) {
			return nil, fmt.Errorf("%w: %w", rpc.ErrState, err)
		}
		select {
		case <-wait:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// Clock tells this node's time.
func (peeringService) Clock(context.Context, *nodepb.ClockRequest) (*nodepb.ClockReply, error) {
	return &nodepb.ClockReply{NowMillis: time.Now().UnixMilli()}, nil
}

// noLeader gives what consensus says a public reason.
func noLeader(err error) error {
	if rpc.ReasonOf(err) == "INTERNAL" {
		return fmt.Errorf("%w: %w", rpc.ErrNoLeader, err)
	}
	return err
}

// enrolmentService takes new centres in. It answers on the node that holds the CA.
type enrolmentService struct {
	nodepb.UnimplementedEnrolmentServer
	n *Node
}

// Enrol uses a token up. Repeated by the same node key with the same token it gives the same member again: a reply may
// be lost.
func (s enrolmentService) Enrol(ctx context.Context, req *nodepb.EnrolRequest) (*nodepb.EnrolReply, error) {
	n := s.n
	ca, err := n.authority(ctx)
	if err != nil {
		return nil, err
	}
	if err := n.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return nil, err
	}
	state := n.ledger.state()
	network, err := state.Network()
	if err != nil {
		return nil, err
	}
	hash := sha256.Sum256(req.GetSecret())
	invitation, err := state.Invitation(hash[:])
	if errors.Is(err, registry.ErrNotFound) {
		return nil, fmt.Errorf("token: %w", registry.ErrInvitation)
	}
	if err != nil {
		return nil, err
	}
	if req.GetPrepare() {
		return &nodepb.EnrolReply{Network: network.GetName(), Origin: network.GetOrigin()}, nil
	}
	invite := invitation.GetInvite()
	member := proto.CloneOf(req.GetMember())
	if member == nil || member.GetCode() != invite.GetCode() {
		return nil, fmt.Errorf("the token invites centre %s, centre %q came: %w", invite.GetCode(), member.GetCode(), registry.ErrInvitation)
	}
	if sum, err := identity.RequestKeySHA256(req.GetNodeCsr()); err != nil || string(sum[:]) != string(member.GetCredentialSha256()) {
		return nil, fmt.Errorf("centre %s does not ask for a credential for the key that it announces: %w", member.GetCode(), errors.Join(rpc.ErrInvalid, err))
	}
	if level := registry.LevelOf(member); level < network.GetLevel() {
		return nil, fmt.Errorf("centre %s has a build of level %d, the network's log is of level %d: %w", member.GetCode(), level, network.GetLevel(), registry.ErrUnknownKind)
	}
	recipient, err := identity.ParseRecipient(member.GetSealingRecipient())
	if err == nil {
		_, err = identity.Seal([]byte{0}, recipient) // the centres below it will have to with every record
	}
	if err != nil {
		return nil, fmt.Errorf("sealing key of centre %s: %w: %w", member.GetCode(), rpc.ErrInvalid, err)
	}
	member.Voter = invite.GetVoter()
	member.SealedLogKey = nil
	if member.GetVoter() {
		if member.SealedLogKey, err = n.sealLogKey(member.GetSealingRecipient()); err != nil {
			return nil, err
		}
	}
	enrolled, err := s.enrol(ctx, ca, invitation, hash[:], member)
	if err != nil {
		return nil, err
	}
	reply := &nodepb.EnrolReply{
		Network: network.GetName(), Origin: network.GetOrigin(), Member: enrolled, CaCertificate: ca.DER(), OfficerCertificates: map[string][]byte{},
	}
	if reply.GossipKey, err = loadGossipKey(n.cfg); err != nil {
		return nil, err
	}
	roles := []identity.Role{identity.Centre}
	if enrolled.GetVoter() {
		roles = append(roles, identity.Voter)
	}
	code, serial := enrolled.GetCode(), enrolled.GetSerial()
	reply.NodeCertificate, err = ca.Issue(req.GetNodeCsr(), identity.Subject{Network: network.GetName(), Code: code, Serial: serial, Roles: roles})
	for _, role := range account.First() {
		if err == nil {
			reply.OfficerCertificates[string(role)], err = ca.Issue(req.GetOfficerCsrs()[string(role)], officer(network.GetName(), code, serial, role))
		}
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", rpc.ErrInvalid, err)
	}
	if reply.Members, err = n.ledger.state().Members(); err != nil {
		return nil, err
	}
	n.log.Info("centre enrolled", "centre", registry.MemberID(enrolled), "voter", enrolled.GetVoter())
	return reply, nil
}

func (s enrolmentService) enrol(ctx context.Context, ca *identity.CA, invitation *registrypb.Invitation, hash []byte, member *registrypb.Member) (*registrypb.Member, error) {
	n := s.n
	if used := invitation.GetUsedBySerial(); used != 0 {
		if time.Now().UnixMilli() >= invitation.GetInvite().GetExpiresAtMillis() {
			return nil, fmt.Errorf("token: %w", registry.ErrInvitationExpired)
		}
		before, err := n.ledger.state().MemberByServerID(registry.ServerID(invitation.GetInvite().GetCode(), used))
		if err != nil {
			return nil, err
		}
		if string(before.GetCredentialSha256()) == string(member.GetCredentialSha256()) && registry.Active(before) {
			return before, nil
		}
		return nil, fmt.Errorf("token: %w", registry.ErrInvitationUsed)
	}
	c := &registrypb.EnrolMember{TokenSha256: hash, Member: member}
	var err error
	if c.Signature, err = ca.Sign(registry.EnrolmentStatement(n.network.GetOrigin(), c)); err != nil {
		return nil, err
	}
	outcome, err := n.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_EnrolMember{EnrolMember: c}})
	if err != nil {
		return nil, err
	}
	return n.ledger.state().MemberByServerID(outcome.GetMember())
}

func (n *Node) sealLogKey(recipient string) ([]byte, error) {
	skeys, err := n.logKeys()
	if err != nil {
		return nil, err
	}
	r, err := identity.ParseRecipient(recipient)
	if err != nil {
		return nil, fmt.Errorf("sealing key of the new voter: %w: %w", rpc.ErrInvalid, err)
	}
	return identity.Seal([]byte(skeys), r)
}

// networkService is about members, agreements and registrants.
type networkService struct {
	nodepb.UnimplementedNetworkServer
	n *Node
}

const (
	defaultInvitation = time.Hour
	longestInvitation = 30 * 24 * time.Hour
)

// Invite makes a token for one enrolment. With replace the active member of the code is revoked at once.
func (s networkService) Invite(ctx context.Context, req *nodepb.InviteRequest) (*nodepb.InviteReply, error) {
	n := s.n
	if _, err := registry.CurrentDivision(req.GetCode()); err != nil {
		return nil, err
	}
	if err := n.own(ctx); err != nil {
		return nil, err
	}
	ca, err := n.authority(ctx)
	if err != nil {
		return nil, err
	}
	if err := n.ledger.AwaitFounded(ctx); err != nil {
		return nil, err
	}
	n.orders.Lock() // what the CA signs names the member that is revoked
	defer n.orders.Unlock()
	if err := n.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return nil, err
	}
	valid := time.Duration(req.GetValidSeconds()) * time.Second
	if valid == 0 {
		valid = defaultInvitation
	}
	if valid < time.Second || valid > longestInvitation {
		return nil, fmt.Errorf("an invitation is valid for 1 second to %s: %w", longestInvitation, rpc.ErrInvalid)
	}
	reply := &nodepb.InviteReply{ExpiresAtMillis: time.Now().Add(valid).UnixMilli()}
	active, err := n.ledger.state().Member(req.GetCode())
	switch {
	case err == nil && !req.GetReplace():
		return nil, fmt.Errorf("centre %s: %w", req.GetCode(), registry.ErrActiveMember)
	case err == nil:
		reply.RevokedServerId = registry.MemberID(active)
		if err := n.gone(ctx, active); err != nil {
			return nil, err
		}
	case !errors.Is(err, registry.ErrNotFound):
		return nil, err
	}
	token, err := identity.NewToken(n.network.GetNetwork(), req.GetCode(), ca.Fingerprint(), n.cfg.Peer.Advertise)
	if err != nil {
		return nil, err
	}
	hash := token.SecretHash()
	invite := &registrypb.InviteMember{
		TokenSha256: hash[:], Code: req.GetCode(), Voter: req.GetVoter(), ExpiresAtMillis: reply.GetExpiresAtMillis(),
		Replaces: reply.GetRevokedServerId(),
	}
	if invite.Signature, err = ca.Sign(registry.InvitationStatement(n.network.GetOrigin(), invite)); err != nil {
		return nil, err
	}
	if _, err = n.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_InviteMember{InviteMember: invite}}); err != nil {
		return nil, err
	}
	reply.Token = token.String()
	return reply, nil
}

// Members lists the network as the registry knows it, with what gossip and Raft say of each.
func (s networkService) Members(ctx context.Context, req *nodepb.MembersRequest) (*nodepb.MembersReply, error) {
	n := s.n
	if err := n.ledger.Await(ctx, req.GetLevel()); err != nil {
		return nil, err
	}
	state := n.ledger.state()
	members, err := state.AllMembers()
	if err != nil {
		return nil, err
	}
	if !req.GetAll() {
		members = slices.DeleteFunc(members, func(m *registrypb.Member) bool { return !registry.Active(m) })
	}
	reply := &nodepb.MembersReply{Leader: n.raft.Leader(), AppliedIndex: state.Applied(), CaHolder: n.caHolder()}
	reply.Members, err = n.memberStatus(members...)
	return reply, err
}

// memberStatus adds what gossip and Raft say of members.
func (n *Node) memberStatus(members ...*registrypb.Member) ([]*nodepb.MemberStatus, error) {
	alive := map[string]bool{n.serverID: true}
	for _, p := range n.gossip.Alive() {
		alive[p.ServerID] = true
	}
	servers, err := n.raft.Servers()
	if err != nil {
		return nil, err
	}
	role, leader := map[string]string{}, n.raft.Leader()
	for _, x := range servers {
		role[x.ID] = raftRole(x, leader)
	}
	var out []*nodepb.MemberStatus
	for _, m := range members {
		id := registry.MemberID(m)
		out = append(out, &nodepb.MemberStatus{Member: m, ServerId: id, Alive: alive[id], RaftRole: cmp.Or(role[id], "none")})
	}
	return out, nil
}

func raftRole(s consensus.Server, leader string) string {
	switch {
	case s.ID == leader:
		return "leader"
	case s.Voter:
		return "voter"
	}
	return "nonvoter"
}

// contactLimit is how long ago this node may have heard from the leader for the quorum to count as there.
const contactLimit = 10 * time.Second

func (n *Node) hasQuorum() bool {
	return n.raft.Leader() != "" && time.Since(n.raft.LastContact()) < contactLimit
}

// replicaStatus fills in figures of one moment: centres are compared by them.
func replicaStatus(state *registry.State, s *nodepb.StatusReply, whole bool) error {
	view, err := state.View()
	if err != nil {
		return err
	}
	defer view.Close()
	s.AppliedIndex, s.LogSize = view.Applied(), view.Size()
	if s.Registrations, err = view.Registrations(); err != nil || !whole {
		return err
	}
	root, err := view.Root(s.GetLogSize())
	if err != nil {
		return err
	}
	cp, err := view.LatestCheckpoint()
	if err != nil && !errors.Is(err, registry.ErrNotFound) {
		return err
	}
	chain, _ := view.Chain()
	s.LogRoot, s.StateChain, s.PublishedSize = root[:], chain[:], cp.GetSize()
	return nil
}

// Status says how this node is. What it holds and what is wrong with it is for its own people and those of the centres
// above.
func (s networkService) Status(ctx context.Context, _ *nodepb.StatusRequest) (*nodepb.StatusReply, error) {
	n := s.n
	state := n.ledger.state()
	reply := &nodepb.StatusReply{Network: n.network.GetNetwork(), ServerId: n.serverID, Code: n.cfg.Centre, Leader: n.raft.Leader(), Quorum: n.hasQuorum()}
	code := rpc.CallerOf(ctx).Subject.Code
	whole := code == n.cfg.Centre || registry.Supervises(code, n.cfg.Centre)
	err := replicaStatus(state, reply, whole)
	if err != nil {
		return nil, err
	}
	if !whole {
		return reply, nil
	}
	caller := rpc.CallerOf(ctx) // the texts name records and accounts
	detailed := code == n.cfg.Centre && caller.Limits.None() && (caller.Session != "" || !caller.Subject.Officer())
	for _, a := range n.allAlarms(time.Now()) {
		if !detailed {
			a.Text = a.Kind.What("en")
		}
		reply.Alarms = append(reply.Alarms, a.Text)
	}
	if detailed {
		reply.Jobs = n.jobStatus()
	}
	reply.WaitingSubmissions, reply.Queues = uint64(n.desk.waiting()), n.desk.queues(time.Now())
	if reply.Recovering, err = n.keeper.Recovering(); err != nil {
		return nil, err
	}
	for _, x := range n.replicator.Status() {
		r, err := state.Repository(x.Repository)
		if err != nil {
			continue // a status may outlive an agreement
		}
		h := &nodepb.HoldingStatus{
			Repository: x.Repository, Owner: r.GetOwner(), Files: uint64(x.Files), Missing: uint64(x.Files - x.FilesDone),
			ReceiptedSequence: x.Sequence, RegisteredSequence: x.Target,
		}
		if x.LastError != nil {
			h.LastError = x.LastError.Error()
		}
		reply.Holdings = append(reply.Holdings, h)
	}
	return reply, nil
}

// PutAgreement proposes or approves an agreement between two centres, or ends it, for the one whose node this is.
func (s networkService) PutAgreement(ctx context.Context, req *nodepb.PutAgreementRequest) (*nodepb.PutAgreementReply, error) {
	a := req.GetAgreement()
	if a == nil {
		return nil, fmt.Errorf("no agreement in the request: %w", rpc.ErrInvalid)
	}
	if err := s.n.own(ctx); err != nil {
		return nil, err
	}
	if centre := s.n.cfg.Centre; a.GetOwner() != centre && a.GetHolder() != centre {
		return nil, fmt.Errorf("an agreement between %s and %s is registered at one of them, this is %s: %w", a.GetOwner(), a.GetHolder(), centre, rpc.ErrElsewhere)
	}
	if err := s.n.ledger.AwaitFounded(ctx); err != nil {
		return nil, err
	}
	_, err := s.n.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_PutAgreement{PutAgreement: &registrypb.PutAgreement{Agreement: a, By: s.n.cfg.Centre}}})
	if err != nil {
		return nil, err
	}
	now, err := s.n.ledger.state().Agreement(a.GetId())
	if err != nil {
		return nil, err
	}
	return &nodepb.PutAgreementReply{Agreement: now}, nil
}

// Agreements lists the agreements that this centre is a party to.
func (s networkService) Agreements(ctx context.Context, req *nodepb.AgreementsRequest) (*nodepb.AgreementsReply, error) {
	n := s.n
	if err := n.own(ctx); err != nil {
		return nil, err
	}
	if err := n.ledger.Await(ctx, req.GetLevel()); err != nil {
		return nil, err
	}
	reply := &nodepb.AgreementsReply{}
	for _, as := range [][2]string{{n.cfg.Centre, ""}, {"", n.cfg.Centre}} {
		found, err := n.ledger.state().Agreements(as[0], as[1])
		if err != nil {
			return nil, err
		}
		reply.Agreements = append(reply.Agreements, found...)
	}
	return reply, nil
}

// AddRegistrant registers a unit of this centre's jurisdiction and has its credential issued.
func (s networkService) AddRegistrant(ctx context.Context, req *nodepb.AddRegistrantRequest) (*nodepb.AddRegistrantReply, error) {
	n := s.n
	if err := n.own(ctx); err != nil {
		return nil, err
	}
	code, short, ok := strings.Cut(req.GetId(), "/")
	if !ok || code != n.cfg.Centre {
		return nil, fmt.Errorf("registrant %q: want %s/<short name>, the registrants of another centre are added there: %w", req.GetId(), n.cfg.Centre, rpc.ErrInvalid)
	}
	if err := n.ledger.AwaitFounded(ctx); err != nil {
		return nil, err
	}
	key, err := identity.RequestKeySHA256(req.GetCsr())
	if err != nil {
		return nil, fmt.Errorf("registrant %s: %w: %w", req.GetId(), rpc.ErrInvalid, err)
	}
	if slices.ContainsFunc(n.accounts.List(), func(a account.Account) bool { return a.Name == short || a.Key == hex.EncodeToString(key[:]) }) {
		return nil, fmt.Errorf("registrant %s has the name or the key of an officer, and who decides hands nothing in: %w", req.GetId(), account.ErrConflict)
	}
	unit, err := registrantsService{n: n}.enter(ctx, req)
	if err != nil {
		return nil, err
	}
	succeeds, err := n.predecessors(req.GetId())
	if err != nil {
		return nil, err
	}
	issued, err := n.issue(ctx, req.GetCsr(), short, identity.Registrant)
	if err != nil {
		return nil, err
	}
	certificate, err := x509.ParseCertificate(issued.GetCertificate()) // its end can be registered: the unit's entry has needed the same level of the log
	if err != nil {
		return nil, fmt.Errorf("credential of %s: %w", req.GetId(), err)
	}
	_, err = n.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_PutRegistrant{PutRegistrant: &registrypb.PutRegistrant{
		Registrant: &registrypb.Registrant{
			Id: req.GetId(), Authority: n.cfg.Centre, Name: cmp.Or(unit.GetName(), personName), Fonds: unit.GetFonds(), PublicKey: req.GetPublicKey(), CredentialSha256: key[:],
			Succeeds: append(succeeds, req.GetSucceeds()...), CredentialUntilMillis: certificate.NotAfter.UnixMilli(),
		},
		Replace: req.GetReplace(),
	}}})
	if err != nil {
		return nil, err
	}
	return &nodepb.AddRegistrantReply{Certificate: issued.GetCertificate(), CaCertificate: issued.GetCaCertificate()}, nil
}

func (n *Node) accountSubject(serverID, account string, role identity.Role) identity.Subject {
	code, serial, err := registry.ParseServerID(serverID)
	if err != nil {
		return identity.Subject{}
	}
	return identity.Subject{Network: n.network.GetNetwork(), Code: code, Serial: serial, Account: account, Roles: []identity.Role{role}}
}

// Policy returns the policy file that certificates of this network are checked with: the present one, or the one of the
// time when a record's certificate was made. Voters may have been replaced in between.
func (s networkService) Policy(_ context.Context, req *nodepb.PolicyRequest) (*nodepb.PolicyReply, error) {
	state := s.n.ledger.state()
	if req.GetNumber() == "" {
		p, err := state.Policy()
		if err != nil {
			return nil, err
		}
		return &nodepb.PolicyReply{Policy: p.Format()}, nil
	}
	rec, err := state.RecordByNumber(req.GetNumber())
	if err != nil {
		return nil, err
	}
	_, p, err := coveredBy(state, rec.GetSeq())
	if err != nil {
		return nil, err
	}
	return &nodepb.PolicyReply{Policy: p.Format()}, nil
}

// PolicyHistory streams the policies that were in force, from the first to the present one. Every centre writes the same.
func (s networkService) PolicyHistory(_ *nodepb.PolicyHistoryRequest, stream grpc.ServerStreamingServer[nodepb.PolicyHistoryReply]) error {
	links, err := s.n.ledger.state().PolicyHistory()
	if err != nil {
		return err
	}
	text, err := tlog.FormatHistory(links)
	if err != nil {
		return err
	}
	for piece := range slices.Chunk(text, 1<<20) {
		if err := stream.Send(&nodepb.PolicyHistoryReply{Data: piece}); err != nil {
			return err
		}
	}
	return nil
}
