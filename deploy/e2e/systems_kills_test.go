//go:build e2e

package e2e

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
)

var casesToPost = flag.Int("cases", 5000, "how many cases TestCasesSurviveKills posts")

// TestCasesSurviveKills has twenty callers post cases while the agent, the centre and the callback's server are killed at random.
func TestCasesSurviveKills(t *testing.T) {
	t.Parallel()
	const callers, mostBytesPerCase = 20, 200
	o := newOffice(t, 5*time.Second)
	splitEscrow(t, o.Network, o.centre) // else no case is safe
	before, began := o.registryBytes(t), time.Now()

	var next atomic.Int64
	var posting sync.WaitGroup
	for range callers {
		posting.Go(func() {
			for i := next.Add(1); i <= int64(*casesToPost); i = next.Add(1) {
				o.postUntilAnswered(t, fmt.Sprintf("K-%05d", i))
			}
		})
	}
	var answered atomic.Int64 // after so long
	go func() {
		posting.Wait()
		answered.Store(int64(time.Since(began)))
	}()

	kills := o.killUntil(t, func() bool { return answered.Load() != 0 && o.safeCases() >= *casesToPost*9/10 })
	network.Until(t, 10*time.Minute, "every outcome is delivered", func(context.Context) error {
		if safe := o.safeCases(); safe < *casesToPost {
			return fmt.Errorf("%d are safe", safe)
		}
		return nil
	})
	took := time.Since(began)

	records := o.wantEachOnce(t)
	grown := o.registryBytes(t) - before
	t.Logf("%d cases in %d records, with the kills %v: %.0f a second answered, %.0f a second safe; the registry has %d bytes for a case, %d for a record",
		*casesToPost, records, kills, float64(*casesToPost)/time.Duration(answered.Load()).Seconds(), float64(*casesToPost)/took.Seconds(),
		grown/int64(*casesToPost), grown/int64(records))
	if grown > int64(mostBytesPerCase**casesToPost) {
		t.Errorf("the registry has more than %d bytes for a case", mostBytesPerCase)
	}
}

func (o *office) postUntilAnswered(t *testing.T, id string) {
	for until := time.Now().Add(5 * time.Minute); t.Context().Err() == nil; time.Sleep(retryEvery) {
		status, said, err := o.post(t.Context(), id, "@申请表.txt", "申请 "+id, "@决定书.txt", "同意", "meta.保管期限", "30年")
		if err == nil && status == http.StatusAccepted && said.Version == 1 {
			return
		}
		if mayPass := err != nil || status == http.StatusTooManyRequests; !mayPass || time.Now().After(until) {
			t.Errorf("post %s = %d %+v, %v", id, status, said, err)
			return
		}
	}
}

// killUntil kills each of the three once in every round, in a random order and at random times.
func (o *office) killUntil(t *testing.T, isDone func() bool) map[string]int {
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	random, kills := rand.New(rand.NewPCG(seed, 0)), map[string]int{}

	for until := time.Now().Add(10 * time.Minute); !isDone() && !t.Failed() && time.Now().Before(until); {
		for _, victim := range random.Perm(3) {
			time.Sleep(time.Duration(random.Int64N(int64(6 * time.Second))))
			switch victim {
			case 0:
				o.killAgent()
				o.startAgent(t)
			case 1:
				o.centre.Kill(t)
				o.centre.Start(t)
			case 2:
				o.callback.Close()
				time.Sleep(time.Second)
				o.startCallback(t)
			}
			kills[[]string{"agent", "centre", "callback"}[victim]]++
		}
	}
	return kills
}

func (o *office) safeCases() (count int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, all := range o.told {
		if all[len(all)-1].Safe {
			count++
		}
	}
	return count
}

// wantEachOnce compares the centre's items with what the callback was told, and returns the number of their records.
func (o *office) wantEachOnce(t *testing.T) int {
	o.mu.Lock()
	defer o.mu.Unlock()

	records := map[string]bool{}
	network.Until(t, 2*time.Minute, "the centre has each case once", func(context.Context) error {
		items := o.items(t)
		for _, it := range items {
			id, _, _ := strings.Cut(it.GetFiles()[0].GetPath(), "_")
			for _, told := range o.told[id] {
				if records[it.GetRecord()] = true; told.Item != it.GetId() {
					return fmt.Errorf("case %s is item %s, and was told to be %q", id, it.GetId(), told.Item)
				}
			}
		}
		if len(items) != *casesToPost {
			return fmt.Errorf("%d items", len(items))
		}
		return nil
	})

	o.undecided(t, 0)
	network.Until(t, time.Minute, "the agent has deleted its copies", func(context.Context) error {
		if left, _ := filepath.Glob(filepath.Join(o.dir, "state", "*", "cases", "*", "*")); len(left) > 0 {
			return fmt.Errorf("%d are left, such as %s", len(left), left[0])
		}
		return nil
	})
	return len(records)
}

// registryBytes is the size of all its keys and values.
func (o *office) registryBytes(t *testing.T) int64 {
	dir := filepath.Join(t.TempDir(), "export")
	o.officer(t, "network", "snapshot", "export", dir)
	info, err := os.Stat(filepath.Join(dir, "data", "registry"))
	must(t, err)
	return info.Size()
}
