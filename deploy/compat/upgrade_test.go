//go:build e2e

package compat

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"dengbei/deploy/e2e/network"
)

// TestRollingUpgrade replaces the program of one centre after the other while all of them take submissions. Then the released client
// and verifier work with the upgraded network.
func TestRollingUpgrade(t *testing.T) {
	precedingRelease(t, func(t *testing.T, old build) {
		n := startReleased(t, old, network.Five()[:4])
		first, county := n.Centres[0], n.Centre("330102")
		routes := append(apiRoutes(t, first), plainRoutes...)

		l := startLoad(t, n.Centres)
		l.awaitProgress(n)
		leader := n.Leader(t)
		followers := slices.DeleteFunc(slices.Clone(n.Centres), func(c *network.Centre) bool { return c == leader })
		for _, c := range slices.Insert(followers, 1, leader) { // so that an election is held between builds
			c.Stop(t)
			c.Program = current.program("dengbei")
			c.NodeFile = c.File + ".node" // the released client refuses a new key
			configuration, err := os.ReadFile(c.File)
			check(t, errors.Join(err, os.WriteFile(c.NodeFile, append(configuration, network.CompareOften...), 0o600)))
			c.Start(t)
			l.awaitProgress(n)
		}
		receipts := l.stop(t)
		awaitAgreement(n, len(receipts))
		network.AwaitComparison(t, n.Centres...)

		records := n.records(first)
		for _, c := range n.Centres[1:] {
			if !slices.EqualFunc(n.records(c), records, func(a, b record) bool { return a.registration == b.registration }) {
				t.Errorf("%s lists other records than %s", c.Code, first.Code)
			}
		}
		var registered []string
		newest := map[string]record{}
		for _, r := range records {
			registered = append(registered, r.Submission)
			newest[r.Authority] = r
		}
		if slices.Sort(registered); !slices.Equal(registered, receipts) {
			t.Errorf("the %d registered submissions are not the %d that got a receipt", len(registered), len(receipts))
		}
		t.Logf("%d submissions during the upgrade", len(receipts))

		_, numbers := n.submit(county, "released-client", "--wait", "offsite=2")
		n.restore(county, map[string]string{"released-client": numbers[0]})
		n.verify(n.certificates("certificates", append(slices.Collect(maps.Values(newest)), records[0])), old, current)
		checkRoutes(t, first, routes)
		checkJSONFields(n, old, county, numbers[0])
	})
}

// load is one unit at each centre that submits steadily, each record until it has a receipt.
type load struct {
	group   errgroup.Group
	closing chan struct{}

	mu       sync.Mutex // guards receipts
	receipts []string   // IDs of submissions
}

const (
	loadInterval = time.Second
	// loadEach keeps the records of four centres on one page of a list.
	loadEach = 240
)

func startLoad(t *testing.T, centres []*network.Centre) *load {
	l := &load{closing: make(chan struct{})}
	for _, c := range centres {
		l.group.Go(func() error { return l.submit(t.Context(), c) })
	}
	t.Cleanup(func() { _ = l.group.Wait() }) // stop reports errors; here the test has failed already
	return l
}

func (l *load) submit(ctx context.Context, c *network.Centre) error {
	for i := range loadEach {
		title := fmt.Sprintf("%s 第%d件", c.Name, i+1)
		p, err := c.Registrant.Pack(title, map[string][]byte{"正文.txt": []byte(title)})
		if err != nil {
			return err
		}
		for done := false; !done; {
			_, err := c.Registrant.Submit(ctx, p)
			done = err == nil
			select {
			case <-ctx.Done():
				return fmt.Errorf("no receipt for %s: %w", title, err)
			case <-time.After(loadInterval * time.Duration(1+i/10)): // a slow machine needs the load for longer
			}
		}
		l.note(p.ID)
		select {
		case <-l.closing:
			return nil
		default:
		}
	}
	return fmt.Errorf("the load at %s ended before the upgrade", c.Code)
}

func (l *load) note(id string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.receipts = append(l.receipts, id)
}

// awaitProgress has every centre register one more record, sent by the released client.
func (l *load) awaitProgress(n *testNetwork) {
	n.t.Helper()
	for _, c := range n.Centres {
		id, _ := n.submit(c, fmt.Sprintf("%s-%d", c.Code, time.Now().UnixNano()), "--wait", "registered")
		l.note(id)
	}
}

// stop ends the load and returns the sorted IDs of all submissions that got a receipt.
func (l *load) stop(t *testing.T) []string {
	t.Helper()
	close(l.closing)
	check(t, l.group.Wait())
	slices.Sort(l.receipts)
	return l.receipts
}

// awaitAgreement waits until all centres have the same state, with at least so many records, and nothing waits.
func awaitAgreement(n *testNetwork, records int) {
	n.t.Helper()
	network.Until(n.t, 2*time.Minute, "all centres agree", func(ctx context.Context) error {
		var chain []byte
		for i, c := range n.Centres {
			s, err := c.Status(ctx)
			if err != nil {
				return err
			}
			if s.GetWaitingSubmissions() > 0 || s.GetRegistrations() < uint64(records) {
				return fmt.Errorf("%s has %d of %d records, %d submissions wait", c.Code, s.GetRegistrations(), records, s.GetWaitingSubmissions())
			}
			if i > 0 && !bytes.Equal(chain, s.GetStateChain()) {
				return fmt.Errorf("the state of %s differs at index %d", c.Code, s.GetAppliedIndex())
			}
			chain = s.GetStateChain()
		}
		return nil
	})
}

// checkJSONFields gives commands with both clients. What the released one prints with --json, the new one must print too.
func checkJSONFields(n *testNetwork, old build, c *network.Centre, number string) {
	n.t.Helper()
	for _, args := range [][]string{
		{"network", "status"}, {"network", "members"}, {"record", "list"}, {"record", "show", number}, {"submission", "list"},
		{"agreement", "list"}, {"registrant", "list"}, {"account", "list"}, {"backup", "check"}, {"logbook", "verify"},
	} {
		fields := func(b build) []string {
			var out json.RawMessage
			n.Programs = b.programs()
			// A status with alarms ends with 1, and is printed all the same.
			if err := n.CLI(n.t.Context(), &out, append(args, "--config", c.File)...); len(out) == 0 {
				n.t.Fatal(err)
			}
			return jsonFields("", out)
		}
		// The node goes on working, so a field that comes or goes meanwhile does not count.
		before, now, after := fields(old), fields(current), fields(old)
		for _, f := range before {
			if slices.Contains(after, f) && !slices.Contains(now, f) {
				n.t.Errorf("%v --json no longer prints %s", args, f)
			}
		}
	}
}

// jsonFields returns the path and the kind of every value in a JSON document.
func jsonFields(path string, value json.RawMessage) (fields []string) {
	var object map[string]json.RawMessage
	var list []json.RawMessage
	var number float64
	switch {
	case json.Unmarshal(value, &object) == nil:
		for name, v := range object {
			fields = append(fields, jsonFields(path+"."+name, v)...)
		}
	case json.Unmarshal(value, &list) == nil:
		for _, v := range list {
			fields = append(fields, jsonFields(path+"[]", v)...)
		}
	case json.Unmarshal(value, &number) == nil:
		return []string{path + " (number)"}
	case value[0] == '"':
		return []string{path + " (string)"}
	default:
		return []string{path + " (boolean)"}
	}
	slices.Sort(fields)
	return slices.Compact(fields)
}

func TestJSONFields(t *testing.T) {
	got := jsonFields("", json.RawMessage(`{"a": [{"b": 1}, {"b": 2, "c": "3"}], "d": true, "e": null}`))
	if want := []string{".a[].b (number)", ".a[].c (string)", ".d (boolean)"}; !slices.Equal(got, want) {
		t.Errorf("jsonFields = %q; want %q", got, want)
	}
}
