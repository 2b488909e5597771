package main

import (
	_ "embed"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/node/version"
)

// examples has command lines without the program's name.
//
//go:embed examples.txt
var examples string

// explain gives every command its examples, and one that has commands below it the first of each. It is not done unless somebody asks for help.
func explain(root *cobra.Command) {
	for line := range strings.Lines(examples) {
		cmd, _, _ := root.Find(strings.Fields(line)) // a test has seen that it is there
		for first := true; first && cmd != root; cmd = cmd.Parent() {
			first = cmd.Example == ""
			cmd.Example = strings.Trim(cmd.Example+"\n  dengbei "+line, "\n")
		}
	}
}

func manCommand(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use: "man DIR", Short: "write a manual page for every command into a directory", Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			root := cmd.Root()
			root.DisableAutoGenTag = true
			explain(root)
			if err := os.MkdirAll(args[0], 0o755); err != nil {
				return err
			}
			if err := doc.GenManTree(root, &doc.GenManHeader{Section: "1", Source: "dengbei " + version.String()}, args[0]); err != nil {
				return err
			}
			return a.Print(map[string]string{"directory": args[0]}, func(w io.Writer) { fmt.Fprintln(w, "written to", args[0]) })
		},
	}
}
