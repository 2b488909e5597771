// Package profiling takes profiles of the running node. They name functions and count samples, and hold nothing of the memory's content.
package profiling

import (
	"bytes"
	"context"
	"fmt"
	"runtime"
	"runtime/metrics"
	"runtime/pprof"
	"strings"
	"time"

	"dengbei/node/nodepb"
	"dengbei/node/rpc"
)

// maxDuration bounds a CPU profile, since only one can run at a time.
const maxDuration = 5 * time.Minute

// Take samples the CPU for a while, and then the heap.
func Take(ctx context.Context, duration time.Duration) (*nodepb.ProfileReply, error) {
	if duration <= 0 || duration > maxDuration {
		return nil, fmt.Errorf("a profile of %s, want 1s to %s: %w", duration, maxDuration, rpc.ErrInvalid)
	}

	var cpu, heap bytes.Buffer
	if err := pprof.StartCPUProfile(&cpu); err != nil {
		return nil, fmt.Errorf("another profile is being taken: %w", rpc.ErrState)
	}
	select {
	case <-ctx.Done():
	case <-time.After(duration):
	}
	pprof.StopCPUProfile()
	if err := ctx.Err(); err != nil {
		return nil, err
	}

	runtime.GC() // the profile is as of the last collection
	if err := pprof.WriteHeapProfile(&heap); err != nil {
		return nil, err
	}
	return &nodepb.ProfileReply{Cpu: cpu.Bytes(), Heap: heap.Bytes(), Memory: memoryClasses()}, nil
}

// memoryClasses also shows what no heap profile does: stacks, the collector's own data, and free memory that the system has not got back.
func memoryClasses() string {
	var samples []metrics.Sample
	for _, d := range metrics.All() {
		if strings.HasPrefix(d.Name, "/memory/classes/") {
			samples = append(samples, metrics.Sample{Name: d.Name})
		}
	}
	metrics.Read(samples)

	var text strings.Builder
	for _, s := range samples {
		fmt.Fprintln(&text, s.Name, s.Value.Uint64())
	}
	return text.String()
}
