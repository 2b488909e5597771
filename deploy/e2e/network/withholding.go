package network

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"dengbei/node/nodepb"
)

// gapNumbers is where the numbers of a single centre's recoveries and releases begin. Those below are of jumps.
const gapNumbers = 1000

// ConfirmGap has two officers confirm that they have entered again what the centre's recovery or release may have lost. It reports whether
// that was asked for. It leaves the question after a jump open.
func (c *Centre) ConfirmGap(ctx context.Context) (asked bool, _ error) {
	var open struct{ Recovery int }
	command := []string{"node", "later-decisions", "--config", c.File}
	if err := c.network.CLI(ctx, &open, command...); err != nil || open.Recovery <= gapNumbers {
		return false, err
	}
	return true, c.network.CLI(ctx, nil, append(command, "--entered", strconv.Itoa(open.Recovery))...)
}

// AwaitGap is [Centre.ConfirmGap] for a recovery that has only begun, and may not have asked yet.
func (c *Centre) AwaitGap(ctx context.Context) error {
	return until(ctx, time.Minute, c.Code+" asks for its later decisions", func(ctx context.Context) error {
		asked, err := c.ConfirmGap(ctx)
		if err == nil && !asked {
			err = errors.New("it does not")
		}
		return err
	})
}

// vouchIfAlone has the operator of a node that starts without any other, or has run so before, say that it was not put back.
func (c *Centre) vouchIfAlone(ctx context.Context) {
	others := slices.DeleteFunc(slices.Clone(c.network.Centres), func(other *Centre) bool { return other == c })
	if len(others) == 0 {
		return
	}
	if slices.ContainsFunc(others, (*Centre).Running) {
		asked := c.questionAfterStart(ctx, len(others) == 1)
		if ranAlone := asked.GetUnwitnessed() && asked.GetSeenLaterBy() == ""; !ranAlone {
			return
		}
	}

	// A release does not know the method, and a stopped server refuses it. What a test asks next shows any other failure.
	_, _ = c.Operator.Rollbacks.RuleOut(ctx, &nodepb.RuleOutRollbackRequest{})
}

// questionAfterStart waits a moment in a pair, where only the partner's answer shows whether an officer is asked.
func (c *Centre) questionAfterStart(ctx context.Context, inPair bool) (asked *nodepb.RollbackReply) {
	for range 30 {
		asked, _ = c.Operator.Rollbacks.Show(ctx, &nodepb.RollbackRequest{})
		if awaitsAnswer := asked.GetUnconfirmed() && !asked.GetUnwitnessed(); !inPair || !awaitsAnswer {
			break
		}
		time.Sleep(100 * time.Millisecond)
	}
	return asked
}
