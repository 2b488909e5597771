// Package record has the commands on registered records: queries, certificates, verification, access requests, restores and disposal.
package record

import (
	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
)

// Commands returns the top-level commands of this package.
func Commands(a *cli.App) []*cobra.Command {
	return []*cobra.Command{
		recordCommand(a), certificateCommand(a), verificationCommand(a), useCommand(a), restoreCommand(a),
		disposalCommand(a),
	}
}
