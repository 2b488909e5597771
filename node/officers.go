package node

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/admin/setup"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/host/oversight"
	"dengbei/node/internal/host/weburl"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/internal/people/successor"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/officer/review"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
)

// openAccounts reads who this centre's officers are, and what they have prepared.
func (n *Node) openAccounts() (err error) {
	if n.accounts, err = account.Open(datadir.Accounts.Path(n.cfg), account.Policy(n.cfg.Accounts)); err != nil {
		return err
	}
	n.accounts.WriteWith(n.reserve.Use)
	if n.reviews, err = review.Open(datadir.Reviews.Path(n.cfg), n.cfg.CancellationValid); err != nil {
		return err
	}
	for _, file := range n.reviews.Damaged() {
		n.incidents.Raise(alarm.Failure, message.New("review.unreadable"), fmt.Errorf("%s: %w", file, message.New("review.put_aside")))
	}
	return nil
}

// firstAccounts makes the accounts with which a centre begins, as far as they are not there.
func (n *Node) firstAccounts() error {
	if setup.UnderWay(n.cfg) || setup.Staffed(n.accounts) {
		return nil
	}
	if _, unknown := n.fsm.State().LogbookHead(n.serverID); unknown == nil && len(n.accounts.List()) == 0 { // the node has run before
		n.incidents.Raise(alarm.KeyFile, message.New("account.all_missing"),
			message.New("account.restore_file", "path", datadir.Accounts.Path(n.cfg)))
	}
	for _, role := range account.First() {
		if a, _ := n.accounts.Get(string(role)); a.PasswordSince.IsZero() && !a.Closed {
			if err := n.equip(string(role), role, "FIRST_START"); err != nil {
				return err
			}
		}
	}
	return nil
}

// equip puts both factors of an account into the data directory. A key that is new gets its certificate from [cluster.Service.RenewDue].
func (n *Node) equip(name string, role identity.Role, why string) error {
	if err := n.oversight.Note(logbook.Entry{Action: oversight.ActionEquip, Outcome: logbook.Done, Reason: why, Object: name}); err != nil {
		return err
	}
	dir := datadir.CredentialsDir(n.cfg)
	if !identity.HasKey(dir, name) {
		if err := os.Remove(filepath.Join(dir, name+".crt")); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	key, err := cluster.CredentialKey(n.cfg, name)
	if err != nil {
		return err
	}
	sum, err := identity.KeySHA256(key.Public())
	if err != nil {
		return err
	}
	had, _ := n.accounts.Get(name)
	a := account.Assignment{Name: name, Role: role, Further: had.Further, Key: hex.EncodeToString(sum[:]), Replace: true}
	if _, err := n.accounts.Assign(a, time.Now()); err != nil {
		return err
	}
	password := account.NewOneTimePassword()
	if err := datadir.WriteFile(account.OneTimeFile(dir, name), []byte(password+"\n")); err != nil { // first: else it might count, and be nowhere
		return err
	}
	return n.accounts.Reset(name, password, time.Now())
}

// RescueAccountWithLink lets an officer in again whom nobody else can help, as the only security administrator. It works on the stopped
// node, and stands in the logbook. It returns the file with the one-time password, beside which the credential lies once the node runs,
// and an enrolment link for the browser, which needs no CA. Using either ends the other.
func RescueAccountWithLink(cfg config.Config, name string) (file, link string, err error) {
	s, err := openStopped(cfg)
	if err != nil {
		return "", "", err
	}
	defer func() { err = errors.Join(err, s.close()) }()

	a, there := s.accounts.Get(name)
	if _, objected := s.objectionOf(name); objected {
		return "", "", message.New("successor.decide_first", "name", name).Wrap(account.ErrRule)
	}
	if !there || a.Closed || !cluster.BesideNode(name) {
		return "", "", fmt.Errorf("account %.64q: %w", name, account.ErrUnknown)
	}

	// Whoever had the account may have a copy of its key. After a crash here the rescue is repeated.
	if err := os.Remove(filepath.Join(datadir.CredentialsDir(cfg), name+".key")); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", "", err
	}
	if err := s.equip(name, a.Role, "RESCUE"); err != nil {
		return "", "", err
	}

	secret := account.NewLinkSecret()
	if err := s.accounts.OfferRescue(name, secret, time.Now()); err != nil {
		return "", "", err
	}
	link = weburl.Origin(cfg.Web.Advertise) + setup.LinkPath(secret)
	return account.OneTimeFile(datadir.CredentialsDir(cfg), name), link, s.accounts.Unlock(name)
}

// DecideObjection upholds or dismisses the objection of a replaced officer. It works on the stopped node and stands in the logbook.
// Every centre is told once the node runs.
func DecideObjection(cfg config.Config, name string, uphold bool) (err error) {
	s, err := openStopped(cfg)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.close()) }()

	r, objected := s.objectionOf(name)
	if !objected {
		return message.New("successor.no_objection").Wrap(account.ErrRule)
	}
	method, decide := nodepb.Successors_Confirm_FullMethodName, s.accounts.ConfirmReplacement
	if uphold {
		method, decide = nodepb.Successors_Undo_FullMethodName, s.accounts.UndoReplacement
	}

	entry := logbook.Entry{Action: strings.TrimPrefix(method, "/"), Outcome: logbook.Done, Reason: "RESCUE", Object: r.Successor}
	if err := s.oversight.Note(entry); err != nil {
		return err
	}
	return decide(r.Successor, successor.ByRescue, account.FollowUp{Unplanned: true})
}

func (s *stopped) objectionOf(name string) (account.Replacement, bool) {
	for _, r := range s.accounts.Replacements() {
		if r.Replaced == name && r.Contested() {
			return r, true
		}
	}
	return account.Replacement{}, false
}

// Presence is an officer who stands at the machine of a stopped node.
type Presence struct{ Account, Password string }

// attest has somebody of a role answer for an action in the logbook, or refuses him.
func (s *stopped) attest(action string, role identity.Role, p Presence) error {
	a, err := s.accounts.Present(p.Account, p.Password, time.Now())
	if err == nil && !a.Has(role) {
		err = fmt.Errorf("that is a %s: %w", a.Role, rpc.ErrDenied)
	}
	e := logbook.Entry{Action: action, Outcome: logbook.Done, Actor: p.Account + "@" + s.serverID, Roles: []string{string(role)}}
	if err != nil {
		e = logbook.Entry{Action: action, Outcome: logbook.Refused, Reason: rpc.ReasonOf(err), Object: p.Account}
		err = fmt.Errorf("%s %.64q: %w", role, p.Account, err)
	}
	return errors.Join(err, s.oversight.Note(e))
}

// sessionsJob lets sessions outlive a restart, and ends what officers have begun under a clock that was ahead.
func (n *Node) sessionsJob() job.Job {
	const failure = "sessions may end with the next restart"
	return job.Job{
		Name: "save-sessions", Every: time.Minute, Failure: job.Warn(failure),
		Run: job.Plain(func(ctx context.Context) error {
			if now := time.Now(); n.services.Cluster.BelievesClock(ctx) {
				return errors.Join(n.accounts.EndMisdated(now), n.reviews.EndMisdated(now), n.accounts.Flush())
			}
			return n.accounts.Flush()
		}),
		Stop: func() {
			if err := n.accounts.Flush(); err != nil {
				n.log.Warn(failure, "err", err)
			}
		},
	}
}
