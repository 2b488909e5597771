package integration

import (
	"fmt"
	"testing"
	"time"

	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/registry/registrypb"
	"dengbei/replication/carrier"
)

func TestCopyOnCarriersCountsWhileItIsFresh(t *testing.T) {
	t.Parallel()
	c, now := servicetest.NewCentre(t), time.Now()
	a := &registrypb.Agreement{ByMedia: &registrypb.MediaHolder{EveryDays: 30}}
	x := &registrypb.Receipt{Repository: fixture.Owned, ManifestSequence: 1, VerifiedAtMillis: now.UnixMilli()}
	var had carrier.Inventory
	for i := range 2 { // the second takes the place of the first
		had.Add(now, carrier.Report{Carrier: carrier.Carrier{Number: fmt.Sprint(i), To: carrier.Mark{Manifest: 2}, Written: now.AddDate(0, i, 0)}})
	}
	for i, want := range []time.Time{now.Add(c.Config.Carriers.MagneticEvery), now.AddDate(0, 0, 30)} { // with all backups, and without the second
		c.Accepted(t, fmt.Sprint("record ", i))
		c.Register(t)
		if until, why, err := c.Offsite.CountsUntil(a, x, &had); err != nil || until.Sub(want).Abs() > time.Hour {
			t.Errorf("with %d backups it counts until %s (%s), %v; want %s", i+1, until, why, err, want)
		}
	}
}
