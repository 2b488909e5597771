package backup

import (
	"testing"
	"time"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

func TestAgreementHoldsOnItsLastDay(t *testing.T) {
	const only = "2026-01-31"
	g := &registrypb.Agreement{OwnerApprovedAtMillis: 1, HolderApprovedAtMillis: 1}
	var err, errUntil error
	g.FromMillis, err = cli.DayMillis("--from", only)
	g.UntilMillis, errUntil = cli.EndMillis("--until", only)
	if err != nil || errUntil != nil {
		t.Fatal(err, errUntil)
	}
	for _, tt := range []struct {
		at   string
		want bool
	}{{"2026-01-30 23:59:59", false}, {"2026-01-31 00:00:00", true}, {"2026-01-31 23:59:59", true}, {"2026-02-01 00:00:00", false}} {
		at, err := time.ParseInLocation(time.DateTime, tt.at, term.ArchiveTime)
		if got := registry.InForce(g, at.UnixMilli()); err != nil || got != tt.want {
			t.Errorf("in force at %s: %t, %v; want %t", tt.at, got, err, tt.want)
		}
	}
	if v := agreementOf(g); v.From != only || v.Until != only {
		t.Errorf("shown from %s until %s; want %s", v.From, v.Until, only)
	}
	if open, err := cli.EndMillis("--until", ""); open != 0 || err != nil || agreementOf(&registrypb.Agreement{}).Until != "" {
		t.Errorf("an open end is %d, %v; want 0", open, err)
	}
}
