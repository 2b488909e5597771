package agent

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"time"
)

// command is one run of a stock client program. Nothing secret stands in its arguments.
type command struct {
	name string
	args []string
	env  []string
	in   io.Reader
	out  io.Writer

	dir   string // to run it in; "" for the agent's own
	group bool   // the programs that it starts are killed with it
}

func (c *command) run(ctx context.Context) error {
	cmd := exec.CommandContext(ctx, c.name, c.args...)
	cmd.Dir, cmd.WaitDelay = c.dir, 10*time.Second
	run := (*exec.Cmd).Run
	if c.group {
		run = runAsGroup
	}
	said := &tail{}
	cmd.Env, cmd.Stdin, cmd.Stdout, cmd.Stderr = append(cmd.Environ(), c.env...), c.in, c.out, said
	err := run(cmd)
	if errors.Is(err, exec.ErrNotFound) {
		return fmt.Errorf("%w: install the database's client programs", err)
	}
	if err != nil {
		if ctx.Err() != nil {
			err = ctx.Err()
		}
		return fmt.Errorf("%s: %w: %s", c.name, err, said)
	}
	return nil
}

// piped runs c and has read take what it writes.
func piped(ctx context.Context, c *command, read func(io.Reader) error) error {
	r, w := io.Pipe()
	c.out = w
	done := make(chan error, 1)
	go func() {
		err := read(r)
		r.CloseWithError(err) // ends the program too
		done <- err
	}()
	err := c.run(ctx)
	w.CloseWithError(err)                // with nil the reader sees the end
	if failed := <-done; failed != nil { // a program that nobody reads any more fails too, and that says less
		return failed
	}
	return err
}
