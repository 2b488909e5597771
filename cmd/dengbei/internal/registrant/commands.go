// Package registrant has the commands about the units that submit records: their register and agreements, annual reports, and supervision.
package registrant

import (
	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
)

// Commands returns the top-level commands of this package.
func Commands(a *cli.App) []*cobra.Command {
	return []*cobra.Command{
		registrantCommand(a), reportCommand(a), supervisionCommand(a),
	}
}
