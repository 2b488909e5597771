package agent

import (
	"context"
	"errors"
	"os"
	"time"

	"dengbei/cmd/dengbei/internal/cases"
	"dengbei/node/status/message"
)

// endingsEvery is how often a job asks whether officers have cancelled or purged its records.
const endingsEvery = 2 * time.Minute

// Standing is how a case stands whose record was cancelled or purged.
type Standing struct {
	Record string // in which the centre has registered it again, as after the purge of a neighbour; "" if it is no longer in force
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

// dropDescription deletes the names of a batch's files, once it will not be sent again.
func (c *caseJob) dropDescription(b cases.Batch) error {
	if err := os.Remove(c.journal.path(b.Submission, descriptionFile)); !gone(err) {
		return err
	}
	return nil
}
