//go:build e2e && linux

package simulation

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
	_ "unsafe" // for go:linkname

	"dengbei/node/config"
	"dengbei/node/nodepb"
	"dengbei/node/officer/escrow"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
)

// recoveryPlan says how a loss differs from a clean one.
type recoveryPlan struct {
	delay       time.Duration // before the machines are destroyed
	paused      []*centre     // that have paused their link to the lost centre
	mayLose     []*record     // that were not called safe
	importing   bool          // there may be records that the model does not know yet
	interrupted bool          // the recovery is only begun
	leaderless  bool          // the only voter has stopped, so nobody can catch up any more
}

// loseNow destroys some centres, and recovers one after the other. The one with the CA goes first where it has to invite the others.
func (w *world) loseNow(plan recoveryPlan, lost ...*centre) {
	survivors := filter(w.running(), func(c *centre) bool { return !slices.Contains(lost, c) })
	voters, offlineCA := filter(survivors, (*centre).votes), w.copyCA()
	hasMajority := 2*len(voters) > len(w.voters())

	if !plan.leaderless {
		for _, c := range survivors { // a decision that none of them knows would have to be entered again
			w.awaitReplica(c)
		}
	}
	time.Sleep(plan.delay)
	w.destroyMachines(lost...)
	for _, holder := range plan.paused {
		holder.operator.do("backup resume", lost[0].Code)
	}

	uninvited := lost
	switch lostCA := slices.Contains(lost, w.ca); {
	case !hasMajority && len(voters) != 1 || w.oneIn(2):
		first, at := lost[0], w.ca
		if lostCA {
			first, at = w.ca, oneOf(w, survivors...)
		}
		uninvited = filter(lost, func(c *centre) bool { return c != first })
		w.replaceByDeclaration(first, uninvited, at)
	case !hasMajority:
		w.recoverNetwork(voters[0], lost, offlineCA)
	case lostCA:
		w.recoverCA(oneOf(w, voters...))
	}
	for _, c := range uninvited {
		w.enrol(c, w.invite(c, hasMajority))
	}
	w.awaitVotes()
	if !hasMajority { // the lost ones could not countersign the next policy
		w.fetchPolicy()
	}

	for _, c := range lost {
		w.recoverCentre(c, plan)
	}
	if plan.interrupted {
		return
	}
	w.confirmDecisions()
	for _, c := range lost {
		w.resumeOrders(c)
	}

	replanning := lost
	if !hasMajority { // every centre then plans its imports again
		replanning = w.running()
	}
	for _, c := range replanning {
		w.importLost(c)
	}
}

func (w *world) awaitReplica(c *centre) {
	w.eventually(func() { c.registrar.do("record list --limit 1 --level linearizable") })
}

// awaitVotes returns when all voters vote again: the next event may take another one away.
func (w *world) awaitVotes() {
	w.eventually(func() {
		for _, c := range w.voters() {
			h := w.ca.healthOf(c.status().GetServerId())
			expect(h.GetRaftRole() == "voter" || h.GetRaftRole() == "leader", "a recovered voter votes again", "%v", h)
		}
	})
}

// enterRecoveryCode is what the set-up page calls on the new machine. No command does, and this package cannot import it.
//
//go:linkname enterRecoveryCode dengbei/node/internal/disaster/replacement.WithCode
func enterRecoveryCode(ctx context.Context, cfg config.Config, code string, shares []escrow.File) error

// replaceByDeclaration takes the browser's way: two officers at a survivor declare the loss, and the new machine gets their code.
func (w *world) replaceByDeclaration(c *centre, alsoLost []*centre, at *centre) {
	request := &nodepb.DeclareLostRequest{Code: c.Code, Reason: "火灾"}
	for _, other := range alsoLost {
		request.AlsoLost = append(request.AlsoLost, other.Code)
	}
	w.eventually(func() { at.callByTwo(nodepb.LostCentres_Declare_FullMethodName, request, &nodepb.DeclareLostReply{}) })

	var declared *nodepb.DeclaredLoss
	w.eventually(func() {
		declared = ask(at.operator, func(ctx context.Context, client *rpc.Client) (*nodepb.LostCentresReply, error) {
			return client.LostCentres.Show(ctx, &nodepb.ShowLostCentresRequest{})
		}).GetDeclared()
		expect(declared.GetReady(), "a declared loss gets its code", "%s", declared.GetWaitsFor())
	})

	w.eventually(func() {
		err := enterRecoveryCode(w.ctx, c.Config, declared.GetRecoveryCode(), openShares(slices.Concat(c.shares, w.caShares)))
		expect(err == nil, "shares and a code bring a centre back", "%s by the way %q: %v", c.Code, declared.GetWay(), err)
	})
	w.startEmpty(c)
	if c == w.ca {
		w.rotateCA()
	}
}

// loseOnlyCentre destroys a centre without a partner, and recovers it from a new offline set and an export of the registry.
func (w *world) loseOnlyCentre() {
	c := pick(w, w.records, (*record).usable).centre
	w.settle()
	w.writeSet(c, encryptedSet)
	export := w.path("registry")
	c.operator.do("network snapshot export", export)
	w.destroyMachines(c)

	args := []string{"network", "snapshot", "import", export, "--config", c.File, "--all-lost", "--reason", "火灾"}
	args = slices.Concat(args, shareArgs("--share", c.shares), shareArgs("--ca-share", w.caShares))
	_, err := w.command("", append(args, w.unlockArgs(slices.Concat(c.shares, w.caShares)...)...)...)
	expect(err == nil, "shares and an export bring the network back", "%v", err)

	w.startEmpty(c)
	w.rotateCA()
	w.fetchPolicy()
	w.recoverCentre(c, recoveryPlan{})
	w.confirmDecisions()
	w.importLost(c)
}

// takeCA brings the CA to a voter whose node is stopped.
func (w *world) takeCA(c *centre, from ...string) {
	_, err := w.command("", append([]string{"network", "take-ca", "--config", c.File}, from...)...)
	expect(err == nil, "another voter can take the CA", "%s: %v", c.Code, err)
	must(os.Chtimes(c.Config.Path("ca", "taken"), today(), today())) // the node compares that time with the CA's last move
	w.ca = c
	all, i := w.net.Centres, slices.Index(w.net.Centres, c.Centre)
	all[0], all[i] = all[i], all[0] // the first one invites
}

// recoverCA takes the CA from its shares, and replaces it.
func (w *world) recoverCA(c *centre) {
	w.stop(c)
	w.takeCA(c, append(shareArgs("--share", w.caShares), w.unlockArgs(w.caShares...)...)...)
	w.start(c)
	w.eventually(func() {
		_, err := os.Stat(c.Config.Path("ca", "taken"))
		expect(errors.Is(err, fs.ErrNotExist), "the network learns where its CA is", "%s", c.Code)
	})
	w.awaitAlarm(c, alarm.Keys)
	w.rotateCA()
}

// recoverNetwork has the last voter go on alone.
func (w *world) recoverNetwork(c *centre, lost []*centre, offlineCA string) {
	w.awaitAlarm(c, alarm.Quorum)
	c.security.signIn() // her password may have expired
	must(c.End())
	moved := c != w.ca
	if moved {
		w.takeCA(c, offlineCA)
	}
	w.eventually(func() {
		args := []string{"network", "recover", "--config", c.File}
		out, err := w.command("", args...)
		expect(err == nil, "the last voter can survey the network", "%v\n%s", err, out)
		if code, _, newer := strings.Cut(decode[struct {
			From string `json:"log_taken_from"`
		}](out).From, "-"); newer {
			args = append(args, "--log-from", code)
		}
		args = append(args, "--yes", "--reason", "火灾")
		for _, l := range lost {
			args = append(args, "--lost", l.Code)
		}
		_, err = w.command(c.operator.password+"\n"+c.security.password+"\n", args...)
		expect(err == nil, "the last voter can recover the network", "%v", err)
	})
	w.restart(c)
	if moved { // it does not know who has the lost centre's shares
		w.splitCA()
	}
}

// invite returns the token for a centre's new machine. replace says that its lost node is still a member.
func (w *world) invite(c *centre, replace bool) (token string) {
	w.eventually(func() {
		out := w.ca.operator.do("network invite", c.Code, fmt.Sprint("--replace=", replace), fmt.Sprint("--voter=", c.Voter))
		token = decode[struct{ Token string }](out).Token
	})
	return token
}

func (w *world) enrol(c *centre, token string) {
	_, err := w.command(token, "node", "enrol", "--config", c.File, "--token", "-")
	expect(err == nil, "a lost centre is enrolled again", "%v", err)
	w.startEmpty(c)
}

func (w *world) startEmpty(c *centre) {
	c.recovering = true
	w.start(c)
	w.firstOfficers(c)
	w.awaitReplica(c)
}

func (w *world) recoverCentre(c *centre, plan recoveryPlan) {
	c.registrar.do("due")
	w.present(c, c.shares)
	if len(c.partners) == 0 || w.oneIn(2) {
		for _, k := range filter(c.carriers, func(k *carrier) bool { return k.set != readableSet }) {
			c.operator.do("carrier recover", k.dir)
		}
	}
	if plan.interrupted {
		w.beginRecovery(c)
		return
	}

	w.noteLosses(c, plan, w.runRecovery(c))

	c.recovering = false
	w.confirmGap(c)
	w.split(c)
	if c.hasUnits() {
		w.reinstate(c)
	}
	w.revoked = append(w.revoked, filter(w.former, func(p *person) bool { return p.centre == c })...)
	w.verifyAgain(c)
}

// runRecovery returns what the report calls lost.
func (w *world) runRecovery(c *centre) (lost string) {
	var report struct{ Lost, Mismatches []string }
	var failure error
	w.eventually(func() {
		var out []byte
		out, failure = c.operator.try("recover")
		expect(json.Unmarshal(out, &report) == nil, "a recovery ends with a report", "%s: %v", c.Code, failure)
	})

	lost = strings.Join(report.Lost, "\n")
	for _, line := range report.Mismatches {
		number, _, _ := strings.Cut(line, ":")
		expect(strings.Contains(lost, number), "what comes back is as certified", "%s", line)
	}
	expect(failure == nil || lost != "", "a recovery without a loss succeeds", "%v", failure)
	return lost
}

// beginRecovery breaks the command off in its first moments.
func (w *world) beginRecovery(c *centre) {
	c.operator.signIn()
	whole := w.ctx
	short, cancel := context.WithTimeout(whole, w.upTo(400*time.Millisecond))
	defer cancel()

	w.ctx = short
	_, _ = c.operator.try("recover") // it may get through
	w.ctx = whole
}

// noteLosses takes the lost records from a recovery's report.
func (w *world) noteLosses(c *centre, plan recoveryPlan, report string) {
	for _, r := range filter(w.recordsOf(c), func(r *record) bool { return !r.lost && strings.Contains(report, r.number) }) {
		expect(slices.Contains(plan.mayLose, r), "what was called safe comes back", "%s: %s", r.number, report)
		r.lost = true
	}
	c.hasLostFiles, c.lostLines = c.hasLostFiles || report != "", report

	anyLost := slices.ContainsFunc(w.recordsOf(c), func(r *record) bool { return r.lost })
	expect(report == "" || anyLost || plan.importing, "a recovery reports only real losses", "%s", report)

	if len(c.carriers) > 0 { // they may have had what was lost before
		listed := c.lostNumbers()
		for _, r := range filter(w.recordsOf(c), func(r *record) bool { return r.lost && !slices.Contains(listed, r.number) }) {
			// An import goes on after the report, and stores its lost records again.
			expect(r.imported || !strings.Contains(report, r.number), "a recovery reports only real losses", "%s", report)
			r.lost, r.givenUp = false, false
		}
	}
}

// confirmGap answers the question that follows the recovery or release of one centre. That of a jump has a lower number.
func (w *world) confirmGap(c *centre) {
	if open := decode[struct{ Recovery int }](c.registrar.do("node later-decisions")); open.Recovery > 1000 {
		c.registrar.do("node later-decisions --entered", strconv.Itoa(open.Recovery))
	}
}

// confirmDecisions answers the question that follows a break-in, or a recovery that may lack the last entries.
func (w *world) confirmDecisions() {
	for _, c := range w.running() {
		w.awaitReplica(c)
		open := decode[struct {
			Recovery int
			BreakIn  struct{ Number int } `json:"break_in"`
		}](c.registrar.do("node later-decisions"))

		if open.Recovery > 0 {
			c.registrar.do("node later-decisions --entered", strconv.Itoa(open.Recovery))
		}
		if open.BreakIn.Number > 0 {
			c.registrar.do("node later-decisions --checked", strconv.Itoa(open.BreakIn.Number))
		}
	}
}

// reinstate confirms the second registrar of a recovered centre, and declines its lost volumes. No former officer may be proposed.
func (w *world) reinstate(c *centre) {
	var args []string
	if c.hasDeputy() {
		args = append(args, "officer:"+c.deputyAccount)
	}
	for _, p := range decode[struct{ Proposals []struct{ ID string } }](c.operator.do("node recovered")).Proposals {
		if !slices.Contains(args, p.ID) {
			expect(!strings.HasPrefix(p.ID, "officer:deputy"), "nothing revoked returns", "%s", p.ID)
			args = append(args, "--decline", p.ID)
		}
	}
	if len(args) > 0 {
		c.operator.do("node reinstate", args...)
	}

	if c.hasDeputy() {
		w.revoke(c.deputy)
		w.equipDeputy(c, "--replace")
	}
}
