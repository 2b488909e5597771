package main

import (
	"os"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/sys/windows"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
)

// addCentreCommands makes every command that this client lacks say so. The examples name all commands, so a new one needs no line here.
func addCentreCommands(root *cobra.Command, _ *cli.App) {
	for line := range strings.Lines(examples) {
		name := strings.Fields(line)[0]
		if cmd, _, err := root.Find([]string{name}); err == nil && cmd != root {
			continue
		}
		root.AddCommand(&cobra.Command{
			Use: name, Short: "on Linux only", Hidden: true, DisableFlagParsing: true, Args: cobra.ArbitraryArgs,
			RunE: func(*cobra.Command, []string) error {
				return term.Falsef("dengbei %s 只能在 Linux 上运行。Windows 客户端用于移交、打包、自动移交、恢复和查验；中心的工作请在浏览器里办理。\n"+
					"dengbei %[1]s runs on Linux only. The Windows client submits, packs, runs the agent, restores and verifies; "+
					"officers use the console in a browser", name)
			},
		})
	}
}

const repoExitHelp = exitHelp

func centreRefusals() []error { return nil }

// prepareProcess keeps Windows from offering to send a crash report, which would hold keys and records.
func prepareProcess() {
	windows.SetErrorMode(windows.SEM_FAILCRITICALERRORS | windows.SEM_NOGPFAULTERRORBOX)
}

// environment gives the user's display language for LANG, which Windows does not set.
func environment(name string) string {
	value := os.Getenv(name)
	if name == "LANG" && value == "" {
		if languages, err := windows.GetUserPreferredUILanguages(windows.MUI_LANGUAGE_NAME); err == nil && len(languages) > 0 {
			return strings.ReplaceAll(languages[0], "-", "_")
		}
	}
	return value
}
