package node

import (
	"flag"
	"runtime"
	"strconv"
	"testing"

	"dengbei/node/internal/fixture"
)

func TestMain(m *testing.M) {
	// Centres wait for the disk and for elections more than they compute.
	if err := flag.Set("test.parallel", strconv.Itoa(3*runtime.GOMAXPROCS(0))); err != nil {
		panic(err)
	}
	fixture.Main(m)
}
