package cli

import "github.com/spf13/cobra"

// LowerFlag adds the flag with which an officer of a superior centre acts for a small archive.
func LowerFlag(cmd *cobra.Command) *string {
	return cmd.Flags().String("lower", "", "act for the lower centre of this `CODE`, as an officer of its superior")
}
