package network

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"dengbei/node/nodepb"
)

// CompareOften is a line of the configuration by which a node compares its state with the voters' every second.
const CompareOften = "compare_every: 1s\n"

// Configure adds lines to the centre's configuration, for its next start.
func (c *Centre) Configure(t testing.TB, lines string) {
	t.Helper()
	text, err := os.ReadFile(c.File)
	if err == nil {
		err = os.WriteFile(c.File, append(text, lines...), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// Job returns what a background job of the node has done since its start.
func (c *Centre) Job(ctx context.Context, name string) (*nodepb.JobStatus, error) {
	s, err := c.Status(ctx)
	if err != nil {
		return nil, err
	}
	for _, j := range s.GetJobs() {
		if j.GetName() == name {
			return j, nil
		}
	}
	return nil, fmt.Errorf("%s has no job %s", c.Code, name)
}

// AwaitComparison waits until centres with [CompareOften] have compared their states anew, and fails the test if one has found a difference.
func AwaitComparison(t testing.TB, centres ...*Centre) {
	t.Helper()
	since := time.Now().UnixMilli()
	for _, c := range centres {
		Until(t, time.Minute, c.Code+" has compared its state", func(ctx context.Context) error {
			j, err := c.Job(ctx, "compare-state")
			if err == nil && j.GetLastSuccessMillis() < since {
				err = fmt.Errorf("last error: %s", j.GetLastError())
			}
			return err
		})
		s, err := c.Status(t.Context())
		if alarms := strings.Join(s.GetAlarms(), "\n"); err != nil || strings.Contains(alarms, "the content of state/") || strings.Contains(alarms, "which registry is right") {
			t.Errorf("%s: %v, alarms: %s", c.Code, err, alarms)
		}
	}
}
