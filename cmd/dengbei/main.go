// Command dengbei is the whole program: the node of an archive centre (node run), the operator's and the officer's
// commands, the registrant's commands, and a demonstration network of five centres on one machine (demo).
//
// Every command ends with one of five exit codes, see exit.go, and prints one JSON object with --json.
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/clerk"
	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/internal/help"
	"dengbei/cmd/dengbei/internal/item"
	"dengbei/cmd/dengbei/internal/record"
	"dengbei/cmd/dengbei/internal/registrant"
	"dengbei/cmd/dengbei/internal/submission"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/status/message"
	"dengbei/node/version"
	"dengbei/registry"
)

func main() {
	os.Exit(mainExit())
}

// mainExit is main without os.Exit, so that a test binary can stand in for the program.
func mainExit() int {
	prepareProcess()
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // under nohup it stays ignored
		signals = append(signals, syscall.SIGHUP) // the terminal is gone
	}
	ctx, stop := signal.NotifyContext(context.Background(), signals...)
	defer stop()
	context.AfterFunc(ctx, stop) // a second Ctrl-C ends the program at once
	return run(ctx, os.Args[1:], &term.Console{In: os.Stdin, Out: os.Stdout, Err: os.Stderr, Env: environment})
}

// run executes one command line and returns its exit code.
func run(ctx context.Context, args []string, c *term.Console) int {
	a := &cli.App{Console: c}
	root := rootCommand(a)
	root.SetArgs(args)
	root.SetIn(c.In)
	root.SetOut(c.Out)
	root.SetErr(c.Err)
	cmd, err := root.ExecuteContextC(ctx)
	if err != nil && a.JSON && strings.HasPrefix(cmd.CommandPath()+" ", "dengbei repo ") {
		return exitInJSON(ctx, a, err)
	}
	return exit(ctx, a, err)
}

func rootCommand(a *cli.App) *cobra.Command {
	root := &cobra.Command{
		Use:   "dengbei",
		Short: "registration and backup of archival records between archive centres (登记备份)",
		Long: `dengbei runs one archive centre's node and talks to it.

` + exitHelp + `
A command finds its node by --config FILE (on the node's own machine) or by --node HOST:PORT and --credential DIR;
DENGBEI_CONFIG, DENGBEI_NODE and DENGBEI_CREDENTIAL stand in for the flags. Officers sign in first: "dengbei account sign-in".
Help and errors are Chinese if LC_ALL, LC_MESSAGES or LANG asks for that, as zh_CN.UTF-8 does.`,
		Example:       "  dengbei demo\n  export DENGBEI_CONFIG=/etc/dengbei/node.yaml   # which the examples of the commands count on\n  dengbei node doctor",
		Version:       fmt.Sprintf("%s, level %d", version.String(), registry.BuildLevel),
		SilenceUsage:  true,
		SilenceErrors: true,
		Args:          usageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return cmd.Help()
		},
	}
	root.PersistentFlags().BoolVar(&a.JSON, "json", false, "print one JSON object on standard output")
	root.SetFlagErrorFunc(cobraUsage)
	root.AddCommand(slices.Concat(submission.Commands(a), registrant.Commands(a), record.Commands(a))...)
	root.AddCommand(item.Command(a), manCommand(a), clerk.Command(a.Console))
	addCentreCommands(root, a)
	shareDecisions(a, root)
	help.AddSpellings(root)
	tidy(root, exitHelp)
	standard := root.HelpFunc()
	root.SetHelpFunc(func(cmd *cobra.Command, args []string) {
		explain(root)
		if help.Chinese(a.Env) {
			help.InChinese(cmd, exitHelp)
			return
		}
		help.English(cmd, func() { standard(cmd, args) })
	})
	return root
}

// shareDecisions offers the decisions about a submission below "submission" too, where people look for them.
func shareDecisions(a *cli.App, root *cobra.Command) {
	submissions, _, _ := root.Find([]string{"submission"})
	for _, cmd := range record.Commands(a) {
		for _, sub := range cmd.Commands() {
			if cmd.Name() == "record" && slices.Contains([]string{"accept", "return", "refuse"}, sub.Name()) {
				submissions.AddCommand(sub)
			}
		}
	}
}

// tidy makes every command report wrong arguments as wrong usage, refuse words it does not know, and name the exit codes in its help.
func tidy(cmd *cobra.Command, help string) {
	for _, sub := range cmd.Commands() {
		help := help
		if sub.Name() == "repo" {
			help = repoExitHelp
		}
		if sub.Args != nil {
			sub.Args = usageArgs(sub.Args)
		} else {
			sub.Args = usageArgs(cobra.NoArgs)
		}
		if sub.Long == "" {
			sub.Long = sub.Short + "."
		}
		sub.Long += "\n\n" + help
		if !sub.Runnable() {
			sub.RunE = func(cmd *cobra.Command, _ []string) error {
				return term.Usage(message.New("usage.subcommand", "command", cmd.CommandPath()))
			}
		}
		tidy(sub, help)
	}
}

// cobraUsage makes wrong usage of an error that the command line library has worded.
func cobraUsage(cmd *cobra.Command, err error) error {
	return term.Usage(message.Match(fmt.Sprintf("%s: %v; see %[1]s --help", cmd.CommandPath(), err), "cobra"))
}

func usageArgs(check cobra.PositionalArgs) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if err := check(cmd, args); err != nil {
			return cobraUsage(cmd, err)
		}
		return nil
	}
}
