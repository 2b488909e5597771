package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"dengbei/deploy/bench/process"
	"dengbei/deploy/internal/visitor"
)

// growth is how many times as long a feature may take in the tenfold archive.
type growth float64

const (
	oneItem    growth = 2  // its work is a single item, or a page of a list
	everything growth = 12 // its work is all items or all records
)

// feature is one thing that a user does.
type feature struct {
	name    string
	mayGrow growth
	times   int  // how often it is done; the least counts, since a collection or a job may fall into the others
	changes bool // background work follows, which counts too
	do      func(context.Context) error
}

type result struct {
	feature
	cpu       time.Duration
	peakBytes int64
	isAbsent  bool
}

func (a *archive) measureAll(ctx context.Context, features []feature, only string) (results []result, failed error) {
	for _, f := range features {
		if !strings.Contains(f.name, only) || ctx.Err() != nil {
			continue
		}

		r, err := a.measure(ctx, f)
		if r.isAbsent = errors.Is(err, visitor.ErrNoPage); err != nil && !r.isAbsent {
			failed = errors.Join(failed, fmt.Errorf("%s, with %d items: %w", f.name, a.source.Items, err))
		}
		results = append(results, r)
	}
	return results, errors.Join(failed, ctx.Err())
}

func (a *archive) measure(ctx context.Context, f feature) (r result, err error) {
	r.feature = f
	if err := process.ResetPeak(a.PID()); err != nil {
		return r, err
	}

	if a.isQuick {
		f.times = 1
	}
	times := make([]time.Duration, f.times)
	for i := range times {
		if times[i], err = a.timeOnce(ctx, f); err != nil {
			return r, err
		}
	}

	r.cpu = slices.Min(times)
	_, r.peakBytes, err = process.MemoryOf(a.PID())
	return r, err
}

func (a *archive) timeOnce(ctx context.Context, f feature) (time.Duration, error) {
	before, err := process.CPU(a.PID())
	if err != nil {
		return 0, err
	}

	a.commandCPU = 0
	if err = f.do(ctx); err == nil && f.changes {
		err = a.awaitQuiet(ctx)
	}
	after, errCPU := process.CPU(a.PID())
	return after - before + a.commandCPU, errors.Join(err, errCPU)
}
