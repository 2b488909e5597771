package registry

import (
	"fmt"
	"net"
	"strconv"

	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// addressLevel is the level from which a member's addresses can change.
const addressLevel = 5

// outgoingLevel is the level from which a member may accept no connection. An earlier release could neither reach it nor relay for it.
const outgoingLevel = 9

func usesOutgoingOnly(c *registrypb.Command) bool {
	return c.GetChangeAddress().GetOutgoingOnly() || c.GetEnrolMember().GetMember().GetOutgoingOnly() ||
		c.GetFoundNetwork().GetFounder().GetOutgoingOnly() || c.GetRecoverNetwork().GetMember().GetOutgoingOnly()
}

// appendOutgoingOnly leaves the statements about other members as they have always been.
func appendOutgoingOnly(b []byte, outgoingOnly bool) []byte {
	if !outgoingOnly {
		return b
	}
	return appendLine(b, "connections", "outgoing")
}

// AddressStatement is the member statement, with the order "address", by which a centre's own authority changes its addresses:
//
//	generation <number>
//	peer <host:port>
//	gossip <host:port>
//	web <host:port>
//	connections outgoing (only of a member that accepts none)
func AddressStatement(origin string, c *registrypb.ChangeAddress) []byte {
	b := memberStatement(origin, ServerID(c.GetCode(), c.GetSerial()), "address")
	b = appendLine(b, "generation", strconv.FormatUint(c.GetGeneration(), 10))
	b = appendLine(b, "peer", c.GetPeerAddress())
	b = appendLine(appendLine(b, "gossip", c.GetGossipAddress()), "web", c.GetWebAddress())
	return appendOutgoingOnly(b, c.GetOutgoingOnly())
}

// HasAddresses reports whether a member has the addresses of a change.
func HasAddresses(m *registrypb.Member, c *registrypb.ChangeAddress) bool {
	return m.GetPeerAddress() == c.GetPeerAddress() && m.GetGossipAddress() == c.GetGossipAddress() && m.GetWebAddress() == c.GetWebAddress() &&
		m.GetOutgoingOnly() == c.GetOutgoingOnly()
}

func (t *tx) changeAddress(c *registrypb.ChangeAddress) Result {
	m, refused := t.enrolled(c.GetCode(), c.GetSerial())
	switch {
	case refused.Reject != RejectNone:
		return refused
	case c.GetGeneration() == m.GetAddressGeneration() && HasAddresses(m, c):
		return Result{Existing: true, Member: MemberID(m)}
	case c.GetGeneration() != m.GetAddressGeneration()+1 || c.GetPeerAddress() == "":
		return refuse(RejectMalformed, "address %d of %s, which has address %d", c.GetGeneration(), MemberID(m), m.GetAddressGeneration())
	case c.GetOutgoingOnly() && m.GetVoter():
		return refuse(RejectMalformed, "%s votes, and must accept connections", MemberID(m))
	case tlog.VerifyStatement(m.GetAuthorityVkey(), AddressStatement(t.net.GetOrigin(), c), c.GetSignature()) != nil:
		return refuse(RejectSignature, "address of %s", MemberID(m))
	}
	return t.changeMember(m, func(m *registrypb.Member) {
		m.PeerAddress, m.GossipAddress, m.WebAddress = c.GetPeerAddress(), c.GetGossipAddress(), c.GetWebAddress()
		m.AddressGeneration, m.OutgoingOnly = c.GetGeneration(), c.GetOutgoingOnly()
	})
}

func admitAddresses(code, peer, gossip, web string) error {
	for _, a := range []struct{ what, value string }{{"peer", peer}, {"gossip", gossip}, {"web", web}} {
		if a.value == "" && a.what != "peer" {
			continue
		}
		host, port, err := net.SplitHostPort(a.value)
		if err != nil || host == "" || port == "" || admitText(a.what, a.value, maxAddressBytes) != nil {
			return fmt.Errorf("%s address %.80q of %s: want host:port: %w", a.what, a.value, code, ErrMalformed)
		}
	}
	return nil
}
