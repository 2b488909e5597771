//go:build e2e

package e2e

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"dengbei/deploy/e2e/network"
	"dengbei/node/client/launch"
	"dengbei/node/nodepb"
)

var (
	sweepTrials = flag.Int("sweep.trials", 0, "how many files TestDamageSweep damages, one after the other; 0 is one of each store")
	sweepSeed   = flag.Uint64("sweep.seed", 1, "chooses its centres, files, faults and places")
	sweepLanes  = flag.Int("sweep.networks", 3, "how many networks share its trials")
	sweepKinds  = flag.String("sweep.kinds", "", "regular expression for the stores, or kinds of stores, that it damages")
	sweepWait   = flag.Duration("sweep.wait", 75*time.Second, "how long a node has to repair or name the damage")
)

// outcome is how a trial has ended.
type outcome string

const (
	repaired  outcome = "repaired"  // the file is sound again, and every answer is right
	reported  outcome = "named"     // an alarm, a warning or the refusal to start names it
	noEffect  outcome = "no effect" // every answer is right, and the damage is of a sort that need not be found
	unnoticed outcome = "silent"
	wrong     outcome = "wrong answer"
	panicked  outcome = "panic"
	lostData  outcome = "record lost"
)

// TestDamageSweep damages one file of a stopped voter or county in each trial, starts the network and asks about every record.
func TestDamageSweep(t *testing.T) {
	t.Parallel()
	if os.Getenv(network.EnvRun) != "1" {
		t.Skipf("starts three processes for each trial: set %s=1 to run it", network.EnvRun)
	}
	wanted := regexp.MustCompile(*sweepKinds)
	var next atomic.Int64
	table := &sweepTable{counts: map[string]map[outcome]int{}}
	var lanes sync.WaitGroup
	for lane := range *sweepLanes {
		lanes.Go(func() {
			t.Run(fmt.Sprint("network ", lane+1), func(t *testing.T) {
				f := newSweepFixture(t)
				kinds := f.stores(t, wanted)
				for i := int(next.Add(1)) - 1; i < cmp.Or(*sweepTrials, len(kinds)); i = int(next.Add(1)) - 1 {
					x, began := f.draw(t, kinds, i), time.Now()
					result, why := x.run(t)
					table.add(x.kind.Name, result)
					text := fmt.Sprintf("trial %d, %s of %s at byte %d, %s: %s after %.1f s", i, x.fault, x.file, x.at, x.Code, result, time.Since(began).Seconds())
					if why != nil {
						t.Errorf("%s: %v\n%s", text, why, launch.Tail(x.LogFile(), 12))
					} else {
						t.Log(text)
					}
				}
				f.KillAll(t)
			})
		})
	}
	lanes.Wait()
	fmt.Printf("TestDamageSweep, seed %d:\n%s", *sweepSeed, table)
}

// stores returns the wanted stores of which a victim has a file. The network's clean-up finds files that belong to none.
func (f *sweepFixture) stores(t *testing.T, wanted *regexp.Regexp) []network.Store {
	used := map[string]bool{}
	for _, v := range []*victim{f.voter, f.county} {
		for file := range f.files[v.Centre] {
			s, _ := network.StoreOf(file)
			used[s.Name] = wanted.MatchString(s.Name) || wanted.MatchString(s.Kind)
		}
	}

	all := slices.DeleteFunc(slices.Clone(network.Stores()), func(s network.Store) bool { return !used[s.Name] })
	if len(all) == 0 {
		t.Fatalf("no store with files matches %s", wanted)
	}
	return all
}

// trial is one fault in one file.
type trial struct {
	*victim
	fixture *sweepFixture
	kind    network.Store
	file    string
	fault   fault
	random  *rand.Rand

	at             int
	sound, damaged []byte
	refusals       error // of the last round of questions
}

// draw returns trial i. The kinds take turns, and so do the centres and the faults for each kind.
func (f *sweepFixture) draw(t *testing.T, kinds []network.Store, i int) *trial {
	x := &trial{fixture: f, random: rand.New(rand.NewPCG(*sweepSeed, uint64(i)))}
	for skip := range kinds { // trials may spare all files of one
		x.kind = kinds[(i+skip)%len(kinds)]
		turn := i/len(kinds) + i%len(kinds) + int(*sweepSeed%8)
		x.fault = allFaults()[turn/2%4]
		for _, v := range []*victim{f.voter, f.county, f.voter}[turn%2:][:2] { // only the voter has the CA
			files := slices.DeleteFunc(slices.Sorted(maps.Keys(f.files[v.Centre])), func(file string) bool {
				k, _ := network.StoreOf(file)
				return k.Name != x.kind.Name || v.spares(k, file)
			})
			if len(files) == 0 {
				continue
			}
			x.victim, x.file = v, files[x.random.IntN(len(files))]
			if x.sound = []byte(f.files[v.Centre][x.file]); len(bytes.Trim(x.sound, "\x00")) == 0 {
				x.fault = deleted
			}
			return x
		}
	}
	t.Fatal("the centres have no file of these kinds")
	return nil
}

// spares reports whether trials leave a file to others of its kind.
func (v *victim) spares(k network.Store, file string) bool {
	switch k.Name {
	case credentialsStore: // a trial needs the other officers
		return !strings.Contains(file, "custodian")
	case quarantineStore: // of a registered submission only the state counts: the rest is in its bag
		return !strings.Contains(file, v.waiting.ID) && path.Base(file) != "state.json"
	}
	return false
}

// run returns an error with every outcome that fails the test.
func (x *trial) run(t *testing.T) (outcome, error) {
	x.fixture.reset(t)
	var err error
	x.damaged, x.at, err = x.fault.apply(x.Config.Path(x.file), x.sound, x.random)
	must(t, err)
	result, err := x.observe(t)
	if err == nil {
		if err = x.nothingLost(t.Context()); err != nil {
			result = lostData
		}
	}
	x.fixture.KillAll(t)
	for _, c := range x.fixture.Centres {
		if log, _ := os.ReadFile(c.LogFile()); regexp.MustCompile(`(?m)^goroutine \d+ .*\[`).Match(log) {
			return panicked, fmt.Errorf("%s: %s", c.Code, log[max(0, bytes.Index(log, []byte("panic"))):][:min(len(log)/2, 2000)])
		}
	}
	return result, err
}

func (x *trial) observe(t *testing.T) (outcome, error) {
	ctx, cancel := context.WithTimeout(t.Context(), *sweepWait)
	defer cancel()
	if x.refusals = x.Serve(ctx); x.refusals != nil {
		return x.ended()
	}
	var others errgroup.Group
	for _, c := range x.fixture.Centres {
		if c != x.Centre && (c != x.fixture.county.Centre || strings.Contains(x.file, c.Code)) { // the voter needs the county only for its files
			others.Go(func() error { return c.Serve(t.Context()) })
		}
	}
	must(t, others.Wait())
	open := x.fixture.questions(x.victim)
	for quorumSince := time.Now(); ctx.Err() == nil; time.Sleep(200 * time.Millisecond) {
		if !x.Running() {
			return x.ended()
		}
		s, _ := x.Status(ctx)
		var refusals []error
		open = slices.DeleteFunc(open, func(ask question) bool {
			ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
			defer cancel()
			refusals = append(refusals, ask(ctx))
			return refusals[len(refusals)-1] == nil
		})
		if ctx.Err() != nil {
			break
		}
		if x.refusals = errors.Join(refusals...); errors.Is(x.refusals, errWrongAnswer) {
			return wrong, x.refusals
		}
		if !s.GetQuorum() {
			quorumSince = time.Now()
		}
		named, healing := x.named(ctx)
		switch whole := len(open) == 0; {
		case whole && (x.isRepaired() || healing && (x.kind.InPlace || x.kind.Name == snapshotsStore)):
			return repaired, nil
		case named && !healing && (whole || time.Since(quorumSince) > namedFor):
			return reported, nil
		case whole && !healing && (slices.Contains(tolerated(x.kind), x.fault) || x.fault != deleted && sameMeaning(x.sound, x.damaged)) && x.compared(ctx):
			return noEffect, nil
		}
	}
	alarms, _ := x.alarms(t.Context())
	return unnoticed, fmt.Errorf("refusals: %v\nalarms: %q", x.refusals, alarms)
}

// namedFor is how long a centre that has named its damage is asked what it refuses to answer, in case it answers wrongly.
const namedFor = 2 * time.Second

// compared reports whether the node has read its whole state, where that is the damaged kind.
func (x *trial) compared(ctx context.Context) bool {
	j, _ := x.Job(ctx, "compare-state")
	return x.kind.Name != stateStore || j.GetLastSuccessMillis() > 0
}

// ended judges a node that does not run: its last words must name the file.
func (x *trial) ended() (outcome, error) {
	log, _ := os.ReadFile(x.LogFile())
	if _, last, ok := strings.Cut("\n"+string(log), "\ndengbei:"); ok && x.names(last) {
		return reported, nil
	}
	return unnoticed, fmt.Errorf("the node ends without naming the file: %v", x.refusals)
}

// named reports whether an alarm, a warning or an error names the file, and whether an alarm says that it was repaired.
func (x *trial) named(ctx context.Context) (named, healing bool) {
	alarms, _ := x.alarms(ctx)
	for _, line := range slices.Concat(alarms, strings.Split(x.warnings(), "\n")) {
		if x.names(line) {
			named, healing = true, healing || strings.Contains(line, `"alarm":"healed"`)
		}
	}
	return named || x.kind.Name == credentialsStore && x.refusals != nil && x.names(x.refusals.Error()), healing
}

func (x *trial) names(text string) bool {
	text = strings.ReplaceAll(text, x.Config.DataDir+"/", "/")
	dir, name := path.Split(x.file)
	switch parts := strings.Split(x.file, "/"); {
	case x.kind.Name == quarantineStore:
		return strings.Contains(text, parts[1]) // the submission
	case x.kind.Name == auditLogsStore || x.kind.Name == snapshotsStore:
		return strings.Contains(text, path.Clean(dir))
	}
	return strings.Contains(text, name) || x.kind.Alias != "" && strings.Contains(text, x.kind.Alias)
}

func (x *trial) warnings() string {
	log, _ := os.ReadFile(x.LogFile())
	lines := slices.DeleteFunc(strings.Split(string(log), "\n"), func(l string) bool {
		return strings.Contains(l, `"level":"INFO"`) || strings.Contains(l, `"level":"DEBUG"`)
	})
	return strings.Join(lines, "\n")
}

func (x *trial) isRepaired() bool {
	now, err := os.ReadFile(x.Config.Path(x.file))
	switch {
	case x.kind.Fixed:
		return err == nil && bytes.Equal(now, x.sound)
	case x.kind.Name == auditLogsStore:
		return bytes.HasPrefix(now, x.sound)
	case x.kind.InPlace:
		return false
	case x.fault == deleted:
		return err == nil
	}
	return errors.Is(err, os.ErrNotExist) || err == nil && !bytes.Equal(now, x.damaged)
}

// nothingLost checks that every stored file of the centre's records, and each copy that it holds, is still there but for the damaged one.
func (x *trial) nothingLost(ctx context.Context) error {
	for c, files := range x.fixture.files {
		for file, want := range files {
			if k, _ := network.StoreOf(file); k.Name != repositoriesStore && k.Name != heldStore || c == x.Centre && file == x.file {
				continue
			}
			if got, err := os.ReadFile(c.Config.Path(file)); err != nil || string(got) != want {
				return fmt.Errorf("%w: %s of %s: %v", errLostRecord, file, c.Code, err)
			}
		}
	}
	if x.kind.Name == quarantineStore || x.refusals == nil { // its only copy was damaged, which was reported; or it was restored
		return nil
	}
	payload := string(x.waiting.Files["正文.txt"])
	for file, text := range x.fixture.files[x.Centre] {
		if _, gone := os.Stat(x.Config.Path(file)); text != payload || gone == nil {
			continue
		}
		req := &nodepb.ShowRecordRequest{Number: x.waiting.ID, Level: nodepb.ReadLevel_LINEARIZABLE}
		if _, err := x.Registrar.Records.Show(ctx, req); err != nil {
			return fmt.Errorf("%w: the waiting submission is neither in the quarantine nor registered: %w", errLostRecord, err)
		}
	}
	return nil
}

// sweepTable counts outcomes by kind of file.
type sweepTable struct {
	mu     sync.Mutex
	counts map[string]map[outcome]int
}

func (s *sweepTable) add(kind string, result outcome) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, row := range []string{kind, "all"} {
		if s.counts[row] == nil {
			s.counts[row] = map[outcome]int{}
		}
		s.counts[row][result]++
	}
}

func (s *sweepTable) String() string {
	columns := []outcome{repaired, reported, noEffect, unnoticed, wrong, panicked, lostData}
	var b strings.Builder
	b.WriteString("| store |")
	for _, c := range columns {
		fmt.Fprintf(&b, " %s |", c)
	}
	b.WriteString("\n|---|" + strings.Repeat("--:|", len(columns)) + "\n")
	for _, k := range slices.Concat(network.Stores(), []network.Store{{Name: "all"}}) {
		if s.counts[k.Name] == nil {
			continue
		}
		fmt.Fprintf(&b, "| %s |", k.Name)
		for _, c := range columns {
			fmt.Fprintf(&b, " %d |", s.counts[k.Name][c])
		}
		b.WriteString("\n")
	}
	return b.String()
}
