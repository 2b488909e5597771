package main

import (
	"errors"
	"os"
	"os/exec"
	"sync"

	"golang.org/x/sys/unix"
)

// stage is sequences of commands that run side by side.
type stage [][]*exec.Cmd

func alone(commands ...*exec.Cmd) stage { return stage{commands} }

// measureAll runs one command after the other, with nothing waiting to be written before.
func measureAll(commands ...*exec.Cmd) (*usage, error) {
	unix.Sync()
	return measureStages(alone(commands...))
}

// measureStages runs one stage after the other. The peak memory is that of the largest command.
func measureStages(stages ...stage) (*usage, error) {
	before, err := transferred(os.Getpid())
	var commands usage
	for i := 0; i < len(stages) && err == nil; i++ {
		err = stages[i].run(&commands)
	}
	sum, errAfter := transferred(os.Getpid())
	sum.add(-1, before)
	sum.wall, sum.cpu, sum.peak = commands.wall, commands.cpu, commands.peak
	return &sum, errors.Join(err, errAfter)
}

// run adds what the commands needed to sum. The stage lasts as long as its longest sequence.
func (s stage) run(sum *usage) error {
	var running sync.WaitGroup
	used, errs := make([]usage, len(s)), make([]error, len(s))
	for i, sequence := range s {
		running.Go(func() {
			for j := 0; j < len(sequence) && errs[i] == nil; j++ {
				var u usage
				u, errs[i] = measure(sequence[j])
				used[i].add(1, u)
			}
		})
	}
	running.Wait()
	began, wall := sum.wall, sum.wall
	for _, u := range used {
		wall = max(wall, began+u.wall)
		sum.add(1, u)
	}
	sum.wall = wall
	return errors.Join(errs...)
}
