package help

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// spellings has other words for commands: by the whole path of a top-level command, and by "* NAME" for every command of that name below one.
var spellings = map[string]string{
	"account": "accounts user", "agreement": "agreements", "alarm": "alarms", "backup": "backups", "carrier": "carriers", "certificate": "certificates cert",
	"drill": "drills", "item": "items", "key": "keys", "logbook": "audit", "record": "records", "registrant": "registrants unit units",
	"review": "reviews approval approvals", "submission": "submissions",

	"* accept": "approve", "* approve": "accept", "* refuse": "reject", "* list": "ls", "* add": "create", "* enrol": "enroll",
	"* sign-in": "login", "* sign-out": "logout", "* acknowledge": "ack", "* division": "divisions",
}

// AddSpellings lets the commands below root be called by their obvious other names. Those of "repo" keep to restic's.
func AddSpellings(root *cobra.Command) {
	for _, cmd := range root.Commands() {
		key := cmd.Name()
		if root.HasParent() {
			key = "* " + key
		}
		for _, word := range strings.Fields(spellings[key]) {
			if !slices.ContainsFunc(root.Commands(), func(c *cobra.Command) bool { return c.Name() == word || c.HasAlias(word) }) {
				cmd.Aliases = append(cmd.Aliases, word)
			}
		}
		if key != "repo" {
			AddSpellings(cmd)
		}
	}
}
