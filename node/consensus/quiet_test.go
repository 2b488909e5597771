package consensus

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestIdleLeaderSparesMembersWithoutAVote(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const members = 10
		p := newProvince(t, 1, members, 0, 0)
		index, _ := p.commit(8)
		p.await(index, p.members)

		before := p.writes.Load()
		for range 600 {
			time.Sleep(100 * time.Millisecond)
			if p.members[1].Leader() == "" {
				t.Fatal("a member has lost its leader")
			}
		}
		if calls := p.writes.Load() - before; calls > 60*members {
			t.Errorf("%d calls to %d members in a minute; want at most one a second to each", calls, members)
		}

		// News does not wait for the next call.
		began := time.Now()
		index, _ = p.commit(8)
		if p.await(index, p.members); time.Since(began) > 2*WAN().Commit+100*time.Millisecond {
			t.Errorf("an entry was applied everywhere after %s", time.Since(began))
		}
	})
}

func TestLeaseOutlastsAStallOfTwoSeconds(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := newProvince(t, 3, 0, 0, 0)
		p.commit(8)
		term := p.members[0].LeaderTerm()

		for range 10 {
			p.mu.Lock()
			p.free = time.Now().Add(2 * time.Second)
			p.mu.Unlock()
			time.Sleep(5 * time.Second)
		}
		if p.members[0].LeaderTerm() != term {
			t.Error("the leader was deposed")
		}
	})
}
