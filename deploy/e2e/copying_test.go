//go:build e2e

package e2e

import (
	"context"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"os"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
)

// TestCopyingIsCutOff has a holder copy a record over a slow line. Its operator pauses that first; then holder and owner are killed in the middle,
// and the cable is cut. The copy is whole in the end, byte for byte, and nothing was confirmed before.
func TestCopyingIsCutOff(t *testing.T) {
	t.Parallel()
	if os.Getenv(network.EnvRun) != "1" {
		t.Skipf("starts two processes: set %s=1 to run it", network.EnvRun)
	}
	const quiet = "scrub_every: 0s\naudit_every: 0s\ndrill_every: 0s\n"
	n := network.Start(t, programs, []network.Spec{
		{Code: "330000", Name: "浙江省", Voter: true, Longitude: 120.153, Latitude: 30.267, Bare: true, More: quiet + "links:\n  - bytes_per_second: 524288\n"},
		{Code: "330102", Name: "杭州市上城区", Voter: true, Longitude: 120.170, Latitude: 30.250, Holders: []string{"330000"}, Cuttable: true, More: quiet},
	})
	holder, owner := n.Centres[0], n.Centres[1]
	if err := n.CLI(t.Context(), nil, "backup", "pause", owner.Code, "--reason", "works on the line", "--config", holder.File); err != nil {
		t.Fatal(err)
	}
	random := make([]byte, 2_500_000)
	source := rand.NewChaCha8([32]byte{1})
	_, _ = source.Read(random) // never fails
	p, err := owner.Registrant.Pack("土地登记", map[string][]byte{"收文/正文.txt": []byte(hex.EncodeToString(random))})
	if err != nil {
		t.Fatal(err)
	}
	d := &delivery{Parcel: p, centre: owner}
	handIn(t.Context(), []*delivery{d}, 1).wait(t)
	registered(t, n, time.Minute)

	type lag struct {
		Records uint64 `json:"behind_records"`
		Bytes   int64  `json:"behind_bytes"`
		State   string `json:"state"`
		Left    int64  `json:"left_bytes"`
	}
	copying := func(what string, want func(lag) bool) {
		t.Helper()
		network.Until(t, time.Minute, what, func(ctx context.Context) error {
			var list struct {
				Copies []lag `json:"copies"`
			}
			err := n.CLI(ctx, &list, "backup", "holders", "--config", owner.File)
			if err == nil && (len(list.Copies) != 1 || !want(list.Copies[0])) {
				err = fmt.Errorf("%+v", list.Copies)
			}
			return err
		})
	}
	copying("the owner sees that copying is paused", func(l lag) bool { return l.State == "paused" && l.Records == 1 && l.Bytes > int64(len(random)) })
	if err := n.CLI(t.Context(), nil, "backup", "resume", owner.Code, "--config", holder.File); err != nil {
		t.Fatal(err)
	}
	under := func(l lag) bool { return l.State == "fetching" && l.Left > 0 && l.Left < l.Bytes }
	copying("some of it has come", under)
	holder.Kill(t)
	holder.Start(t)
	owner.Kill(t)
	owner.Start(t)
	owner.Link.Cut()
	time.AfterFunc(time.Duration(rand.IntN(2000))*time.Millisecond, owner.Link.Mend)
	awaitOffsite(t, []*delivery{d}, 1)
	copying("nothing is missing", func(l lag) bool { return l.Records == 0 && l.Bytes == 0 })
	if err := n.CLI(t.Context(), nil, "backup", "check", "--config", holder.File); err != nil {
		t.Errorf("the copy is not what was registered: %v", err)
	}
}
