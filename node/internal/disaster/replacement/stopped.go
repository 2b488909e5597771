package replacement

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"dengbei/node/config"
	"dengbei/node/consensus"
	"dengbei/node/identity"
	"dengbei/node/internal/network/checkpoint"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// StoppedVoter is a surviving voter whose node does not run.
type StoppedVoter struct {
	Node     config.Config
	ServerID string
	State    *registry.State
	Log      *consensus.Offline
	CA       *cluster.LocalCA
	Keys     *keyring.Keys
	Store    *Store
	Diverged bool
	Connect  ConnectFunc
}

// ConnectFunc returns the other centres at the addresses that a registry has.
type ConnectFunc func(context.Context, *registry.State) (Others, error)

// Request is what the operator of a [StoppedVoter] asks for. The fields are those of node.RecoverOptions.
type Request struct {
	Lost         []string // codes
	Reason, From string
	Act          bool
	Certificates [][]byte
}

// attempt is one run of [StoppedVoter.Recover].
type attempt struct {
	StoppedVoter
	request Request
	survey  Survey

	here      consensus.Position
	voters    []string // by Raft's configuration at the end of this log
	others    Others
	answering []Survivor

	draft  *draft            // of the log that goes on
	copies []*registry.State // to be closed
}

// Recover surveys the network, and continues the log here if that is requested and nothing is in the way. It may be killed and repeated.
func (v StoppedVoter) Recover(ctx context.Context, r Request) (_ *Survey, err error) {
	a := &attempt{StoppedVoter: v, request: r}
	defer func() { err = errors.Join(err, a.close()) }()

	if err := a.readOwnLog(); err != nil || a.survey.Alone {
		return &a.survey, err
	}
	if err := a.askOthers(ctx); err != nil {
		return nil, err
	}
	if a.blocked() {
		return &a.survey, nil
	}
	if err := a.takeLongestLog(ctx); err != nil || a.blocked() {
		return &a.survey, err
	}
	if err := a.summarise(); err != nil {
		return nil, err
	}

	ca, err := a.CA.In(a.draft.state)
	if err != nil {
		return nil, err
	}
	a.judgeSelf(ca)
	if err := a.judgeOthers(); err != nil {
		return nil, err
	}
	a.judgeLost()
	if a.blocked() {
		return &a.survey, nil
	}
	return &a.survey, a.continueLog(ctx, ca)
}

// newDraft starts from the applied state. An earlier draft stays open, since the connections take their addresses from it.
func (a *attempt) newDraft() (err error) {
	var point consensus.Point
	if a.here.Applied > 0 {
		if point, err = a.Log.Point(a.here.Applied); err != nil {
			return err
		}
	}

	dir := a.copyDir(len(a.copies))
	if _, err := a.State.Checkpoint(dir); err != nil {
		return err
	}
	if a.draft, err = openDraft(dir, point); err != nil {
		return err
	}
	a.draft.stopped = a.ServerID
	a.copies = append(a.copies, a.draft.state)
	return nil
}

func (a *attempt) copyDir(i int) string { return fmt.Sprintf("%s-%d", draftDir(a.Node), i) }

func (a *attempt) close() (err error) {
	for i, state := range a.copies {
		err = errors.Join(err, state.Close(), os.RemoveAll(a.copyDir(i)))
	}
	return err
}

func (a *attempt) readOwnLog() (err error) {
	if a.here, err = a.Log.Position(a.State.Applied()); err != nil {
		return err
	}
	last, err := a.Log.Point(a.here.Last)
	if err != nil {
		return err
	}
	a.voters, _ = byVote(last.Servers)

	if err := a.newDraft(); err != nil {
		return err
	}
	err = a.Log.Entries(a.here.Applied+1, func(e consensus.Entry) error {
		return a.draft.extend(&nodepb.EntriesReply{Entries: []*nodepb.LogEntry{{Index: e.Index, Term: e.Term, Type: uint32(e.Type), Data: e.Data}}})
	})
	if err != nil {
		return err
	}

	signed, err := checkpoint.ReadPromise(checkpoint.PromisePath(a.Node))
	if err != nil {
		return err
	}
	position, err := cluster.DescribePosition(a.here, a.draft.state, signed)
	a.survey.Here = Survivor{ServerID: a.ServerID, Voter: slices.Contains(a.voters, a.ServerID), Position: position}
	a.survey.Alone = a.survey.Here.Voter && len(a.voters) == 1
	return err
}

// askOthers asks the members of the draft's registry how far they are.
func (a *attempt) askOthers(ctx context.Context) error {
	members, err := a.draft.state.Members()
	if err != nil {
		return err
	}
	members = slices.DeleteFunc(members, func(m *registrypb.Member) bool { return registry.MemberID(m) == a.ServerID })

	if a.others, err = a.Connect(ctx, a.draft.state); err != nil {
		return err
	}
	at := a.others.Positions(ctx, serverIDs(members))
	a.survey.Others, a.answering = nil, nil
	for _, m := range members {
		id := registry.MemberID(m)
		x := Survivor{ServerID: id, Voter: m.GetVoter(), Position: at[id].PositionReply, Silence: at[id].Err}
		a.survey.Others = append(a.survey.Others, x)
		if x.Silence != nil {
			continue
		}

		a.answering = append(a.answering, x)
		if err := a.others.CheckProgram(ctx, id); err != nil {
			a.block("%v", err)
		}
	}
	return ctx.Err() // a cancelled call proves no silence
}

// takeLongestLog drafts the longest log of the centres that cannot lead, if it is longer than this one. A voter with more goes on itself.
func (a *attempt) takeLongestLog(ctx context.Context) error {
	s, longest := &a.survey, a.here
	for _, x := range a.answering {
		if at := cluster.PlaceOf(x.Position); !x.canLead() && at.Ahead(longest) {
			longest, s.From = at, x.ServerID
		}
	}
	if s.From == "" {
		return nil
	}

	if err := a.newDraft(); err != nil {
		return err
	}
	err := a.others.Entries(ctx, s.From, a.draft.end(), a.draft.extend)
	if errors.Is(err, rpc.ErrState) {
		a.block("centre %s has more of the log than this one, and it cannot be taken from entry %d on: take an export there %s", s.From, a.here.Applied, importAdvice)
		return nil
	}
	if err != nil {
		return fmt.Errorf("take over the log of centre %s: %w", s.From, err)
	}

	s.Taken = len(a.draft.tail)
	return a.askOthers(ctx) // those entries may have changed the members
}

// continueLog tries the recovery on the draft. If the request is to act, the survivors commit to it, and it is written.
func (a *attempt) continueLog(ctx context.Context, ca *identity.CA) error {
	terms := Terms{Lost: a.survey.Revoked, Reason: a.request.Reason}
	c, err := a.command(ca, terms)
	if err != nil {
		return err
	}

	// The positions stand in for commitments first, so that nobody commits to a recovery that would be refused.
	var ids []string
	own := &nodepb.RecoveryCommitment{ServerId: a.ServerID, Position: a.survey.Here.Position, Voters: a.voters}
	commitments := []*nodepb.RecoveryCommitment{own}
	for _, x := range a.answering {
		ids = append(ids, x.ServerID)
		commitments = append(commitments, &nodepb.RecoveryCommitment{ServerId: x.ServerID, Position: x.Position, Voters: a.voters})
	}
	incomplete, err := a.draft.check(terms.Lost, commitments)
	if err != nil {
		a.block("%v", err)
	}
	if a.blocked() {
		return nil
	}

	if notice := c.GetContinuation().GetNotice(); notice != nil && a.request.Act {
		commitments, err = commitEach(ctx, ids, &nodepb.CommitToRecoveryRequest{Notice: notice, CaCertificates: ca.DER()}, a.others.Commit)
		if err != nil {
			a.block("%v; centres that have committed refuse the lost servers until this command succeeds, or they withdraw in their consoles", err)
			return ctx.Err()
		}
		commitments = append(commitments, own)
	}

	entries, err := a.draft.force(ca, c, terms, commitments)
	if err != nil {
		return err
	}
	a.survey.SkippedSerials = c.GetContinuation().GetJump().GetSkipped()
	a.survey.NumbersMayRepeat = incomplete && c.GetContinuation() == nil
	if !a.request.Act {
		return nil
	}

	err = entries.writeTo(a.Log, a.ServerID)
	a.survey.Done = err == nil
	return err
}

// command returns the recovery by this voter. It has no continuation if nobody is lost, as when a diverged voter only
// prevents an election.
func (a *attempt) command(ca *identity.CA, t Terms) (*registrypb.RecoverNetwork, error) {
	state := a.draft.state
	own, err := state.MemberByServerID(a.ServerID)
	if err != nil {
		return nil, err
	}
	c, err := a.draft.command(ca, own, t)
	if err != nil || len(t.Lost) > 0 {
		return c, err
	}

	c.Continuation = nil // so the log keeps its key
	policy, err := state.Policy()
	if err != nil {
		return nil, err
	}
	if _, err := a.Keys.LogKey(policy.Spec().Logs[0].VKey); err != nil {
		a.block("this centre cannot sign the public log: %v", err)
	}
	return c, nil
}
