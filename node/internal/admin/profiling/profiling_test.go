package profiling

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"io"
	"runtime"
	"strings"
	"testing"
	"time"

	"dengbei/node/rpc"
)

const secret = "330102196501010017"

//go:noinline
func holdRecords() []byte { return bytes.Repeat([]byte(secret), 1<<20) }

func TestAHeapProfileNamesWhoHoldsMemoryAndNotItsContent(t *testing.T) {
	held := holdRecords()
	reply, err := Take(t.Context(), time.Millisecond)
	runtime.KeepAlive(held)
	if err != nil {
		t.Fatal(err)
	}

	unpacked, err := gzip.NewReader(bytes.NewReader(reply.GetHeap()))
	if err != nil {
		t.Fatal(err)
	}
	heap, err := io.ReadAll(unpacked)
	if err != nil || !bytes.Contains(heap, []byte("profiling.holdRecords")) || bytes.Contains(heap, []byte(secret)) {
		t.Errorf("the heap profile has %d bytes, %v; want the function in it, and not the data", len(heap), err)
	}
	if len(reply.GetCpu()) == 0 || !strings.Contains(reply.GetMemory(), "/memory/classes/total:bytes ") {
		t.Errorf("the CPU profile has %d bytes, and the memory is %q", len(reply.GetCpu()), reply.GetMemory())
	}
}

func TestAProfileIsBoundedAndEndsWithItsCaller(t *testing.T) {
	for _, duration := range []time.Duration{0, time.Hour} {
		if _, err := Take(t.Context(), duration); !errors.Is(err, rpc.ErrInvalid) {
			t.Errorf("Take(%s) = %v; want it refused", duration, err)
		}
	}

	gone, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := Take(gone, maxDuration); !errors.Is(err, context.Canceled) {
		t.Errorf("Take for a caller who has left = %v", err)
	}
	if _, err := Take(t.Context(), time.Millisecond); err != nil {
		t.Errorf("the next profile: %v", err)
	}
}
