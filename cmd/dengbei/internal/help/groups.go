package help

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// group is the top-level commands of a role.
type group struct{ key, title, commands string }

// The last group takes the commands that no other names.
var groups = []group{
	{"start", "To begin", "start demo console"},
	{"unit", "Units: submit records and get them back", "pack inspect submit agent certificate item use restore verification report"},
	{"desk", "Registrars and custodians: accept, look up and dispose of records", "due submission import record registrant disposal supervision policy protection"},
	{"copies", "Custodians and operators: copies and recovery", "agreement backup carrier shipment drill escrow plan recover"},
	{"operator", "Operators: the node and the network", "node network config alarm key repo"},
	{"people", "All officers, security administrators and auditors", "account review logbook"},
	{"other", "Other", ""},
}

// commandList lists the commands below cmd, those of the program by role. Only a command's line begins with two spaces, and no line is
// empty: scripts find the commands by that.
func commandList(cmd *cobra.Command, title func(group) string, summary func(*cobra.Command) string) string {
	var b strings.Builder
	rest := slices.DeleteFunc(slices.Clone(cmd.Commands()), func(c *cobra.Command) bool { return !c.IsAvailableCommand() && c.Name() != "help" })
	list := func(commands []*cobra.Command) {
		for _, c := range commands {
			fmt.Fprintf(&b, "\n  %-*s %s", c.NamePadding(), c.Name(), summary(c))
		}
	}
	if cmd.HasParent() {
		list(rest)
		return b.String()
	}
	for _, g := range groups {
		var members []*cobra.Command
		for _, name := range strings.Fields(g.commands) {
			if i := slices.IndexFunc(rest, func(c *cobra.Command) bool { return c.Name() == name }); i >= 0 {
				members = append(members, rest[i])
				rest = slices.Delete(rest, i, i+1)
			}
		}
		if g.commands == "" {
			members = rest
		}
		if len(members) > 0 { // the Windows client lacks whole groups
			fmt.Fprintf(&b, "\n== %s", title(g))
			list(members)
		}
	}
	return b.String()
}

// English writes the help of cmd with cobra's own function, and the program's commands by role.
func English(cmd *cobra.Command, standard func()) {
	if cmd.HasParent() {
		standard()
		return
	}
	list := commandList(cmd, func(g group) string { return g.title }, func(c *cobra.Command) string { return c.Short })
	fmt.Fprintf(cmd.OutOrStdout(), "%s\n\nUsage:\n  %s\n  %s [command]\n\nExamples:\n%s\n\nAvailable Commands:%s\n\nFlags:\n%s\n"+
		"Use \"%[3]s [command] --help\" for more information about a command.\n",
		cmd.Long, cmd.UseLine(), cmd.CommandPath(), cmd.Example, list, cmd.LocalFlags().FlagUsages())
}
