package submission

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"gopkg.in/natefinch/lumberjack.v2"

	"dengbei/cmd/dengbei/agent"
	"dengbei/cmd/dengbei/internal/acl"
	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/internal/help"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
)

func agentRunCommand(a *cli.App) *cobra.Command {
	var file string
	var once, due bool
	cmd := &cobra.Command{
		Use:   "run --config FILE",
		Short: "hand in what the configuration says, until told to stop",
		Long: `Hand in folders that are complete and dumps of databases, on the schedule of the configuration, until SIGINT or SIGTERM. Receipts and
certificates are kept in the agent's state directory. It may be killed at any time: it goes on where it was, and hands nothing in twice.
The log is JSON lines, on standard error and in agent.log in the state directory. With --due, for cron or a scheduled task, only the jobs
that are due run; with --once, every job. The exit status is then 1 if one is not done.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx, run := cmd.Context(), (*agent.Agent).Once
			switch {
			case once && due:
				return term.Usage(message.New("agent.once_or_due"))
			case due:
				run = (*agent.Agent).Due
			case !once:
				return ServeAgent(ctx, a, file, func([]string) {})
			}
			return withAgent(ctx, a, file, func(ag *agent.Agent, _ *slog.Logger) error {
				if err := run(ag, ctx); err != nil && ctx.Err() == nil {
					return term.Falsef("%w", err)
				}
				return ctx.Err()
			})
		},
	}
	cmd.Flags().StringVar(&file, "config", "", "configuration `FILE` of the agent (required)")
	cmd.Flags().BoolVar(&once, "once", false, "make every job's run now, and end")
	cmd.Flags().BoolVar(&due, "due", false, "run the jobs that are due, and end")
	return cmd
}

// ServeAgent runs the agent until ctx ends. It calls ready once the agent has started, with the URLs at which it takes cases.
func ServeAgent(ctx context.Context, a *cli.App, file string, ready func(urls []string)) error {
	return withAgent(ctx, a, file, func(ag *agent.Agent, log *slog.Logger) error {
		urls, err := ag.Listen()
		if err != nil {
			log.Error("the agent cannot start", "err", err)
			return err
		}
		log.Info("the agent has started", "urls", urls)
		ready(urls)
		ag.Run(ctx)
		log.Info("the agent has stopped")
		return nil
	})
}

// agentLog is a file of at most 5 MiB with three older ones. The first line creates it.
func agentLog(state string) *lumberjack.Logger {
	return &lumberjack.Logger{Filename: filepath.Join(state, "agent.log"), MaxSize: 5, MaxBackups: 3}
}

func withAgent(ctx context.Context, a *cli.App, file string, work func(*agent.Agent, *slog.Logger) error) error {
	c, err := agentConfig(file)
	if err != nil {
		return err
	}
	logFile := agentLog(c.State)
	defer logFile.Close()
	log := slog.New(slog.NewMultiHandler(slog.NewJSONHandler(a.Err, nil), slog.NewJSONHandler(logFile, nil)))
	centre := &agentCentre{credential: c.Credential, log: log}
	ag, err := agent.Open(c, centre, log)
	if err != nil {
		return err
	}
	defer ag.Close()
	for _, warning := range writableByOthers(trustedFiles(file, c.Jobs)...) {
		log.Warn("others can make the agent run commands", "why", help.InLanguage(a, warning))
	}
	if centre.client, err = rpc.Dial(ctx, rpc.Target{Address: c.Node, CredentialDir: c.Credential}); err != nil {
		log.Error("the agent cannot start", "err", err)
		return err
	}
	defer centre.client.Close()
	return work(ag, log)
}

// writableByOthers returns a warning for each file, and for its directory, if other users can change it.
func writableByOthers(files ...string) (warnings []*message.Message) {
	var paths []string
	for _, file := range files {
		paths = append(paths, file, filepath.Dir(file))
	}
	slices.Sort(paths)

	for _, path := range slices.Compact(paths) {
		if names, err := acl.OtherWriters(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			warnings = append(warnings, message.New("agent.rights_unknown", "path", path))
		} else if len(names) > 0 {
			warnings = append(warnings, message.New("agent.writable", "path", path, "list", strings.Join(names, ", ")))
		}
	}
	return warnings
}

func warnIfWritable(a *cli.App, files ...string) {
	for _, warning := range writableByOthers(files...) {
		a.Note("%s", term.Safe(help.InLanguage(a, warning)))
	}
}
