package submission

import (
	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
)

// inspectCommands is empty: the command reads a node's inspection settings. On Windows "dengbei pack" inspects.
func inspectCommands(*cli.App) []*cobra.Command { return nil }
