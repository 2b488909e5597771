package replacement

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"dengbei/node/consensus"
	"dengbei/node/identity"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/nodepb"
)

// Survivor is a member as a survey finds it.
type Survivor struct {
	ServerID string
	Voter    bool
	Position *nodepb.PositionReply // nil if it did not answer
	Silence  error                 // why not
}

func (s Survivor) canLead() bool { return s.Voter && !s.Position.GetDiverged() }

// Survey is what is left of a network. Package node exports it and [Survivor], so their fields are public.
type Survey struct {
	Here   Survivor
	Others []Survivor // every other active member, by code

	// Alone says that nothing needs to be done: this node is the only voter. It may be so by an earlier recovery.
	Alone bool
	// Obstacles say why the network cannot go on from here, and what to do. The rest of the survey holds once there is none.
	Obstacles []string

	From          string   // server ID of a centre without a vote whose log is longer, and is taken over first; empty if none
	Taken         int      // entries that come from there
	EndIndex      uint64   // of the log that goes on
	EndMillis     int64    // when its last command was given
	Unconfirmed   uint64   // entries at its end that perhaps no majority had: they count from now on
	Registrations uint64   // in it
	Holders       int      // disks of voters on which every confirmed entry was, at least
	Electorate    int      // voters that there were
	Revoked       []string // server IDs
	Voters        []string // server IDs of those that vote afterwards
	Quorum        uint32   // cosignatures that a checkpoint needs afterwards; 0 = a majority of the voters

	// Where confirmed entries may be missing, one of these is set.
	SkippedSerials   uint64 // of every authority in this year
	NumbersMayRepeat bool   // the network cannot skip any

	// Done says that the network goes on from here, once this node is started.
	Done bool
}

const importAdvice = "(`dengbei network snapshot export`), keep raft and state of this node's data directory aside, import it here, and run this again"

func (a *attempt) block(format string, args ...any) {
	a.survey.Obstacles = append(a.survey.Obstacles, fmt.Sprintf(format, args...))
}

func (a *attempt) blocked() bool { return len(a.survey.Obstacles) > 0 }

// summarise fills in what the registry will be, and who is given up or excused.
func (a *attempt) summarise() (err error) {
	s, d := &a.survey, a.draft
	s.EndIndex, s.EndMillis = d.end().GetAfterIndex(), d.state.NowMillis()
	s.Electorate, s.Holders = len(a.voters), len(a.voters)/2+1
	s.Unconfirmed = uint64(len(d.tail))
	for _, x := range a.answering { // what one has applied was confirmed
		s.Unconfirmed = min(s.Unconfirmed, s.EndIndex-min(s.EndIndex, x.Position.GetAppliedIndex()))
	}
	if s.Registrations, err = d.state.Registrations(); err != nil || !s.Here.Voter {
		return err
	}

	s.Voters = []string{a.ServerID}
	for _, x := range s.Others {
		switch {
		case x.Silence != nil && (x.Voter || slices.Contains(a.request.Lost, codeOf(x.ServerID))):
			s.Revoked = append(s.Revoked, x.ServerID)
		case x.Silence != nil:
			d.excused = append(d.excused, x.ServerID)
		case x.Voter:
			s.Voters = append(s.Voters, x.ServerID)
		}
	}

	network, err := d.state.Network()
	s.Quorum = quorumAmong(network, len(s.Voters))
	return err
}

// judgeSelf names what speaks against this centre as the one that goes on.
func (a *attempt) judgeSelf(ca *identity.CA) {
	s := &a.survey
	if !s.Here.Voter {
		a.block("this centre has no vote: run this at a voter, %s; if none is left, start this node and choose \"A centre is lost\" in its console", strings.Join(a.voters, " or "))
	} else if ca == nil {
		a.block("the network's CA is not here, and it signs who is given up: bring the copy that was kept off-line with `dengbei network take-ca`, and run this again")
	}
	if err := a.Store.Uncommitted(); err != nil {
		a.block("%v", err)
	}
	if a.Diverged {
		a.block("a majority of the voters has contradicted this centre's registry: run this at another voter; or take an export at another centre %s", importAdvice)
	}

	if code := codeOf(s.From); code != "" && a.request.Act && code != a.request.From {
		a.block("centre %s, which cannot lead, has the end of the log: %d entries; if you trust that centre, take them over with --log-from %s", s.From, s.Taken, code)
	}
	if err := cluster.Agrees(a.draft.state, s.Here.Position); err != nil {
		a.block("this centre has signed more than its registry holds, so its disk was put back from a backup: %v; use another voter", err)
	}
	for _, raw := range a.request.Certificates {
		if err := cluster.BearsOut(a.draft.state, raw); err != nil {
			a.block("a certificate proves that this centre's registry is not the newest: %v", err)
		}
	}
}

// judgeOthers refuses if the network needs no recovery, or has to go on elsewhere.
func (a *attempt) judgeOthers() error {
	voting, following := []string{a.ServerID}, []string(nil)
	for _, x := range a.answering {
		// A diverged voter does not stand for election, and votes for no shorter log than its own.
		if !x.Position.GetDiverged() || !cluster.PlaceOf(x.Position).Ahead(a.here) {
			voting = append(voting, x.ServerID)
		}
		if x.Position.GetQuorum() {
			following = append(following, x.ServerID)
		}
	}
	if all := len(a.voters); isMajority(voting, a.voters) {
		a.block("%d of %d voters are there, which is a majority: start this node, and the network goes on by itself", all-len(without(a.voters, voting)), all)
		return nil
	}
	if len(following) > 0 {
		a.block("the network lives, %s follow a leader: start this node, and see why it does not reach the others", strings.Join(following, ", "))
		return nil
	}

	var clocks []time.Duration
	for _, x := range a.answering {
		clocks = append(clocks, time.Until(time.UnixMilli(x.Position.GetNowMillis())))
		at := cluster.PlaceOf(x.Position)
		switch holds, err := a.holds(at); {
		case err != nil:
			return err
		case x.canLead() && at.Ahead(a.here):
			a.block("voter %s has more of the log, up to entry %d: run this there", x.ServerID, at.Last)
		case !holds:
			a.block("centre %s knows for certain of entry %d, which the log here does not hold: take an export there %s", x.ServerID, at.Applied, importAdvice)
		}
	}
	if cluster.JudgeClock(clocks) != nil {
		a.block("the clock of this machine says %s, those of the other centres differ: set it first", time.Now().Format(time.RFC3339))
	}
	return nil
}

// holds reports whether what a centre has applied is in the log that goes on.
func (a *attempt) holds(at consensus.Position) (bool, error) {
	if at.Applied <= a.here.Applied {
		return a.Log.Holds(at.Applied, at.AppliedTerm)
	}
	return slices.ContainsFunc(a.draft.tail, func(e consensus.Entry) bool { return e.Index == at.Applied && e.Term == at.AppliedTerm }), nil
}

// judgeLost wants the operator's word for every voter that is given up: only people know whether it will come back.
func (a *attempt) judgeLost() {
	var members []string
	for _, x := range a.survey.Others {
		code := codeOf(x.ServerID)
		members = append(members, code)
		switch named := slices.Contains(a.request.Lost, code); {
		case named && x.Silence == nil:
			a.block("centre %s answers: it is not lost", code)
		case !named && x.Silence != nil && x.Voter && a.request.Act:
			a.block("voter %s does not answer, and may have more of the log: start it, or say that it is gone for good with --lost %s", x.ServerID, code)
		}
	}

	for _, code := range without(a.request.Lost, members) {
		a.block("centre %s is no other member of this network", code)
	}
}
