//go:build e2e && linux

package simulation

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"testing"
	_ "unsafe" // for go:linkname

	"github.com/spf13/cobra"

	"dengbei/chunkstore/chunktest/ramdisk"
	"dengbei/cmd/dengbei/internal/admin"
	"dengbei/cmd/dengbei/internal/backup"
	"dengbei/cmd/dengbei/internal/cli"
	itemcmd "dengbei/cmd/dengbei/internal/item"
	recordcmd "dengbei/cmd/dengbei/internal/record"
	"dengbei/cmd/dengbei/internal/registrant"
	"dengbei/cmd/dengbei/internal/submission"
	"dengbei/cmd/dengbei/term"
)

// TestMain runs the tests. In their child processes it stands in for the program, on the same clock.
func TestMain(m *testing.M) {
	run := func() error { return runTests(m) }
	if os.Getenv(envClock) != "" {
		run = runProgram
	}
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func runTests(m *testing.M) error {
	ramdisk.Use()
	f, err := os.CreateTemp("", "dengbei-clock-")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	if err := errors.Join(f.Close(), os.Setenv(envClock, f.Name()), useClock(f.Name(), 0)); err != nil {
		return err
	}
	useCheapHash() // commands on a stopped node check passwords too
	m.Run()
	return nil
}

//go:linkname argon2Key golang.org/x/crypto/argon2.deriveKey
func argon2Key(mode int, password, salt, secret, data []byte, passes, memory uint32, threads uint8, size uint32) []byte

// useCheapHash replaces Argon2, which would take a sixth of the run: officers sign in after every move of the clock.
func useCheapHash() {
	patches.ApplyFunc(argon2Key, func(_ int, password, salt, _, _ []byte, _, _ uint32, _ uint8, _ uint32) []byte {
		sum := sha256.Sum256(slices.Concat(salt, password))
		return sum[:]
	})
}

func runProgram() error {
	if namespace := os.Getenv(envMounts); namespace != "" {
		return execIn(namespace)
	}
	slot, _ := strconv.Atoi(os.Getenv(envSlot)) // 0 for a command
	if err := useClock(os.Getenv(envClock), slot); err != nil {
		return err
	}
	useCheapHash()
	return execute(context.Background(), os.Args[1:], &term.Console{In: os.Stdin, Out: os.Stdout, Err: os.Stderr, Env: os.Getenv})
}

// execute runs a command line in this process, which takes a tenth of the time of starting one.
func execute(ctx context.Context, args []string, c *term.Console) error {
	a := &cli.App{Console: c}
	root := &cobra.Command{Use: "dengbei", SilenceUsage: true, SilenceErrors: true}
	root.PersistentFlags().BoolVar(&a.JSON, "json", false, "")
	root.AddCommand(slices.Concat(submission.Commands(a), registrant.Commands(a), recordcmd.Commands(a), backup.Commands(a), admin.Commands(a))...)
	root.AddCommand(itemcmd.Command(a))
	root.SetArgs(args)
	return root.ExecuteContext(ctx)
}
