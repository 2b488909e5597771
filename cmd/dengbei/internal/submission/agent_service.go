package submission

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/agent"
	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/internal/help"
	"dengbei/cmd/dengbei/internal/winservice"
	"dengbei/node/status/message"
)

func agentServiceCommand(a *cli.App) *cobra.Command {
	var file string
	step := func(use, short string, done *message.Message, do func(context.Context) error) *cobra.Command {
		return &cobra.Command{Use: use, Short: short, RunE: func(cmd *cobra.Command, _ []string) error {
			if err := do(cmd.Context()); err != nil {
				return err
			}
			v := struct {
				Service string `json:"service"`
			}{winservice.Name}
			return a.Print(v, func(w io.Writer) { fmt.Fprintln(w, help.InLanguage(a, done)) })
		}}
	}
	install := step("install --config FILE", "install the service, which starts with Windows and runs as SYSTEM", message.New("agent.installed"),
		func(ctx context.Context) error { return installAgent(ctx, a, file) })
	run := &cobra.Command{Use: "run --config FILE", Short: "be the service; only Windows itself runs this", RunE: func(*cobra.Command, []string) error {
		return winservice.Run(func(ctx context.Context, ready func()) error {
			return ServeAgent(ctx, a, file, func([]string) { ready() })
		})
	}}
	for _, cmd := range []*cobra.Command{install, run} {
		cmd.Flags().StringVar(&file, "config", "", "configuration `FILE` of the agent (required)")
	}
	cmd := &cobra.Command{Use: "service", Short: "manage the agent's Windows service, as an administrator"}
	cmd.AddCommand(install, run,
		step("start", "start the service and wait until it runs", message.New("agent.started"), winservice.Start),
		step("stop", "stop the service and wait until it has ended", message.New("agent.stopped"), winservice.Stop),
		step("remove", "stop and remove the service; its files stay", message.New("agent.removed"), winservice.Remove))
	return cmd
}

func installAgent(ctx context.Context, a *cli.App, file string) error {
	if _, err := agentConfig(file); err != nil {
		return err
	}
	file, err := filepath.Abs(file)
	if err != nil {
		return err
	}
	program, err := os.Executable()
	if err != nil {
		return err
	}
	if err := winservice.Install(program, "agent", "service", "run", "--config", file); err != nil {
		return err
	}
	warnIfWritable(a, program)
	// A trial start shows faults while somebody is watching, and gives the service access to its state directory.
	if err := withAgent(ctx, a, file, func(*agent.Agent, *slog.Logger) error { return nil }); err != nil {
		return errors.Join(err, winservice.Remove(ctx))
	}
	return nil
}
