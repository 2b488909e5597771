package identity

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"
)

// What a caller can ask for on [ProtoRelay].
const (
	RelayAttach  = "attach"  // the connection becomes a lane of the caller's tunnel; the object names the caller's process
	RelayConnect = "connect" // to the member that the object names, through its tunnel at this node
	RelayForward = "forward" // to that member by any way; for the node's own centre
)

const (
	maxRelayRequest = 128
	relayGranted    = "+"
)

// RelayRequest is the line with which a connection on [ProtoRelay] begins. A node grants it with one byte, or closes the connection.
type RelayRequest struct{ Verb, Object, Lane string }

// Send returns when the request is granted. Otherwise it closes conn.
func (r RelayRequest) Send(ctx context.Context, conn net.Conn) error {
	ctx, cancel := context.WithTimeout(ctx, HandshakeTimeout)
	defer cancel()
	stop := context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) })

	_, err := fmt.Fprintf(conn, "%s %s %s\n", r.Verb, r.Object, r.Lane)
	if err == nil {
		_, err = io.ReadFull(conn, make([]byte, len(relayGranted)))
	}
	if !stop() {
		err = ctx.Err()
	}

	if err != nil {
		return errors.Join(fmt.Errorf("%s %s at %s: %w", r.Verb, r.Object, conn.RemoteAddr(), err), conn.Close())
	}
	return nil
}

// ReadRelayRequest reads nothing beyond the request's line.
func ReadRelayRequest(conn net.Conn) (RelayRequest, error) {
	if err := conn.SetReadDeadline(time.Now().Add(HandshakeTimeout)); err != nil {
		return RelayRequest{}, err
	}

	var line []byte
	for next := []byte{0}; len(line) < maxRelayRequest; line = append(line, next[0]) {
		if _, err := io.ReadFull(conn, next); err != nil {
			return RelayRequest{}, err
		}
		if words := strings.Split(string(line), " "); next[0] == '\n' && len(words) == 3 {
			return RelayRequest{words[0], words[1], words[2]}, conn.SetReadDeadline(time.Time{})
		}
	}
	return RelayRequest{}, fmt.Errorf("%w: no request to a relay", ErrNotAllowed)
}

// GrantRelay answers a request.
func GrantRelay(conn net.Conn) error {
	_, err := io.WriteString(conn, relayGranted)
	return err
}
