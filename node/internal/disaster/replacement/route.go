// Package replacement makes a new machine the member for a lost centre, whether or not a quorum and the CA are left. Its [Service] runs at
// the survivors, and its [Machine] on the new server. [StoppedVoter] is `dengbei network recover`.
// Package recovery then brings the records back. docs/design/recovery.md gives the reasons.
package replacement

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// Way is how the new machine becomes a member. Its values are stored and sent.
type Way string

// The ways, by what is left of the network.
const (
	WayInvite   Way = "invite"   // a majority of the voters, and the CA
	WayContinue Way = "continue" // the CA, but no majority
	WayJoin     Way = "join"     // a majority, but not the CA
	WayLead     Way = "lead"     // neither
	WayFromSet  Way = "set"      // no centre at all
)

func (w Way) needsCAShares() bool { return w != WayInvite && w != WayContinue }

func (w Way) forced() bool { return w != WayInvite && w != WayJoin }

// Route is what the loss of some centres leaves, and what follows from that.
type Route struct {
	Way             Way
	Lost, Survivors []*registrypb.Member // active members, by code
	CAHolder        *registrypb.Member
	Incomplete      bool // no survivor need have the last confirmed entries
}

// RouteFor returns the route after the loss of the centres with these codes, by the votes that the registry names.
func RouteFor(state *registry.State, lost []string) (Route, error) {
	voters, err := state.Voters()
	if err != nil {
		return Route{}, err
	}
	return routeWith(state, lost, serverIDs(voters))
}

// routeWith is [RouteFor] with given voters. Raft's differ from the registry's while a vote changes.
func routeWith(state *registry.State, lost, voters []string) (Route, error) {
	members, err := state.Members()
	if err != nil {
		return Route{}, err
	}
	holder, err := state.CAHolder()
	if err != nil {
		return Route{}, err
	}

	var r Route
	for _, m := range members {
		if slices.Contains(lost, m.GetCode()) {
			r.Lost = append(r.Lost, m)
		} else {
			r.Survivors = append(r.Survivors, m)
		}
	}
	if r.CAHolder, err = state.MemberByServerID(holder); err != nil {
		return Route{}, err
	}

	left := serverIDs(r.Survivors)
	hasMajority, hasCA := isMajority(left, voters), slices.Contains(left, holder)
	switch {
	case len(left) == 0:
		r.Way = WayFromSet
	case hasMajority && hasCA:
		r.Way = WayInvite
	case hasCA:
		r.Way = WayContinue
	case hasMajority:
		r.Way = WayJoin
	default:
		r.Way = WayLead
	}
	r.Incomplete = mayLackEntries(left, voters)
	return r, nil
}

// NeedsCAShares reports whether the CA is among what is lost.
func (r Route) NeedsCAShares() bool { return r.Way.needsCAShares() }

// Forced reports whether the majority is lost. Every survivor then has to commit to the recovery.
func (r Route) Forced() bool { return r.Way.forced() }

// Obstacle returns what the registry knows against this route, or nil.
func (r Route) Obstacle(state *registry.State) error {
	if !r.NeedsCAShares() {
		return nil
	}
	bundles, err := presentCABundles(state)
	if err == nil && len(bundles) == 0 {
		return message.New("loss.ca_not_escrowed").Wrap(rpc.ErrState)
	}
	return err
}

// presentCABundles returns those of the CA that is in force.
func presentCABundles(state *registry.State) ([]registry.CAEscrow, error) {
	network, err := state.Network()
	if err != nil {
		return nil, err
	}
	present := fmt.Sprintf("%x", sha256.Sum256(network.GetCaCertificate()))

	all, err := state.CAEscrows()
	return slices.DeleteFunc(all, func(b registry.CAEscrow) bool { return b.Fingerprint != present }), err
}

// without returns the IDs of all that are not among some.
func without(all, some []string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(id string) bool { return slices.Contains(some, id) })
}

func isMajority(ids, voters []string) bool { return 2*len(without(voters, ids)) < len(voters) }

// mayLackEntries reports whether the other voters could confirm an entry without any of the survivors.
func mayLackEntries(survivors, voters []string) bool {
	return isMajority(without(voters, survivors), voters)
}

func serverIDs(members []*registrypb.Member) (ids []string) {
	for _, m := range members {
		ids = append(ids, registry.MemberID(m))
	}
	return ids
}

func codeOf(serverID string) string {
	code, _, _ := strings.Cut(serverID, "-")
	return code
}
