package node

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"dengbei/node/identity"
	"dengbei/node/internal/disaster/replacement"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
)

// A centre uses every feature, and each of its people calls every method that reads. A new such method is asked too, and fails the test
// until somebody gets an answer from it.
func TestACentreForgetsNothing(t *testing.T) {
	fixture.Slow(t)
	if testing.Short() {
		t.Skip("it runs three nodes, and makes thousands of calls")
	}
	c := newUsedCentre(t)
	s := c.survey()

	c.deleteDisposableFiles()
	s.wantSame("without caches and progress files", slices.Concat(volatile(), knownDifferences()))

	lost := c.node().serverID
	c.recoverOnNewMachine()
	s.wantSame("after a recovery", slices.Concat(volatile(), knownDifferences(), c.lostWithTheMachine(lost)))
}

// survey is what a centre's people were shown and refused.
type survey struct {
	*usedCentre
	asked  []question
	before []response
}

func (c *usedCentre) survey() *survey {
	s := &survey{usedCentre: c, asked: c.questions()}
	s.askUntilSettled()
	c.t.Logf("%d calls", len(s.asked))

	answered := map[string]bool{}
	for i, q := range s.asked {
		answered[q.method] = answered[q.method] || s.before[i].err == nil
	}
	for method, yes := range answered {
		if !yes {
			c.t.Errorf("nobody gets an answer from %s: use its feature, and note a value for its request", method)
		}
	}
	return s
}

// askUntilSettled repeats the survey until two rounds agree. An answer that a job was about to change would never come again.
func (s *survey) askUntilSettled() {
	await(s.t, "the registered secrecy question", func() bool { // it then has the time of its event
		waiting, err := s.node().services.ItemIndex.Unregistered(s.t.Context(), 1)
		return err == nil && len(waiting) == 0
	})

	const mostRepeats = 3
	c := newComparison(volatile())
	s.before = s.askAll(s.asked)
	for range mostRepeats {
		now, settled := s.askAll(s.asked), true
		for i, q := range s.asked {
			settled = settled && len(c.differences(q, s.before[i], now[i])) == 0
		}
		if s.before = now; settled {
			return
		}
	}
}

// wantSame waits until every question has had its former answer. What was refused must not be answered meanwhile.
func (s *survey) wantSame(when string, allowed []allowance) {
	s.t.Helper()
	c, asked, before := newComparison(allowed), s.asked, s.before

	for deadline := time.Now().Add(time.Minute); len(asked) > 0; time.Sleep(100 * time.Millisecond) {
		var again []question
		var wanted []response
		found := map[string]string{}
		for i, now := range s.askAll(asked) {
			differences := c.differences(asked[i], before[i], now)
			if len(differences) > 0 && before[i].err != nil && now.err == nil {
				s.t.Errorf("%s, %s", when, differences[asked[i].method])
			} else if len(differences) > 0 {
				again, wanted = append(again, asked[i]), append(wanted, before[i])
				maps.Copy(found, differences)
			}
		}
		asked, before = again, wanted

		if time.Now().After(deadline) {
			for _, field := range slices.Sorted(maps.Keys(found)) {
				s.t.Errorf("%s, %s", when, found[field])
			}
			return
		}
	}
}

// deleteDisposableFiles restarts the centre without what the declarations call cache or progress.
func (c *usedCentre) deleteDisposableFiles() {
	c.stop()

	deleted := map[datadir.Store]bool{}
	fixture.Must(c.t, datadir.Walk(c.cfg.DataDir, func(file string, d datadir.Declaration) error {
		if !d.Kind.Disposable() {
			return nil
		}
		deleted[d.Store] = true
		return os.Remove(filepath.Join(c.cfg.DataDir, file))
	}))
	c.t.Logf("deleted %q", slices.Sorted(maps.Keys(deleted)))
	if !deleted[datadir.Catalogue] || !deleted[datadir.ItemIndex] || !deleted[datadir.ImportPlans] {
		c.t.Error("the catalogue, the item index or the import's plan was not deleted")
	}

	c.start()
	c.catchUp()
}

// recoverOnNewMachine loses the centre, and recovers it at the same addresses. Its officers then confirm all that is proposed.
func (c *usedCentre) recoverOnNewMachine() {
	ctx := c.t.Context()
	c.stop()
	fixture.Must(c.t, os.RemoveAll(c.cfg.DataDir))
	c.writeConfig(c.machineSettings())

	fixture.Must(c.t, c.province.declare(c.liveCentre))
	fixture.Must(c.t, c.recoverWith(c.province.recoveryCode(replacement.WayInvite), nil))
	c.start()
	fixture.Must(c.t, c.node().accounts.SetStaffing(account.Small)) // the set-up form asks for it
	awaitWhole(c.t, c.province.liveCentre, c.liveCentre, c.county.liveCentre)

	report, err := c.node().Recover(ctx, &c.secret, nil, servicetest.Quiet)
	if err != nil || len(report.GetLost())+len(report.GetMismatches()) > 0 {
		c.t.Fatalf("Recover = %v, %v; want every record back", report, err)
	}

	c.givePasswords()
	shown, err := c.people["operator"].Reinstatement.Show(ctx, &nodepb.ShowReinstatementRequest{})
	fixture.Must(c.t, err)
	decision := &nodepb.DecideProposalsRequest{}
	for _, p := range shown.GetProposals() {
		decision.Accept = append(decision.Accept, p.GetId())
	}
	c.approvedBy("security")(c.people["operator"].Reinstatement.Decide(ctx, decision))
	c.givePasswords()

	// Reminders ask for these three.
	later, err := c.people["registrar"].LaterDecisions.Show(ctx, &nodepb.ShowLaterDecisionsRequest{})
	fixture.Must(c.t, err)
	c.approvedBy("custodian")(c.people["registrar"].LaterDecisions.Confirm(ctx, &nodepb.ConfirmLaterDecisionsRequest{Recoveries: later.GetRecoveries()}))
	c.appoint(c.province)
	fixture.Must(c.t, c.node().Escrow(ctx, identity.Secret{3}, 2, 3))

	await(c.t, "the registered location", func() bool {
		declared, _ := c.node().ledger.State().Declarations()
		return declared[usedCode].GetSerial() == c.node().network.GetMember().GetSerial() && declared[usedCode].GetLongitudeE6() != 0
	})
	c.stop() // settings take effect at a start
	c.start()
	c.catchUp()
	await(c.t, "a copy of the new bundle", func() bool { return c.node().services.Recovery.EscrowState(ctx) != "uncopied" })

	// The county would repeat its report to the new machine within 15 seconds. At a start it does so at once.
	c.county.stop()
	c.county.start()
	c.county.catchUp()
}
