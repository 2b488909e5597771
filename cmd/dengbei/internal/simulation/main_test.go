//go:build e2e && linux

package simulation

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"syscall"
	"testing"

	"github.com/spf13/cobra"

	"dengbei/chunkstore/chunktest/ramdisk"
	"dengbei/cmd/dengbei/internal/admin"
	"dengbei/cmd/dengbei/internal/backup"
	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/internal/imports"
	itemcmd "dengbei/cmd/dengbei/internal/item"
	recordcmd "dengbei/cmd/dengbei/internal/record"
	"dengbei/cmd/dengbei/internal/registrant"
	"dengbei/cmd/dengbei/internal/submission"
	"dengbei/cmd/dengbei/term"
)

// TestMain runs the tests. In their child processes it runs a history, and in those of a history it stands in for the program.
func TestMain(m *testing.M) {
	var err error
	switch {
	case slices.Equal(os.Args[1:], []string{taskArgument}):
		err = withOwnClock(runTask)
	case os.Getenv(envClock) != "":
		err = runProgram()
	default:
		ramdisk.Use()
		err = withOwnClock(func() error { m.Run(); return nil })
	}

	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func withOwnClock(run func() error) error {
	f, err := os.CreateTemp("", "dengbei-clock-")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	if err := errors.Join(f.Close(), os.Setenv(envClock, f.Name()), useClock(f.Name(), 0)); err != nil {
		return err
	}
	useCheapCrypto() // commands on a stopped node check passwords too
	return run()
}

func runProgram() error {
	if namespace := os.Getenv(envMounts); namespace != "" {
		return execIn(namespace)
	}
	slot, _ := strconv.Atoi(os.Getenv(envSlot)) // 0 for a command
	if err := useClock(os.Getenv(envClock), slot); err != nil {
		return err
	}
	useCheapCrypto()

	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	return execute(ctx, os.Args[1:], &cli.App{Console: &term.Console{In: os.Stdin, Out: os.Stdout, Err: os.Stderr, Env: os.Getenv}})
}

// execute runs a command line in this process, which takes a tenth of the time of starting one.
func execute(ctx context.Context, args []string, a *cli.App) error {
	root := &cobra.Command{Use: "dengbei", SilenceUsage: true, SilenceErrors: true}
	root.PersistentFlags().BoolVar(&a.JSON, "json", false, "")
	root.AddCommand(slices.Concat(submission.Commands(a), registrant.Commands(a), recordcmd.Commands(a), backup.Commands(a), admin.Commands(a))...)
	root.AddCommand(itemcmd.Command(a), imports.Command(a))
	root.SetArgs(args)
	return root.ExecuteContext(ctx)
}
