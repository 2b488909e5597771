package item

import (
	"github.com/spf13/cobra"

	"dengbei/node/nodepb"
)

// pageFlags are those of `item scan` that change one page. They have its position by the action.
type pageFlags map[string]*uint32

func (p pageFlags) add(cmd *cobra.Command) {
	p["replace"] = cmd.Flags().Uint32("replace-page", 0, "the file takes the place of page `N`")
	p["insert"] = cmd.Flags().Uint32("insert-page", 0, "the file is inserted as page `N`")
	p["remove"] = cmd.Flags().Uint32("remove-page", 0, "remove page `N`")
	cmd.MarkFlagsMutuallyExclusive("replace", "replace-page", "insert-page", "remove-page")
}

// change returns nil if none of the flags is given.
func (p pageFlags) change(cmd *cobra.Command) *nodepb.PageChange {
	for action, position := range p {
		if cmd.Flags().Changed(action + "-page") {
			return &nodepb.PageChange{Action: action, Position: *position}
		}
	}
	return nil
}

// filesWanted returns the check for the item's ID and the files that go with the flags.
func (p pageFlags) filesWanted(cmd *cobra.Command) cobra.PositionalArgs {
	switch p.change(cmd).GetAction() {
	case "":
		return cobra.MinimumNArgs(2)
	case "remove":
		return cobra.ExactArgs(1)
	}
	return cobra.ExactArgs(2)
}
