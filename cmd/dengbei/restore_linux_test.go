package main

import (
	"bytes"
	"encoding/json"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"

	"dengbei/chunkstore/chunktest"
	"dengbei/cmd/dengbei/internal/clitest"
)

// byteCounter counts bytes before they reach the unit: a restore may end before its last connection does.
type byteCounter struct{ total *atomic.Int64 }

func (c byteCounter) Write(b []byte) (int, error) {
	c.total.Add(int64(len(b)))
	return len(b), nil
}

// shortLine is a way to the centre on which every connection breaks once so many bytes have come from there.
func shortLine(t *testing.T, to string, lasts int64) (address string, carried *atomic.Int64) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	carried = &atomic.Int64{}
	var open sync.WaitGroup
	open.Go(func() {
		for {
			unit, err := l.Accept()
			if err != nil {
				return
			}
			centre, err := net.Dial("tcp", to)
			if err != nil {
				unit.Close()
				continue
			}
			open.Go(func() {
				_, _ = io.CopyN(io.MultiWriter(byteCounter{carried}, unit), centre, lasts)
				centre.Close()
				unit.Close()
			})
			open.Go(func() {
				_, _ = io.Copy(centre, unit)
				centre.Close()
			})
		}
	})
	t.Cleanup(func() {
		l.Close()
		open.Wait()
	})
	return l.Addr().String(), carried
}

// A unit gets a large file back over a line that never lasts for the whole of it, and most of it travels once: to a directory, and as a stream
// that cannot take anything back.
func TestRestoreOverABadLine(t *testing.T) {
	chunktest.Long(t)
	o := openOffice(t)
	o.start(t)
	o.furnish(t)
	const size, lasts = 12 << 20, 5 << 20
	scan := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(scan)
	folder, back := filepath.Join(o.dir, "案卷"), filepath.Join(o.dir, "back")
	clitest.WriteFile(t, filepath.Join(folder, "扫描件.bin"), scan)
	unit := []string{"--node", o.address, "--credential", o.credential, "--json"}
	var handed struct{ Submissions []submitOutput }
	var asked struct{ ID string }
	decode := func(text string, into any) {
		t.Helper()
		if err := json.Unmarshal([]byte(text), into); err != nil {
			t.Fatalf("%v\n%s", err, text)
		}
	}
	decode(o.run(t, 0, append([]string{"submit", folder, "--wait", "registered"}, unit...)...), &handed)
	number := handed.Submissions[0].Submission.Numbers[0]
	o.run(t, 1, append([]string{"restore", number, "--target", back}, unit...)...)
	decode(o.run(t, 0, append([]string{"use", "request", number, "--purpose", "原件受潮"}, unit...)...), &asked)
	o.run(t, 0, "use", "approve", asked.ID, "--restores", "2", "--config", o.config)

	for _, args := range [][]string{{"--target", back}, {"-o", "-"}} {
		line, carried := shortLine(t, o.address, lasts)
		out := o.run(t, 0, append([]string{"restore", number, "--use", asked.ID, "--node", line, "--credential", o.credential}, args...)...)
		if args[0] == "-o" {
			if !bytes.Contains([]byte(out), scan) {
				t.Error("the stream does not have the file in one piece")
			}
		} else if got, err := os.ReadFile(filepath.Join(back, "data", "扫描件.bin")); err != nil || !bytes.Equal(got, scan) {
			t.Errorf("%d bytes came back, %v", len(got), err)
		}
		if n := carried.Load(); n < size || n > size+size/2 {
			t.Errorf("%d bytes came over the line for %d", n, size)
		}
	}
	o.run(t, 1, append([]string{"restore", number, "--use", asked.ID, "--target", back + "2"}, unit...)...)
}
