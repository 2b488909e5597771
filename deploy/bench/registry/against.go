package main

import (
	"context"
	"errors"
	"os"
	"slices"
	"time"

	"dengbei/deploy/bench/report"
	"dengbei/deploy/e2e/network"
)

// turnLength is short, so that both builds meet the same disturbances from whatever else the machine does.
const turnLength = 250 * time.Millisecond

// against compares two builds. Both networks run throughout, and are loaded in turns.
func against(ctx context.Context, f *flags, programs network.Programs, dir string, r *report.Report) (err error) {
	stores := map[bool]store{}
	for theirs, p := range map[bool]network.Programs{false: programs, true: {Dengbei: f.against}} {
		at, openErr := os.MkdirTemp(dir, "network-")
		if openErr != nil {
			return openErr
		}
		s, openErr := openDengbei(ctx, p, at)
		if openErr != nil {
			return openErr
		}
		defer func() { err = errors.Join(err, s.stop()) }()
		stores[theirs] = s
	}
	r.Note("three nodes each, %d pairs of %v, medians", f.rounds, turnLength)
	for _, l := range loads(f.only) {
		b := &bench{loads: []load{l}, length: turnLength, results: map[string]map[bool][]result{}}
		var ratios []float64
		for round := range f.rounds {
			for _, theirs := range []bool{round%2 == 1, round%2 == 0} {
				if err := b.round(ctx, stores[theirs], theirs); err != nil {
					return err
				}
			}
			ratios = append(ratios, b.results[l.name][false][round].rate/b.results[l.name][true][round].rate)
		}
		b.report(r, "other build")
		slices.Sort(ratios)
		n := len(ratios)
		r.Note("%s: ratio of the rates within a pair: median %.2f, quartiles %.2f and %.2f", l.name, ratios[n/2], ratios[n/4], ratios[3*n/4])
	}
	return nil
}
