package replacement

import (
	"fmt"
	"slices"
	"time"

	"dengbei/node/consensus"
	"dengbei/node/identity"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// draft is a copy of the registry with the end of a log, on which a recovery is tried before anything is written.
type draft struct {
	state *registry.State // has applied the tail

	// Where the copy was taken, and Raft's configuration there.
	index, term       uint64
	voters, nonvoters []string

	tail      []consensus.Entry
	tailBytes int

	// Only for a [StoppedVoter].
	stopped string   // its server ID
	excused []string // silent members without a vote, whose state the leader compares when they return
}

// openDraft opens the copy of a registry that was taken at a point of the log.
func openDraft(dir string, at consensus.Point) (*draft, error) {
	state, err := registry.Open(dir, registry.Options{})
	if err != nil {
		return nil, err
	}

	d := &draft{state: state, index: at.Index, term: at.Term}
	d.voters, d.nonvoters = byVote(at.Servers)
	return d, nil
}

func byVote(servers []consensus.Server) (voters, nonvoters []string) {
	for _, x := range servers {
		if x.Voter {
			voters = append(voters, x.ID)
		} else {
			nonvoters = append(nonvoters, x.ID)
		}
	}
	return voters, nonvoters
}

// maxTailBytes bounds the entries that are kept in memory. A log's unapplied end is normally a few entries.
const maxTailBytes = 256 << 20

// end names the last entry.
func (d *draft) end() *nodepb.EntriesRequest {
	if len(d.tail) == 0 {
		return &nodepb.EntriesRequest{AfterIndex: d.index, AfterTerm: d.term}
	}
	last := d.tail[len(d.tail)-1]
	return &nodepb.EntriesRequest{AfterIndex: last.Index, AfterTerm: last.Term}
}

// extend applies the next entries.
func (d *draft) extend(reply *nodepb.EntriesReply) error {
	var batch []registry.LogEntry
	for _, x := range reply.GetEntries() {
		e := consensus.Entry{Index: x.GetIndex(), Term: x.GetTerm(), Type: uint8(x.GetType()), Data: x.GetData()}
		if next := d.end().GetAfterIndex() + 1; e.Index != next {
			return fmt.Errorf("entry %d comes where %d is due: %w", e.Index, next, rpc.ErrInvalid)
		}

		d.tailBytes += len(e.Data) + 64
		if d.tailBytes > maxTailBytes {
			return fmt.Errorf("the log has more than %d MiB after entry %d: %w", maxTailBytes>>20, d.index, rpc.ErrState)
		}
		if e.Command() {
			if err := d.state.Readable(e.Data); err != nil {
				return fmt.Errorf("entry %d: %w", e.Index, err)
			}
		}

		d.tail = append(d.tail, e)
		if e.Seen() {
			batch = append(batch, registry.LogEntry{Index: e.Index, Data: e.Data, Configuration: !e.Command()})
		}
	}
	d.state.Apply(batch)
	return nil
}

// check refuses unless every member is lost, excused or committed, and none knows more than the draft. It reports whether confirmed entries may
// be missing all the same.
func (d *draft) check(lost []string, commitments []*nodepb.RecoveryCommitment) (incomplete bool, _ error) {
	end := consensus.Position{Last: d.end().GetAfterIndex(), LastTerm: d.end().GetAfterTerm()}
	lastVoters := d.voters

	var committed []string
	for _, c := range commitments {
		committed = append(committed, c.GetServerId())
		at := cluster.PlaceOf(c.GetPosition())
		if at.Ahead(end) {
			return false, message.New("loss.log_grew", "centre", codeOf(c.GetServerId())).Wrap(rpc.ErrState)
		}
		if !end.Ahead(at) {
			lastVoters = c.GetVoters()
		}
		if err := cluster.Agrees(d.state, c.GetPosition()); err != nil {
			return false, message.New("loss.other_log", "centre", codeOf(c.GetServerId())).Wrap(err)
		}
	}

	members, err := d.state.Members()
	if err != nil {
		return false, err
	}
	if unasked := without(serverIDs(members), slices.Concat(lost, committed, d.excused)); len(unasked) > 0 {
		return false, message.New("loss.unknown_member", "centre", codeOf(unasked[0])).Wrap(rpc.ErrState)
	}
	if isMajority(without(committed, []string{d.stopped}), lastVoters) { // they could elect a leader of their own
		return false, errChanged
	}
	return mayLackEntries(committed, d.voters) || mayLackEntries(committed, lastVoters), nil
}

// Terms are what people have decided about a recovery.
type Terms struct {
	Lost   []string // server IDs
	Reason string

	LaterSerial uint64 // the highest of this year that is known to be in the missing entries
}

// command returns the recovery by a successor with its signed loss notice, as it stands where a majority is left.
func (d *draft) command(ca *identity.CA, successor *registrypb.Member, t Terms) (*registrypb.RecoverNetwork, error) {
	network, err := d.state.Network()
	if err != nil {
		return nil, err
	}
	notice := &registrypb.LossNotice{Lost: t.Lost, Successor: registry.MemberID(successor), CredentialSha256: successor.GetCredentialSha256()}
	if notice.Signature, err = ca.Sign(registry.LossStatement(network.GetOrigin(), notice)); err != nil {
		return nil, err
	}

	c := &registrypb.RecoverNetwork{Lost: t.Lost, Reason: t.Reason, Continuation: &registrypb.Continuation{Notice: notice}}
	if _, err := d.state.MemberByServerID(notice.GetSuccessor()); err == nil {
		c.Survivor = notice.GetSuccessor()
	} else {
		c.Member = successor
	}

	voters, err := d.votersAfter(c)
	c.Quorum = quorumAmong(network, len(voters))
	return c, err
}

// quorumAmong returns the network's quorum of cosignatures, or 0 for a majority if so few voters cannot reach it.
func quorumAmong(network *registrypb.Network, voters int) uint32 {
	if int(network.GetQuorum()) > voters {
		return 0
	}
	return network.GetQuorum()
}

func (d *draft) votersAfter(c *registrypb.RecoverNetwork) ([]*registrypb.Member, error) {
	voters, err := d.state.Voters()
	voters = slices.DeleteFunc(voters, func(m *registrypb.Member) bool { return slices.Contains(c.GetLost(), registry.MemberID(m)) })
	if c.GetMember() != nil {
		voters = append(voters, c.GetMember())
	}
	return voters, err
}

// force completes a command for a network that has lost its majority, applies it, and returns what the successor has to write.
func (d *draft) force(ca *identity.CA, c *registrypb.RecoverNetwork, t Terms, commitments []*nodepb.RecoveryCommitment) (*forcedEntries, error) {
	incomplete, err := d.check(c.GetLost(), commitments)
	if err != nil {
		return nil, err
	}

	now := time.Now().UnixMilli() // not the time of a registry that is ahead: surviving voters would refuse the entry
	if c.GetContinuation() != nil {
		if err := d.completeContinuation(c, commitments); err != nil {
			return nil, err
		}
		if incomplete {
			jump := jumpAfter(d.state.NowMillis(), now)
			jump.Skipped += t.LaterSerial
			jump.Restricts = true // the missing entries may be purges, blocks and holds
			c.Continuation.Jump = jump
		}
	} else if incomplete {
		c.Reason = ledger.WithGap(t.Reason, d.state.NowMillis())
	}

	out := &forcedEntries{Tail: d.tail, EndIndex: d.end().GetAfterIndex(), Above: d.end().GetAfterTerm()}
	for _, survivor := range commitments {
		out.Above = max(out.Above, survivor.GetPosition().GetTerm())
	}
	out.Command, err = try(d.state, ca, c, now)
	return out, err
}

// completeContinuation adds the end of the log, who follows it, and its new key.
func (d *draft) completeContinuation(c *registrypb.RecoverNetwork, commitments []*nodepb.RecoveryCommitment) error {
	x := c.GetContinuation()
	x.EndIndex = d.end().GetAfterIndex()
	for _, survivor := range commitments {
		// A member outside Raft's configuration may have been kept out by an earlier recovery, for having another history.
		if id := survivor.GetServerId(); slices.Contains(d.voters, id) || slices.Contains(d.nonvoters, id) {
			x.Followers = append(x.Followers, id)
		}
	}

	network, err := d.state.Network()
	if err != nil {
		return err
	}
	voters, err := d.votersAfter(c)
	if err != nil {
		return err
	}
	x.LogKey, err = cluster.NewLogKey(network.GetOrigin(), voters, "")
	return err
}

// try has the CA sign a recovery, and applies it to a copy of the registry. It returns the log entry.
func try(state *registry.State, ca *identity.CA, c *registrypb.RecoverNetwork, nowMillis int64) ([]byte, error) {
	network, err := state.Network()
	if err != nil {
		return nil, err
	}
	if c.Signature, err = ca.Sign(registry.RecoveryStatement(network.GetOrigin(), c)); err != nil {
		return nil, err
	}
	entry, err := registry.EncodeEntry(&registrypb.Command{
		AtMillis: nowMillis, Kind: &registrypb.Command_RecoverNetwork{RecoverNetwork: c},
	})
	if err != nil {
		return nil, err
	}

	result := state.Apply([]registry.LogEntry{{Index: state.Applied() + 1, Data: entry}})[0][0]
	if err := result.Err(); err != nil {
		return nil, fmt.Errorf("the registry would refuse the recovery: %w", err)
	}
	if result.Existing && c.GetContinuation() != nil { // another recovery has revoked the lost servers
		return nil, errChanged
	}
	return entry, nil
}
