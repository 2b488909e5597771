package node

import (
	"context"
	"errors"
	"fmt"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/disaster/replacement"
	"dengbei/node/internal/host/oversight"
	"dengbei/node/internal/network/reach"
	"dengbei/node/rpc"
	"dengbei/registry"
)

// RecoverOptions are what the operator of a surviving voter knows and wants.
type RecoverOptions struct {
	Lost   []string // codes of the centres that are gone for good
	Reason string   // stands in the registry with each of them
	From   string   // code of a centre without a vote whose longer log may be taken over
	Act    bool     // otherwise everything is found out and nothing is changed

	// Operator and Security both answer for an Act. They are two people, whatever roles each has.
	Operator, Security Presence

	// Certificates are the newest that people could find: they prove how far the public log once went.
	Certificates [][]byte
}

type (
	// Survivor is a member as a survey finds it.
	Survivor = replacement.Survivor
	// Survey is what is left of a network.
	Survey = replacement.Survey
)

// RecoverNetwork lets the network go on from the voter whose data directory cfg names, after the majority of voters was lost. The node must
// stand still; the other survivors should run. Without o.Act nothing is changed. It may be killed at any point and repeated.
func RecoverNetwork(ctx context.Context, cfg config.Config, o RecoverOptions) (_ *Survey, err error) {
	s, err := openStopped(cfg)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, s.close()) }()
	if o.Act {
		if o.Operator.Account == o.Security.Account {
			return nil, fmt.Errorf("two people answer for a recovery: name another account than %.64q with --operator or --security: %w",
				o.Operator.Account, rpc.ErrDenied)
		}
		err := errors.Join(s.attest(oversight.ActionRecovery, identity.Operator, o.Operator), s.attest(oversight.ActionRecovery, identity.Security, o.Security))
		if err != nil {
			return nil, err
		}
	}
	return s.recoverNetwork(ctx, o, s.connect)
}

func (s *stopped) recoverNetwork(ctx context.Context, o RecoverOptions, connect replacement.ConnectFunc) (*Survey, error) {
	voter := replacement.StoppedVoter{
		Node: s.cfg, ServerID: s.serverID, State: s.fsm.State(), Log: s.history, CA: s.ca, Keys: s.keys, Store: &s.services.Declared,
		Diverged: s.services.Verdict.Diverged(), Connect: connect,
	}
	return voter.Recover(ctx, replacement.Request{
		Lost: o.Lost, Reason: o.Reason, From: o.From, Act: o.Act, Certificates: o.Certificates,
	})
}

// connect is a [replacement.ConnectFunc].
func (s *stopped) connect(ctx context.Context, state *registry.State) (_ replacement.Others, err error) {
	known := s.members.In(state)
	if s.hub == nil { // the port is taken only once
		if s.hub, err = replacement.MeetOutgoingOnly(ctx, s.cfg, s.trust, known.Active(), s.onClose); err != nil {
			return nil, err
		}
	}
	dialer, peers := s.connectTo(known, s.hub)
	s.onClose(func() error { peers.Close(); return nil })

	addresses := s.services.ReachConfig(s.parts())
	addresses.Members, addresses.Dialer, addresses.Peers = known, dialer, peers
	reach.New(addresses).TryPeerAddresses(ctx) // a voter that has moved is not lost
	return replacement.Remote(peers), nil
}
