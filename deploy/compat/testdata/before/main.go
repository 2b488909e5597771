// Command before stands for a release.
package main

import "github.com/spf13/cobra"

func main() {
	root := &cobra.Command{Use: "tool"}
	add := func(name string, aliases ...string) *cobra.Command {
		c := &cobra.Command{Use: name, Aliases: aliases, Run: func(*cobra.Command, []string) {}}
		root.AddCommand(c)
		return c
	}
	add("alias", "other")
	add("command")
	add("flag").Flags().String("x", "", "a `NAME`")
	add("narrower").Flags().Uint64("x", 0, "a `COUNT`")
	add("number").Flags().String("x", "", "a `COUNT`")
	add("repeated").Flags().StringArray("x", nil, "a `NAME`")
	add("shorthand").Flags().StringP("x", "x", "", "a `NAME`")
	add("switch").Flags().Bool("x", false, "a switch")
	add("wider").Flags().Uint32("x", 0, "a `COUNT`")
	_ = root.Execute()
}
