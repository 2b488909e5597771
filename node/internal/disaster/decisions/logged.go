package decisions

import (
	"bytes"
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"dengbei/node/internal/host/call"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
)

const (
	maxLogged = 1000

	// clockOffset allows for the difference between the audit log's clock and the registry's.
	clockOffset = time.Minute
)

var errEnough = errors.New("the rest of the log is not needed")

// logged returns the purges, blocks and holds that an audit log has between two instants. It reads only the files of that time.
func logged(ctx context.Context, dir string, since, until time.Time) (found []*nodepb.LostEntry, _ error) {
	since = since.Add(-clockOffset)
	before, err := logbook.Before(dir, since)
	if err != nil {
		return nil, err
	}

	err = logbook.Read(dir, before, math.MaxUint64, func(lines []byte) error {
		for line := range bytes.Lines(lines) {
			e, _ := logbook.Parse(bytes.TrimSuffix(line, []byte("\n"))) // the auditor sees damage
			if e.Time().After(until) || len(found) == maxLogged {
				return errEnough
			}
			if isDecision(e) && !e.Time().Before(since) {
				found = append(found, &nodepb.LostEntry{
					Number: e.Number, AtMillis: call.MillisOf(e.Time()), Actor: e.Actor, Action: access.Short(e.Action), Object: e.Object,
				})
			}
		}
		return ctx.Err()
	})
	if errors.Is(err, errEnough) {
		return found, nil
	}
	return found, err
}

func isDecision(e logbook.Entry) bool {
	methods := []string{nodepb.Purges_Block_FullMethodName, nodepb.Purges_Approve_FullMethodName, nodepb.Disposals_Hold_FullMethodName}
	return e.Outcome == logbook.Done && slices.Contains(methods, "/"+e.Action)
}
