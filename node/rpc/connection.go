package rpc

import (
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
)

// ConnectionCause says why a connection has failed. It is nil for one that works or was not tested.
func ConnectionCause(c *nodepb.Connection) error {
	switch c.GetResult() {
	case nodepb.Connection_UNTESTED, nodepb.Connection_CONNECTED:
		return nil
	case nodepb.Connection_UNRESOLVED:
		return message.New("connection.unresolved")
	case nodepb.Connection_REFUSED:
		return message.New("connection.refused")
	case nodepb.Connection_WRONG_PEER:
		return message.New("connection.wrong_peer")
	case nodepb.Connection_UNUSABLE:
		return message.New("connection.unusable")
	case nodepb.Connection_DUPLICATE:
		return message.New("connection.duplicate")
	}
	return message.New("connection.no_answer")
}

// ConnectionError is [ConnectionCause] with both centres and the address.
func ConnectionError(from string, c *nodepb.Connection) error {
	if cause := ConnectionCause(c); cause != nil {
		return message.New("connection.failed", "centre", from, "peer", c.GetServerId(), "address", c.GetAddress()).Wrap(cause)
	}
	return nil
}
