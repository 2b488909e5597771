//go:build !windows

package main

import (
	"os"
	"slices"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/admin"
	"dengbei/cmd/dengbei/internal/backup"
	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/internal/demo"
	"dengbei/cmd/dengbei/internal/imports"
	"dengbei/cmd/dengbei/internal/submission"
	"dengbei/cmd/dengbei/repo"
	"dengbei/node"
)

// addCentreCommands adds the commands that run or operate a centre. The Windows client has none of them.
func addCentreCommands(root *cobra.Command, a *cli.App) {
	root.AddCommand(slices.Concat(backup.Commands(a), admin.Commands(a))...)
	root.AddCommand(submission.InspectCommand(a, node.InspectionOf), imports.Command(a), demo.Command(a, run), repo.Command(a.Console))
}

const repoExitHelp = repo.ExitHelp

// centreRefusals are the errors with which those commands refuse.
func centreRefusals() []error {
	return []error{node.ErrEnrolled, node.ErrRunning, node.ErrSnapshot, node.ErrMove}
}

func prepareProcess() {
	_ = node.KeepOutOfCores() // for passwords and shares; a node says if it cannot
}

func environment(name string) string { return os.Getenv(name) }
