package ledger

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/node/consensus"
	"dengbei/node/internal/host/clip"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// Limits of what is appended at once: it stays small enough not to hold up heartbeats.
const (
	MaxGroupCommands = 512
	MaxGroupBytes    = 1 << 20
)

// fullEntryBytes is from where on an entry takes no more proposals. With each append the log store writes its last two to four entries
// anew, so a large group as one entry would be written four times.
const fullEntryBytes = 8 << 10

// ProposeTimeout bounds one proposal, forwarded or not.
const ProposeTimeout = 30 * time.Second

// Unavailable reports whether an error says only that the registry cannot be reached now, so that the same call may be retried.
func Unavailable(err error) bool {
	return errors.Is(err, rpc.ErrNoLeader) || errors.Is(err, rpc.ErrOutcomeUnknown) ||
		errors.Is(err, registry.ErrClosed) || errors.Is(err, registry.ErrRebuilding)
}

// Ledger is this node's way to the registry: it proposes commands, here or at the leader, and reads the replica.
type Ledger struct {
	raft  *consensus.Raft
	fsm   *registry.FSM
	peers *rpc.Peers
	self  string
	log   *slog.Logger
	fit   func(context.Context) error // whether this node may propose while it leads
	queue chan *pending

	vouched *vouched // nil: the clock is believed

	outbox atomic.Pointer[Outbox] // that has the restrictions, once they are loaded
	gaps   atomic.Pointer[Gaps]   // likewise
	doubt  atomic.Pointer[func() error]

	// Now is this centre's clock, which dates commands while it leads, unless it is in doubt: see [Ledger.Date].
	Now func() time.Time
}

// pending is a proposal that waits for its place in a Raft entry.
type pending struct {
	ctx      context.Context
	commands []*registrypb.Command // admitted
	size     int                   // of them, encoded
	done     chan struct{}         // closed when the rest is valid

	results []registry.Result
	index   uint64
	err     error
}

// New returns the ledger of the node with the server ID self. fit says whether that may propose while it leads, and has compared its
// clock by then. With nil it always may, and its clock is believed.
func New(raft *consensus.Raft, fsm *registry.FSM, peers *rpc.Peers, self string, fit func(context.Context) error, log *slog.Logger) *Ledger {
	l := &Ledger{raft: raft, fsm: fsm, peers: peers, self: self, fit: fit, log: log, queue: make(chan *pending, 1024), vouched: &vouched{}, Now: time.Now}
	if fit == nil {
		l.fit, l.vouched = func(context.Context) error { return nil }, nil
	}
	return l
}

// State returns the replica of the registry.
func (l *Ledger) State() *registry.State { return l.fsm.State() }

// Changed returns a channel that is closed with the next change of the replica.
func (l *Ledger) Changed() <-chan struct{} { return l.State().Changed() }

// Propose has the commands admitted and committed, forwarding them once if another node leads, and returns what each
// did. It returns when this node has applied them too, or has given up waiting for that. A refusal is an outcome, see
// [OutcomeError]; an error means that nothing is known ([rpc.ErrOutcomeUnknown]) or that nothing was proposed.
func (l *Ledger) Propose(ctx context.Context, commands ...*registrypb.Command) ([]*nodepb.Outcome, error) {
	for _, c := range commands {
		if !followsRestrictions(c) {
			continue
		}
		if err := l.CheckHolds(ctx, c.GetReleaseRecords()); err != nil {
			return nil, err
		}
	}
	return l.propose(ctx, commands...)
}

// propose is [Ledger.Propose] ahead of the restrictions that wait.
func (l *Ledger) propose(ctx context.Context, commands ...*registrypb.Command) ([]*nodepb.Outcome, error) {
	commands = slices.Clone(commands)
	for i, c := range commands {
		commands[i] = l.withoutWaiting(c)
	}

	var all []*nodepb.Outcome
	var last uint64
	for len(commands) > 0 {
		var part []*registrypb.Command
		part, commands = cutGroup(commands)
		if n := proto.Size(part[0]); n > registry.MaxCommandBytes {
			// No leader admits it, and no message carries it there.
			err := fmt.Errorf("command of %d bytes, at most %d: %w", n, registry.MaxCommandBytes, registry.ErrTooLarge)
			all = append(all, &nodepb.Outcome{Reason: rpc.ReasonOf(err), Detail: err.Error()})
			continue
		}
		outcomes, index, err := l.proposePart(ctx, part)
		if err != nil {
			return nil, l.withAwaited(err)
		}
		all, last = append(all, outcomes...), max(last, index)
	}
	if last == 0 {
		return all, nil // nothing was committed
	}
	wait, stop := context.WithTimeout(ctx, 5*time.Second)
	defer stop()
	if err := l.raft.WaitApplied(wait, last); err != nil {
		l.log.Debug("proposal committed, not applied here yet", "index", last, "err", err)
	}
	return all, nil
}

// cutGroup takes the first commands that go together into one call and one proposal: within the limits of a group, and one
// above the limit of a command alone.
func cutGroup(commands []*registrypb.Command) (group, rest []*registrypb.Command) {
	size := 0
	for i, c := range commands {
		n := proto.Size(c)
		size += n
		if i > 0 && (i == MaxGroupCommands || size > MaxGroupBytes || n > registry.MaxCommandBytes) {
			return commands[:i], commands[i:]
		}
		if n > registry.MaxCommandBytes {
			return commands[:1], commands[1:]
		}
	}
	return commands, nil
}

// proposePart proposes here, or else at the leader.
func (l *Ledger) proposePart(ctx context.Context, commands []*registrypb.Command) ([]*nodepb.Outcome, uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, ProposeTimeout)
	defer cancel()
	outcomes, index, err := l.ProposeHere(ctx, commands)
	if errors.Is(err, consensus.ErrNotLeader) {
		return l.forwardReady(ctx, commands)
	}
	return outcomes, index, err
}

// ProposeOne is [Ledger.Propose] of one command whose refusal is an error.
func (l *Ledger) ProposeOne(ctx context.Context, c *registrypb.Command) (*nodepb.Outcome, error) {
	outcomes, err := l.Propose(ctx, c)
	if err != nil {
		return nil, err
	}
	return outcomes[0], l.withHeldUp(c, OutcomeError(outcomes[0]))
}

// OutcomeError turns a refusal into an error that matches its sentinel.
func OutcomeError(o *nodepb.Outcome) error {
	if o.GetReason() == "" {
		return nil
	}
	refusal := rpc.ByReason(o.GetReason())
	if o.GetDetail() == "" {
		return refusal
	}
	// What the leader did not admit comes with its whole text.
	return fmt.Errorf("%s: %w", strings.TrimSuffix(o.GetDetail(), ": "+refusal.Error()), refusal)
}

func (l *Ledger) forward(ctx context.Context, commands []*registrypb.Command) ([]*nodepb.Outcome, uint64, error) {
	leader := l.raft.Leader()
	if leader == "" || leader == l.self {
		return nil, 0, rpc.ErrNoLeader
	}
	client, err := l.peers.Peering(leader)
	if err != nil {
		return nil, 0, fmt.Errorf("%w: %w", rpc.ErrNoLeader, err)
	}
	req := &nodepb.ProposeRequest{}
	for _, c := range commands {
		b, err := proto.Marshal(c)
		if err != nil {
			return nil, 0, fmt.Errorf("encode command: %w", err)
		}
		req.Commands = append(req.Commands, b)
	}
	reply, err := client.Propose(ctx, req)
	if err != nil {
		var answered *rpc.Error
		if errors.As(err, &answered) && answered.Reason != "" {
			return nil, 0, fmt.Errorf("leader %s: %w", leader, err)
		}
		return nil, 0, fmt.Errorf("leader %s: %w: %w", leader, rpc.ErrOutcomeUnknown, err)
	}
	if len(reply.GetOutcomes()) != len(commands) {
		return nil, 0, fmt.Errorf("leader %s answered %d outcomes for %d commands: %w", leader, len(reply.GetOutcomes()), len(commands), rpc.ErrOutcomeUnknown)
	}
	l.raft.NoteCommitted(reply.GetTerm(), reply.GetAppliedIndex())
	return reply.GetOutcomes(), reply.GetAppliedIndex(), nil
}

// ProposeHere admits and proposes on this node, which must lead.
func (l *Ledger) ProposeHere(ctx context.Context, commands []*registrypb.Command) ([]*nodepb.Outcome, uint64, error) {
	if !l.raft.IsLeader() {
		return nil, 0, consensus.ErrNotLeader
	}
	if err := l.fit(ctx); err != nil {
		return nil, 0, err
	}
	if err := l.caughtUp(ctx); err != nil {
		return nil, 0, err
	}
	// Here and not where entries are made: signatures cost most, and callers check theirs beside each other.
	state := l.State()
	now, inDoubt := l.credible()
	clock, believed := l.Now().UnixMilli(), l.BelievesClock()
	outcomes := make([]*nodepb.Outcome, len(commands))
	p := &pending{ctx: ctx, done: make(chan struct{})}
	for i, c := range commands {
		c.AtMillis = now.UnixMilli()
		state.NoteClock(c, clock, believed)
		err := state.Admit(c)
		if err == nil {
			err = state.AdmitDate(c, inDoubt)
		}
		if err == nil {
			err = state.AdmitLifetime(c, clock)
		}
		if errors.Is(err, registry.ErrClosed) { // deposed meanwhile, and given a snapshot: no refusal of the command
			return nil, 0, fmt.Errorf("%w: %v", rpc.ErrNoLeader, err)
		} else if err != nil {
			outcomes[i] = &nodepb.Outcome{Reason: rpc.ReasonOf(err), Detail: err.Error()}
			continue
		}
		p.commands, p.size = append(p.commands, c), p.size+proto.Size(c)
	}
	if len(p.commands) == 0 {
		return outcomes, 0, nil
	}
	select {
	case l.queue <- p:
	case <-ctx.Done():
		return nil, 0, ctx.Err()
	}
	select {
	case <-p.done:
	case <-ctx.Done():
		return nil, 0, fmt.Errorf("%w: %w", rpc.ErrOutcomeUnknown, ctx.Err())
	}
	if p.err != nil {
		return nil, 0, p.err
	}
	for i := range outcomes {
		if outcomes[i] == nil {
			outcomes[i], p.results = outcome(p.results[0]), p.results[1:]
		}
	}
	return outcomes, p.index, nil
}

// Run appends what waits until ctx ends. Grouping never waits: a group takes what queued while the one before
// was on its way. Two at a time make smaller groups, and are slower.
func (l *Ledger) Run(ctx context.Context) {
	var next *pending
	for {
		if next == nil {
			select {
			case <-ctx.Done():
				return
			case next = <-l.queue:
			}
		}
		var group []*pending
		group, next = l.group(next)
		l.commit(ctx, group)
	}
}

// group takes what waits, as long as it is within the limits of a group; next is what did not.
func (l *Ledger) group(first *pending) (group []*pending, next *pending) {
	group = []*pending{first}
	n, size := len(first.commands), first.size
	for {
		select {
		case p := <-l.queue:
			n, size = n+len(p.commands), size+p.size
			if n > MaxGroupCommands || size > MaxGroupBytes {
				return group, p
			}
			group = append(group, p)
		default:
			return group, nil
		}
	}
}

// caughtUp waits until this leader has applied what is committed: before, it would refuse what it does not know yet.
func (l *Ledger) caughtUp(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, ProposeTimeout)
	defer cancel()
	index, leads, err := l.raft.LeaderIndex()
	if err == nil && !leads {
		index, err = l.raft.ReadIndex(ctx)
	}
	if err == nil {
		err = l.raft.WaitApplied(ctx, index)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", rpc.ErrNoLeader, err)
	}
	return nil
}

// commit appends the commands of a group and answers everybody.
func (l *Ledger) commit(ctx context.Context, group []*pending) {
	ctx, cancel := context.WithTimeout(ctx, ProposeTimeout)
	defer cancel()
	entries := entriesOf(group)
	ends := make([]func() (any, uint64, error), len(entries))
	for i, e := range entries {
		ends[i] = l.raft.Begin(ctx, e.data)
	}
	for i, e := range entries {
		result, index, err := ends[i]()
		results, err := resultsOf(result, e.commands, err)
		for _, p := range e.proposals {
			if p.index, p.err = index, err; err == nil {
				p.results, results = results[:len(p.commands)], results[len(p.commands):]
			}
			close(p.done)
		}
	}
}

// raftEntry is some whole proposals of a group.
type raftEntry struct {
	proposals []*pending
	commands  int
	data      []byte
}

// entriesOf encodes a group. Proposals that go into no entry are answered.
func entriesOf(group []*pending) (entries []raftEntry) {
	for len(group) > 0 {
		var e raftEntry
		var commands []*registrypb.Command
		for size := 0; len(group) > 0 && size < fullEntryBytes; group = group[1:] {
			p := group[0]
			if p.err = p.ctx.Err(); p.err != nil {
				close(p.done) // nobody waits for it any more
				continue
			}
			e.proposals, commands, size = append(e.proposals, p), append(commands, p.commands...), size+p.size
		}
		data, err := registry.EncodeEntry(commands...)
		if e.commands, e.data = len(commands), data; err == nil && e.commands > 0 {
			entries = append(entries, e)
			continue
		}
		for _, p := range e.proposals {
			p.err = err
			close(p.done)
		}
	}
	return entries
}

// resultsOf returns what so many commands of an entry did, by what came of proposing it.
func resultsOf(result any, commands int, err error) ([]registry.Result, error) {
	switch {
	case errors.Is(err, consensus.ErrNotLeader), errors.Is(err, consensus.ErrBusy), errors.Is(err, consensus.ErrClosed):
		return nil, fmt.Errorf("%w: %w", rpc.ErrNoLeader, err)
	case err != nil:
		return nil, fmt.Errorf("%w: %w", rpc.ErrOutcomeUnknown, err)
	}
	results, ok := result.([]registry.Result)
	if !ok || len(results) != commands {
		return nil, fmt.Errorf("%w: the state machine answered %T", rpc.ErrOutcomeUnknown, result)
	}
	return results, nil
}

func outcome(r registry.Result) *nodepb.Outcome {
	o := &nodepb.Outcome{Existing: r.Existing, Sequence: r.Sequence, Member: r.Member}
	if r.Reject != registry.RejectNone {
		o.Reason, o.Detail = r.Reject.String(), r.Detail
	}
	for _, x := range r.Records {
		o.Registered = append(o.Registered, &nodepb.Registered{Seq: x.Seq, Number: x.Number})
	}
	return o
}

// AwaitFounded waits a moment for a network that is being founded, or for the replica of a node that has just joined.
func (l *Ledger) AwaitFounded(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	for {
		state := l.State()
		wait := state.Changed()
		_, err := state.Network()
		if !errors.Is(err, registry.ErrNotFound) && !errors.Is(err, registry.ErrClosed) {
			return err
		}
		select {
		case <-wait:
		case <-ctx.Done():
			return registry.ErrNotFounded
		}
	}
}

// ReadIndex returns an index such that a replica that has applied it is not older than any write acknowledged before.
func (l *Ledger) ReadIndex(ctx context.Context) (uint64, error) {
	index, err := l.raft.ReadIndex(ctx)
	if err == nil {
		return index, nil
	}
	if !errors.Is(err, consensus.ErrNotLeader) {
		return 0, err
	}
	leader := l.raft.Leader()
	if leader == "" || leader == l.self {
		return 0, rpc.ErrNoLeader
	}
	client, err := l.peers.Peering(leader)
	if err != nil {
		return 0, fmt.Errorf("%w: %w", rpc.ErrNoLeader, err)
	}
	reply, err := client.ReadIndex(ctx, &nodepb.ReadIndexRequest{})
	if err != nil && rpc.Reason(err) == "" { // without a reason, the caller would take this node for unreachable
		return 0, fmt.Errorf("%s led and does not answer: %w: %w", leader, rpc.ErrNoLeader, err)
	}
	if err != nil {
		return 0, fmt.Errorf("leader %s: %w", leader, err)
	}
	l.raft.NoteCommitted(reply.GetTerm(), reply.GetIndex())
	return reply.GetIndex(), nil
}

// Await makes the replica as fresh as level asks for.
func (l *Ledger) Await(ctx context.Context, level nodepb.ReadLevel) error {
	if level == nodepb.ReadLevel_LOCAL {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	if level == nodepb.ReadLevel_LEADER {
		index, leads, err := l.raft.LeaderIndex()
		if err != nil {
			return err
		}
		if leads {
			return l.raft.WaitApplied(ctx, index)
		}
	}
	index, err := l.ReadIndex(ctx)
	if err != nil {
		return l.withAwaited(err)
	}
	return l.raft.WaitApplied(ctx, index)
}

// Check returns why the leader would not admit a command, judged by this node's state. It proposes nothing.
func (l *Ledger) Check(c *registrypb.Command) error {
	c.AtMillis = l.Date().UnixMilli()
	return l.withHeldUp(c, l.State().Admit(c))
}

// ClipNote keeps a note within what an event may take.
func ClipNote(s string) string {
	const length = 2000
	return clip.Bytes(s, length)
}

// NewDatedID returns an ID that sorts by time.
func NewDatedID(now time.Time) []byte {
	id := make([]byte, registry.VerificationIDBytes)
	rand.Read(id[copy(id, registry.VerificationsSince(now.UnixMilli())):])
	return id
}

// DateOfID returns the time at the start of an ID that [NewDatedID] has made.
func DateOfID(id []byte) time.Time {
	var millis [8]byte
	copy(millis[2:], id)
	return time.UnixMilli(int64(binary.BigEndian.Uint64(millis[:])))
}
