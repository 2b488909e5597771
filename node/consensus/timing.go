package consensus

import "time"

// Timing is how patient a member is. Leader lease ≤ heartbeat ≤ election must hold, and all voters should agree.
type Timing struct {
	Heartbeat   time.Duration // silence after which a follower suspects the leader
	Election    time.Duration // how long a candidate waits for votes
	LeaderLease time.Duration // how long a leader goes on without a majority's answers
	Commit      time.Duration // idle interval at which a leader tells followers the commit index
	Quiet       time.Duration // how long a member without a vote may hear nothing while there is nothing new; well below Heartbeat
	Transport   time.Duration // deadline of one call; a large entry gets it again for each 128 KiB
}

// WAN is the default: it rides out stalls of two seconds, and a lost leader costs 3 to 9 s. Its idle leader sends about 5 calls a second
// to each voter, where Raft's own defaults send 20, and less than one to each other member.
func WAN() Timing {
	return Timing{
		Heartbeat: 3 * time.Second, Election: 3 * time.Second, LeaderLease: 3 * time.Second,
		Commit: 250 * time.Millisecond, Quiet: 1200 * time.Millisecond, Transport: 10 * time.Second,
	}
}

// LAN is for members in one building or on one machine, which may be busy: a lost leader costs 1 to 3 s.
func LAN() Timing {
	return Timing{
		Heartbeat: time.Second, Election: time.Second, LeaderLease: time.Second,
		Commit: 25 * time.Millisecond, Quiet: 200 * time.Millisecond, Transport: 5 * time.Second,
	}
}
