package admin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node"
	"dengbei/node/client/doctor"
	"dengbei/node/config"
)

// configured makes cmd a command that looks at a node's configuration: one that is invalid is checked and false.
func configured(cmd *cobra.Command, do func(ctx context.Context, c config.Config) error) *cobra.Command {
	file := cmd.Flags().String("config", "", "configuration `FILE` (required)")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		c, err := loadConfig(*file)
		if errors.Is(err, config.ErrInvalid) {
			return term.Falsef("%v", err)
		}
		if err != nil {
			return err
		}
		return do(cmd.Context(), c)
	}
	return cmd
}

func configCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{Use: "config", Short: "explain and check a node's configuration"}
	check := &cobra.Command{Use: "check --config FILE", Short: "name the line that is wrong, or list what the file sets"}
	cmd.AddCommand(configured(check, func(_ context.Context, c config.Config) error {
		if err := node.CheckConfig(c); err != nil {
			return term.Falsef("%s: %v", c.File(), err)
		}
		set := slices.DeleteFunc(c.Settings(), func(s config.Setting) bool { return s.Line == 0 })
		return a.Print(map[string]any{"file": c.File(), "settings": set}, func(w io.Writer) {
			for _, s := range set {
				fmt.Fprintf(w, "%s: %s\n", s.Key, s.Value)
			}
			fmt.Fprintln(w, c.File(), "is valid")
		})
	}), &cobra.Command{
		Use: "doc", Short: "print a configuration file that explains every key, in 中文 and English",
		RunE: func(*cobra.Command, []string) error {
			return a.Print(map[string]string{"text": config.Manual()}, func(w io.Writer) { fmt.Fprint(w, config.Manual()) })
		},
	})
	return cmd
}

func nodeDoctorCommand(a *cli.App) *cobra.Command {
	return configured(&cobra.Command{
		Use:   "doctor --config FILE",
		Short: "check configuration, disk, credentials, ports, clock and versions, and say what to mend",
		Long: `Examine the node on this machine, whether it runs or not. Run it as the node's user; nobody has to sign in, and nothing is changed.
Each finding is good, look (it works, and should not stay so), bad, or unknown (not checked). The exit status is 1 if one is bad.`,
	}, func(ctx context.Context, c config.Config) error {
		all := doctor.Examine(ctx, c)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		colours := map[doctor.Verdict]term.Colour{doctor.Good: term.Green, doctor.Look: term.Yellow, doctor.Bad: term.Red}
		err := a.Print(map[string]any{"findings": all}, func(w io.Writer) {
			for _, f := range all {
				fmt.Fprintf(w, "%s %-11s %s\n", a.Paint(colours[f.Verdict], fmt.Sprintf("%-7s", f.Verdict)), f.Check, term.Safe(f.Text))
				for line := range strings.Lines(f.Detail) {
					fmt.Fprintf(w, "%19s %s\n", "", term.Safe(strings.TrimSuffix(line, "\n")))
				}
				if f.Advice != "" {
					fmt.Fprintf(w, "%19s → %s\n", "", f.Advice)
				}
			}
		})
		if err == nil && slices.ContainsFunc(all, func(f doctor.Finding) bool { return f.Verdict == doctor.Bad }) {
			return term.Falsef("something has to be mended")
		}
		return err
	})
}

func nodeSupportCommand(a *cli.App) *cobra.Command {
	var out, log string
	var profile time.Duration
	cmd := configured(&cobra.Command{
		Use:   "support --config FILE -o FILE.zip",
		Short: "write a support bundle, without secrets and without anything of records",
		Long: `Write a ZIP file of plain texts for whoever helps you: the doctor's findings, the settings, the metrics, and with --log time, level and
message of the log's last lines ("journalctl -u dengbei -o cat" prints it). It names this machine's paths and the centres' addresses. Nothing is sent.
With --profile it also has profiles of the running node's CPU and heap, for "go tool pprof". The audit log records that they were taken.`,
	}, func(ctx context.Context, c config.Config) error {
		var lines io.Reader
		switch {
		case out == "":
			return term.Usagef("give -o FILE.zip")
		case log == "-":
			lines = a.In
		case log != "":
			f, err := os.Open(log)
			if err != nil {
				return err
			}
			defer f.Close()
			lines = f
		}
		if err := cli.StreamFileDurable(out, 0o600, false, func(w io.Writer) error { return doctor.Support(ctx, w, c, lines, profile) }); err != nil {
			return err
		}
		return a.Print(map[string]string{"file": out}, func(w io.Writer) { fmt.Fprintln(w, "written to", out) })
	})
	cmd.Flags().StringVarP(&out, "output", "o", "", "`FILE.zip` to write (required); none that is there is replaced")
	cmd.Flags().StringVar(&log, "log", "", "`FILE` with the node's log; - for standard input")
	cmd.Flags().DurationVar(&profile, "profile", 0, "profile the running node for this `DURATION`, at most 5m")
	return cmd
}
