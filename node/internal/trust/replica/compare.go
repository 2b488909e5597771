package replica

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"dengbei/node/consensus"
	"dengbei/node/internal/host/incident"
	"dengbei/node/internal/host/job"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry"
)

const (
	// rangeBytes is how much of the state one digest covers. It is part of the protocol.
	rangeBytes = 4 << 20

	compareDelay = 5 * time.Minute  // after a start, and up to twice that: centres that start together do not ask together
	rangePause   = time.Second      // so 4 MiB a second at most
	unknownPause = 10 * time.Minute // when no voter could be compared with
	entryWait    = 3 * time.Second  // for the entry at which both sides look
	confirmPause = time.Minute      // at most, between attempts to confirm a snapshot
)

// errUnknown is returned when two states cannot be compared now. It says nothing against either.
var errUnknown = errors.New("no voter's state could be compared: they are away, behind, or of another release")

// errUndecided is the advice where states differ without a majority.
var errUndecided = errors.New("change nothing, and start every voter; if no majority names the wrong one then, see docs/operations/diverged.md")

// Config is what a [Comparer] depends on.
type Config struct {
	ServerID  string
	Every     time.Duration // between two comparisons of the whole state; 0: never
	Level     uint32        // of this build
	Raft      *consensus.Raft
	State     func() *registry.State
	Peers     *rpc.Peers
	Verdict   *Verdict
	Incidents *incident.Reporter
	Log       *slog.Logger
}

// Comparer compares this node's state with the voters', one range of keys at a time, and answers their comparisons.
type Comparer struct {
	nodepb.UnimplementedReplicasServer
	cfg     Config
	serving chan struct{} // holds a value for each digest that is computed for a peer
}

// NewComparer returns a comparer. Nothing is compared before its jobs are started.
func NewComparer(cfg Config) *Comparer { return &Comparer{cfg: cfg, serving: make(chan struct{}, 2)} }

// pass is how far a job has come through one state.
type pass struct {
	state *registry.State
	from  []byte // first key of the next range
	weak  bool   // for some range, too few voters answered to lift an objection
}

// Job compares the whole state, soon after the start and then on schedule.
func (c *Comparer) Job() job.Job {
	if c.cfg.Every == 0 {
		return job.Job{}
	}
	delay, p := min(compareDelay, c.cfg.Every/2), &pass{}
	return job.Job{
		Name: "compare-state", Delay: delay + rand.N(delay), Every: c.cfg.Every, Retry: job.Backoff{First: min(unknownPause, c.cfg.Every)},
		Failure: job.Warn("the state was not compared with the voters'"),
		Run: func(ctx context.Context) (time.Duration, error) {
			if err := c.compareRange(ctx, p); err != nil || len(p.from) == 0 {
				return 0, err
			}
			return rangePause, nil
		},
	}
}

// ConfirmJob compares a state that came in a snapshot as soon as the voters can, whatever the schedule is.
func (c *Comparer) ConfirmJob() job.Job {
	p, pause := &pass{}, rangePause
	return job.Job{
		Name: "confirm-state", Every: rangePause, When: func() bool { return c.cfg.Verdict.finding().Unconfirmed },
		Retry: job.Backoff{First: confirmPause}, Failure: job.Warn("a snapshot was not compared with the voters' state"),
		Run: func(ctx context.Context) (time.Duration, error) {
			before := *p
			err := c.compareRange(ctx, p)
			if errors.Is(err, errUnknown) || err == nil && p.weak { // no failure: the same range waits for more voters
				*p, pause = before, min(2*pause, confirmPause)
				return pause, nil
			}
			pause = rangePause
			return 0, err
		},
	}
}

// compareRange compares the next range of a pass, and changes the verdict if a majority of the voters gives reason to.
func (c *Comparer) compareRange(ctx context.Context, p *pass) error {
	if state := c.cfg.State(); p.state != state || len(p.from) == 0 {
		*p = pass{state: state}
	}
	servers, err := c.cfg.Raft.Servers()
	if err != nil {
		return err
	}
	others, voters := votersBut(servers, c.cfg.ServerID)
	found := c.cfg.Verdict.finding()
	votes, doubted := len(others) < voters, found.Unconfirmed || len(found.Against) > 0
	if len(others) == 0 {
		if p.from = nil; votes && found.Unconfirmed { // the only voter is its own majority
			return c.cfg.Verdict.change(func(f *finding) { f.Unconfirmed = false })
		}
		return nil
	}
	t, err := c.pollVoters(ctx, others, p.from, votes || doubted)
	if err != nil || c.cfg.State() != p.state {
		return job.Handled(errUnknown) // the doctor and the metrics show it, and no alarm
	}
	if against := t.against(voters); against != nil {
		return c.condemn(against)
	}
	agree, differ := t.split(t.subject)
	if len(differ) > 0 && !t.upheld(voters, votes) { // a centre that most voters agree with leaves the alarm to the one that differs
		what := message.New("registry.disputed", "same", strings.Join(append(agree, c.cfg.ServerID), ", "), "other", strings.Join(differ, ", "))
		if len(found.Against) == 0 {
			c.cfg.Incidents.Raise(alarm.Diverged, what, errUndecided)
		}
		return job.Handled(what)
	}
	p.weak = p.weak || len(agree) < len(others) && !t.upheld(voters, false)
	if p.from = t.subject.GetNextKey(); len(p.from) > 0 || p.weak || !doubted {
		return nil
	}
	if len(found.Against) > 0 { // the last snapshot may still hold what was wrong
		if err := c.cfg.Raft.Snapshot(); err != nil {
			return err
		}
	}
	c.cfg.Log.Info("the voters confirm this centre's state")
	return c.cfg.Verdict.change(func(f *finding) {
		if slices.Equal(f.Against, found.Against) { // else the other job has found a difference meanwhile
			*f = finding{}
		}
	})
}

// condemn notes that a majority of the voters contradicts the state.
func (c *Comparer) condemn(against []string) error {
	known := c.cfg.Verdict.Diverged()
	err := c.cfg.Verdict.change(func(f *finding) { *f = finding{Against: against} })
	if !known {
		c.cfg.Log.Error("this centre's state has diverged", "alarm", alarm.Diverged, "err", c.cfg.Verdict.Err())
	}
	if err != nil {
		return err
	}
	return job.Handled(fmt.Errorf("the state differs from that of %v", against))
}

// pollVoters compares a range with the voters. Unless all are wanted, one that agrees is enough: a hundred centres ask them.
func (c *Comparer) pollVoters(ctx context.Context, voters []string, from []byte, all bool) (tally, error) {
	if !all && len(voters) > 1 {
		t, err := poll(ctx, c.ask, c.cfg.ServerID, []string{voters[rand.N(len(voters))]}, from)
		if err == nil && len(t.witnesses(t.subject)) > 0 {
			return t, nil
		}
	}
	return poll(ctx, c.ask, c.cfg.ServerID, voters, from)
}

func (c *Comparer) ask(ctx context.Context, serverID string, req *nodepb.StateDigestRequest) (*nodepb.StateDigestReply, error) {
	if serverID == c.cfg.ServerID {
		return c.digest(ctx, req)
	}
	return askPeers(c.cfg.Peers)(ctx, serverID, req)
}

func (c *Comparer) digest(ctx context.Context, req *nodepb.StateDigestRequest) (_ *nodepb.StateDigestReply, err error) {
	ctx, cancel := context.WithTimeout(ctx, entryWait)
	defer cancel()
	state := c.cfg.State()
	view, err := state.ViewFrom(ctx, req.GetIndex())
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, view.Close()) }()
	// Two members whose last applied entries have the same term have the same log up to the earlier one.
	position, err := c.cfg.Raft.Position()
	if err != nil || c.cfg.State() != state { // a snapshot is being installed
		return nil, fmt.Errorf("%w: %w", rpc.ErrState, errors.Join(errUnknown, err))
	}
	sum, next, err := view.RangeDigest(req.GetFromKey(), rangeBytes)
	if err != nil {
		return nil, err
	}
	return &nodepb.StateDigestReply{
		Index: view.Applied(), Term: position.AppliedTerm, BuildLevel: c.cfg.Level, Sha256: sum[:], NextKey: next,
		Unconfirmed: c.cfg.Verdict.finding().Unconfirmed,
	}, nil
}

// StateDigest implements [nodepb.ReplicasServer]. A state that is known to be wrong contradicts nobody.
func (c *Comparer) StateDigest(ctx context.Context, req *nodepb.StateDigestRequest) (*nodepb.StateDigestReply, error) {
	if c.cfg.Verdict.Diverged() {
		return nil, fmt.Errorf("a majority of the voters contradicts this node's state: %w", rpc.ErrDiverged)
	}
	select {
	case c.serving <- struct{}{}:
		defer func() { <-c.serving }()
		return c.digest(ctx, req)
	default:
		return nil, fmt.Errorf("this node is busy with other comparisons: %w", rpc.ErrTooOften)
	}
}
