package relay

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"hash/crc32"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

const (
	// stagger is how long one hub may take before the next is asked beside it.
	stagger = time.Second

	// searchEvery spaces the attempts that ask every hub for a member that is off. When it is back, any hub has it.
	searchEvery = 15 * time.Second

	// connectTimeout is short, so that a voter that comes back behind a dropping firewall is soon tried anew.
	connectTimeout = 5 * time.Second
)

// Members knows the members and the peer addresses in use.
type Members interface {
	Active() []*registrypb.Member
	Member(serverID string) (*registrypb.Member, error)
	Resolve(serverID string) (string, error)
}

// Dialer opens this node's connections to other members, directly or through a hub. It is safe for concurrent use.
type Dialer struct {
	ServerID   string
	Credential *identity.Current
	Trust      *identity.Trust
	Proxy      string
	Members    Members
	Hub        *Hub // this node's own

	// Leader names the voter whose line should carry no other centre's files. It may be nil.
	Leader func() string

	// LacksVoters reports whether a [StandIn] may take a voter's place. It may be nil.
	LacksVoters func() bool

	given    atomic.Pointer[[]config.PeerAddress]
	searched sync.Map // by server ID, the time at which no hub had the member
}

// SetPeerAddresses replaces the addresses that the operator has given. A voter may be there that the registry does not know yet.
func (d *Dialer) SetPeerAddresses(all []config.PeerAddress) { d.given.Store(&all) }

// Dial returns a plain connection to a member's peer port. bulk asks for the lane of files.
func (d *Dialer) Dial(ctx context.Context, serverID string, bulk bool) (net.Conn, error) {
	address, err := d.Members.Resolve(serverID)
	if err != nil {
		return nil, err
	}
	m, err := d.Members.Member(serverID)
	if err != nil {
		return nil, err
	}

	// A member whose firewall was closed opens its tunnel first, since it could not register the change without.
	lane := laneOf(bulk)
	switch {
	case d.Hub.has(serverID, lane):
		return d.Hub.open(ctx, serverID, lane)
	case m.GetOutgoingOnly():
		return d.search(ctx, serverID, lane)
	}
	return (&identity.Dialer{Proxy: d.Proxy}).DialContext(ctx, address)
}

// Forward is for [Hub.Serve]. A command has no list of voters, so it asks its own node.
func (d *Dialer) Forward(ctx context.Context, caller identity.Peer, serverID string) (net.Conn, error) {
	if caller.Subject.ServerID() != d.ServerID || caller.Subject.Has(identity.Registrant) {
		return nil, fmt.Errorf("%s: %w", caller.Subject, identity.ErrNotAllowed)
	}
	return d.Dial(ctx, serverID, false)
}

type attempt func(context.Context) (net.Conn, error)

// search asks the hubs for a member. A voter asks the others too: a member that was away may not know it yet.
func (d *Dialer) search(ctx context.Context, serverID, lane string) (net.Conn, error) {
	var attempts []attempt
	if d.Credential.Load().Subject.Has(identity.Voter) {
		attempts = append(attempts, func(ctx context.Context) (net.Conn, error) { return d.Hub.open(ctx, serverID, lane) })
	}
	request := identity.RelayRequest{Verb: identity.RelayConnect, Object: serverID, Lane: lane}
	for _, address := range d.hubAddresses(serverID) {
		attempts = append(attempts, func(ctx context.Context) (net.Conn, error) {
			conn, err := d.dialHub(ctx, address)
			if err != nil {
				return nil, err
			}
			return conn, request.Send(ctx, conn)
		})
	}

	last, hasFailed := d.searched.Load(serverID)
	isOff := hasFailed && time.Since(last.(time.Time)) < searchEvery
	if isOff {
		attempts = attempts[:min(1, len(attempts))]
	}

	if conn := race(ctx, attempts); conn != nil {
		d.searched.Delete(serverID)
		return conn, nil
	}
	if !isOff {
		d.searched.Store(serverID, time.Now())
	}
	return nil, fmt.Errorf("reach centre %s: %w", serverID, ErrNoTunnel)
}

// race starts an attempt whenever one has failed or takes long, and returns the first connection, or nil.
func race(ctx context.Context, attempts []attempt) (first net.Conn) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	ended := make(chan net.Conn)
	for running := 0; running > 0 || len(attempts) > 0; {
		var next <-chan time.Time
		if len(attempts) > 0 {
			try := attempts[0]
			attempts, running, next = attempts[1:], running+1, time.After(stagger)
			go func() {
				conn, err := try(ctx)
				if err != nil {
					conn = nil
				}
				ended <- conn
			}()
		}

		select {
		case <-next:
		case conn := <-ended:
			running--
			if first == nil && conn != nil {
				first, attempts = conn, nil
				cancel()
			} else if conn != nil {
				_ = conn.Close() // nothing was sent
			}
		}
	}
	return first
}

// hubAddresses returns where the other voters are, and then the given addresses. The order differs with the member that is sought, which
// spreads the relayed files over the voters' lines. The leader's comes last.
func (d *Dialer) hubAddresses(sought string) (all []string) {
	leader := ""
	if d.Leader != nil {
		leader = d.Leader()
	}
	rank := func(id string) uint64 {
		if id == leader {
			return 1 << 32
		}
		return uint64(crc32.ChecksumIEEE([]byte(sought + id)))
	}

	var voters []string
	for _, m := range d.Members.Active() {
		if id := registry.MemberID(m); m.GetVoter() && id != d.ServerID {
			voters = append(voters, id)
		}
	}
	slices.SortFunc(voters, func(a, b string) int { return cmp.Compare(rank(a), rank(b)) })

	add := func(address string) {
		if !slices.Contains(all, address) {
			all = append(all, address)
		}
	}
	for _, id := range voters {
		if address, err := d.Members.Resolve(id); err == nil { // else it was just revoked
			add(address)
		}
	}
	if given := d.given.Load(); given != nil {
		for _, p := range *given {
			add(p.Address)
		}
	}
	return all
}

var errNoVoter = errors.New("no voter answers there")

// dialHub takes any voter at an address, since the one that a recovery has put there is not in this replica yet.
func (d *Dialer) dialHub(ctx context.Context, address string) (*tls.Conn, error) {
	expectVoter := func(s identity.Subject) error {
		if !s.Has(identity.Centre) || !s.Has(identity.Voter) {
			return errNoVoter
		}
		return nil
	}
	conf := identity.ClientTLS(d.Credential, d.Trust, expectVoter, identity.ProtoRelay)

	if d.lacksVoters() {
		verify := conf.VerifyConnection
		conf.NextProtos = append(conf.NextProtos, protoStandIn)
		conf.VerifyConnection = func(cs tls.ConnectionState) error {
			if cs.NegotiatedProtocol == protoStandIn { // it has no credential, and gets nothing but ciphertext
				return nil
			}
			return verify(cs)
		}
	}
	return (&identity.Dialer{Proxy: d.Proxy, Timeout: connectTimeout}).DialTLS(ctx, address, conf)
}

func (d *Dialer) lacksVoters() bool { return d.LacksVoters != nil && d.LacksVoters() }
