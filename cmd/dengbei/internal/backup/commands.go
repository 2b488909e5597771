// Package backup has the commands that keep and use copies of a centre: agreements, off-site backups, removable media, key escrow, drills
// and disaster recovery.
package backup

import (
	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
)

// Commands returns the top-level commands of this package.
func Commands(a *cli.App) []*cobra.Command {
	return []*cobra.Command{
		agreementCommand(a), backupCommand(a), protectionCommand(a), carrierCommand(a), shipmentCommand(a),
		escrowCommand(a), recoverCommand(a), drillCommand(a), planCommand(a),
	}
}
