package agent

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"sync"
	"time"

	"dengbei/cmd/dengbei/internal/cases"
	"dengbei/registry/intake"
)

// CaseCentre is what a job that takes cases needs beside [Centre].
type CaseCentre interface {
	// CheckCase is a [cases.Checker]. It asks no centre.
	CheckCase(ctx context.Context, folder string, job *Job) ([]intake.File, []cases.Fault, error)
	// Chain returns the numbers of a record's first and last amendment, which may be itself. Both are "" if it was cancelled.
	Chain(ctx context.Context, number string) (first, last string, _ error)
	// Ended returns the numbers of the unit's records that were cancelled, purged or disposed of.
	Ended(ctx context.Context) ([]string, error)
	// Standing returns that of an item in such a record.
	Standing(ctx context.Context, item string) (Standing, error)
	// Proof returns that of an item, or nil if there is none yet. The error matches [ErrDestroyed] if there will be none.
	Proof(ctx context.Context, item string) ([]byte, error)
}

// casesName is the directory of a job's [cases.Store], in its journal.
const casesName = "cases"

// A batch is looked after at least this often, and at once while it is new.
const (
	shortestLook = 500 * time.Millisecond
	longestLook  = 2 * time.Minute
)

// caseJob is a job that takes cases. Only one goroutine submits them.
type caseJob struct {
	*Agent
	job      *Job
	log      *slog.Logger
	centre   CaseCentre
	journal  *journal
	store    *cases.Store
	port     *cases.Port     // nil unless the agent listens
	callback *cases.Callback // nil if there is none

	looks   map[int64]lastLook // by batch
	endings lastLook
}

// lastLook is when something was last looked after, and what went wrong then.
type lastLook struct {
	at  time.Time
	err error
}

// openCases returns a job's part that takes cases, and opens it if need be.
func (a *Agent) openCases(i int) (_ *caseJob, err error) {
	if c := a.caseJobs[i]; c != nil {
		return c, nil
	}

	job := &a.config.Jobs[i]
	c := &caseJob{Agent: a, job: job, log: a.log.With("job", job.Name), looks: map[int64]lastLook{}}
	if c.centre, _ = a.centre.(CaseCentre); c.centre == nil {
		return nil, errors.New("this centre takes no cases")
	}
	if c.journal, err = a.journalOf(i); err != nil {
		return nil, err
	}
	if c.store, err = cases.Open(filepath.Join(c.journal.dir, casesName)); err != nil {
		return nil, err
	}
	if c.callback, err = cases.NewCallback(job.Cases, c.store, c.log); err != nil {
		return nil, errors.Join(err, c.store.Close())
	}
	a.caseJobs[i] = c
	return c, nil
}

// Listen opens the ports of the jobs that take cases, and returns their URLs. [Agent.Run] serves them.
func (a *Agent) Listen() (urls []string, _ error) {
	for i := range a.config.Jobs {
		job := &a.config.Jobs[i]
		if job.Cases == nil {
			continue
		}

		c, err := a.openCases(i)
		if err == nil {
			err = c.listen()
		}
		if err != nil {
			return nil, fmt.Errorf("job %s: %w", job.Name, err)
		}
		urls = append(urls, c.port.URL())
	}
	return urls, nil
}

func (c *caseJob) listen() error {
	check := func(ctx context.Context, folder string, terms cases.Terms) ([]intake.File, []cases.Fault, error) {
		return c.centre.CheckCase(ctx, folder, c.job.under(terms))
	}
	defaults := cases.Terms{Class: c.job.Class, Secrecy: c.job.Secrecy, Opening: c.job.Opening, Statement: c.job.Statement}

	port, err := cases.Listen(c.job.Cases, cases.Job{Name: c.job.Name, Defaults: defaults, Check: check}, c.store, c.log)
	if err == nil {
		c.port = port
	}
	return err
}

// under returns the job with the terms of some cases.
func (j Job) under(t cases.Terms) *Job {
	j.Class, j.Secrecy, j.Opening, j.Statement = t.Class, t.Secrecy, t.Opening, t.Statement
	return &j
}

func (c *caseJob) close() error {
	if c.port != nil {
		_ = c.port.Close() // it is closed already if it was served
	}
	return c.store.Close()
}

// run works until ctx ends.
func (c *caseJob) run(ctx context.Context) {
	var parts sync.WaitGroup
	defer parts.Wait()
	if c.callback != nil {
		parts.Go(func() { c.callback.Run(ctx) })
	}
	parts.Go(func() {
		if err := c.port.Serve(ctx); ctx.Err() == nil {
			c.log.Error("the port takes no more cases; start the agent again", "err", err)
		}
	})

	for ctx.Err() == nil {
		_ = c.turn(ctx, c.job.Cases.Period) // it was logged and written down
		select {
		case <-ctx.Done():
		case <-time.After(shortestLook):
		}
	}
}

// once is a run without the port. With anyway no case waits for its period.
func (c *caseJob) once(ctx context.Context, anyway bool) error {
	period := c.job.Cases.Period
	if anyway {
		period = 0
	}

	err := c.turn(ctx, period)
	if c.callback != nil {
		_, undelivered := c.callback.DeliverDue(ctx)
		err = errors.Join(err, undelivered)
	}
	return err
}

// turn makes the batches that are due, and takes each a step further. One that fails holds up no other.
func (c *caseJob) turn(ctx context.Context, period time.Duration) error {
	failed := c.store.MakeBatches(c.now(), period)
	batches, err := c.store.Batches()
	failed = errors.Join(failed, err)

	looks := map[int64]lastLook{}
	for _, b := range batches {
		last := c.looks[b.Serial]
		pause := min(c.now().Sub(b.MadeAt).Abs()/10, longestLook)
		if ctx.Err() == nil && c.now().Sub(last.at).Abs() >= pause {
			last.err, last.at = c.advance(ctx, b, batches), c.now()
		}

		if looks[b.Serial] = last; last.err != nil && failed == nil {
			failed = fmt.Errorf("batch %d: %w", b.Serial, last.err)
		}
	}
	c.looks = looks
	if err := c.followEndings(ctx); failed == nil {
		failed = err
	}

	if ctx.Err() != nil {
		return ctx.Err()
	}
	return errors.Join(failed, c.noteTurn(failed))
}

// noteTurn writes down that the job runs, and what is wrong.
func (c *caseJob) noteTurn(failed error) error {
	now := c.now().UTC()
	before, err := c.journal.job(now)
	if err != nil {
		return err
	}

	state := jobState{Done: now}
	if failed != nil {
		state.Trouble = failed.Error()
	}
	switch {
	case state.Trouble == before.Trouble && now.Sub(before.Done).Abs() < c.job.Every:
		return nil
	case failed != nil && state.Trouble != before.Trouble:
		c.log.Error("the job is not done; it is tried again", "err", failed)
	case failed == nil && before.Trouble != "":
		c.log.Info("the job is done again")
	}
	return c.journal.setJob(state)
}
