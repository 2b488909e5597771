package node

import (
	"bytes"
	"slices"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/disaster/rollback"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
)

func (n *Node) openRollback() {
	var err error
	if n.rollback, err = rollback.Open(n.cfg.DataDir); err != nil {
		n.incidents.Raise(alarm.Failure, message.New("rollback.unreadable"), err)
	}
}

// detectRollback is for [vouch.Config].
func (n *Node) detectRollback(head logbook.Position) (bool, error) {
	rolledBack, err := n.rollback.Detect(head, time.Now())
	if rolledBack {
		n.log.Error("the data directory was rolled back to an earlier copy", "alarm", alarm.Rollback, "err", err)
		n.base.Storage.CompareSoon() // a machine that was resumed with its memory has had no start
	}
	return rolledBack, err
}

// checkAuditHead restricts the node as soon as its replica has a head that this directory never had.
func (n *Node) checkAuditHead() {
	h, err := n.ledger.State().LogbookHead(n.serverID)
	if err != nil || n.rollback.Restricted() || !n.rollback.IsOlderThan(positionOf(h)) {
		return
	}

	// On a full disk a head is registered unannounced, and only the audit log has it.
	if !n.auditLogHas(positionOf(h)) {
		_, _ = n.detectRollback(positionOf(h)) // the voucher repeats it until it is stored
	}
}

func (n *Node) auditLogHas(head logbook.Position) (found bool) {
	err := logbook.Read(n.logbook.Dir(), head.Entries-1, head.Entries, func(line []byte) error {
		end, err := logbook.End(bytes.TrimSuffix(line, []byte("\n")))
		found = end == head
		return err
	})
	return found && err == nil
}

// publishChange has the head of the audit log registered soon after a person's change: only what peers know can be missed after a rollback.
func (n *Node) publishChange(c rpc.Call) {
	signIn := []string{nodepb.Accounts_SignIn_FullMethodName, nodepb.SingleSignOn_Begin_FullMethodName, nodepb.SingleSignOn_Finish_FullMethodName}
	if c.Caller.Subject.Account != "" && !slices.Contains(signIn, c.Method) && !access.Reads(c.Method) {
		n.voucher.Soon()
		n.services.Reinstate.Changed(c.Method)
	}
}

func (n *Node) restrict(method string, roles []identity.Role) error {
	return n.rollback.Restrict(n.cfg.Centre, method, roles)
}

// restrictUnit also covers a unit with a credential, which [Node.admit] never sees. The rollback may have lost its revocation.
func (n *Node) restrictUnit(method string) error {
	if err := n.restrict(method, []identity.Role{identity.Registrant}); err != nil {
		return err
	}
	return n.services.Decisions.RestrictUnit(method)
}
