//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
)

// TestDisksRot flips a bit in a pack at its owner, and one in the copy of another pack at a holder. Nobody asks for either, and both are
// sound again soon. Another holder reads nothing by itself and loses its whole copy: it cannot answer the owner's audit, is named, and fetches
// everything again.
func TestDisksRot(t *testing.T) {
	t.Parallel()
	if os.Getenv(network.EnvRun) != "1" {
		t.Skipf("starts three processes: set %s=1 to run it", network.EnvRun)
	}
	const often, never = "scrub_every: 4s\naudit_every: 0s\n", "scrub_every: 0s\n"
	n := network.Start(t, programs, []network.Spec{
		{Code: "330000", Name: "浙江省", Voter: true, Longitude: 120.153, Latitude: 30.267, More: often},
		{Code: "330102", Name: "杭州市上城区", Voter: true, Longitude: 120.170, Latitude: 30.250, Holders: []string{"330000", "330100"}, More: "scrub_every: 4s\naudit_every: 2s\n"},
		{Code: "330100", Name: "杭州市", Longitude: 120.209, Latitude: 30.246, More: never},
	})
	holder, owner := n.Centres[0], n.Centres[1]
	var all []*delivery
	for _, title := range []string{"婚姻登记", "土地登记"} { // each in a pack of its own
		d := deliver(t, owner, title)
		handIn(t.Context(), []*delivery{d}, 1).wait(t)
		registered(t, n, time.Minute)
		all = append(all, d)
	}
	awaitOffsite(t, all, 2)
	here, there := packs(t, n, owner, owner.Code), packs(t, n, holder, owner.Code)
	spoilt := []packFile{here[0], there[len(there)-1]}
	for _, p := range spoilt {
		flip(t, p.path)
	}
	network.Until(t, time.Minute, "both packs are as they were", func(context.Context) error {
		var errs []error
		for _, p := range spoilt {
			errs = append(errs, p.sound())
		}
		return errors.Join(errs...)
	})
	for _, c := range n.Centres[:2] {
		s, err := c.Status(t.Context())
		if err != nil || len(s.GetAlarms()) == 0 {
			t.Errorf("%s tells nobody that its disk spoils files: %v, %v", c.Code, s.GetAlarms(), err)
		}
	}

	type copyOf struct {
		Centre string `json:"centre"`
		Proven string `json:"proven_at"`
		Fault  string `json:"fault"`
	}
	shown := func(ctx context.Context, want func(h copyOf) bool) error {
		var list struct {
			Holders []copyOf `json:"holders"`
		}
		err := n.CLI(ctx, &list, "backup", "holders", "--config", owner.File)
		if err == nil && !slices.ContainsFunc(list.Holders, func(h copyOf) bool { return h.Centre == "330100" && want(h) }) {
			err = fmt.Errorf("%+v", list.Holders)
		}
		return err
	}
	sound := func(h copyOf) bool { return h.Fault == "" && h.Proven != "" }
	network.Until(t, time.Minute, "330100 has shown its copy", func(ctx context.Context) error { return shown(ctx, sound) })
	lost := packs(t, n, n.Centre("330100"), owner.Code)
	for _, p := range lost {
		if err := os.Remove(p.path); err != nil {
			t.Fatal(err)
		}
	}
	alarmed(t, owner, "failed the audit", "330100") // its copy may be whole again a moment later
	network.Until(t, time.Minute, "330100 has its copy again", func(ctx context.Context) error {
		for _, p := range lost {
			if _, err := os.Stat(p.path); err != nil {
				return err
			}
		}
		return shown(ctx, sound)
	})
}
