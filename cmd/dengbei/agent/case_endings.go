package agent

import (
	"context"
	"errors"
	"os"
	"time"

	"dengbei/cmd/dengbei/internal/cases"
	"dengbei/node/status/message"
	"dengbei/registry/item"
)

// endingsEvery is how often a job asks whether officers have cancelled or purged its records.
const endingsEvery = 2 * time.Minute

// ErrDestroyed says that an item's record has lost its content.
var ErrDestroyed = errors.New("its record is destroyed")

// Standing is how a case stands whose record was cancelled or purged.
type Standing struct {
	Record string // in which the centre has registered it again, as after the purge of a neighbour; "" if it is no longer in force
	Item   string // its ID there
	Copied bool   // as in [Word], of that record
}

// followEndings tells the system of the cases that are no longer in force, and deletes what this machine has of them.
func (c *caseJob) followEndings(ctx context.Context) error {
	if c.now().Sub(c.endings.at).Abs() < endingsEvery {
		return c.endings.err
	}

	numbers, failed := c.centre.Ended(ctx)
	for _, number := range numbers {
		failed = errors.Join(failed, c.followEnding(ctx, number))
	}
	if c.endings = (lastLook{c.now(), failed}); failed != nil { // the centre may be back in a moment
		c.endings.at = c.now().Add(pause - endingsEvery)
	}
	return failed
}

func (c *caseJob) followEnding(ctx context.Context, number string) error {
	all, batch, err := c.store.InRecord(number)
	if err != nil || len(all) == 0 {
		return err
	}

	var ended, safe []*cases.Case
	for _, x := range all {
		switch s, err := c.centre.Standing(ctx, x.Item); {
		case err != nil:
			return err
		case s.Record == "":
			ended = append(ended, x)
		case s.Copied:
			x.HeldIn, safe = s.Record, append(safe, x)
		}
	}

	if batch.Submission != "" {
		if err := c.dropDescription(batch); err != nil {
			return err
		}
	}
	return c.store.Follow(batch, ended, safe, inBothLanguages(message.New("case.ended")))
}

// proveRemainder ends a batch whose record was purged before its proofs were fetched, as while the agent was off. The cases that are left
// get their proofs from the record that has them now.
func (c *caseJob) proveRemainder(ctx context.Context, b cases.Batch, number string, all []*cases.Case) error {
	var ended, left []*cases.Case
	for i, x := range all {
		x.Number, x.HeldIn, x.Item = number, number, item.ID{Record: number, Ordinal: i + 1}.String()
		s, err := c.centre.Standing(ctx, x.Item)
		if err != nil {
			return err
		}
		if s.Record == "" {
			ended = append(ended, x)
			continue
		}

		x.Number, x.Item = s.Record, s.Item
		if isProven, err := c.fetchProof(ctx, x); !isProven {
			return err
		}
		left = append(left, x)
	}

	// The batch goes last, so that all of this is repeated after a crash.
	if err := c.store.Follow(cases.Batch{}, ended, nil, inBothLanguages(message.New("case.ended"))); err != nil {
		return err
	}
	if err := errors.Join(c.store.Register(b, left, false), c.dropDescription(b)); err != nil {
		return err
	}
	return c.store.Follow(b, nil, nil, nil)
}

// dropDescription deletes the names of a batch's files, once it will not be sent again.
func (c *caseJob) dropDescription(b cases.Batch) error {
	if err := os.Remove(c.journal.path(b.Submission, descriptionFile)); !gone(err) {
		return err
	}
	return nil
}
