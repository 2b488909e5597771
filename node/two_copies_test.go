package node

import (
	"testing"

	"dengbei/node/internal/admin/move"
	"dengbei/node/internal/fixture"
)

// finishedCopies moves a centre's server twice, each time to a new address.
func (c *liveCentre) finishedCopies() (first, second *liveCentre) {
	c.t.Helper()
	c.stop()
	fixture.Must(c.t, move.Begin(c.cfg))

	first, second = newLiveCentre(c.t, c.cfg.Centre), newLiveCentre(c.t, c.cfg.Centre)
	for _, machine := range []*liveCentre{first, second} {
		copyDataDir(c.t, machine.cfg.DataDir, c.cfg.DataDir)
		fixture.Must(c.t, move.Finish(machine.cfg))
	}
	return first, second
}

func TestSecondCopyOfAMoveStops(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	all, _ := newLiveNetwork(t, false)
	partner := all[1]
	settle(t, all...)
	first, second := all[0].finishedCopies()

	first.start()
	await(t, "the new address", func() bool { return first.node().registeredMember().GetPeerAddress() == first.cfg.Peer.Advertise })
	first.awaitCertificate(first.newUnit()("at the first copy"))
	wantWorking(t, first, partner)

	// The first is off, so that only what the partner keeps can stop the second.
	first.stop()
	second.start()
	second.wantStopped("server.put_back")
	second.stop()

	first.start()
	wantWorking(t, first, partner)
}

func TestOfTwoCopiesThatStartTogetherOneAtMostWorks(t *testing.T) {
	fixture.Slow(t)
	t.Parallel()
	all, _ := newLiveNetwork(t, false)
	partner := all[1]
	settle(t, all...)
	first, second := all[0].finishedCopies()

	// Neither hears of the other before each has registered a record under the same number.
	partner.stop()
	first.start()
	second.start()
	for _, c := range []*liveCentre{first, second} {
		wantRefusal(t, "giving out without a witness", c.givesOut(), "witness.unconfirmed")
		c.ruleOutRollback()
		c.awaitQuorum()
	}
	one, other := first.newUnit()("at the first copy"), second.newUnit()("at the second copy")
	if one.GetNumber() != other.GetNumber() {
		t.Fatalf("numbers %s and %s; want the same", one.GetNumber(), other.GetNumber())
	}
	first.wantUnvouched(one)
	second.wantUnvouched(other)

	partner.start()
	await(t, "the stop of a copy", func() bool { return first.node().isStopped() || second.node().isStopped() })

	// The partner may witness one copy's number, and that copy may stop all the same. Then the other has to stop too.
	isFirstCertified, isSecondCertified := first.certificate(one) == nil, second.certificate(other) == nil
	switch {
	case isFirstCertified && isSecondCertified:
		t.Error("both copies have certified the number")
	case isFirstCertified:
		await(t, "the stop of the second copy", second.node().isStopped)
	case isSecondCertified:
		await(t, "the stop of the first copy", first.node().isStopped)
	}
	for _, c := range []*liveCentre{first, second} {
		if c.node().isStopped() && c.givesOut() == nil {
			t.Error("a stopped copy gives out records")
		}
	}
}
