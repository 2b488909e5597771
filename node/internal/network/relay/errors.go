package relay

import "errors"

// ErrNoTunnel is returned when no hub in reach has a tunnel from the member.
var ErrNoTunnel = errors.New("it accepts no connection, and has none open to a voter in reach")
