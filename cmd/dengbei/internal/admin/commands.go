// Package admin has the commands that operate a node and its network: membership, keys, accounts, reviews, the audit log, alarms and the console.
package admin

import (
	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
)

// Commands returns the top-level commands of this package.
func Commands(a *cli.App) []*cobra.Command {
	return []*cobra.Command{
		startCommand(a), nodeCommand(a), networkCommand(a), accountCommand(a), reviewCommand(a), logbookCommand(a),
		keyCommand(a), consoleCommand(a), dueCommand(a), alarmCommand(a), configCommand(a),
	}
}
