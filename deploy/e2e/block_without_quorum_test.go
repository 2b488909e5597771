//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
	"dengbei/node/nodepb"
)

func TestBlockWithoutAQuorumSurvivesAKill(t *testing.T) {
	t.Parallel()
	if os.Getenv(network.EnvRun) != "1" {
		t.Skipf("starts two processes: set %s=1 to run it", network.EnvRun)
	}
	n := network.Start(t, programs, []network.Spec{
		{Code: "330000", Name: "浙江省", Voter: true, Longitude: 120.153, Latitude: 30.267},
		{Code: "330300", Name: "温州市", Voter: true, Longitude: 120.672, Latitude: 28.000, Holders: []string{"330000"}},
	})
	voter, owner := n.Centres[0], n.Centres[1]
	parcel, err := owner.Registrant.Pack("通知", map[string][]byte{"正文.txt": []byte("正文")})
	must(t, err)
	_, err = owner.Registrant.Submit(t.Context(), parcel)
	must(t, err)
	awaitOffsite(t, []*delivery{{Parcel: parcel, centre: owner}}, 1)
	r, err := owner.Registrar.Records.Show(t.Context(), &nodepb.ShowRecordRequest{Number: parcel.ID})
	must(t, err)

	voter.Kill(t)
	entered, err := owner.Registrar.Purges.Block(t.Context(), &nodepb.BlockRecordRequest{Number: r.GetRecord().GetNumber(), Reason: "涉密"})
	must(t, err)
	wantBlock := func(what string, pending bool) {
		t.Helper()
		network.Until(t, time.Minute, what, func(ctx context.Context) error {
			got, err := owner.Registrar.Purges.Show(ctx, &nodepb.ShowPurgeRequest{Number: entered.GetNumber()})
			if err == nil && (got.GetState() != "blocked" || got.GetPending() != pending || got.GetBlockedAtMillis() != entered.GetBlockedAtMillis()) {
				err = fmt.Errorf("%v; want it blocked since %d", got, entered.GetBlockedAtMillis())
			}
			return err
		})
	}

	owner.Kill(t)
	owner.Launch(t)
	wantBlock("the block counts after the kill", true)

	voter.Start(t)
	wantBlock("the block is registered, and keeps its time", false)
}
