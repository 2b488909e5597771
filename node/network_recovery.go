package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"dengbei/node/config"
	"dengbei/node/consensus"
	"dengbei/node/identity"
	"dengbei/node/internal/disaster/replacement"
	"dengbei/node/internal/network/checkpoint"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/internal/network/reach"
	"dengbei/node/nodepb"
	"dengbei/node/oversight"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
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

// Survivor is a member as a survey finds it.
type Survivor struct {
	ServerID string
	Voter    bool
	Position *nodepb.PositionReply // nil if it did not answer
	Silence  error                 // why not
}

func (s Survivor) canLead() bool { return s.Voter && !s.Position.GetDiverged() }

// Survey is what is left of a network.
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

	// Done says that the network goes on from here, once this node is started.
	Done bool
}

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
	return (&rescue{stopped: s, options: o, survey: &Survey{}}).run(ctx)
}

// rescue is a recovery of the network under way.
type rescue struct {
	*stopped
	options RecoverOptions
	survey  *Survey

	here    consensus.Position
	voters  []string // server IDs, by Raft's configuration
	others  survivors
	tail    tail     // what follows on this node's state
	terms   []uint64 // of its entries
	command []byte
}

// survivors answer for the other centres.
type survivors interface {
	// Positions says how far each is, or why it does not answer.
	Positions(ctx context.Context, ids []string) map[string]cluster.Position
	// Log reads a centre's log behind an entry that the caller has applied.
	Log(ctx context.Context, id string, after consensus.Position, f func(consensus.Entry) error) error
}

func (r *rescue) run(ctx context.Context) (*Survey, error) {
	if err := r.find(ctx); err != nil {
		return nil, err
	}
	if r.survey.Alone || !r.options.Act || len(r.survey.Obstacles) > 0 {
		return r.survey, nil
	}
	return r.survey, r.act()
}

// find fills in the survey.
func (r *rescue) find(ctx context.Context) error {
	var err error
	if r.here, err = r.history.Position(r.fsm.AppliedIndex()); err != nil {
		return err
	}
	point, err := r.history.Point(r.here.Last)
	if err != nil {
		return err
	}
	for _, x := range point.Servers {
		if x.Voter {
			r.voters = append(r.voters, x.ID)
		}
	}
	r.survey.Here.ServerID, r.survey.Here.Voter = r.serverID, slices.Contains(r.voters, r.serverID)
	r.tail = func(f func(consensus.Entry) error) error { return r.history.Entries(r.here.Applied+1, f) }
	state, terms, err := r.preview(r.tail)
	if err != nil {
		return err
	}
	signed, err := checkpoint.ReadPromise(checkpoint.PromisePath(r.cfg))
	if err != nil {
		return err
	}
	if r.survey.Here.Position, err = cluster.DescribePosition(r.here, state, signed); err != nil {
		return err
	}
	if r.survey.Alone = len(r.voters) == 1 && r.survey.Here.Voter; r.survey.Alone {
		return nil
	}
	if err := r.ask(ctx, state); err != nil {
		return err
	}
	if r.chooseLog(ctx); r.survey.From != "" {
		taken := func(f func(consensus.Entry) error) error {
			return r.tail(func(e consensus.Entry) error { r.survey.Taken++; return f(e) })
		}
		if state, terms, err = r.preview(taken); errors.Is(err, rpc.ErrState) {
			r.block("centre %s has more of the log than this one, and it does not reach back to entry %d: take an export there (`dengbei network "+
				"snapshot export`), keep raft and state of this node's data directory aside, import it here, and run this again", r.survey.From, r.here.Applied)
			return nil
		} else if err != nil {
			return fmt.Errorf("take over the log of centre %s: %w", r.survey.From, err)
		}
	}
	r.terms = terms
	if err := r.plan(state); err != nil {
		return err
	}
	return r.judge(state)
}

func (r *rescue) block(format string, args ...any) {
	r.survey.Obstacles = append(r.survey.Obstacles, fmt.Sprintf(format, args...))
}

// ask asks every other member how far it is.
func (r *rescue) ask(ctx context.Context, state *registry.State) error {
	members, err := state.Members()
	if err != nil {
		return err
	}
	if r.others == nil {
		known := r.members.In(state)
		peers := rpc.NewPeers(r.cred, r.trust, r.cfg.ProxyURL(), known.Resolve)
		r.onClose(func() error { peers.Close(); return nil })
		addresses := r.services.ReachConfig(r.parts())
		addresses.Members, addresses.Peers = known, peers
		reach.New(addresses).TryPeerAddresses(ctx) // a voter that has moved is not lost
		r.others = reachable{peers}
	}
	var ids []string
	for _, m := range members {
		if id := registry.MemberID(m); id != r.serverID {
			ids = append(ids, id)
			r.survey.Others = append(r.survey.Others, Survivor{ServerID: id, Voter: m.GetVoter()})
		}
	}
	answers := r.others.Positions(ctx, ids)
	for i, x := range r.survey.Others {
		r.survey.Others[i].Position, r.survey.Others[i].Silence = answers[x.ServerID].PositionReply, answers[x.ServerID].Err
	}
	return ctx.Err()
}

// answered yields the members that did.
func (r *rescue) answered(f func(Survivor)) {
	for _, x := range r.survey.Others {
		if x.Silence == nil {
			f(x)
		}
	}
}

// chooseLog finds the centre without a vote that has most, if that is more than is here. It cannot go on itself, but give its log. A voter
// that has more goes on in this one's place, unless its state has diverged: its log is as good as any.
func (r *rescue) chooseLog(ctx context.Context) {
	most := r.here
	r.answered(func(x Survivor) {
		if p := cluster.PlaceOf(x.Position); !x.canLead() && p.Ahead(most) {
			most, r.survey.From = p, x.ServerID
		}
	})
	if from := r.survey.From; from != "" {
		r.tail = func(f func(consensus.Entry) error) error { return r.others.Log(ctx, from, r.here, f) }
	}
}

// plan finds out what the registry will be, and tries the command on its preview.
func (r *rescue) plan(state *registry.State) error {
	s := r.survey
	s.EndIndex, s.EndMillis = r.here.Applied+uint64(len(r.terms)), state.NowMillis()
	s.Unconfirmed = uint64(len(r.terms))
	r.answered(func(x Survivor) { // what one has applied was confirmed
		s.Unconfirmed = min(s.Unconfirmed, s.EndIndex-min(s.EndIndex, x.Position.GetAppliedIndex()))
	})
	s.Electorate, s.Holders = len(r.voters), len(r.voters)/2+1
	var err error
	if s.Registrations, err = state.Registrations(); err != nil {
		return err
	}
	if !s.Here.Voter {
		return nil
	}
	s.Voters = append(s.Voters, s.Here.ServerID)
	for _, x := range s.Others {
		code, _, _ := strings.Cut(x.ServerID, "-")
		switch {
		case x.Silence != nil && (x.Voter || slices.Contains(r.options.Lost, code)):
			s.Revoked = append(s.Revoked, x.ServerID)
		case x.Voter:
			s.Voters = append(s.Voters, x.ServerID)
		}
	}
	network, err := state.Network()
	if err != nil {
		return err
	}
	if s.Quorum = network.GetQuorum(); int(s.Quorum) > len(s.Voters) {
		s.Quorum = 0
	}
	ca, err := r.ca.In(state)
	if err != nil {
		return err
	}
	if ca == nil {
		r.block("the network's CA is not here, and it signs who is given up: bring the copy that was kept off-line with `dengbei network take-ca`, and run this again")
		return nil
	}
	command := &registrypb.RecoverNetwork{Survivor: r.serverID, Lost: s.Revoked, Reason: r.options.Reason, Quorum: s.Quorum}
	r.command, err = replacement.Try(state, ca, command, time.Now().UnixMilli())
	return err
}

// judge names everything that speaks against going on from here.
func (r *rescue) judge(state *registry.State) error {
	if !r.survey.Here.Voter {
		r.block("this centre has no vote: run this at a voter, %s; if none is left, start this node and choose \"A centre is lost\" in its console", strings.Join(r.voters, " or "))
	}
	if err := r.services.Declared.Uncommitted(); err != nil {
		r.block("%v", err)
	}
	if r.services.Verdict.Diverged() {
		r.block("a majority of the voters has contradicted this centre's registry: run this at another voter; or take an export at another centre " +
			"(`dengbei network snapshot export`), keep raft and state of this node's data directory aside, import it here, and run this again")
	}
	if code, _, ok := strings.Cut(r.survey.From, "-"); ok && r.options.Act && code != r.options.From {
		r.block("centre %s, which cannot lead, has the end of the log: %d entries; if you trust that centre, take them over with --log-from %s",
			r.survey.From, r.survey.Taken, code)
	}
	policy, err := state.Policy()
	if err != nil {
		return err
	}
	if _, err := r.keys.LogKey(policy.Spec().Logs[0].VKey); err != nil {
		r.block("this centre cannot sign the public log: %v", err)
	}
	if err := cluster.Agrees(state, r.survey.Here.Position); err != nil {
		r.block("this centre has signed more than its registry holds, so its disk was put back from a backup: %v; use another voter", err)
	}
	for _, raw := range r.options.Certificates {
		if err := cluster.BearsOut(state, raw); err != nil {
			r.block("a certificate proves that this centre's registry is not the newest: %v", err)
		}
	}
	if err := r.judgeOthers(state); err != nil {
		return err
	}
	r.judgeLost()
	return nil
}

func (r *rescue) judgeOthers(state *registry.State) error {
	voting, leading := 0, []string(nil)
	if r.survey.Here.Voter {
		voting++
	}
	r.answered(func(x Survivor) {
		// A diverged voter does not stand for election, and votes for no shorter log than its own.
		abstains := x.Position.GetDiverged() && cluster.PlaceOf(x.Position).Ahead(r.here)
		if slices.Contains(r.voters, x.ServerID) && !abstains {
			voting++
		}
		if x.Position.GetQuorum() {
			leading = append(leading, x.ServerID)
		}
	})
	if voting > len(r.voters)/2 {
		r.block("%d of %d voters are there, which is a majority: start this node, and the network goes on by itself", voting, len(r.voters))
		return nil
	}
	if len(leading) > 0 {
		r.block("the network lives, %s follow a leader: start this node, and see why it does not reach the others", strings.Join(leading, ", "))
		return nil
	}
	var clocks []time.Duration
	var failed error
	r.answered(func(x Survivor) {
		p := cluster.PlaceOf(x.Position)
		clocks = append(clocks, time.Until(time.UnixMilli(x.Position.GetNowMillis())))
		if x.canLead() && p.Ahead(r.here) {
			r.block("voter %s has more of the log, up to entry %d: run this there", x.ServerID, p.Last)
			return
		}
		holds, err := r.holds(p)
		if failed = errors.Join(failed, err); !holds {
			r.block("centre %s knows for certain of entry %d, which the log here does not hold: the network has to go on from that centre's registry; "+
				"take an export there, keep raft and state of this node's data directory aside, import it here, and run this again", x.ServerID, p.Applied)
		}
		if err := cluster.Agrees(state, x.Position); err != nil {
			r.block("centre %s knows another public log: %v", x.ServerID, err)
		}
	})
	if cluster.JudgeClock(clocks) != nil {
		r.block("the clock of this machine says %s, those of the other centres differ: set it first", time.Now().Format(time.RFC3339))
	}
	return failed
}

// holds reports whether what a centre has applied is in the log that will go on.
func (r *rescue) holds(p consensus.Position) (bool, error) {
	if p.Applied <= r.here.Applied {
		return r.history.Holds(p.Applied, p.AppliedTerm)
	}
	i := p.Applied - r.here.Applied - 1
	return i < uint64(len(r.terms)) && r.terms[i] == p.AppliedTerm, nil
}

// judgeLost wants the operator's word for every voter that is given up: only people know whether it will come back.
func (r *rescue) judgeLost() {
	silent := map[string]bool{}
	for _, x := range r.survey.Others {
		code, _, _ := strings.Cut(x.ServerID, "-")
		silent[code] = x.Silence != nil
		if r.options.Act && x.Voter && x.Silence != nil && !slices.Contains(r.options.Lost, code) {
			r.block("voter %s does not answer, and may have more of the log: start it, or say that it is gone for good with --lost %s", x.ServerID, code)
		}
	}
	for _, code := range r.options.Lost {
		if is, member := silent[code]; !member {
			r.block("centre %s is no other member of this network", code)
		} else if !is {
			r.block("centre %s answers: it is not lost", code)
		}
	}
}

// followEntries are written at once.
const followEntries = 256

// act writes the log that goes on. Until its last step the network is as it was.
func (r *rescue) act() error {
	if r.survey.From != "" {
		if err := r.follow(); err != nil {
			return fmt.Errorf("take over the log of centre %s: %w", r.survey.From, err)
		}
	}
	above := r.here.Term
	r.answered(func(x Survivor) { above = max(above, x.Position.GetTerm()) })
	if err := r.history.Force(r.serverID, r.command, above); err != nil {
		return err
	}
	r.survey.Done = true
	return nil
}

func (r *rescue) follow() error {
	var batch []consensus.Entry
	err := r.tail(func(e consensus.Entry) error {
		if batch = append(batch, e); len(batch) < followEntries {
			return nil
		}
		full := batch
		batch = nil
		return r.history.Follow(full)
	})
	if err == nil {
		err = r.history.Follow(batch)
	}
	if err != nil {
		return err
	}
	p, err := r.history.Position(0)
	if err == nil && (len(r.terms) == 0 || p.Last != r.survey.EndIndex || p.LastTerm != r.terms[len(r.terms)-1]) {
		err = fmt.Errorf("it has changed meanwhile, run this again: %w", rpc.ErrState)
	}
	return err
}

// reachable are the other centres over the network.
type reachable struct{ peers *rpc.Peers }

// Positions implements [survivors].
func (r reachable) Positions(ctx context.Context, ids []string) map[string]cluster.Position {
	return cluster.PositionsOf(ctx, r.peers, ids)
}

// Log implements [survivors].
func (r reachable) Log(ctx context.Context, id string, after consensus.Position, f func(consensus.Entry) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	client, err := r.peers.Peering(id)
	if err != nil {
		return err
	}
	stream, err := client.Entries(ctx, &nodepb.EntriesRequest{AfterIndex: after.Applied, AfterTerm: after.AppliedTerm})
	if err != nil {
		return err
	}
	for next := after.Applied + 1; ; {
		reply, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		for _, e := range reply.GetEntries() {
			if e.GetIndex() != next {
				return fmt.Errorf("entry %d comes where %d is due: %w", e.GetIndex(), next, rpc.ErrInvalid)
			}
			next++
			if err := f(consensus.Entry{Index: e.GetIndex(), Term: e.GetTerm(), Type: uint8(e.GetType()), Data: e.GetData()}); err != nil {
				return err
			}
		}
	}
}
