package identity

import (
	"net"
	"net/netip"
	"slices"
	"sync"
)

// Lobby bounds connections. When it is full, the oldest connection of the host with the most makes room: whoever opens thousands and says nothing
// pushes out his own, and keeps nobody waiting. It is safe for concurrent use.
type Lobby struct {
	room int

	mu    sync.Mutex // guards the rest
	seats []*Seat    // the oldest first
	hosts map[netip.Prefix]int
}

// NewLobby returns one with room for so many connections.
func NewLobby(room int) *Lobby { return &Lobby{room: room, hosts: map[netip.Prefix]int{}} }

// Seat is a connection that counts in a lobby until it is closed or moved.
type Seat struct {
	net.Conn
	host netip.Prefix

	mu sync.Mutex // guards in; taken before a lobby's
	in *Lobby     // nil once it has left for good
}

// Enter counts a connection, and closes another if there is no room.
func (l *Lobby) Enter(c net.Conn) *Seat {
	s := &Seat{Conn: c, host: Host(Address(c.RemoteAddr().String())), in: l}
	l.add(s)
	return s
}

func (l *Lobby) add(s *Seat) {
	l.mu.Lock()
	l.seats = append(l.seats, s)
	l.hosts[s.host]++
	var out *Seat
	if len(l.seats) > l.room {
		out = slices.MaxFunc(l.seats, func(a, b *Seat) int { return l.hosts[a.host] - l.hosts[b.host] }) // the first of equals
		l.remove(out)
	}
	l.mu.Unlock()
	if out != nil {
		_ = out.Conn.Close() // whoever serves it finds out
	}
}

// remove stops counting s. l.mu is held.
func (l *Lobby) remove(s *Seat) {
	if i := slices.Index(l.seats, s); i >= 0 {
		l.seats = slices.Delete(l.seats, i, i+1)
		if l.hosts[s.host]--; l.hosts[s.host] == 0 {
			delete(l.hosts, s.host)
		}
	}
}

// Move has a connection count in another lobby; with nil in none, for good.
func (s *Seat) Move(to *Lobby) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.in == nil || s.in == to {
		return
	}
	s.in.mu.Lock()
	s.in.remove(s)
	s.in.mu.Unlock()
	if s.in = to; to != nil {
		to.add(s)
	}
}

// Close implements [net.Conn].
func (s *Seat) Close() error {
	s.Move(nil)
	return s.Conn.Close()
}

// Listener returns one whose connections are [*Seat] values of l.
func (l *Lobby) Listener(inner net.Listener) net.Listener { return lobbyListener{inner, l} }

type lobbyListener struct {
	net.Listener
	lobby *Lobby
}

// Accept implements [net.Listener].
func (l lobbyListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return l.lobby.Enter(c), nil
}
