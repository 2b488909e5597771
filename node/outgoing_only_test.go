package node

import (
	"context"
	"crypto/tls"
	"slices"
	"testing"
	"time"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/disaster/replacement"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/nodepb"
)

// closePorts has a centre advertise addresses at which nothing listens.
func (c *liveCentre) closePorts() {
	closed := newLiveCentre(c.t, c.cfg.Centre).cfg
	c.cfg.Peer.Advertise, c.cfg.Gossip.Advertise = closed.Peer.Advertise, closed.Gossip.Advertise
}

// enrolClosed enrols a centre that accepts no connection.
func (c *liveCentre) enrolClosed(code string, vote bool) (*liveCentre, error) {
	other := newLiveCentre(c.t, code)
	other.closePorts()

	var token string
	c.withLeader(func() error {
		invitation, err := c.node().services.Cluster.InviteWith(c.t.Context(), &nodepb.InviteRequest{Code: code, Voter: vote}, nil)
		token = invitation.GetToken()
		return err
	})
	_, err := cluster.Enrol(c.t.Context(), other.cfg, token, true)
	return other, err
}

// newClosedNetwork is a founder and two counties that accept no connection. The second was offered a vote.
func newClosedNetwork(t *testing.T) ([]*liveCentre, replacement.Shares) {
	all, shares := newLiveNetwork(t)
	for i, code := range []string{"330102", "330282"} {
		county, err := all[0].enrolClosed(code, i == 1)
		fixture.Must(t, err)
		county.start()
		all = append(all, county)
	}
	awaitWhole(t, all...)
	return all, shares
}

func (c *liveCentre) reaches(other *liveCentre) bool {
	id := other.node().serverID
	return cluster.PositionsOf(c.t.Context(), c.node().peers, []string{id})[id].Err == nil
}

func (c *liveCentre) awaitAlive(others ...*liveCentre) {
	c.t.Helper()
	var want []string
	for _, other := range others {
		want = append(want, other.node().serverID)
	}
	await(c.t, "who is alive at "+c.cfg.Centre, func() bool { return slices.Equal(c.node().services.Cluster.Alive(), want) })
}

func TestMembersThatAcceptNoConnection(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	all, _ := newClosedNetwork(t)
	founder, county, neighbour := all[0], all[1], all[2]
	if m := neighbour.node().registeredMember(); !m.GetOutgoingOnly() || m.GetVoter() {
		t.Fatalf("the county is registered as %v; want it without a vote, and with outgoing connections alone", m)
	}
	wantWorking(t, all...)
	await(t, "the way between the counties", func() bool { return county.reaches(neighbour) && neighbour.reaches(county) })
	county.awaitAlive(founder, neighbour)

	if _, err := founder.enrolClosed("330200", true); err == nil {
		t.Error("a city that was invited to vote has enrolled, although nobody can call it")
	}
	vote := &nodepb.ChangeVoteRequest{Code: county.cfg.Centre, Voter: true}
	wantRefusal(t, "a vote", founder.node().services.Cluster.CheckVote(founder.as("operator"), vote), "connection.outgoing_cannot_vote")
	if due, err := founder.node().services.Cluster.DueVoters(founder.node().services.Cluster.Alive()); err != nil || len(due) > 0 {
		t.Errorf("the tasks about voters are %v, %v; want none, since no county could vote", due, err)
	}
	wantNoRelayForStrangers(t, founder, county)

	// A copy of a running county does not take its tunnel.
	twin := newLiveCentre(t, county.cfg.Centre)
	twin.cfg.Peer.Advertise, twin.cfg.Gossip.Advertise, twin.cfg.Web.Advertise = county.cfg.Peer.Advertise, county.cfg.Gossip.Advertise, county.cfg.Web.Advertise
	copyDataDir(t, twin.cfg.DataDir, county.snapshot())
	awaitWhole(t, all...)
	twin.start()
	twin.wantStopped("server.duplicate")
	settle(t, all...)

	// Nor does it take the tunnel while the county is off. Each dial waits longer than the copy would need.
	county.stop()
	await(t, "a county without a tunnel", func() bool {
		conn, err := founder.node().peers.Open(t.Context(), county.node().serverID)
		if err == nil {
			conn.Close()
		}
		return err != nil
	})
	if founder.reaches(county) {
		t.Error("the copy answers in the county's place")
	}
	county.start()
	awaitWhole(t, all...)
	twin.stop()
	wantWorking(t, all...)

	neighbour.stop()
	county.awaitAlive(founder)

	// The firewall was opened.
	neighbour.cfg.Peer.Advertise = neighbour.cfg.Peer.Listen
	neighbour.start()
	await(t, "the other kind", func() bool { return !neighbour.node().registeredMember().GetOutgoingOnly() })
	wantWorking(t, all...)
}

func wantNoRelayForStrangers(t *testing.T, voter, member *liveCentre) {
	t.Helper()
	request := identity.RelayRequest{Verb: identity.RelayConnect, Object: member.node().serverID, Lane: "calls"}
	ask := func(cred *identity.Current, r identity.RelayRequest) error {
		conn, err := tls.Dial("tcp", voter.cfg.Peer.Listen, identity.ClientTLS(cred, voter.node().trust, identity.ExpectCentre, identity.ProtoRelay))
		if err != nil {
			return err
		}
		defer conn.Close()
		return r.Send(t.Context(), conn)
	}

	fixture.Must(t, ask(member.node().cred, request))
	if ask(nil, request) == nil {
		t.Error("a caller without a credential is relayed")
	}
	if request.Verb = identity.RelayForward; ask(member.node().cred, request) == nil {
		t.Error("another centre may use the way of this centre's commands")
	}
}

// The only voter was also the only way between the survivors. Its new server has another address.
func TestOnlyVoterIsReplacedThroughMembersThatAcceptNoConnection(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	all, shares := newClosedNetwork(t)
	founder, county, neighbour := all[0], all[1], all[2]
	founder.stop()

	// Nobody can ask the neighbour, so only the new machine finds that it is not lost.
	inPlace := newLiveCentre(t, founder.cfg.Centre)
	inPlace.cfg.Peer = founder.cfg.Peer
	fixture.Must(t, county.declare(founder, neighbour))
	wantRefusal(t, "a county that was taken for lost", inPlace.recoverWith(county.recoveryCode(replacement.WayLead), shares), "loss.answers")

	fixture.Must(t, county.declare(founder))
	code, machine := county.recoveryCode(replacement.WayLead), newLiveCentre(t, founder.cfg.Centre)

	brief, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	wantRefusal(t, "an address that nobody knows", replacement.WithCode(brief, machine.cfg, code, shares), "loss.no_call")

	for _, c := range all[1:] {
		c.node().services.Reach.SetPeerAddresses([]config.PeerAddress{{Centre: machine.cfg.Centre, Address: machine.cfg.Peer.Advertise}})
	}
	fixture.Must(t, machine.recoverWith(code, shares))
	machine.start()

	awaitWhole(t, machine, county, neighbour)
	await(t, "the way between the counties", func() bool { return county.reaches(neighbour) })
}

// The survey of a stopped voter must not miss the longer log of a member that it cannot call.
func TestStoppedVoterMeetsMembersThatAcceptNoConnection(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	all, _ := newClosedNetwork(t)
	all = append(all, all[0].admit("330200", true))
	awaitWhole(t, all...)
	all[3].stop()
	all[0].stop()

	survey, err := RecoverNetwork(t.Context(), all[0].cfg, RecoverOptions{Lost: []string{"330200"}})
	fixture.Must(t, err)
	for _, x := range survey.Others {
		if isSilent := x.Silence != nil; isSilent != x.Voter {
			t.Errorf("%s: %v; want only the lost voter silent", x.ServerID, x.Silence)
		}
	}
	if len(survey.Others) != 3 {
		t.Errorf("the survey has %d others; want 3", len(survey.Others))
	}
}
