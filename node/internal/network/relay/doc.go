// Package relay reaches the members that accept no connection. Such a member keeps a tunnel open to each voter, and the voter's [Hub] opens
// streams in it, for itself and for other members. A stream stands for a TCP connection to the member's peer port: TLS runs from end to
// end, so a hub sees ciphertext and vouches for nothing. docs/design/relays.md gives the reasons.
package relay
