package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"dengbei/node/access"
	"dengbei/node/account"
	"dengbei/node/alarm"
	"dengbei/node/identity"
	"dengbei/node/internal/call"
	"dengbei/node/internal/job"
	"dengbei/node/internal/rollback"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/oversight"
	"dengbei/node/rpc"
	"dengbei/node/vouch"
)

// actionRollback is the audit log's action for what the node does by itself after a rollback.
const actionRollback = "rollback"

func (n *Node) openRollback() {
	var err error
	if n.rollback, err = rollback.Open(n.cfg.DataDir); err != nil {
		n.incidents.Raise(alarm.Failure, "the record of a rollback cannot be read, so the node stays restricted", err)
	}
}

// detectRollback is for [vouch.Config].
func (n *Node) detectRollback(head logbook.Position) (bool, error) {
	rolledBack, err := n.rollback.Detect(head, time.Now())
	if rolledBack {
		n.log.Error("the data directory was rolled back to an earlier copy", "alarm", alarm.Rollback, "err", err)
	}
	return rolledBack, err
}

// noteReceipt writes a receipt into the audit log, whose copies name it after a rollback. The end of the call syncs it.
func (n *Node) noteReceipt(submission, registrant string) {
	e := logbook.Entry{Action: rollback.ActionReceipt, Outcome: logbook.Done, Actor: registrant, Object: submission}
	if _, err := n.logbook.Append(e); err != nil {
		n.log.Warn("a receipt is not in the audit log", "submission", submission, "err", err)
	}
}

// publishChange has the head of the audit log registered soon after a person's change: only what peers know can be missed after a rollback.
func (n *Node) publishChange(c rpc.Call) {
	if c.Caller.Subject.Account != "" && c.Method != nodepb.Accounts_SignIn_FullMethodName && !access.Reads(c.Method) {
		n.voucher.Soon()
	}
}

// whileRestricted are the methods besides reads that officers may call after a rollback.
var whileRestricted = []string{
	nodepb.Accounts_SignIn_FullMethodName, nodepb.Accounts_Revoke_FullMethodName, nodepb.Accounts_Suspend_FullMethodName,
	nodepb.Rollbacks_Release_FullMethodName, nodepb.Reviews_Decide_FullMethodName,
}

// restrict refuses an officer's call that has to wait for the release. It asks no other centre.
func (n *Node) restrict(method string, roles []identity.Role) error {
	if !n.rollback.Restricted() || access.Reads(method) || slices.Contains(whileRestricted, method) || !access.Allowed(method, roles) {
		return nil // the table of rights refuses the last of these
	}
	return fmt.Errorf("%s at centre %s: %w", access.Short(method), n.cfg.Centre, rpc.ErrRolledBack)
}

// rollbackJob finds out what a rollback has lost, for as long as the node is restricted.
func (n *Node) rollbackJob() job.Job {
	return job.Job{
		Name: "rollback", Every: time.Second, Retry: job.Backoff{First: 2 * time.Second, Max: time.Minute},
		Failure: job.Log(slog.LevelInfo, "what the rollback has lost is not fully known"), Run: job.Plain(n.examineRollback),
	}
}

// copyTimeout bounds reading one copy of the audit log.
const copyTimeout = 5 * time.Minute

func (n *Node) examineRollback(ctx context.Context) error {
	s, restricted := n.rollback.Current()
	if !restricted {
		return nil
	}
	n.dropRepairAlarms(s)
	if s.Lost.Complete || s.Head.Entries == 0 {
		return nil
	}
	if err := n.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return err
	}
	if err := n.pipeline.AdoptRegistered(); err != nil {
		n.log.Warn("submissions that were registered before the rollback still wait here", "err", err) // the release tries again
	}
	members, err := memberIDs(n.ledger.State())
	if err != nil {
		return err
	}
	failures := []error{errors.New("no copy of the audit log reaches the registered head")}
	own := func(after, last uint64, f func([]byte) error) error {
		return logbook.Read(n.logbook.Dir(), after, last, f)
	}
	for _, holder := range vouch.Holders(n.serverID, members) {
		lost, err := s.Compare(n.serverID, own, func(after, last uint64, f func([]byte) error) error {
			ctx, cancel := context.WithTimeout(ctx, copyTimeout)
			defer cancel()
			return n.readLogbookAt(ctx, holder, n.serverID, after, last, f)
		})
		switch {
		case err != nil: // also from an earlier build, which gives no centre the copy of its own log
			failures = append(failures, fmt.Errorf("copy at %s: %w", holder, err))
		case lost.Complete: // only a verified copy may suspend anybody
			if err := n.suspendAgain(lost.Suspended()); err != nil {
				return err
			}
			return n.rollback.SetLost(s.ID, lost)
		case lost.Through > s.Lost.Through:
			s.Lost, failures = lost, append(failures, n.rollback.SetLost(s.ID, lost))
		}
	}
	return errors.Join(failures...)
}

// dropRepairAlarms removes the alarms about files that were fetched back from the holders after a rollback. They would blame the disk, and
// they stay in the node's log. Fetching begins shortly before the rollback is detected.
func (n *Node) dropRepairAlarms(s rollback.State) {
	for _, a := range n.alarms.Incidents() {
		if a.Kind == alarm.Healed && strings.HasPrefix(a.Text, "a damaged file was replaced") && a.Since.After(s.Detected.Add(-time.Minute)) {
			n.alarms.Acknowledge(a.ID())
		}
	}
}

// suspendAgain repeats the suspensions that a rollback has undone.
func (n *Node) suspendAgain(names []string) error {
	for _, name := range names {
		if a, _ := n.accounts.Get(name); !a.Active() {
			continue
		}
		e := logbook.Entry{Action: actionRollback, Outcome: logbook.Done, Reason: "SUSPENDED", Object: name, Before: n.digestOf(oversight.Account, name)}
		if err := n.accounts.Suspend(name); errors.Is(err, account.ErrConflict) { // the only auditor that this directory knows
			e.Outcome, e.Reason = logbook.Failed, rpc.ReasonOf(err)
		} else if err != nil {
			return err
		}
		e.After = n.digestOf(oversight.Account, name)
		if err := n.oversight.Note(e); err != nil {
			return err
		}
	}
	return nil
}

// lostReceipts returns the receipts whose submissions are still missing, at most limit.
func (n *Node) lostReceipts(s rollback.State, limit int) (missing []logbook.Entry) {
	for _, e := range s.Lost.Receipts {
		if len(missing) == limit {
			break
		}
		if id, err := call.ParseID(e.Object); err == nil && !n.pipeline.Has(id) {
			missing = append(missing, e)
		}
	}
	return missing
}

// rollbackAlarms returns the text of the one alarm about a rollback, or none.
func (n *Node) rollbackAlarms() []string {
	const named = 10
	s, restricted := n.rollback.Current()
	if !restricted {
		return nil
	}
	text := "the data directory was put back to an earlier copy (rollback " + s.ID + "): officers can only read, suspend and release"
	var receipts []string
	for _, e := range n.lostReceipts(s, named) {
		receipts = append(receipts, e.Object+" of "+e.Actor)
	}
	if len(receipts) > 0 {
		text += "; submissions with a receipt are lost, among them " + strings.Join(receipts, ", ")
	}
	if !s.Lost.Complete {
		text += "; no complete copy of the audit log has been read, so more may be lost"
	}
	return []string{text}
}

// maxLostEntries keeps each list of a reply within a message. The state file has all entries.
const maxLostEntries = 5000

func (n *Node) rollbackView(s rollback.State) *nodepb.RollbackReply {
	view := func(entries []logbook.Entry) (all []*nodepb.LostEntry) {
		for _, e := range entries[:min(len(entries), maxLostEntries)] {
			all = append(all, &nodepb.LostEntry{Number: e.Number, AtMillis: call.MillisOf(e.Time()), Actor: e.Actor, Action: access.Short(e.Action), Object: e.Object})
		}
		return all
	}
	return &nodepb.RollbackReply{
		Id: s.ID, DetectedAtMillis: call.MillisOf(s.Detected), Complete: s.Lost.Complete,
		Receipts: view(n.lostReceipts(s, maxLostEntries)), Changes: view(s.Lost.Changes),
	}
}

type rollbacksService struct {
	nodepb.UnimplementedRollbacksServer
	n *Node
}

// Show implements [nodepb.RollbacksServer].
func (s rollbacksService) Show(ctx context.Context, _ *nodepb.RollbackRequest) (*nodepb.RollbackReply, error) {
	if err := call.RequireOwnCentre(ctx, s.n.cfg.Centre); err != nil {
		return nil, err
	}
	state, _ := s.n.rollback.Current()
	return s.n.rollbackView(state), nil
}

// Release implements [nodepb.RollbacksServer].
func (s rollbacksService) Release(ctx context.Context, req *nodepb.ReleaseNodeRequest) (*nodepb.RollbackReply, error) {
	if err := call.RequireOwnCentre(ctx, s.n.cfg.Centre); err != nil {
		return nil, err
	}
	state, err := s.n.rollback.Check(req.GetRollback())
	if err != nil {
		return nil, err
	}
	if err := s.n.pipeline.AdoptRegistered(); err != nil { // else an officer could refuse what is registered
		return nil, err
	}
	if err := s.n.rollback.Release(state.ID); err != nil {
		return nil, err
	}
	s.n.dropRepairAlarms(state)
	s.n.pipeline.Poke()
	return s.n.rollbackView(state), nil
}
